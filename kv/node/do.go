package node

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/slottable"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/shard"
	"raftkv/shard/heat"
)

// Do executes one command on data for a client of HTTP: here if this node leads,
// else on the leader. It tries again while nothing can have been done, until ctx
// ends; an outcome that is not known is UNCERTAIN.
func (n *Node) Do(ctx context.Context, args ...[]byte) kv.Reply {
	start := time.Now()
	reply := n.do(ctx, args)
	if spec := command.Lookup(args[0]); spec != nil {
		slot, _ := spec.Home(args)
		n.redis.RecordReply(n.routes.Owner(shard.First(slot)), spec.Write(), &reply, start)
		n.redis.CountLoad(spec.Parse(args), heat.LeaderRead, &reply)
	}
	return reply
}

func (n *Node) do(ctx context.Context, args [][]byte) kv.Reply {
	for {
		reply := n.redis.Do(ctx, args)
		if code(reply) == "MOVED" {
			reply = n.forward(ctx, args)
		}
		switch code(reply) {
		case "CLUSTERDOWN", "MOVED":
			select {
			case <-time.After(calls.RetryInterval):
				continue
			case <-ctx.Done():
			}
		}
		return reply
	}
}

func code(r kv.Reply) string {
	if r.Kind != kv.Error {
		return ""
	}
	return kv.ReplyError(r.Str).Code()
}

// forward executes a command on the leader of its slot's group, by the same mechanisms as the standalone port.
func (n *Node) forward(ctx context.Context, args [][]byte) kv.Reply {
	slot, _ := command.Lookup(args[0]).Home(args)
	remote := n.routes.Remote(n.routes.Owner(shard.First(slot)))
	if remote.Fenced() {
		reply := n.redis.Forward(ctx, slottable.Standalone{Routes: n.routes}.Route(slot).Group, remote, args)
		if reply.Kind != kv.Error || kv.ReplyError(reply.Str) != redisserver.ErrReadTooLarge {
			return reply
		}
	}
	return n.forwardLegacy(ctx, remote.ID(), args)
}

// forwardLegacy is forward below feature level 8, where the leader may run a release that knows only calls.Do. It also
// carries reads that are too large for a proxied request, because HTTP has no way to read a collection in parts.
func (n *Node) forwardLegacy(ctx context.Context, group uint32, args [][]byte) kv.Reply {
	peer := n.cluster.PeerOf(n.cluster.LeaderOf(group))
	if peer == "" || peer == n.config.Peer {
		return kv.ErrNoLeader.Reply()
	}
	// Not where heartbeats go: a large command would delay them, and many that wait for their replies
	// hold up all behind them.
	answer, err := n.cluster.Transport.Spread(ctx, peer, calls.Do, resp.AppendCommand(nil, args...))
	if err != nil {
		if command.Lookup(args[0]).Write() {
			return kv.Uncertain(err).Reply()
		}
		return kv.ErrNoLeader.Reply()
	}
	reply, err := resp.ReadReply(bufio.NewReader(bytes.NewReader(answer)))
	if err != nil {
		return kv.Uncertain(fmt.Errorf("the answer of %s: %w", peer, err)).Reply()
	}
	return reply
}

// serveDo is the leader's side of forwardLegacy.
func (n *Node) serveDo(ctx context.Context, payload []byte) ([]byte, error) {
	args, size, err := resp.ParseCommand(payload, nil, len(payload))
	if err != nil || size != len(payload) || len(args) == 0 {
		return nil, fmt.Errorf("a forwarded command of %d bytes does not parse: %v", len(payload), err)
	}
	redis := n.answering.Load()
	if redis == nil {
		return nil, kv.ErrNotReady
	}
	reply := redis.Do(ctx, args)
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
