package subscriptions

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/changelog"
	"raftkv/shard"
)

const (
	// changeRetention is how long all nodes keep recording changes after the last watch, so that a client can resume on
	// another node after a failure.
	changeRetention = time.Minute
	// announceInterval is how often a node with watches announces them, which also reaches nodes that have restarted.
	announceInterval = time.Second
	// announceTimeout bounds how long a new watch waits for unresponsive nodes.
	announceTimeout = 250 * time.Millisecond
)

// watchState is a node's state for change feeds, both its own and those of other nodes.
type watchState struct {
	changed      timing.Bell      // signalled when there are new changes
	localWatches atomic.Int64     // number of local watches
	throttle     *timing.Throttle // shared by the local watches
	until        atomic.Int64     // changes are recorded until this time, in Unix ms
	mu           sync.Mutex       // guards the fields below, and switching the change logs on and off

	mirrors map[uint32]*mirror   // of groups that have no copy here
	held    map[string]*heldKeys // snapshots that other nodes are reading, by ID
}

// extend keeps changes recorded for at least the given time from now.
func (w *watchState) extend(by time.Duration) {
	until := time.Now().Add(by).UnixMilli()
	for old := w.until.Load(); old < until && !w.until.CompareAndSwap(old, until); old = w.until.Load() {
	}
}

// Watch begins a watch on this node. It must be closed.
func (mgr *Manager) Watch(ctx context.Context, o changelog.Options) (changelog.Reader, error) {
	mgr.watches.localWatches.Add(1)
	mgr.announceWatches(ctx)
	w, err := mgr.beginWatch(ctx, o)
	if err != nil {
		mgr.watches.localWatches.Add(-1)
		return nil, err
	}
	w.OnClose = func() { mgr.watches.localWatches.Add(-1) }
	return w, nil
}

func (mgr *Manager) beginWatch(ctx context.Context, o changelog.Options) (*changelog.Watch, error) {
	wait, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	// A group that this node's map does not have yet would be taken for one that has gone.
	if _, err := mgr.Cluster.ReadMap(wait); err != nil {
		return nil, err
	}
	o.Throttle = mgr.watches.throttle
	return changelog.Begin(ctx, watchCluster{mgr}, o)
}

// ServeWatched handles the announcement that some node has a watch.
func (mgr *Manager) ServeWatched() {
	mgr.watches.extend(changeRetention)
	mgr.updateChangeLogs()
}

// announceWatchesLoop keeps all nodes recording changes while this node has watches, or tracks remote groups.
func (mgr *Manager) announceWatchesLoop() {
	timing.Every(mgr.ctx, announceInterval, func(ctx context.Context) {
		if mgr.watches.localWatches.Load() > 0 || mgr.Tracking.HasBroadcasters() && len(mgr.remoteGroups()) > 0 {
			mgr.announceWatches(ctx)
		} else {
			mgr.updateChangeLogs()
		}
	})
	mgr.watches.mu.Lock()
	defer mgr.watches.mu.Unlock()
	mgr.watches.dropHeld(time.Now().Add(2 * heldKeysTTL)) // all
}

// announceWatches makes all reachable nodes record changes from now on.
func (mgr *Manager) announceWatches(ctx context.Context) {
	mgr.ServeWatched()
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	var told sync.WaitGroup
	for _, other := range mgr.Cluster.Map().Nodes {
		if other.ID != mgr.Cluster.Self {
			// Errors are harmless: a node that has missed changes makes its clients start over.
			told.Go(func() { _, _ = mgr.Cluster.Transport.Call(ctx, other.Peer, calls.WatchKeepAlive, nil) })
		}
	}
	told.Wait()
}

// updateChangeLogs switches the change logs of the local replicas on or off.
func (mgr *Manager) updateChangeLogs() {
	mgr.watches.mu.Lock()
	defer mgr.watches.mu.Unlock()
	on := time.Now().UnixMilli() < mgr.watches.until.Load()
	for _, g := range mgr.Cluster.Groups() {
		if g.ID() != shard.Controller {
			g.Watch(on)
		}
	}
	mgr.watches.dropHeld(time.Now())
}
