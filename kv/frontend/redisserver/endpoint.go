package redisserver

import (
	"context"
	"net"

	"raftkv/kv/frontend/keyspace"
	"raftkv/kv/frontend/routing"
)

// endpoint is one listening address, with the view of the cluster that its clients get.
type endpoint struct {
	node   Node
	addr   string // the advertised host:port
	router *routing.Router
	keys   *keyspace.Space
	// standalone is set if the clients are not cluster-aware.
	standalone bool
	// sentinelOnly is set, besides standalone, if the port has only the commands of a Sentinel.
	sentinelOnly bool
}

func newEndpoint(ctx context.Context, node Node, addr string, opts *Options) *endpoint {
	return &endpoint{node: node, addr: addr, router: routing.New(ctx, node, addr), keys: keyspace.New(ctx, node, opts.Hurry)}
}

// port returns the port that clients know the node by.
func (f *endpoint) port() string {
	_, port, _ := net.SplitHostPort(f.addr)
	return port
}
