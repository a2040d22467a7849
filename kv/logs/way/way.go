// Package way follows one command through the cluster by what the nodes' traces
// tell: from its proposal over the appends to each node and their disks to its
// commit, to those who apply it, and to its reply.
package way

import (
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/platform/eventlog"
)

// Entry is the raft entry that carried a command.
type Entry struct {
	Group    uint64
	Node     string // that has proposed it
	Proposal uint64 // its number there; 0 if it is not known

	// Term and Index are 0 if nothing tells them.
	Term, Index uint64
	// Indexed says that a line has its index if it has reached the log. Releases up to 1.1.0 log an index only with a successful answer.
	Indexed bool

	// Queued is when the oldest command in it came, Proposed when the entry went to
	// raft, Answered when its clients were told; ns since 1970, 0 if not known.
	Queued, Proposed, Answered int64
	Failure                    string // what the clients were told instead of a result
	Commands, Bytes            uint64
	Keys                       []string
	More                       uint64 // commands whose keys the trace left out
	// Transaction is the ID of the transaction across groups of which the entry is a Step: prepare, decide or resolve.
	Transaction, Step string
}

// Leg is a part of the way.
type Leg struct {
	Node     string
	What     string
	From, To int64 // the same for a moment
	Note     string
}

// proposed reads a line that tells of a proposal.
func proposed(e *event.Event) Entry {
	return Entry{
		Group: e.Group.Value, Node: e.Node, Proposal: e.Uint("proposal"), Indexed: e.Uint("indexed") != 0,
		Queued: e.Time - e.Length("waited"), Proposed: e.Time, Commands: e.Uint("commands"), Bytes: e.Uint("bytes"),
		Keys: strings.Fields(e.Text("keys")), More: e.Uint("more"),
		Transaction: strings.Clone(e.Text("transaction")), Step: strings.Clone(e.Text("step")),
	}
}

const (
	sayProposed = "proposed"
	sayAnswered = "answered"
	sayAppended = "appended"
	sayStored   = "stored"
	sayApplied  = "applied"
)

func isProposal(e *event.Event) bool { return e.Topic == eventlog.TopicCommit && e.Msg == sayProposed }
func isAnswer(e *event.Event) bool   { return e.Topic == eventlog.TopicCommit && e.Msg == sayAnswered }
