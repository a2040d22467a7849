package wire

import "encoding/json"

// TraceIdleHeader on GET /v1/past makes the node trace its heartbeats for a while, which the page's picture of a failover needs.
const TraceIdleHeader = "Raftkv-Trace-Idle"

// Past is the reply to GET /v1/past: a node's current state, and its client statistics of the last ten minutes. It is
// cheap enough to poll several times a second.
type Past struct {
	Node     string `json:"node"`
	NowMS    int64  `json:"now_ms"` // the node's clock, Unix time; all times here are by it
	UptimeMS int64  `json:"uptime_ms"`
	StepMS   int64  `json:"step_ms"` // how long each of Steps is
	// Steps are the completed intervals, oldest first, without those that had no replies.
	Steps  []PastStep  `json:"steps"`
	Groups []PastGroup `json:"groups"` // the node's replicas, as they are now
	Reigns []PastReign `json:"reigns"` // when it led them, oldest first
	// Leaders are the leaderships whose end its replicas have seen in the last ten minutes, those of each group oldest first.
	Leaders []PastLeader `json:"leaders,omitempty"`
	// Stalls are the times of the last ten minutes in which the process did not run, oldest first.
	Stalls  []PastStall `json:"stalls,omitempty"`
	Peers   []PastPeer  `json:"peers"`
	Unsafe  string      `json:"unsafe,omitempty"`  // the rule that it breaks on purpose
	Problem string      `json:"problem,omitempty"` // the text of the first of Problems
	// Problems are as those of NodeStatus.
	Problems []Problem `json:"problems,omitempty"`
	// Degraded is as that of NodeStatus.
	Degraded string `json:"degraded,omitempty"`
	// Damaged are as those of NodeStatus.
	Damaged []uint32 `json:"damaged_groups,omitempty"`
	// Faults are the active faults that the node knows of.
	Faults []FaultStatus `json:"faults"`
}

// PastStep counts a node's replies to commands on keys in one interval. Redirects are not counted.
type PastStep struct {
	AtMS   int64  `json:"at_ms"` // when it began: a multiple of Past.StepMS
	Reads  uint32 `json:"reads,omitempty"`
	Writes uint32 `json:"writes,omitempty"` // a transaction is one
	// Errors counts failures of the cluster, definite or uncertain. A client's own error, such as WRONGTYPE, counts as
	// a normal reply.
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
	// Snapshot is the newest one, whether the replica wrote or received it.
	Snapshot SnapshotStatus `json:"snapshot"`
	// ReceivedMS is when the replica last installed a snapshot from a leader; 0: not since it was opened.
	ReceivedMS int64 `json:"received_ms,omitempty"`
	// Replay is nil until the replica has rebuilt its state after it was opened.
	Replay *Replay `json:"replay,omitempty"`
}

// Replay is the work with which a replica rebuilt its state from its own files. The times exclude waits for a leader.
type Replay struct {
	RestoreUS int64  `json:"restore_us"` // loading the snapshot; 0: there was none
	Entries   uint64 `json:"entries"`    // after the snapshot
	ApplyUS   int64  `json:"apply_us"`   // reading and applying these entries
}

// TermStart is where the entries of a term begin in a log.
type TermStart struct {
	From uint64 `json:"from"` // index
	Term uint64 `json:"term"`
}

// PastReign is an interval in which the node led a group.
type PastReign struct {
	Group uint32 `json:"group"`
	Term  uint64 `json:"term"`
	// HeardMS is the time of the last contact with the previous leader, or 0 if it is unknown.
	HeardMS int64 `json:"heard_ms,omitempty"`
	FromMS  int64 `json:"from_ms"`         // when it began to serve
	ToMS    int64 `json:"to_ms,omitempty"` // 0: it does still
}

// PastLeader is an interval in which a replica knew a leader, which may be itself.
type PastLeader struct {
	Group  uint32 `json:"group"`
	Term   uint64 `json:"term"`
	Node   string `json:"node"`
	FromMS int64  `json:"from_ms"`
	ToMS   int64  `json:"to_ms"`
	// ContactMS is the leader's last contact with a majority, or when a follower last heard it.
	ContactMS int64 `json:"contact_ms"`
	Handover  bool  `json:"handover,omitempty"` // the replica has led, and handed over
}

// PastStall is an interval in which the process did not run. It began between RanMS and FromMS.
type PastStall struct {
	RanMS  int64 `json:"ran_ms"`
	FromMS int64 `json:"from_ms"`
	ToMS   int64 `json:"to_ms"`
}

// PastPeer describes the traffic with another node. Two nodes exchange few messages unless one leads a group of the
// other, so silence alone does not indicate a failure.
type PastPeer struct {
	Node    string `json:"node"`
	HeardMS int64  `json:"heard_ms"` // since its last message came; -1: never
	Sent    uint64 `json:"sent"`     // messages to it since the start
	// LacksUsers is set if the peer has not acknowledged an ACL change that was made at this node.
	LacksUsers bool `json:"lacks_users,omitempty"`
}

// Lines is the reply to GET /v1/trace/{group}: a node's log and trace lines about a group in a time range.
type Lines struct {
	Node  string            `json:"node"`
	Lines []json.RawMessage `json:"lines"` // each file's in the order in which they were written
}

// Entries is the reply to GET /v1/entries/{group}: entries of a node's replica of the log.
type Entries struct {
	Node    string  `json:"node"`
	Group   uint32  `json:"group"`
	Commit  uint64  `json:"commit"`
	Entries []Entry `json:"entries"`

	State *RaftState  `json:"state,omitempty"`
	Terms []TermStart `json:"terms,omitempty"` // as in PastGroup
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
