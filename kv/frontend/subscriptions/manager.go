// Package subscriptions connects a node's clients to changes anywhere in the cluster: change feeds, ordered listings,
// cache invalidation, key events and pub/sub messages.
//
// kv/node creates one Manager, gives each replica an Observer, calls Run, and routes requests of other nodes to the
// Serve methods. The node-local parts are in packages changelog, keylist, tracking and pubsub.
package subscriptions

import (
	"context"
	"sync"
	"sync/atomic"

	"raftkv/kv/cluster/view"
	"raftkv/kv/frontend/blocking"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/frontend/tracking"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/timing"
	"raftkv/shard"
)

// Options configures a Manager.
type Options struct {
	Cluster  *view.View
	RetryLog *eventlog.RetryLog
	// SlotsOf returns the slots that the map gives a group.
	SlotsOf func(group uint32) []shard.Range
	// KeyEvents returns the enabled kinds of key events. It is called for each log entry.
	KeyEvents func() pubsub.KeyEvents
}

// Clients delivers messages and key events to the local subscribers. Package redisserver implements it.
type Clients interface {
	DeliverMessages(batch []byte) error
	NotifyKeyChange(pubsub.KeyEvents, pubsub.KeyChange)
	// AnyWantsAllKeyEvents reports whether a client wants key events of writes that other nodes answer.
	AnyWantsAllKeyEvents() bool
}

// Manager holds the subscriptions of one node. It is safe for concurrent use.
type Manager struct {
	Options
	Tracking *tracking.Table // keys that clients cache
	Blocked  *blocking.Queues

	ctx       context.Context // ends with the node
	tasks     sync.WaitGroup
	clients   atomic.Pointer[Clients] // set late, because replicas start before the server
	watches   watchState
	observers sync.Map // by group: *live
	listings  listings
	messages  messages

	responsiveness sync.Map // by node id: *responsiveness
}

// New returns a Manager that runs until ctx ends.
func New(ctx context.Context, o Options) *Manager {
	return &Manager{
		Options: o, Tracking: tracking.New(), Blocked: blocking.New(), ctx: ctx, watches: watchState{throttle: timing.NewThrottle()},
	}
}

// SetClients sets the receiver of messages and key events.
func (mgr *Manager) SetClients(clients Clients) { mgr.clients.Store(&clients) }

// Run runs the background loops until the node stops.
func (mgr *Manager) Run() {
	var loops sync.WaitGroup
	loops.Go(mgr.announceWatchesLoop)
	loops.Go(mgr.publishCommitsLoop)
	loops.Go(mgr.checkFollowersLoop)
	loops.Go(mgr.checkMirrorsLoop)
	loops.Go(mgr.expireListingsLoop)
	loops.Wait()
}

// Close waits for the goroutines that talk to other nodes. The node's context must have ended, and its clients be gone.
func (mgr *Manager) Close() { mgr.tasks.Wait() }

// KeysChanged wakes the change feeds.
func (mgr *Manager) KeysChanged() { mgr.watches.changed.Ring() }
