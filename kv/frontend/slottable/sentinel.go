package slottable

import (
	"net"
	"slices"

	"raftkv/kv/frontend/clusterinfo"
	"raftkv/shard"
)

// Any standalone port serves all keys, so safety never depends on the master that a Sentinel names. Nodes still have to
// agree on it, because clients close their connections whenever the answer changes. Raft provides that agreement, and
// the failure detector: the master is the leader of the only data group, which saves forwarding, or else of group 0.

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
	for _, info := range t.shardMap.Nodes {
		n := sentinelNode(info.ID, bulletin.Standalone[info.ID])
		n.Down = slices.Contains(bulletin.Dead, info.ID)
		if info.ID == ro.Cluster.Self {
			n = s.Self
		} else if n.ID != "" {
			s.Others = append(s.Others, n)
		}
		// If the leader has no standalone port, the first live node that has one takes its place.
		if leader != "" && (n.ID == leader || s.Master.ID == "" && !n.Down) {
			s.Master, s.Master.Down = n, false
		}
	}
	return s
}

// sentinelLeader returns the node whose leadership decides the master, or "" and whether an election is under way.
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
