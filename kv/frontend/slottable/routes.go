// Package slottable maps slots to groups for the clients of a node. It provides the route of each command, the topology
// that CLUSTER SLOTS and CLUSTER NODES show, and forwarding to groups without a local replica (remote.go), with fencing
// (fencing.go).
//
// kv/node creates one Routes, and updates it when the shard map, the open replicas or their leaders change.
package slottable

import (
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv/cluster/view"
	"raftkv/kv/platform/timing"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// Routes is the routing table of one node. Its methods may be called from any goroutine, but Follow from only one.
type Routes struct {
	Cluster *view.View
	Redis   string // this node's Redis address
	// ReplicaAddr is the address at which the node appears as a replica, or empty. It is set before the first use.
	ReplicaAddr string
	// StandaloneAddr is the announced address of the standalone port, or empty. It is set before the first use.
	StandaloneAddr string
	// RefreshBulletin asks for a bulletin of the controller of a term. It must not block.
	RefreshBulletin func(term uint64)
	// Hurry raises GOMAXPROCS until slower is called.
	Hurry func() (slower func())

	table   atomic.Pointer[table]
	led     leaderHistory
	remotes sync.Map    // group id -> *remoteGroup
	changed timing.Bell // rung when routes may have changed

	sentinelInUse atomic.Bool
}

// New returns routes initialized from the current state of c.
func New(c *view.View, redis string, hurry func() (slower func())) *Routes {
	ro := &Routes{Cluster: c, Redis: redis, Hurry: hurry}
	ro.Follow()
	return ro
}

// Undivided reports whether one group owns all slots and executes cross-slot commands. A node that has just started may
// not know the groups or the feature level yet. It then returns true, and leaves the decision to the leader.
func (ro *Routes) Undivided() bool {
	groups := ro.table.Load().targets[1:]
	if len(groups) != 1 {
		return len(groups) == 0
	}
	replica := groups[0].replica
	return replica == nil || !replica.Replayed() || !replica.Serves(0) || replica.Level() >= agreed.UndividedLevel
}

// Owner returns the group that the map gives a slot, or shard.Controller.
func (ro *Routes) Owner(slot uint16) uint32 { return ro.table.Load().owner(slot) }

// SlotsOf returns the slots that the map gives a group.
func (ro *Routes) SlotsOf(group uint32) []shard.Range { return ro.table.Load().slotsOf(group) }

// Leads notes whether this node leads a group from now on.
func (ro *Routes) Leads(group uint32, leads bool) {
	if leads {
		ro.led.begin(group)
	} else {
		ro.led.end(group, ro.SlotsOf(group), time.Now())
	}
}

// NotifyChanged wakes the commands that wait for a change of routes.
func (ro *Routes) NotifyChanged() { ro.changed.Ring() }
