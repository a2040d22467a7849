package group

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"raftkv/kv/platform/eventlog"
	"raftkv/kv/redis/execute"
	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/forward"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/kv/replication/transport"
)

// Timing is a profile of raft's timeouts.
type Timing struct {
	// Heartbeat is how long a follower waits for its leader before it asks for
	// votes. Too short for the machine, and busy leaders lose elections.
	Heartbeat time.Duration
	// Election is how long a candidate waits for votes, unless elections have failed (backoff.go).
	Election time.Duration
	// Lease is how long a leader goes on without hearing a quorum. Not above
	// Heartbeat.
	Lease time.Duration
	// Commit is how long followers may not know of a commit when no entry
	// follows it; at most twice that. Whoever cannot wait calls Publish.
	Commit time.Duration
	// Handover is how long slots may be served by nobody while they go to another group:
	// the commits of several entries in two groups, one after the other. Then the source serves
	// them again. Clients wait for as long (server.movingWait is above it).
	Handover time.Duration
}

// Timings by name: "local" elects in about 300 ms, "wan" suits round trips of
// 100 ms and more.
var Timings = map[string]Timing{
	"local": {Heartbeat: 250 * time.Millisecond, Election: 250 * time.Millisecond, Lease: 250 * time.Millisecond, Commit: time.Second, Handover: 500 * time.Millisecond},
	"wan":   {Heartbeat: 2 * time.Second, Election: 2 * time.Second, Lease: 1500 * time.Millisecond, Commit: 2 * time.Second, Handover: 2 * time.Second},
}

// Config is what one replica of a group needs.
type Config struct {
	ID      uint32
	Cluster string        // cluster id, written into snapshots
	Node    string        // node id, for messages
	Replica raft.ServerID // this replica's raft id; a lost disk makes a new one
	Dir     string        // the group's folder; made if it is missing
	Timing  Timing

	Transport *transport.Group
	// Sender numbers the forwarded requests; nil: the replica has its own.
	Sender *forward.Sender
	Log    raftlog.Options // Dir is filled in
	// Snapshots is where snapshots are kept. Nil: in Dir.
	Snapshots SnapshotStore

	// Founders are the first members of a new group: if there is no log yet, the
	// replica begins with them, and each of them must begin with the same ones.
	// Nil: an empty replica waits for a leader to fill it. A replica that has had
	// a log and lost it must not found again: it would vote a second time.
	Founders []raft.Server
	// NotEmpty makes Open fail with ErrEmpty, before the replica takes part in anything,
	// if it would be empty.
	NotEmpty bool

	// ReplayBudget bounds how long replaying the log after a restart may take:
	// a snapshot is taken when it would take longer. 0 turns snapshots off.
	ReplayBudget time.Duration
	SoftBudget   bool // see snapshot.Policy.Soft

	// History bounds what is kept of the past, together with other groups': see archive.Trim, which the
	// node calls. The zero value keeps nothing, and removes what there is.
	History archive.Limits

	// Fatal is called when the replica must stop for good: a failed disk, an
	// entry of a newer version. It must not block.
	Fatal func(error)

	// Poisoned is called by Open if earlier starts died while applying the same entry, before the
	// replica applies it again. Nil: such deaths are not tracked.
	Poisoned func(entry *raft.Log, deaths int)

	// Diverged is called once Group.Diverged returns an error. It must not block. Nil: Fatal is
	// called in its place.
	Diverged func()

	// Hurry, if set, is called when the replica begins to replay its log, and what it returns
	// when it has: meanwhile the process may use more processors.
	Hurry func() (slower func())

	// Now is the node's wall clock.
	Now func() time.Time
	// Latest is the time to which that clock may jump: see timing.WallClock.Latest. Nil: Now.
	Latest func() time.Time

	// LeaderChanged is called when this replica begins or ends to serve as
	// leader. It must not block.
	LeaderChanged func(serving bool)

	// Scripted reports whether a scenario holds messages on purpose. A leader then keeps its role without progress. Nil: never.
	Scripted func() bool

	// NodeLoading reports whether the node still answers clients with LOADING. It must not block. Nil: never.
	NodeLoading func() bool

	// GateChanged is called when the group begins or ends to serve slots. It must
	// not block nor ask the group.
	GateChanged func()
	// MapChanged is called in group 0 when there is a newer shard map, also while
	// Open restores one. It must not block.
	MapChanged func()
	// Watched is called when those who watch keys have something to hear. It must not block.
	// Nil: nobody ever watches this group.
	Watched func()
	// Live is told of all changes, once the replica has replayed its log; see fsm.Listener.
	Live fsm.Listener
	// NotesUse says whether the replica notes how keys are used, for eviction. Nil: never.
	NotesUse *atomic.Bool
	// Headroom is the current store.Headroom of the node. Nil: no limit.
	Headroom *atomic.Int64
	// Room waits for a bounded time until the node has memory for more; false: it has none. This node asks it
	// itself for its own clients. Nil: there always is.
	Room func(context.Context) bool
	// FreeMemory returns the bytes that a write may add, which are negative beyond the limit. Nil: there is no limit.
	FreeMemory func() int64
	// SealableOnDisk estimates the sum of Group.SealableBytes over all replicas on this one's disk. Nil: it is alone there.
	SealableOnDisk func() uint64
	// Limits returns the memory that commands may use now. Nil: the defaults of package agreed.
	Limits func() execute.Usage

	// Broken and BrokenState are rules that shall not hold, and LocalClock, if set, is
	// what the state takes for the time instead of the entries' clock: what follows
	// shall be found out. A quorum of the replicas must lack the same rules.
	Broken      *Broken
	BrokenState fsm.Rules
	LocalClock  func() int64

	Observe Observer
	Trace   *eventlog.Tracer // nil: no trace
	Logger  *slog.Logger
	RaftLog hclog.Logger
}

// Observer gets what a group measures. Any field may be nil.
type Observer struct {
	Proposed   func(commands, bytes int, took time.Duration) // an entry, from raft's hand-over to its replies
	Applied    func(commands, bytes int, took time.Duration)
	Snapshot   func(bytes int64, took time.Duration)
	ReadRound  func(took time.Duration) // one confirmation of leadership
	Restored   func(took time.Duration)
	Replayed   func(took time.Duration)
	Leadership func(term uint64, serving bool)
}
