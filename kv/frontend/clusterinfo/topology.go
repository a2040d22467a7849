// Package clusterinfo formats the replies of CLUSTER, ROLE and INFO: nodes, their roles and their slots.
package clusterinfo

import "raftkv/shard"

// Topology is the cluster as CLUSTER SLOTS and NODES show it.
type Topology struct {
	Epoch uint64
	ID    string // the cluster's; empty until the node is in one
	Self  string // node id
	Nodes []Node
	// Unassigned is how many slots have no group yet, as while a cluster begins.
	Unassigned int
	// Unled is how many slots have a group, which no living leader is known of. Another
	// node is shown in the leader's place.
	Unled int
	// Doubted is how many slots have a leader that is said to be dead.
	Doubted int
	// Shards are what CLUSTER SLOTS shows: only nodes that hold a copy of the slots.
	Shards []Shard
	// EachGroup says that CLUSTER SHARDS shows them, too, since nodes have addresses of
	// their own for reads from replicas. Else it shows each leader once, as CLUSTER NODES does.
	EachGroup bool
	// Standalone says that clients are to see one server without cluster mode.
	Standalone bool
	// Sentinel says that clients are to see only a Sentinel. Standalone is set, too.
	Sentinel bool
	// Demoted is set while Sentinel clients should leave this node. It is their master, which may be the zero value.
	Demoted *SentinelNode
}

// Mode is the node's as HELLO and INFO tell it.
func (t Topology) Mode() string {
	if t.Sentinel {
		return "sentinel"
	}
	if t.Standalone {
		return "standalone"
	}
	return "cluster"
}

func (t Topology) clusterEnabled() int {
	if t.Standalone {
		return 0
	}
	return 1
}

// Follows returns whom a node follows, or "".
func (t Topology) Follows(node string) string {
	if n := t.find(node); n != nil {
		return n.Follows
	}
	return ""
}

// Shard is a set of slots with the same replicas and the same leader.
type Shard struct {
	Slots    []shard.Range
	Leader   string   // node id
	Replicas []string // ids of the other nodes to be shown, each with a copy of all these slots
}

// Node is one node. A node that leads nothing has no slots.
type Node struct {
	ID    string // as in raftkv; clients see a hash of it with 40 hex digits
	Host  string
	Port  int // Redis
	Bus   int // peer port
	Alive bool
	Slots []shard.Range // of the groups that it leads
	// Follows is a node that leads slots of which this one has a copy, if this one
	// leads none. A client has to know a node that may lead next: with one group, the
	// leader's address alone would be no way out of its death. A node without such a
	// copy cannot lead next, so nobody needs it for that, and it follows none.
	Follows string
}

// find returns a node of the topology, or nil.
func (t Topology) find(id string) *Node {
	for i := range t.Nodes {
		if t.Nodes[i].ID == id {
			return &t.Nodes[i]
		}
	}
	return nil
}

// replicas returns the nodes that follow a master.
func (t Topology) replicas(master string) (out []Node) {
	for _, n := range t.Nodes {
		if n.Follows == master {
			out = append(out, n)
		}
	}
	return out
}
