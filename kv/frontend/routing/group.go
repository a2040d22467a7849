// Package routing finds the group that serves a slot, waits while the slot or the leadership is being handed over, and
// has helpers to read the group's state and write through its log.
package routing

import (
	"context"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
	"raftkv/shard/heat"
)

// Group is a replica of a group on this node.
type Group interface {
	ID() uint32
	// Serving reports whether this node leads the group. If not, Propose may forward to the leader.
	Serving() bool
	// InSync reports whether the local state is probably current; see group.Group.InSync.
	InSync() bool
	// Propose queues writes; see group.Proposal.
	Propose(...*group.Proposal)
	// LeaseKeys briefly defers writes to keys from other nodes; see group.Group.LeaseKeys.
	LeaseKeys(ctx context.Context, keys [][]byte) (release func())
	// ReadIndex waits until the local state may be read, for a bounded time.
	ReadIndex(ctx context.Context, mode group.ReadMode) error
	// ReadIndexForKeys is ReadIndex for a caller that checks its own keys for expiry; see group.Group.ReadIndexForKeys.
	ReadIndexForKeys(ctx context.Context) (now int64, err error)
	// PipelinesReads reports whether concurrent calls of ReadIndexForKeys overlap their rounds.
	PipelinesReads() bool
	// Level returns the feature level that the group has reached (shard/agreed/levels.go).
	Level() int
	// Limits returns the memory that commands may use now, by this node's memory.
	Limits() execute.Usage
	// Serves reports whether the group serves slot. Slots migrate, so the result holds for a read only inside View.
	Serves(slot uint16) bool
	// ServesExactly is Serves for a count of all keys: the group serves these slots, as in Part, and no others.
	ServesExactly(slots []shard.Range) bool
	// Locks returns the locks of a transaction across groups, or nil.
	Locks() *fsm.Locks
	// ViewIgnoringLocks runs fn under the state's read lock. view.go says which readers may call it.
	ViewIgnoringLocks(fn func(*store.Store))
	// Now returns the group's time, for replies that depend on it.
	Now() time.Time
	// Latest returns the time from which times to live count, if that is later than Now; see group.Group.Latest.
	Latest() time.Time
	// Heat counts the load of each slot.
	Heat() *heat.Counter
	// Quorum returns how many voters make a quorum.
	Quorum() int
}

// Part is one group's share of the slots that a keyspace-wide command, such as SCAN, covers on this node.
type Part struct {
	Slots []shard.Range // sorted
	Group Group         // this node's replica, or nil
	// Forward runs a command of keyspace.OnPart on the group's leader. It is for parts without a local replica.
	Forward func(ctx context.Context, args [][]byte) kv.Reply
}

// Route describes where a slot is served.
type Route struct {
	Group  Group // this node's replica, or nil
	Leader bool  // this node leads the group and can serve
	// LeaderAddr returns the Redis address of the leader, host:port, or "" if
	// none is known. Nil if no group owns the slot.
	LeaderAddr func() string
	// Moving means that the slot is briefly unavailable: it is migrating, or its group's leadership is being
	// transferred.
	Moving bool
	// NotBegun is set with Moving if this node knows no data group yet. That lasts if the node cannot join its cluster.
	NotBegun bool
	// Remote is set if this node has no replica of the group and the endpoint's clients do not follow redirects.
	Remote RemoteGroup
}
