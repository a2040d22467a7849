// Package summary summarises a cluster's state for people: the leaders, the effect on clients, the faults, and one
// headline sentence. A Watcher polls the nodes, an Observer turns their answers into a Scene, and Summarize picks the
// headline. The page, the demo and `raftkv status` display the result.
package summary

import (
	"slices"

	"raftkv/kv/wire"
)

// Scene is the state of a cluster at one moment. The page receives one several times a second.
type Scene struct {
	AtMS           int64         `json:"at_ms"` // Unix time on the observer's clock, like all other times
	Headline       Headline      `json:"say"`
	Nodes          []Node        `json:"nodes"` // in order of id
	Links          []Link        `json:"links"`
	Groups         []Group       `json:"groups"`  // without the controller's
	FaultTolerance int           `json:"may_die"` // further nodes that may fail with all keys served; -1: unknown
	Reigns         []Reign       `json:"reigns"`  // of the last ten minutes, by group, oldest first
	Faults         []FaultRecord `json:"broken"`  // of the last ten minutes, oldest first
	Gaps           []Gap         `json:"gaps"`    // in which clients were not answered, oldest first
	Moves          []Move        `json:"moves"`   // of slots, that are under way
	RecentMoves    []RecentMove  `json:"moved"`   // begun in the last seconds, oldest first; most take under a second
	Rates          Rates         `json:"now"`     // as seen by clients
	Buttons        []Button      `json:"buttons"` // empty if nothing may be broken from here
	Traffic        Traffic       `json:"traffic"`
	// Status is the cluster's status with the leaders and key counts of this scene, because the node that gave it may be cut off.
	Status wire.Status `json:"-"`
	// Steps and Events are what is new since the last scene; all that is kept in the first one.
	// A step that comes again replaces the one of its time.
	Steps  []Step  `json:"steps"`
	Events []Event `json:"events"`
	// PlantedBugs are the safety rules that are off now, by --unsafe or by a fault, in order of name.
	PlantedBugs []string `json:"planted_bugs,omitempty"`
	// LoadAdvice is wire.HotStatus.Advice.
	LoadAdvice string `json:"load_advice,omitempty"`
	// LastCommand is the command line equivalent to the last action.
	LastCommand string `json:"order,omitempty"`
	// SnapshotRun and BalanceRun are the newest experiments of their kinds; nil: there was none.
	SnapshotRun *SnapshotRun `json:"snapshot_run,omitempty"`
	BalanceRun  *BalanceRun  `json:"balance_run,omitempty"`
	// Scenario is the scenario that controls the cluster; nil: none does.
	Scenario *ScenarioRun `json:"scenario,omitempty"`
	// Lesson is the chapter that the demo is at; nil: there is no demo.
	Lesson *Lesson `json:"lesson,omitempty"`
}

// Node returns a node, or nil if it is not in the scene.
func (s *Scene) Node(id string) *Node {
	for i := range s.Nodes {
		if s.Nodes[i].ID == id {
			return &s.Nodes[i]
		}
	}
	return nil
}

// Leader returns the node that leads a group, or "" if none is known.
func (s *Scene) Leader(group uint32) string {
	for i := range s.Groups {
		if s.Groups[i].ID == group {
			return s.Groups[i].Leader
		}
	}
	return ""
}

// HasData reports whether a node has a copy of a group.
func (s *Scene) HasData(node string) bool {
	return slices.ContainsFunc(s.Groups, func(g Group) bool {
		return slices.ContainsFunc(g.Replicas, func(r Replica) bool { return r.Node == node })
	})
}

// DamagedOf lists the nodes whose copy of a group is damaged, and closed.
func (s *Scene) DamagedOf(group uint32) (nodes []string) {
	for _, n := range s.Nodes {
		if slices.Contains(n.Damaged, group) {
			nodes = append(nodes, n.ID)
		}
	}
	return nodes
}

// Severity grades the state of the cluster.
type Severity string

// The moods.
const (
	Healthy  Severity = "well"
	Degraded Severity = "trouble"
	Critical Severity = "wrong" // clients got wrong answers, or nothing can be written
)

// Headline describes the cluster's state in plain words.
type Headline struct {
	Severity Severity `json:"mood"`
	Text     string   `json:"text"`         // one sentence
	Detail   string   `json:"more"`         // a second one; may be empty
	Advice   string   `json:"do,omitempty"` // a command line that helps
}

// State is what a node seems to do.
type State string

// The states of nodes.
const (
	Up           State = "up"
	Dead         State = "dead"    // nothing listens there, or its process has ended
	Unresponsive State = "silent"  // it accepts connections but does not answer
	CutOff       State = "cut off" // it answers us, but none of the other nodes, which reach each other
	Starting     State = "starts"
)

// UnavailableReason says why a node in this state is unavailable to the others, or returns "".
func (s State) UnavailableReason() string {
	switch s {
	case Dead:
		return "is not running"
	case Unresponsive:
		return "is not responding"
	case CutOff:
		return "is cut off"
	}
	return ""
}

// Node is a node of the cluster.
type Node struct {
	ID            string        `json:"id"`
	Redis         string        `json:"redis"`
	HTTP          string        `json:"http"`
	Version       string        `json:"version,omitempty"`
	State         State         `json:"state"`
	SinceMS       int64         `json:"since_ms"`        // when that began
	PreviousState State         `json:"was,omitempty"`   // before; empty: it was not known before
	ExitReason    wire.ExitKind `json:"ended,omitempty"` // of a dead one
	Leads         []uint32      `json:"leads"`           // groups, without the controller's
	Problem       string        `json:"problem,omitempty"`
	Degraded      string        `json:"degraded,omitempty"` // see wire.NodeStatus
	Unsafe        string        `json:"unsafe,omitempty"`   // the rule that it breaks on purpose
	Damaged       []uint32      `json:"damaged,omitempty"`  // groups whose copy on it is damaged, and closed
	// Problems are all that the node reports. Problem is the text of the first one.
	Problems []wire.Problem `json:"problems,omitempty"`
	// Assigned are those of Leads that the balancer has given to it.
	Assigned []uint32 `json:"-"`
	// Unreachable says why the node cannot be asked from here. If it is Up nonetheless, other nodes report that.
	Unreachable string `json:"unreachable,omitempty"`
	// Lagging are the groups whose copy on it lacks entries older than maxLag, and Lacks counts the entries that these copies lack.
	Lagging []uint32 `json:"-"`
	Lacks   uint64   `json:"-"`
	// Alone is set if it asks for votes, but has no contact with any node that answers us. It need not be the one that is CutOff.
	Alone bool `json:"-"`
	// CatchingUp is set if it lags, or still lacks entries that were committed when it was first seen Up.
	CatchingUp bool `json:"-"`
	// LacksUsers is set if the node has missed a change of the ACL users, and therefore admits none.
	LacksUsers bool  `json:"lacks_users,omitempty"`
	Memory     int64 `json:"memory_bytes,omitempty"`
	Disk       int64 `json:"disk_bytes,omitempty"`
	// ExtraOps is the load that it serves, less that of the groups that it leads. They differ by local reads.
	ExtraOps int `json:"extra_ops,omitempty"`
	// JoinedMS and DrainedMS are when the observer saw the node join, and its drain begin; 0: it did not.
	JoinedMS  int64 `json:"joined_ms,omitempty"`
	DrainedMS int64 `json:"drained_ms,omitempty"`
	// Draining is the node's state in the shard map, even if the drain began before the observer did.
	Draining bool `json:"draining,omitempty"`
}

// Link is the connection of two nodes.
type Link struct {
	From string `json:"from"`
	To   string `json:"to"`
	Cut  bool   `json:"cut,omitempty"`
	Rate int    `json:"rate"` // messages a second from one to the other
}

// Group is a raft group.
type Group struct {
	ID       uint32    `json:"id"`
	Leader   string    `json:"leader"` // node; empty: nobody serves
	Term     uint64    `json:"term"`
	Keys     int64     `json:"keys"`
	Slots    int       `json:"slots"` // how many
	Ops      int       `json:"ops"`   // answers a second, lately
	Replicas []Replica `json:"replicas"`
	Latency  Latency   `json:"latency,omitzero"`
	Untested bool      `json:"untested,omitempty"` // the test clients run, but have no key in its slots
}

// Replica is a node's copy of a group's log.
type Replica struct {
	Node   string           `json:"node"`
	Role   string           `json:"role"`
	Last   uint64           `json:"last"`
	Commit uint64           `json:"commit"`
	First  uint64           `json:"first"`
	Behind uint64           `json:"behind,omitempty"` // entries that the group has committed and it lacks
	Terms  []wire.TermStart `json:"terms"`

	Snapshot      uint64 `json:"snapshot,omitempty"` // the last entry that its newest snapshot covers
	SnapshotBytes int64  `json:"snapshot_bytes,omitempty"`
	SnapshotMS    int64  `json:"snapshot_ms,omitempty"` // when that snapshot was finished
	ReceivedMS    int64  `json:"received_ms,omitempty"` // when it last received a snapshot from a leader
}

// Reign is a time in which one node led a group.
type Reign struct {
	Group  uint32 `json:"group"`
	Node   string `json:"node"`
	Term   uint64 `json:"term"`
	FromMS int64  `json:"from_ms"`
	ToMS   int64  `json:"to_ms,omitempty"` // 0: it leads still
}

// FaultRecord is an injected fault or a real failure.
type FaultRecord struct {
	ID      string `json:"id"`
	Text    string `json:"text"`               // "n1 killed"
	Spec    string `json:"fault,omitempty"`    // in the syntax of `raftkv fault`, if it was injected
	UntilMS int64  `json:"until_ms,omitempty"` // when it ends by itself; 0: when it is healed
	Node    string `json:"node,omitempty"`
	FromMS  int64  `json:"from_ms"`
	ToMS    int64  `json:"to_ms,omitempty"` // 0: it is still
	Errors  int    `json:"-"`               // that clients have got since FromMS, while the fault is active

	Facts *FaultFacts `json:"facts,omitempty"` // of Spec
}

// Gap is a period in which a group had no leader and did not answer clients.
type Gap struct {
	Group           uint32     `json:"group"`
	FromMS          int64      `json:"from_ms"`
	ToMS            int64      `json:"to_ms,omitempty"`    // 0: it goes on
	ClientsAffected bool       `json:"felt"`               // clients were answered shortly before it
	PreviousLeader  string     `json:"lost"`               // may be empty
	Timeline        []GapEvent `json:"story"`              // leader lost, election, first answer
	NextLeader      string     `json:"next,omitempty"`     // empty while it goes on
	AtLeast         bool       `json:"at_least,omitempty"` // it may have begun well before FromMS
	// Outage is its length for people, such as "0.42 s" or "at least 3.1 s", and OutageMS its value. Both are empty until it has settled.
	Outage   string `json:"outage,omitempty"`
	OutageMS int64  `json:"outage_ms,omitempty"`
}

// GapEvent is one event during a gap.
type GapEvent struct {
	AtMS int64  `json:"at_ms"`
	Text string `json:"text"`
}

// Move is a migration of slots.
type Move struct {
	Slots   int    `json:"slots"` // how many
	From    uint32 `json:"from"`
	To      uint32 `json:"to"`
	Percent int    `json:"percent"`
	Reason  string `json:"reason,omitempty"`
}

// Event is an event of the cluster, with the short form of its reason for the page.
type Event struct {
	wire.Event
	BriefReason string `json:"brief_reason,omitempty"`
}

// NewEvent prepares an event for a Scene.
func NewEvent(e wire.Event) Event { return Event{e, wire.BriefReason(e.Reason)} }

// RecentMove is a migration of slots that has begun.
type RecentMove struct {
	AtMS   int64  `json:"at_ms"`
	Text   string `json:"text"` // "slots 0-99 moved from group 1 to group 2"
	Reason string `json:"reason,omitempty"`
}

// Rates are what all clients saw in the last seconds.
type Rates struct {
	Reads   int     `json:"reads"` // a second
	Writes  int     `json:"writes"`
	Errors  int     `json:"errors"`
	Slowest float64 `json:"slowest_ms"`
}

// Step is what all clients saw for a quarter of a second.
type Step struct {
	AtMS    int64   `json:"at_ms"`
	Reads   uint32  `json:"reads"`
	Writes  uint32  `json:"writes"`
	Errors  uint32  `json:"errors"`
	Slowest float64 `json:"slowest_ms"`
}

// Button breaks something, and undoes it.
type Button struct {
	ID             string `json:"id"`
	Text           string `json:"text"`               // "Kill the leader", or "Bring n1 back" while On
	Hint           string `json:"hint"`               // "of group 1, with kill -9"
	Command        string `json:"command"`            // the command line that does the same
	On             bool   `json:"on,omitempty"`       // it is broken now: a click undoes it
	UntilMS        int64  `json:"until_ms,omitempty"` // when it undoes itself
	DisabledReason string `json:"why,omitempty"`      // why it cannot be pressed now
	// PendingText is the label from the click until the scene shows its effect: "Killing n1 …".
	PendingText string `json:"doing,omitempty"`
	First       bool   `json:"first,omitempty"` // where to begin
	// Tab is the tab of the page that has the button and shows its result; empty: it is a fault.
	Tab string `json:"tab,omitempty"`
}

// Lesson is a question to an audience, and what the cluster answers.
type Lesson struct {
	Title        string   `json:"title"` // "1 of 8: A leader dies"
	Intro        string   `json:"intro"`
	Question     string   `json:"ask"`
	Choices      []string `json:"among"`
	Observations []string `json:"seen"`          // results so far
	Correct      int      `json:"right"`         // index into Choices; -1 until it is revealed
	Explanation  string   `json:"why,omitempty"` // once the answer is revealed
}

// Traffic is the state of the test load, whose answers are checked for linearizability.
type Traffic struct {
	On            bool       `json:"on"`
	Answers       int64      `json:"answers"`          // judged so far
	LastViolation *Violation `json:"wrong,omitempty"`  // the newest answer that no order of operations explains
	Violations    int64      `json:"wrongs,omitempty"` // how many there were
	CorrectSince  int64      `json:"since,omitempty"`  // answers that were right since the newest of them

	Jobs     int64 `json:"jobs,omitempty"`      // of its queue that are done
	LostJobs int64 `json:"lost_jobs,omitempty"` // that were confirmed, and never came

	Latencies []LatencySample `json:"-"` // of the last LatencyWindow
	Slots     []uint16        `json:"-"` // of its keys

	// All answers since CorrectFromMS were correct, and each key has been read from its leader since ReadBackMS. Both are 0 while
	// the load is stopped.
	CorrectFromMS, ReadBackMS int64 `json:"-"`
}

// Violation is an answer that violates a guarantee, with the proof.
type Violation struct {
	AtMS   int64  `json:"at_ms"`
	Text   string `json:"text"`          // "A read returned a value that a newer write had replaced."
	Detail string `json:"more"`          // "Client 4 read a=7 from n1, 180 ms after client 2 was told that a=8."
	Why    string `json:"why,omitempty"` // "You switched off the rule that …"; empty: all rules held
	// Proof are the few operations that contradict each other, in order of their begin.
	Proof []Operation `json:"proof"`
}

// Operation is one client's command and its reply.
type Operation struct {
	Client int    `json:"client"`
	Node   string `json:"node"`
	Text   string `json:"text"`    // "SET a 8"
	Answer string `json:"answer"`  // "OK"
	FromUS int64  `json:"from_us"` // since the first operation of the proof began
	ToUS   int64  `json:"to_us"`   // -1: it was never answered
	Wrong  bool   `json:"wrong,omitempty"`
}

// Load is the current and recent distribution of load over slots and keys.
type Load struct {
	Keys []wire.HotKey `json:"keys"` // hottest first
	// Columns are the heat of all slots over time, oldest first, one for each of some seconds.
	Columns []HeatColumn `json:"columns"`
	// Owners says which group serves which slots now.
	Owners []Owner `json:"owners"`
}

// HeatColumn is how hot the slots were at one time.
type HeatColumn struct {
	AtMS int64 `json:"at_ms"`
	// Ops are operations a second of each 64th part of the slots, in their order.
	Ops []float64 `json:"ops"`
}

// Owner is a range of slots, and the group that serves it.
type Owner struct {
	From  uint16 `json:"from"`
	To    uint16 `json:"to"` // the last one
	Group uint32 `json:"group"`
	Node  string `json:"node"` // that leads the group
}
