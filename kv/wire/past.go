package wire

import "encoding/json"

// Past is what GET /v1/past answers: what a node does now, and what its clients have seen
// in the last ten minutes. It is cheap to ask for several times a second.
type Past struct {
	Node     string `json:"node"`
	NowMS    int64  `json:"now_ms"` // the node's clock, Unix time; all times here are by it
	UptimeMS int64  `json:"uptime_ms"`
	StepMS   int64  `json:"step_ms"` // how long each of Steps is
	// Steps are those that are over, oldest first; without those in which nothing was answered.
	Steps   []PastStep  `json:"steps"`
	Groups  []PastGroup `json:"groups"` // the node's replicas, as they are now
	Reigns  []PastReign `json:"reigns"` // when it led them, oldest first
	Peers   []PastPeer  `json:"peers"`
	Unsafe  string      `json:"unsafe,omitempty"`  // the rule that it breaks on purpose
	Problem string      `json:"problem,omitempty"` // why the node is not healthy, for people
	// Damaged are as those of NodeStatus.
	Damaged []uint32 `json:"damaged_groups,omitempty"`
	// Faults are the active ones that the node knows of. Nil: its release does not tell them here.
	Faults []FaultStatus `json:"faults"`
}

// PastStep is what the clients of a node saw for a moment: answers to commands on keys, each in
// the step in which it was given. Redirects are not among them.
type PastStep struct {
	AtMS   int64  `json:"at_ms"` // when it began: a multiple of Past.StepMS
	Reads  uint32 `json:"reads,omitempty"`
	Writes uint32 `json:"writes,omitempty"` // a transaction is one
	// Errors are answers that the cluster could not do it, or that nobody knows whether it did.
	// An error that the client has made, such as WRONGTYPE, is an answer like others.
	Errors    uint32            `json:"errors,omitempty"`
	SlowestUS int64             `json:"slowest_us"`       // the slowest answer, from the command's arrival
	Groups    map[uint32]uint32 `json:"groups,omitempty"` // answers that are no errors, by group
}

// PastGroup is a node's replica of a group.
type PastGroup struct {
	ID      uint32 `json:"id"`
	Replica string `json:"replica"`
	Role    string `json:"role"`
	Term    uint64 `json:"term"`
	Leader  string `json:"leader,omitempty"` // node, as far as this one knows
	Serving bool   `json:"serving,omitempty"`
	Commit  uint64 `json:"commit"`
	Applied uint64 `json:"applied"`
	First   uint64 `json:"first"` // in its log
	Last    uint64 `json:"last"`
	Keys    int64  `json:"keys"`
	// Terms says in which terms its newest entries were written, oldest first.
	Terms []TermStart `json:"terms"`
}

// TermStart is where the entries of a term begin in a log.
type TermStart struct {
	From uint64 `json:"from"` // index
	Term uint64 `json:"term"`
}

// PastReign is a time in which the node led a group.
type PastReign struct {
	Group uint32 `json:"group"`
	Term  uint64 `json:"term"`
	// HeardMS is when the leader before it was heard of last, 0 if that is not known.
	HeardMS int64 `json:"heard_ms,omitempty"`
	FromMS  int64 `json:"from_ms"`         // when it began to serve
	ToMS    int64 `json:"to_ms,omitempty"` // 0: it does still
}

// PastPeer is what a node knows of another one's messages. Nodes of which neither leads a group of
// the other's have little to say to each other: their silence means nothing.
type PastPeer struct {
	Node    string `json:"node"`
	HeardMS int64  `json:"heard_ms"` // since its last message came; -1: never
	Sent    uint64 `json:"sent"`     // messages to it since the start
	// LacksUsers: it has not heard of a change of the users that was made at this node.
	LacksUsers bool `json:"lacks_users,omitempty"`
}

// Lines is what GET /v1/trace/{group} answers: what a node has written about a group and a time,
// into its log and its trace.
type Lines struct {
	Node  string            `json:"node"`
	Lines []json.RawMessage `json:"lines"` // each file's in the order in which they were written
}

// Entries is what GET /v1/entries/{group} answers: entries of a node's copy of a log.
type Entries struct {
	Node    string  `json:"node"`
	Group   uint32  `json:"group"`
	Commit  uint64  `json:"commit"`
	Entries []Entry `json:"entries"`
}

// Entry is one entry of a raft log, for people. Users' text in it is escaped.
type Entry struct {
	Index    uint64   `json:"index"`
	Term     uint64   `json:"term"`
	Kind     string   `json:"kind"` // "commands", "barrier", "configuration" and so on
	Bytes    int      `json:"bytes"`
	Commands []string `json:"commands"`       // as a person would type them, or a configuration's members; long ones are cut
	More     int      `json:"more,omitempty"` // how many commands are left out
}
