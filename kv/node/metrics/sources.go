package metrics

import (
	"time"

	"raftkv/kv/frontend/budget"
	"raftkv/kv/wire"
	"raftkv/shard/heat"
)

// Sources are asked at each scrape. Any of them may be nil. They are called
// from any goroutine, must not block, and hand out what the caller may keep.
type Sources struct {
	// Groups describes the replicas on this node.
	Groups func() []GroupState
	// ShardMap describes the shard map.
	Cluster func() ShardMap
	// Conditions calls emit for each way in which the node may be unhealthy.
	Conditions func(emit func(Condition))
	// Commands calls emit for every command that was seen with its outcome:
	// ok, error, moved or uncertain.
	Commands func(emit func(command, outcome string, n uint64))
	// Reads and Writes are how long clients waited, from the arrival of a
	// pipeline in the server to its replies.
	Reads, Writes func() Distribution
	// Transactions calls emit for each counter of the node's coordinator.
	Transactions func(emit func(event string, n uint64))
	// Connections describes the Redis listener.
	Connections func() Connections
	// Memory estimates the bytes of the state: keys, values and sessions; Limit
	// is the configured bound, 0 if there is none.
	Memory func() (state, limit int64)
	// ClientMemory describes the budget for the memory that clients cause.
	ClientMemory func() budget.Usage
	// DiskFree is what the data folder's file system has left, in bytes.
	DiskFree func() int64
	// Refuses tells whether the node takes no writes now.
	Refuses func() bool
	// DroppedLogLines counts lines that the node log could not keep up with.
	DroppedLogLines func() uint64
	// CertificateDays tells how long the node's certificate is valid, if it has one.
	CertificateDays func() (days int, ok bool)
}

// Condition is a way in which a node may be unhealthy.
type Condition struct {
	Name  string
	Holds bool
}

// GroupState is one replica at the moment of a scrape.
type GroupState struct {
	ID       uint32
	Serving  bool // leads, and may serve
	Status   wire.ReplicaStatus
	Sessions int64
	Heat     heat.SlotHeat // of all its slots, on the leader
	// KnowsLeader says that the replica leads, or hears a leader.
	KnowsLeader bool
	// Level is the group's feature level, and NewestLevel the highest that the program knows.
	Level, NewestLevel int
	// Matches holds, on the leader, the last index known to be in the log of
	// each other replica, by node.
	Matches map[string]uint64
	// WaitingProposals and WaitingBytes have not entered the log yet.
	WaitingProposals, WaitingBytes int
	// Pipelined is group.Group.Pipelined.
	Pipelined map[string]uint64
	// LockedFor is the age of the locks of a prepared transaction; 0: there are none.
	LockedFor time.Duration
}

// Distribution is a histogram: the number of observations at or below each
// bound in seconds, their number in all, and their sum in seconds.
type Distribution struct {
	Buckets map[float64]uint64
	Count   uint64
	Sum     float64
}

// Connections describes the Redis listener.
type Connections struct {
	Open                        int64 // now
	Accepted, Rejected          uint64
	BytesIn, BytesOut           uint64
	ProtocolErrors, SlowReaders uint64
}
