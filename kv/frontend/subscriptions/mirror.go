package subscriptions

import (
	"context"
	"errors"
	"iter"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/changelog"
)

// mirror serves local change feeds and BCAST clients (remotetracking.go) for a group without a local replica, by tailing the change
// log of a remote one.
type mirror struct {
	manager *Manager
	id      uint32
	log     changelog.Log
	through atomic.Uint64 // the last effect that the log has
	applied atomic.Uint64 // the last entry that the other node had applied then
	lost    time.Time     // owned by follow: since when no node has had the next change; zero if one has
}

var _ changelog.Group = (*mirror)(nil)

// mirrorRetry is the pause after a round in which no node answered.
const mirrorRetry = 100 * time.Millisecond

// mirrorTimeout is how long a mirror waits for unreachable nodes when the reachable ones lack the next change.
const mirrorTimeout = 5 * time.Second

func (mgr *Manager) mirrorOf(id uint32) *mirror {
	mgr.watches.mu.Lock()
	defer mgr.watches.mu.Unlock()
	m := mgr.watches.mirrors[id]
	if m == nil {
		if mgr.watches.mirrors == nil {
			mgr.watches.mirrors = make(map[uint32]*mirror)
		}
		m = &mirror{manager: mgr, id: id}
		mgr.watches.mirrors[id] = m
	}
	return m
}

func (m *mirror) Log() *changelog.Log { return &m.log }

func (m *mirror) LastEffect() uint64 { return m.through.Load() }

func (m *mirror) Applied() uint64 { return max(m.through.Load(), m.applied.Load()) }

// ReadIndex does nothing: Look asks the group itself.
func (m *mirror) ReadIndex(context.Context) error { return nil }

func (m *mirror) WatchSnapshot(ctx context.Context, prefix string, withKeys bool) (changelog.Snapshot, error) {
	var errs []error
	for _, peer := range m.manager.Cluster.ReplicaPeers(m.id) {
		look, err := m.manager.requestState(ctx, peer, stateRequest{Group: m.id, Prefix: prefix, NoKeys: !withKeys})
		if err == nil {
			m.begin(look.At)
			return changelog.Snapshot{At: look.At, Slots: look.Slots, Epoch: look.Epoch, Keys: m.keys(ctx, peer, look.Held)}, nil
		}
		errs = append(errs, err)
	}
	return changelog.Snapshot{}, errors.Join(append(errs, kv.ErrNoLeader)...)
}

// keys yields the keys of a snapshot that another node holds, page by page.
func (m *mirror) keys(ctx context.Context, peer, held string) iter.Seq2[kv.Change, error] {
	ctx = context.WithoutCancel(ctx) // ctx covers only the setup; each request has its own timeout
	return func(yield func(kv.Change, error) bool) {
		for more := true; more; {
			page, err := m.manager.requestState(ctx, peer, stateRequest{Held: held})
			if err != nil {
				yield(kv.Change{}, err)
				return
			}
			for i := range page.Keys {
				if !yield(page.Keys[i].Change(), nil) {
					return
				}
			}
			more = page.More
		}
	}
}

// begin starts tailing at a position, unless the mirror is already running.
func (m *mirror) begin(at changelog.Offset) {
	m.manager.watches.mu.Lock()
	defer m.manager.watches.mu.Unlock()
	if !m.log.Enabled() && m.manager.ctx.Err() == nil {
		m.log.Enable(at)
		m.through.Store(at.Index)
		m.manager.Tracking.InvalidateBroadcasters() // they may have missed changes up to at
		m.manager.tasks.Go(m.follow)
	}
}

// follow tails the remote change log until the retention period ends, a local replica appears or the group is removed.
func (m *mirror) follow() {
	defer m.log.Disable()
	mgr := m.manager
	for mgr.ctx.Err() == nil && time.Now().UnixMilli() < mgr.watches.until.Load() {
		if mgr.Cluster.Group(m.id) != nil || mgr.Cluster.Map().Group(m.id) == nil {
			return
		}
		if !m.followOnce() {
			timing.Pause(mgr.ctx, mirrorRetry)
		}
	}
}

// followOnce fetches one batch of changes, and reports whether it made progress.
func (m *mirror) followOnce() bool {
	var lost string
	silent := false
	for _, peer := range m.manager.Cluster.ReplicaPeers(m.id) {
		p, err := m.manager.requestChanges(m.manager.ctx, peer, m.id, m.log.Last(), true)
		if err != nil {
			silent = true
			continue
		}
		if p.Missed != "" {
			lost = peer
			continue
		}
		m.lost = time.Time{}
		if len(p.Changes) > 0 {
			m.log.Append(p)
			m.manager.invalidateChanged(p.Changes)
		}
		if !p.More {
			m.through.Store(p.Through)
			m.applied.Store(p.Applied)
		}
		if len(p.Changes) > 0 {
			m.manager.watches.changed.Ring()
		}
		return true
	}
	if m.lost.IsZero() {
		m.lost = time.Now()
	}
	if lost == "" || silent && time.Since(m.lost) < mirrorTimeout {
		return false
	}
	// No node has the next change, for example after FLUSHALL, so the feeds must start over.
	look, err := m.manager.requestState(m.manager.ctx, lost, stateRequest{Group: m.id, NoKeys: true})
	if err == nil {
		m.log.Reset(look.At)
		m.manager.Tracking.InvalidateBroadcasters()
		m.through.Store(look.At.Index)
		m.manager.watches.changed.Ring()
	}
	return err == nil
}

// MovedOut is true once this mirror has what the group knew when it was asked.
func (m *mirror) MovedOut(move changelog.Move) bool {
	if m.log.HasMoveOut(move) {
		return true
	}
	for _, peer := range m.manager.Cluster.ReplicaPeers(m.id) {
		look, err := m.manager.requestState(m.manager.ctx, peer, stateRequest{Group: m.id, Gave: &move})
		if err == nil {
			return look.Gave && m.through.Load() >= look.At.Index
		}
	}
	return false
}
