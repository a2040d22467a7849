package subscriptions

import (
	"context"
	"slices"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/changelog"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
)

// watchCluster gives a change feed access to all groups, through local replicas or mirrors.
type watchCluster struct{ manager *Manager }

var _ changelog.Host = watchCluster{}

func (w watchCluster) Cluster() string { return w.manager.Cluster.ID() }

func (w watchCluster) Changed() <-chan struct{} { return w.manager.watches.changed.Next() }

func (w watchCluster) Done() <-chan struct{} { return w.manager.ctx.Done() }

func (w watchCluster) Groups() (out []uint32) {
	for _, g := range w.manager.Cluster.Map().DataGroups() {
		out = append(out, g.ID)
	}
	return out
}

func (w watchCluster) MapEpoch() uint64 { return w.manager.Cluster.Map().Epoch }

func (w watchCluster) Group(id uint32) changelog.Group {
	if g := w.manager.Cluster.Group(id); g != nil {
		return watchedGroup{g.State(), g}
	}
	if slices.Contains(w.Groups(), id) {
		return w.manager.mirrorOf(id)
	}
	return nil
}

func (w watchCluster) Backfill(ctx context.Context, id uint32, at changelog.Offset) error {
	ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	g := w.Group(id)
	if g == nil {
		return kv.ErrNoLeader
	}
	for {
		again := false // a node that is behind, or does not answer, may have them
		for _, peer := range w.manager.Cluster.ReplicaPeers(id) {
			err := g.Log().Backfill(at, func(at changelog.Offset) (changelog.Page, error) {
				return w.manager.requestChanges(ctx, peer, id, at, false)
			})
			if err == nil {
				return nil
			}
			again = again || !changelog.NeedsReset(err)
		}
		if !again || ctx.Err() != nil {
			return kv.ErrNoLeader
		}
		timing.Pause(ctx, calls.RetryInterval)
	}
}

// watchedGroup is a group that has a replica here.
type watchedGroup struct {
	*fsm.FSM
	group *group.Group
}

func (g watchedGroup) ReadIndex(ctx context.Context) error {
	return g.group.ReadIndex(ctx, group.Resolved)
}
