package slottable

import (
	"cmp"
	"net"
	"slices"

	"raftkv/kv/frontend/clusterinfo"
	"raftkv/shard"
)

// Any standalone port serves all keys, so safety never depends on the master that a Sentinel names. Nodes still have to
// agree on it, because clients close their connections whenever the answer changes. In an undivided cluster the master
// is the leader of the data group, which saves forwarding. Otherwise the controller names it (reports.Bulletin.Master).

// UseSentinel records that a client has asked this node for the master. The node's reports spread that.
func (ro *Routes) UseSentinel() { ro.sentinelInUse.Store(true) }

// SentinelInUse reports whether a client has asked any node for the master. Every node remembers it, so that it
// outlives restarts of single nodes.
func (ro *Routes) SentinelInUse() bool {
	if ro.Cluster.Bulletin().SentinelInUse {
		ro.UseSentinel()
	}
	return ro.sentinelInUse.Load()
}

// Sentinel returns this node's view as a Sentinel.
func (ro *Routes) Sentinel() clusterinfo.Sentinel {
	t, bulletin := ro.table.Load(), ro.Cluster.Bulletin()
	leader, electing := ro.sentinelLeader(t)
	s := clusterinfo.Sentinel{InUse: ro.SentinelInUse(), Electing: electing, Self: sentinelNode(ro.Cluster.Self, ro.StandaloneAddr)}
	s.Avoid = leader != ro.Cluster.Self && slices.Contains(bulletin.Avoid, ro.Cluster.Self)
	for _, info := range t.shardMap.Nodes {
		n := sentinelNode(info.ID, bulletin.Standalone[info.ID])
		n.Down = slices.Contains(bulletin.Dead, info.ID)
		if info.ID == ro.Cluster.Self {
			n = s.Self
		} else if other := sentinelNode(info.ID, cmp.Or(bulletin.Sentinels[info.ID], bulletin.Standalone[info.ID])); other.ID != "" {
			other.Down = n.Down
			s.Others = append(s.Others, other)
		}
		// If the leader has no standalone port, the first live node that has one takes its place, if possible a healthy one.
		replaceable := s.Master.ID == "" || s.Master.ID != leader && slices.Contains(bulletin.Avoid, s.Master.ID)
		if leader != "" && n.ID != "" && (n.ID == leader || replaceable && !n.Down) {
			s.Master, s.Master.Down = n, false
		}
	}
	return s
}

// sentinelLeader returns the node that is to be the master, or "" and whether an election is under way.
func (ro *Routes) sentinelLeader(t *table) (node string, electing bool) {
	id := shard.Controller
	if len(t.targets) == 2 {
		id = t.targets[1].id
	}
	g := ro.Cluster.Group(id)
	if g == nil { // the bulletin has the leader, and is current only while group 0 has one
		g = ro.Cluster.Group(shard.Controller)
	}
	switch {
	case g == nil:
		return "", false
	case g.Leader() == "":
		return "", g.Settling() && !g.Isolated()
	}
	if told := ro.Cluster.Bulletin(); id == shard.Controller && told.Master != "" {
		if term := g.CurrentTerm(); told.Term() != term {
			ro.RefreshBulletin(term)
			return "", true
		}
		return told.Master, false
	}
	node = ro.Cluster.LeaderOf(id)
	return node, node == ""
}

// sentinelNode returns the zero value for a node without a standalone address.
func sentinelNode(id, addr string) clusterinfo.SentinelNode {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return clusterinfo.SentinelNode{}
	}
	return clusterinfo.SentinelNode{ID: id, Host: host, Port: port}
}
