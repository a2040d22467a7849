// Package diagnostics reports the state of a node and its cluster, and changes nothing. StatusReporter answers queries
// from the HTTP and Redis servers: readiness, status, recent history, load, INFO, metrics, and the contents of logs and
// groups. HealthMonitor (health*.go) runs periodic checks and logs an alert for each problem that affects clients.
package diagnostics

import (
	"sync/atomic"
	"time"

	"raftkv/kv/cluster/balancer"
	"raftkv/kv/cluster/eviction"
	"raftkv/kv/cluster/view"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// Options are the dependencies of a StatusReporter.
type Options struct {
	Node         shard.Node // the node's record for the shard map
	Standalone   string     // the address for clients without cluster support, or empty
	Dir, Version string
	Unsafe       string // the safety rule that is switched off, or empty
	Started      time.Time
	Control      *balancer.Controller
	Certificate  *Certificate
	// Failure returns why the node had to stop, or nil.
	Failure func() error
	// Stopping reports whether a graceful shutdown has begun.
	Stopping func() bool
	// Unreachable is HealthMonitor.Unreachable.
	Unreachable func() []string
	// Stalls is HealthMonitor.Stalls.
	Stalls func() []wire.PastStall
	// PasswordProblem returns why the password file cannot be read, or "".
	PasswordProblem func() string
	// LacksUsers reports whether another node has not yet acknowledged an ACL change that was made here.
	LacksUsers func(node string) bool
	Evictor    *eviction.Evictor
	// IsIn reports whether a map has an up-to-date record of the node. JoinError returns why it has not joined, or "".
	IsIn      func(*shard.Map) bool
	JoinError func() string
	// ActiveMigrations returns the number of migrations that the node drives.
	ActiveMigrations func() int
	// Faults lists the node's active faults. Damaged reports whether a fault has corrupted a replica's files.
	Faults  func() []wire.FaultStatus
	Damaged func(replica string) bool
	// ClosedGroups lists the groups whose local replica is damaged but may be the last copy.
	ClosedGroups func() []uint32
	// EmptyFolder says why the node cannot rejoin with an empty data folder, or returns "". OldFolder lists the effects of an old one.
	EmptyFolder func() string
	OldFolder   func() []wire.Problem
	// DroppedLogLines returns the number of lines that the node's log has dropped.
	DroppedLogLines func() uint64
}

// StatusReporter answers status queries about one node and its cluster. It is safe for concurrent use.
type StatusReporter struct {
	o        Options
	cluster  *view.View
	clients  atomic.Pointer[redisserver.Server] // nil during startup, when other nodes may already ask
	hadVotes atomic.Bool                        // see awaitsVote
}

// New returns the StatusReporter of the node with view c.
func New(c *view.View, o Options) *StatusReporter { return &StatusReporter{o: o, cluster: c} }

// SetClients sets the server that supplies the client statistics.
func (sr *StatusReporter) SetClients(s *redisserver.Server) { sr.clients.Store(s) }
