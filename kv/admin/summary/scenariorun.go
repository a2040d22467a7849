package summary

// ScenarioRun is the progress of a scenario that plays on the page.
type ScenarioRun struct {
	Text    string `json:"text"`
	Line    int    `json:"line"` // of the statement that runs, is next, or has failed; 0: none
	Busy    bool   `json:"busy"` // the statement runs, or the cluster is being prepared
	Playing bool   `json:"playing"`
	Caption string `json:"caption"` // the last comment before a statement that has begun
	// Outcomes has an entry for the line of each statement that has ended.
	Outcomes map[int]string `json:"outcomes"`

	Verdict     string `json:"verdict,omitempty"` // a history.Result; empty until the end
	Explanation string `json:"explanation,omitempty"`
	Operations  int    `json:"operations"` // that the checker has judged
}
