package diagnostics

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/replication/group"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// Ready returns nil if the node is a member and can serve linearizable reads of
// all groups that have a voter here now: itself, or by asking their leaders; and if
// all slots have an owner. A cluster all of whose nodes are ready serves all slots.
// A node is not ready while it stops, or replaces a lost vote.
func (sr *StatusReporter) Ready(ctx context.Context) error {
	if err := sr.o.Failure(); err != nil {
		return err
	}
	if sr.o.Stopping() {
		return kv.Down(errors.New("this node is stopping"))
	}
	err := sr.serves(ctx)
	if why := wire.FirstProblem(sr.wrongFolder()); err != nil && why != "" {
		return kv.Down(errors.New(why))
	}
	if why := wire.FirstProblem(sr.damaged()); err != nil && why != "" {
		return kv.Down(errors.New(why + ", and too few other nodes serve it: start them. " +
			"If their copies are also damaged, stop all nodes and save the intact data with `raftkv recover --also`"))
	}
	if why := sr.Refuses(); err != nil && why != "" { // nobody can lead with a full disk
		return fmt.Errorf("%w; %s", err, why)
	}
	return err
}

// serves is Ready for a node that has not failed.
func (sr *StatusReporter) serves(ctx context.Context) error {
	if err := sr.o.Certificate.CheckExpiry(); err != nil {
		return err
	}
	controller := sr.cluster.Group(shard.Controller)
	if controller == nil {
		return sr.notPlaced() // or its replica here is being replaced
	}
	if !sr.o.IsIn(controller.State().Map()) {
		return sr.notPlaced()
	}
	if err := controller.ReadIndex(ctx, group.Linearizable); err != nil {
		return err
	}
	m := controller.State().Map()
	if slices.Contains(m.Owner[:], shard.Controller) {
		return kv.ErrUnserved // a new cluster whose slots are not given out yet
	}
	for i := range m.Groups {
		placed := &m.Groups[i]
		r := placed.On(sr.cluster.Self)
		if r == nil || !r.Voter || placed.ID == shard.Controller {
			continue
		}
		g := sr.cluster.Group(placed.ID)
		if g == nil || string(g.Replica()) != r.ID {
			return kv.ErrNotReady
		}
		if err := g.ReadIndex(ctx, group.Linearizable); err != nil {
			return err
		}
		if len(g.State().Untouched(m.SlotsOf(placed.ID))) > 0 {
			return kv.ErrUnserved // a new group that has not taken its slots yet
		}
	}
	return sr.awaitsVote(m)
}

// notPlaced says why the node has no place in its cluster yet.
func (sr *StatusReporter) notPlaced() error {
	why := sr.o.JoinError()
	if why == "" {
		why = calls.ErrStarting.Error()
	}
	return kv.Down(errors.New("this node has not joined its cluster yet: " + why))
}

// awaitsVote returns an error while a group lacks a vote that this node is to supply, as after the loss of its folder:
// another node must not be stopped meanwhile. It does so only until the node has been ready once. Otherwise one dead
// node could make all others unready, since each gets some of its replicas. m must be current.
func (sr *StatusReporter) awaitsVote(m *shard.Map) error {
	self := m.Node(sr.cluster.Self)
	if sr.hadVotes.Load() || self == nil || self.State != shard.Active || sr.Health().DiskFull {
		return nil
	}
	dead := sr.cluster.Bulletin().Dead
	empty := !slices.ContainsFunc(m.DataGroups(), func(g shard.Group) bool { return g.On(self.ID) != nil })
	for i := range m.Groups {
		g := &m.Groups[i]
		active := len(slices.DeleteFunc(slices.Clone(m.Nodes), func(n shard.Node) bool { // as the planner counts them
			return n.State != shard.Active || n.ID != self.ID && g.On(n.ID) == nil && slices.Contains(dead, n.ID)
		}))
		want := shard.CopiesOn(m.WantedCopies(), active)
		voters := len(slices.DeleteFunc(slices.Clone(g.Replicas), func(r shard.Replica) bool { return !r.Voter }))
		r := g.On(self.ID)
		learns := r != nil && !r.Voter
		// The planner has not acted yet. Without a leader it never may.
		willLearn := r == nil && len(g.Replicas) < want && (empty || active <= want) && sr.cluster.LeaderOf(g.ID) != ""
		if g.Founded && voters < want && (learns || willLearn) {
			return kv.Down(fmt.Errorf("this node's replica is still catching up, so group %d has only %d of %d voters", g.ID, voters, want))
		}
	}
	sr.hadVotes.Store(true)
	return nil
}
