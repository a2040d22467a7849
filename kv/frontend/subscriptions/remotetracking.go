package subscriptions

// A client with CLIENT TRACKING BCAST hears of the changes of all groups. Local replicas report theirs through an observer, and the
// other groups through a mirror.
//
// Invariant: each change is followed by the invalidation of its key, or by a flush of the client's whole cache.
//
//   - A running mirror reports every change after its position.
//   - A mirror flushes whenever its position jumps: at its start, and after a gap, such as FLUSHALL leaves. The start covers a
//     replica that has left, and a new group. A replica that arrives flushes when it is opened (fsm.EnableListener).
//   - A migration flushes, as it does on a local replica. The source group may be removed before its mirror has read the rest.
//   - checkMirrorsLoop starts missing mirrors, and flushes for as long as it cannot show that all are up to date.

import (
	"context"
	"slices"
	"sync"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/changelog"
	"raftkv/shard"
)

const (
	// mirrorLagLimit is how long a mirror may take to reach a position. It hears of entries that change no key only when its long
	// poll ends.
	mirrorLagLimit = changesWait + followerCheckTimeout
	// mirrorLagPoll is the polling interval of that wait.
	mirrorLagPoll = 20 * time.Millisecond
)

// PrepareBroadcast starts the mirrors that a new BCAST client needs, so that it gets the names of changed keys from the beginning.
// If a group does not answer in time, the client gets flushes instead.
func (mgr *Manager) PrepareBroadcast(ctx context.Context) {
	missing := slices.DeleteFunc(mgr.remoteGroups(), func(m *mirror) bool { return m.log.Enabled() })
	if len(missing) == 0 {
		return
	}
	mgr.announceWatches(ctx)
	var starts sync.WaitGroup
	for _, m := range missing {
		starts.Go(func() { _, _ = m.groupState(ctx) }) // checkMirrorsLoop tries again
	}
	starts.Wait()
}

// remoteGroups returns the mirrors of the groups without a local replica that serve slots, or are about to.
func (mgr *Manager) remoteGroups() (mirrors []*mirror) {
	m := mgr.Cluster.Map()
	for _, g := range m.DataGroups() {
		receives := slices.ContainsFunc(m.Migrations, func(move shard.Migration) bool { return move.To == g.ID })
		if mgr.Cluster.Group(g.ID) == nil && (receives || slices.Contains(m.Owner[:], g.ID)) {
			mirrors = append(mirrors, mgr.mirrorOf(g.ID))
		}
	}
	return mirrors
}

// invalidateChanged passes a mirror's changes to the clients. Their author is unknown here, so NOLOOP does not apply.
func (mgr *Manager) invalidateChanged(changes []changelog.WireChange) {
	moved := false
	for i := range changes {
		if changes[i].Move != nil {
			moved = true
		} else {
			mgr.Tracking.Changed(string(changes[i].Key), nil)
		}
	}
	mgr.Tracking.Broadcast()
	if moved {
		mgr.Tracking.InvalidateBroadcasters()
	}
}

// checkMirrorsLoop is checkFollowersLoop for the groups without a local replica.
func (mgr *Manager) checkMirrorsLoop() {
	timing.Every(mgr.ctx, followerCheckInterval, func(ctx context.Context) {
		if !mgr.Tracking.HasBroadcasters() {
			return
		}
		remote := mgr.remoteGroups()
		if slices.ContainsFunc(remote, func(m *mirror) bool { return !m.log.Enabled() }) {
			mgr.announceWatches(ctx)
		}
		var checks sync.WaitGroup
		for _, m := range remote {
			checks.Go(func() {
				if !m.upToDate(ctx) {
					mgr.Tracking.InvalidateBroadcasters()
				}
			})
		}
		if mgr.mapLagsReplicas(ctx) {
			mgr.Tracking.InvalidateBroadcasters()
		}
		checks.Wait()
	})
}

// mapLagsReplicas reports whether a local replica knows of a migration that this node's map lacks. The slots may then have gone to
// a group of which the node has not heard.
func (mgr *Manager) mapLagsReplicas(ctx context.Context) bool {
	for _, g := range mgr.Cluster.Groups() {
		if g.ID() == shard.Controller || !g.Replayed() {
			continue
		}
		if state, err := g.State().WatchSnapshot(ctx, "", false); err != nil || state.Epoch > mgr.Cluster.Map().Epoch {
			return true
		}
	}
	return false
}

// groupState reads the group's position linearizably, and starts the mirror there unless it is running.
func (m *mirror) groupState(ctx context.Context) (changelog.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, followerCheckTimeout)
	defer cancel()
	return m.WatchSnapshot(ctx, "", false)
}

// upToDate reports whether the mirror soon has all changes that were acknowledged before the call, and this node's map has the
// group's migrations. An answered long poll proves neither: the other replica may be cut off from its leader.
func (m *mirror) upToDate(ctx context.Context) bool {
	state, err := m.groupState(ctx)
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, mirrorLagLimit)
	defer cancel()
	for m.Applied() < state.At.Index || m.manager.Cluster.Map().Epoch < state.Epoch {
		timing.Pause(ctx, mirrorLagPoll)
		if ctx.Err() != nil {
			return false
		}
	}
	return true
}
