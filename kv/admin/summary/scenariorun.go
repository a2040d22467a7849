package summary

import (
	"raftkv/kv/admin/slowmotion"
	"raftkv/kv/wire"
)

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

	Abandoned bool      `json:"abandoned,omitempty"` // the user has taken the cluster over, and no further statement runs
	Failover  *Failover `json:"failover,omitempty"`  // the newest one, if the cluster has --trace
	Sharding  *Sharding `json:"sharding,omitempty"`  // if the cluster has several groups
	// Messages are those of the last step that has ended, from the traces of group 1 of a real cluster with --trace.
	Messages []slowmotion.Message `json:"messages,omitempty"`
	// Violation is the checker's finding after the last step of a scenario with a planted bug, before the faults heal.
	Violation []string `json:"violation,omitempty"`

	Verdict     string `json:"verdict,omitempty"` // a history.Result; empty until the end
	Explanation string `json:"explanation,omitempty"`
	Operations  int    `json:"operations"` // that the checker has judged
}

// Failover is the election in group 1 after a statement has killed its leader.
type Failover struct {
	slowmotion.Film
	KilledUS  int64    `json:"killed"`  // in the film's time
	HeardUS   int64    `json:"heard"`   // likewise: the new leader's last contact with the old one; 0: unknown
	TimeoutUS [2]int64 `json:"timeout"` // the range of a follower's election timeout
}

// Sharding is the shard map, with the load of the busiest slots.
type Sharding struct {
	Owners []Owner        `json:"owners"`
	Slots  []wire.HotSlot `json:"slots"`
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
