package node

import (
	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/replication/group"
)

// The simulator times its faults to the millisecond, so it reaches into a node past the network.

// FaultInjector returns the node's fault injector.
func (n *Node) FaultInjector() *faultcontrol.Injector { return n.faults }

// OpenReplicas lists the node's replicas.
func (n *Node) OpenReplicas() []*group.Group { return n.cluster.Groups() }
