package node

import (
	"context"

	"raftkv/kv/cluster/adminops"
	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/cluster/join"
	"raftkv/kv/frontend/clusterinfo"
	"raftkv/kv/frontend/httpapi"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/settings"
	"raftkv/kv/frontend/slottable"
	"raftkv/kv/frontend/subscriptions"
	"raftkv/kv/node/diagnostics"
)

// The endpoint types adapt the node's components to the interfaces of the Redis and HTTP servers. There is one type for
// each listener.

// clusterEndpoint serves the main Redis address, with Redis Cluster's redirects.
type clusterEndpoint struct {
	*slottable.Routes
	endpointBase
}

// replicaEndpoint serves the address for reads from replicas.
type replicaEndpoint struct {
	slottable.Replica
	endpointBase
}

// standaloneEndpoint serves clients that do not speak Redis Cluster.
type standaloneEndpoint struct {
	slottable.Standalone
	endpointBase
}

// sentinelEndpoint serves the address that is only a Sentinel.
type sentinelEndpoint struct{ standaloneEndpoint }

// Topology shows a Sentinel.
func (r sentinelEndpoint) Topology() clusterinfo.Topology {
	t := r.standaloneEndpoint.Topology()
	t.Sentinel = true
	return t
}

// endpointBase is the part that all Redis endpoints share.
type endpointBase struct {
	*settings.ClusterSettings
	*subscriptions.Manager
	node *Node
}

func (n *Node) endpointBase() endpointBase { return endpointBase{n.settings, n.subscriptions, n} }

// httpEndpoint serves the HTTP API.
type httpEndpoint struct {
	*Node
	*diagnostics.StatusReporter
	*adminops.Orders
	*join.SecretDistributor
	*faultcontrol.Injector
	*subscriptions.Manager
}

var (
	_ redisserver.Node = clusterEndpoint{}
	_ redisserver.Node = replicaEndpoint{}
	_ redisserver.Node = standaloneEndpoint{}
	_ httpapi.Node     = httpEndpoint{}
)

// Info returns the node's part of INFO.
func (r clusterEndpoint) Info() clusterinfo.Info { return r.node.StatusReporter.Info(r.Covered(0)) }

// Info returns the node's part of INFO.
func (r replicaEndpoint) Info() clusterinfo.Info { return r.node.StatusReporter.Info(r.Covered(0)) }

// Info returns the node's part of INFO, covering all keys.
func (r standaloneEndpoint) Info() clusterinfo.Info { return r.node.StatusReporter.Info(r.Covered(0)) }

// OverMemory reports whether the state exceeds its memory limit.
func (s endpointBase) OverMemory() bool { return s.node.StatusReporter.OverMemory() }

// AwaitRoom waits for eviction to make room.
func (s endpointBase) AwaitRoom(ctx context.Context) bool { return s.node.evictor.WaitForRoom(ctx) }
