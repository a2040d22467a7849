package faultinject

import (
	"slices"
	"time"

	"raftkv/kv/replication/transport"
	"raftkv/kv/wire"
)

// Faults break a node on purpose: its links to other nodes, its
// disk, its clock, its groups' leadership and its clients' connections. A fault is a line of text (parse.go)
// that a person types, that nodes tell each other and that the log shows. Each node
// has a Set of those that are active; what can fail asks the Set, and that costs one
// atomic load while nothing is active. A node whose faults are not enabled has none.

// Kind is what a fault does.
type Kind string

// Kinds that concern what a node sends to another one, applied by the sender.
const (
	Cut       Kind = "cut"       // nothing arrives until the cut ends; with Reset, connections break
	Isolate   Kind = "isolate"   // Cut between a node and all others
	Split     Kind = "split"     // Cut between the nodes of two sides
	Ring      Kind = "ring"      // Cut between all that are not neighbours
	Flapping  Kind = "flapping"  // a Split by chance, another one each time
	Delay     Kind = "delay"     // later, in order
	Bandwidth Kind = "bandwidth" // so many bytes a second
	Drop      Kind = "drop"      // the connection breaks, by chance for each message
	Flip      Kind = "flip"      // a bit changes, by chance for each message
)

// Kinds that select Raft's requests by their meaning, applied by the receiver.
const (
	Hold    Kind = "hold"    // they wait until the fault ends
	Discard Kind = "discard" // they are not executed, and the sender gets an error
)

// Kinds that act at one of the Steps.
const (
	CrashAt Kind = "crash-at" // the process ends, and with it the fault
	StopAt  Kind = "stop-at"  // the step waits until the fault ends
)

// Kinds that one node carries out at once.
const (
	Campaign Kind = "campaign" // it starts an election
	Compact  Kind = "compact"  // it takes a snapshot, and keeps as little log as it can
)

// Kinds that become one of those above when a node gets the order: by who leads, by
// who there is, by chance.
const (
	IsolateLeader Kind = "isolate-leader" // of a group
	Halves        Kind = "halves"         // the nodes in two, by chance
	Bridge        Kind = "bridge"         // two halves connected only through one node
	Minority      Kind = "minority"       // a split with a group's leader on the smaller side
	Majority      Kind = "majority"       // a split with a group's leader on the larger side
)

// Kinds that concern a node's disk: what raft writes there.
const (
	SlowFsync    Kind = "slow-fsync"    // each write takes longer
	HangFsync    Kind = "hang-fsync"    // no write ends
	FailFsync    Kind = "fail-fsync"    // each write fails
	Full         Kind = "full"          // little space seems to be free
	TornWrite    Kind = "torn-write"    // the node dies in its next write, of which a part is on disk
	LostWrite    Kind = "lost-write"    // the node dies in its next write, of which nothing is on disk
	FlipLog      Kind = "flip-log"      // a bit of the log changes, at once
	FlipSnapshot Kind = "flip-snapshot" // a bit of the newest snapshot changes, at once
)

// Kinds that concern a node's clock as raftkv sees it.
const (
	Clock      Kind = "clock"       // it is wrong by so much
	ClockJumps Kind = "clock-jumps" // it is wrong by up to so much, by another amount each time
)

// Kinds that every node does to the groups that it leads.
const (
	TransferStorm  Kind = "transfer-storm"  // hands leadership over
	SnapshotStorm  Kind = "snapshot-storm"  // takes snapshots, on every replica
	MigrationStorm Kind = "migration-storm" // moves slots, on the controller's leader
)

// Kinds that concern the commands of Redis clients, as a Filter selects them.
const (
	LoseReply     Kind = "lose-reply"     // executed, then the connection closes
	DelayReply    Kind = "delay-reply"    // executed, and answered late
	Uncertain     Kind = "uncertain"      // executed, and answered with UNCERTAIN
	LoseRequest   Kind = "lose-request"   // not executed, and the connection closes
	UncertainLost Kind = "uncertain-lost" // not executed, and answered with UNCERTAIN
)

// BreakRule breaks a rule that answers depend on, for as long as the fault lasts. Any other
// fault can do so, too.
const BreakRule Kind = "rule"

// Kinds that concern a process. Whoever runs the processes carries them out and
// lets the nodes note it.
const (
	Kill           Kind = "kill"            // at once
	KillAll        Kind = "kill-all"        // every node at once
	Pause          Kind = "pause"           // as a machine that hangs
	Restart        Kind = "restart"         // kill, and start at once
	RollingRestart Kind = "rolling-restart" // stop and start one after the other
	Wipe           Kind = "wipe"            // kill, and delete the data folder
)

// Fault is one fault. Which fields are used depends on the kind; see forms.
type Fault struct {
	Kind  Kind
	Nodes []string    // whom it concerns; for links none: all of them, one: all of its links, two: the link between them
	Sides [2][]string // Split's; for Hold and Discard the senders and the receivers, where none means all
	// OneWay limits a fault of links to what the first node, or side, sends.
	OneWay bool
	Reset  bool

	Time   time.Duration // Delay, DelayReply, SlowFsync; Clock and ClockJumps, where it may be negative
	Jitter time.Duration // Delay: up to so much more or less
	Bytes  int64         // Bandwidth: a second; Full: free, 0 for half of the low-water mark
	Chance float64       // Drop, Flip: from 0 to 1; faults of clients: likewise, but 0 means always
	// Group limits a fault to one group; nil: all groups, or for IsolateLeader,
	// Minority and Majority the controller's.
	Group *uint32
	Every time.Duration // of what happens again and again; 0: the kind's default

	Messages []transport.Message // Hold, Discard
	Step     string              // CrashAt, StopAt

	Filter // of a fault of clients

	Rule string // that does not hold meanwhile; empty: all do

	For  time.Duration // 0: until it is healed
	Seed uint64        // of what happens by chance; 0: one is chosen
}

// form returns the row of the fault's kind, or an empty one for an unknown kind.
func (f *Fault) form() form {
	if row := formOf(f.Kind); row != nil {
		return *row
	}
	return form{}
}

// OfLinks tells whether the fault changes what nodes send to each other.
func (f *Fault) OfLinks() bool { return f.form().family == linkFault }

// OfProcess tells whether the fault must be carried out by whoever runs the nodes.
func (f *Fault) OfProcess() bool { return f.form().family == processFault }

// Once tells whether the fault happens once, and ends by itself.
func (f *Fault) Once() bool { return f.form().family == instantFault || f.DiesInWrite() }

// DiesInWrite reports whether the node dies in its next write, possibly before it has confirmed the fault.
func (f *Fault) DiesInWrite() bool { return f.form().damage == diesInWrite }

// EndsProcess reports whether the fault makes a node exit by itself.
func (f *Fault) EndsProcess() bool { return f.form().damage == nodeExits || f.DiesInWrite() }

// TakesNodeList reports whether the fault's line may name any number of nodes.
func (f *Fault) TakesNodeList() bool { return f.form().most == many }

// Persists reports whether a node that starts takes the fault over from the others. A new process begins with a new disk.
func (f *Fault) Persists() bool {
	return f.OfLinks() || f.OfMessages() || f.ofSteps() || f.OfClock() || f.OfClients() || f.OfProcess() || f.Rule != ""
}

// Destroys tells whether nodes lose data by the fault that others must have then.
func (f *Fault) Destroys() bool { return f.form().damage == losesData }

// Concerns tells whether a node has a part in the fault.
func (f *Fault) Concerns(node string) bool {
	switch {
	case f.Kind == Split:
		return slices.Contains(f.Sides[0], node) || slices.Contains(f.Sides[1], node)
	case f.OfLinks():
		return true
	}
	return len(f.Nodes) == 0 || slices.Contains(f.Nodes, node)
}

// Status describes a fault that has begun. No node knows of it yet.
func (f *Fault) Status(id string, began time.Time) wire.FaultStatus {
	st := wire.FaultStatus{ID: id, Fault: f.String(), Kind: string(f.Kind), Targets: f.targets(), Nodes: []string{}}
	st.StartedMS = began.UnixMilli()
	if f.For > 0 {
		st.UntilMS = began.Add(f.For).UnixMilli()
	}
	return st
}

// targets lists the nodes that the fault's line names.
func (f *Fault) targets() []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(f.Nodes, f.Sides[0], f.Sides[1]))))
}

// period is how often something happens that happens again and again.
func (f *Fault) period() time.Duration {
	if f.Every > 0 {
		return max(f.Every, time.Millisecond) // or the node would do nothing else
	}
	return time.Second
}
