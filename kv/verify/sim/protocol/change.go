package protocol

import "time"

// Change is an item of a run's ground truth, against which tests judge the conclusions that logfilter draws from the logs.
type Change struct {
	At      time.Duration // since the world began
	Kind    ChangeKind
	Machine string    `json:",omitempty"`
	Group   uint32    `json:",omitempty"`
	Term    uint64    `json:",omitempty"`
	Time    time.Time `json:",omitzero"`
	Percent int       `json:",omitempty"`
	Code    int       `json:",omitempty"`
	Fault   string    `json:",omitempty"`
	Voters  []string  `json:",omitempty"`
	Order   *Order    `json:",omitempty"`
}

// ChangeKind says which fields of a Change are set.
type ChangeKind string

// The kinds.
const (
	Started      ChangeKind = "started"
	Exited       ChangeKind = "exited"       // with Code
	Ordered      ChangeKind = "ordered"      // the host has executed Order
	Leads        ChangeKind = "leads"        // the replica of Group is Raft's leader in Term; 0: it no longer is
	UsesVoters   ChangeKind = "uses voters"  // the replica of Group has these Voters, by node, in its latest configuration
	HandsOver    ChangeKind = "hands over"   // the replica of Group has accepted its leader's order to campaign
	FaultBegins  ChangeKind = "fault begins" // in the node's injector
	FaultEnds    ChangeKind = "fault ends"
	ShutsDown    ChangeKind = "shuts down"    // the node has failed or was asked to stop
	LosesAnswers ChangeKind = "loses answers" // from now on, Percent of the answers to the node's calls
	// Of these two, the truth keeps only the last one of each machine, group and term.
	Confirmed ChangeKind = "confirmed" // a majority has answered requests that the leader of Term sent at Time or later
	Heard     ChangeKind = "heard"     // the follower has handled a request of the leader of Term at Time
)
