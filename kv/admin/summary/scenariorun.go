package summary

// ScenarioRun is the progress of a scenario that plays on the page. A step is a statement with a comment, and those after it
// that have none.
type ScenarioRun struct {
	Text    string `json:"text"`
	Lesson  string `json:"lesson"`
	Line    int    `json:"line"`  // of the statement that runs, is next, or has failed; 0: none
	Step    int    `json:"step"`  // how many have begun
	Steps   int    `json:"steps"` // in all
	Busy    bool   `json:"busy"`  // a step runs, or the cluster is being prepared
	Playing bool   `json:"playing"`
	Caption string `json:"caption"` // the comment of the last step that has begun, with the values of its variables
	// Outcomes has an entry for the line of each statement that has ended.
	Outcomes  map[int]string `json:"outcomes"`
	Exchanges []Exchange     `json:"exchanges"` // the newest ones, oldest first

	Verdict     string `json:"verdict,omitempty"` // a history.Result; empty until the end
	Explanation string `json:"explanation,omitempty"`
	Operations  int    `json:"operations"` // that the checker has judged
}

// Exchange is a client's command and its reply. Long texts are cut.
type Exchange struct {
	Number    int    `json:"number"`
	Client    string `json:"client,omitempty"`
	Node      string `json:"node"`
	Command   string `json:"command"`
	Reply     string `json:"reply"` // as a scenario would expect it
	Lost      bool   `json:"lost,omitempty"`
	SentUS    int64  `json:"sent_us"`    // Unix time
	RepliedUS int64  `json:"replied_us"` // 0: the client waits
}
