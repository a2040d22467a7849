package adminops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/view"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/controller"
)

// DrainStatus tells whether a node may be stopped. The map is only the intention, so it also asks each group for its
// committed Raft configuration.
func (or *Orders) DrainStatus(ctx context.Context, id string) (wire.DrainStatus, error) {
	m, err := or.cluster.ReadMap(ctx)
	if err != nil {
		return wire.DrainStatus{}, err
	}
	var waits string
	switch n := m.Node(id); {
	case n != nil && n.State != shard.Draining:
		waits = "is not draining"
	case firstReplica(m, id) != nil:
		waits = fmt.Sprintf("has a replica of group %d", firstReplica(m, id).ID)
	case m.Group(shard.Controller).On(id) != nil && m.Group(shard.Controller).On(id).Voter:
		waits = "still votes in group 0"
	default:
		waits = or.membership(ctx, m.Groups, id)
	}
	return wire.DrainStatus{Empty: waits == "", Waits: waits}, nil
}

// firstReplica returns the first data group that the map gives a replica on a node, or nil.
func firstReplica(m *shard.Map, id string) *shard.Group {
	groups := m.DataGroups()
	if at := slices.IndexFunc(groups, func(g shard.Group) bool { return g.On(id) != nil }); at >= 0 {
		return &groups[at]
	}
	return nil
}

// membership says which of the groups may count on a node in Raft, or returns "". A copy of the map without a vote does not count.
func (or *Orders) membership(ctx context.Context, groups []shard.Group, id string) string {
	return cmp.Or(calls.FanOut(groups, func(g shard.Group) string {
		if !g.Founded {
			return ""
		}
		servers, err := or.cluster.SettledMembers(ctx, g.ID)
		switch {
		case err != nil:
			// A group that is lost for good must not hold up the nodes that it does not know.
			if votes, answered := or.cluster.MayVote(ctx, &g, id); votes || !answered && len(g.Replicas) > 0 || g.ID == shard.Controller {
				return fmt.Sprintf("may still vote in group %d, which has no leader to confirm its members", g.ID)
			}
		case view.HasVoter(servers, id):
			return fmt.Sprintf("still votes in group %d", g.ID)
		case g.ID != shard.Controller && slices.ContainsFunc(servers, func(s raft.Server) bool { return shard.NodeOf(s.ID) == id }):
			return fmt.Sprintf("is still a member of group %d", g.ID)
		}
		return ""
	})...)
}

// leaveTimeout is how long RemoveNode waits for Raft to follow the map, or for a node to be found dead.
const leaveTimeout = 5 * time.Second

// RemoveNode takes a node out of the cluster. It is refused while the node runs, because it would join again. It is also
// refused while a data group counts on the node, unless force says that the node's folder is lost.
func (or *Orders) RemoveNode(ctx context.Context, id string, force bool) (reply controller.Reply, err error) {
	gaveUp := false // the node's replicas
	for began, unsure := time.Now(), false; ; timing.Pause(ctx, calls.RetryInterval) {
		m, err := or.cluster.ReadMap(ctx)
		if err != nil {
			return reply, (&calls.Attempts{Uncertain: unsure}).Outcome(err)
		}
		info := m.Node(id)
		if info == nil || gaveUp && info.Incarnation != shard.LostIncarnation { // or it has joined with its empty folder meanwhile
			return controller.Reply{Epoch: m.Epoch, Changed: unsure || gaveUp}, nil
		}
		if g := firstReplica(m, id); g != nil && !force {
			return reply, kv.Refused("node %s still holds a replica of group %d; run `raftkv node drain %s --wait` first", id, g.ID, id)
		}
		switch runs := or.runs(ctx, info); {
		case runs && firstReplica(m, id) != nil:
			return reply, kv.Refused("node %s is running and has its data; run `raftkv node drain %s --wait` first", id, id)
		case runs:
			return reply, mustStop(m, or.cluster.Bulletin().Dead, id)
		}
		if refusal := or.stillNeeded(ctx, m, info, force); refusal != nil && time.Since(began) < leaveTimeout {
			continue
		} else if refusal != nil {
			return reply, refusal
		}
		change := controller.RemoveNode(id)
		drops := firstReplica(m, id) != nil
		if drops { // a new incarnation drops the replicas, even the last voter of a group
			lost := *info
			lost.Incarnation = shard.LostIncarnation
			change = controller.PutNode(lost)
		}
		reply, maybe, err := or.order(ctx, controller.At(m.Epoch, change))
		if err == nil && drops {
			gaveUp = true
			continue
		}
		if known := kv.ReplyError(""); errors.As(err, &known) && known.Code() == fsm.ErrStale {
			unsure = unsure || maybe
			continue
		}
		if err == nil {
			or.catchUp(ctx)
		}
		return reply, err
	}
}

// stillNeeded returns why a node that has not answered with its folder cannot be removed yet, or nil.
func (or *Orders) stillNeeded(ctx context.Context, m *shard.Map, info *shard.Node, force bool) error {
	if !force {
		if waits := or.membership(ctx, m.DataGroups(), info.ID); waits != "" {
			return kv.Refused("node %s %s: start the nodes that are down, or pass --force if its data is permanently lost", info.ID, waits)
		}
		return nil
	}
	if firstReplica(m, info.ID) == nil || slices.Contains(or.cluster.Bulletin().Dead, info.ID) {
		return nil
	}
	// One silent link proves nothing, but an answer with another folder does.
	if there, err := or.cluster.Hello(ctx, info.Peer); err == nil && there.Node == info.ID && there.Incarnation != info.Incarnation {
		return nil
	}
	return kv.Refused("other nodes can still reach node %s, so it may be running with its data; stop its process first", info.ID)
}

// mustStop returns why a node without replicas of groups with slots cannot be removed
// while it runs, and what to do first: whoever stops several such nodes that vote in
// group 0 costs it its quorum.
func mustStop(m *shard.Map, dead []string, id string) error {
	votes, goes := m.ControllerVote(id, func(n *shard.Node) bool { return !slices.Contains(dead, n.ID) })
	switch {
	case goes:
		return kv.Refused("node %s is running and still votes in group 0; run `raftkv node drain %s --wait`, then stop its process", id, id)
	case votes:
		return kv.Refused("group 0 still needs the vote of node %s, because too few other nodes are up: "+
			"add a node, or start those that are down, before you stop it", id)
	}
	return kv.Refused("node %s is drained but still running, and would rejoin; stop its process first", id)
}

// runs tells whether a node answers with its recorded folder. Another process may have its address by now.
func (or *Orders) runs(ctx context.Context, info *shard.Node) bool {
	if info.ID == or.cluster.Self {
		return true
	}
	there, err := or.cluster.Hello(ctx, info.Peer)
	return err == nil && there.Node == info.ID && there.Incarnation == info.Incarnation
}
