package slottable

import (
	"time"

	"raftkv/kv/frontend/clusterinfo"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// Standalone is the node as seen by clients without cluster support: one server that has all keys. Commands for groups
// that other nodes lead are forwarded.
type Standalone struct{ *Routes }

// Route reports this node as the leader of every group that has a local replica with a known leader.
func (s Standalone) Route(slot uint16) routing.Route {
	t := s.table.Load()
	owner := &t.targets[t.at[shard.First(slot)]]
	if g := owner.replica; g != nil && ready(g, slot) {
		return routing.Route{Group: g.Forwarder(), Leader: true}
	}
	// The slot may have come to a group of this node before the map says so.
	for _, g := range t.local {
		if g != owner.replica && ready(g, slot) {
			return routing.Route{Group: g.Forwarder(), Leader: true}
		}
	}
	if owner.leader == nil {
		return t.unassigned()
	}
	r := routing.Route{LeaderAddr: func() string { return "" }}
	if owner.replica == nil {
		r.Remote = remoteClient{routes: s.Routes, group: owner.id}
	} else {
		// It has no leader yet, or has not applied yet that it was given the slot.
		r.Moving = owner.replica.Settling() || !owner.replica.Serves(slot) || !owner.replica.Replayed()
	}
	return r
}

// ready reports whether a replica can execute or forward commands on slot, and knows its group's feature level.
func ready(g *group.Group, slot uint16) bool {
	return g.Serves(slot) && (g.Leader() != "" || g.Clings()) && g.Replayed()
}

// Led returns all groups that this node has a replica of.
func (s Standalone) Led() []routing.Group {
	var out []routing.Group
	for _, g := range s.table.Load().local {
		out = append(out, g.Forwarder())
	}
	return out
}

// Covered returns all slots.
func (s Standalone) Covered(time.Duration) (out []routing.Part) {
	for _, g := range s.table.Load().targets {
		if len(g.slots) == 0 {
			continue
		}
		part := s.part(&g, g.slots)
		if g.replica != nil {
			part.Group = g.replica.Forwarder()
		}
		out = append(out, part)
	}
	return out
}

// Topology shows this node alone.
func (s Standalone) Topology() clusterinfo.Topology {
	t := s.table.Load()
	out := clusterinfo.Topology{ID: s.Cluster.ID(), Self: s.Cluster.Self, Epoch: t.shardMap.Epoch, Standalone: true}
	if info := t.shardMap.Node(s.Cluster.Self); info != nil {
		if node, ok := topologyNode(info); ok {
			node.Alive, node.Slots = true, []shard.Range{shard.All}
			out.Nodes = []clusterinfo.Node{node}
		}
	}
	return out
}
