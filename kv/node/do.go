package node

import (
	"bufio"
	"bytes"
	"context"
	"fmt"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/slottable"
	"raftkv/kv/redis/resp"
	"raftkv/kv/security/access"
	"raftkv/shard"
)

// Do executes a data command of the node's own, wherever its leader is: see redisserver.Server.Do.
func (n *Node) Do(ctx context.Context, args ...[]byte) kv.Reply { return n.redis.Do(ctx, args) }

// DoAs implements httpapi.Node.
func (e httpEndpoint) DoAs(ctx context.Context, user *access.User, client string, args ...[]byte) kv.Reply {
	return e.redis.DoAs(ctx, user, client, args)
}

// readLarge has a group's leader execute a read by calls.Do, which allows larger replies than a proxied request.
func (n *Node) readLarge(ctx context.Context, group uint32, read []byte) kv.Reply {
	peer := n.cluster.PeerOf(n.cluster.LeaderOf(group))
	if peer == "" || peer == n.config.Peer {
		return kv.ErrNoLeader.Reply()
	}
	// Not where heartbeats go: a large reply would delay them, and many calls that wait hold up all behind them.
	answer, err := n.cluster.Transport.Spread(ctx, peer, calls.Do, read)
	if err != nil {
		return kv.ErrNoLeader.Reply()
	}
	reply, err := resp.ReadReply(bufio.NewReader(bytes.NewReader(answer)))
	if err != nil {
		return kv.Uncertain(fmt.Errorf("the answer of %s: %w", peer, err)).Reply()
	}
	return reply
}

// serveDo is the leader's side of readLarge. Below feature level 8, release 1.5.0 also sends all other commands of HTTP this way.
func (n *Node) serveDo(ctx context.Context, payload []byte) ([]byte, error) {
	args, size, err := resp.ParseCommand(payload, nil, len(payload))
	if err != nil || size != len(payload) || len(args) == 0 {
		return nil, fmt.Errorf("a forwarded command of %d bytes does not parse: %v", len(payload), err)
	}
	redis := n.answering.Load()
	if redis == nil {
		return nil, kv.ErrNotReady
	}
	reply := redis.ServeDo(ctx, args)
	return resp.AppendReply(nil, &reply, 3), nil
}

// serveForwarded executes what a client has sent to a node that has no copy of the group. fence is nil below
// feature level 8.
func (n *Node) serveForwarded(ctx context.Context, fence *slottable.Fence, method uint8, payload []byte) ([]byte, error) {
	if method == calls.Part {
		return n.routes.ServePart(ctx, fence, payload)
	}
	if method != calls.Proxy {
		return nil, calls.ErrUnknown(method, n.config.Version)
	}
	redis := n.answering.Load()
	if redis == nil {
		return nil, routing.ErrUndelivered
	}
	face := standaloneEndpoint{slottable.Standalone{Routes: n.routes}, endpointBase{n.settings, n.subscriptions, n}}
	if fence == nil {
		return redis.ServeProxied(ctx, face, nil, payload)
	}
	if fence.Group() == shard.Controller { // the coordinator has no slots
		return redis.ServeProxied(ctx, face, fence, payload)
	}
	return redis.ServeProxied(ctx, redisFenced{face, fence}, fence, payload)
}

// redisFenced is the node as the commands of one forwarded request see it.
type redisFenced struct {
	standaloneEndpoint
	fence *slottable.Fence
}

func (r redisFenced) Route(slot uint16) routing.Route { return r.fence.Route(slot) }
