package slottable

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/probe"
	"raftkv/kv/replication/transport"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

const (
	// leaderCheckInterval is how often a pending request checks whether its node still leads the group.
	leaderCheckInterval = 250 * time.Millisecond
	// checksPerPing is the number of checks between pings of a node that still appears to lead.
	checksPerPing = 20
)

// maxRedirects bounds the attempts of one request when replicas redirect it to another leader.
const maxRedirects = 3

// remoteClient implements routing.RemoteGroup: it forwards requests to the leader of a group that has no replica on
// this node. Invariants:
//
//   - A request is sent again only if a response, or the log of group 0 (outcome.go), proves that it had no effect.
//   - The generation is raised before UNCERTAIN is returned, which fences off the lost request (fencing.go).
//   - A request has no timeout, because commands such as BLPOP block. It is aborted when its node stops responding.
type remoteClient struct {
	routes *Routes
	group  uint32
	kind   transport.CallKind
}

// senderState is what this node knows of one group's leader.
type senderState struct {
	// hint is the leader that the last redirect named. The controller may report it late, or be down.
	hint     atomic.Pointer[reports.Leading]
	monitors sharedMonitors
}

// Remote returns the client that forwards requests to a group's leader. The group may also have a replica here.
func (ro *Routes) Remote(group uint32) routing.RemoteGroup {
	return remoteClient{routes: ro, group: group}
}

func (c remoteClient) state() *senderState {
	r, ok := c.routes.remotes.Load(c.group)
	if !ok {
		r, _ = c.routes.remotes.LoadOrStore(c.group, new(senderState))
	}
	return r.(*senderState)
}

func (c remoteClient) ID() uint32 { return c.group }

// Fenced depends on the controller's feature level, which rises only when all nodes support the new one.
func (c remoteClient) Fenced() bool {
	return c.routes.Cluster.FeatureLevel() >= agreed.FencingLevel && !probe.Planted(probe.LateForward)
}

// leader returns the newest leader that this node knows of. Its Node is empty if there is none.
func (c remoteClient) leader() reports.Leading {
	cluster := c.routes.Cluster
	// The node and the term must have one source. A request of a new term would otherwise wait for the leader of an old one.
	told := cluster.Bulletin().Leaders[c.group]
	if cluster.LeaderOf(c.group) == "" { // it is known to be lost
		told.Node = ""
	}
	if g := cluster.Group(c.group); g != nil {
		term, leader := g.CurrentTerm(), g.Leader() // in this order, so that a newer leader rejects the request
		if term > told.Term || term == told.Term && leader != "" {
			told = reports.Leading{Node: shard.NodeOf(leader), Term: term}
		}
	}
	if hint := c.state().hint.Load(); hint != nil && hint.Term > told.Term {
		return *hint
	}
	return told
}

var errNoResponse = errors.New("the command was forwarded to a node that lost leadership and did not reply")

func (c remoteClient) Forward(ctx context.Context, request []byte, blocks bool) ([]byte, kv.ReplyError) {
	if blocks {
		c.kind = transport.BlockingCall
	}
	return c.call(ctx, calls.Proxy, request)
}

// call is Forward for either method, calls.Proxy or calls.Part.
func (c remoteClient) call(ctx context.Context, method uint8, request []byte) ([]byte, kv.ReplyError) {
	leader := c.leader()
	if !c.Fenced() {
		return c.send(ctx, leader.Node, method, request)
	}
	state, sender := c.state(), c.routes.Cluster.Senders.Of(c.group)
	for range maxRedirects {
		h := fenceHeader{c.group, leader.Term, sender.ID, sender.Since(), method, c.routes.Cluster.Self}
		answer, next, err := c.sendTracked(ctx, leader.Node, h, request)
		if err == "" {
			return answer, ""
		}
		if err.Uncertain() && ctx.Err() == nil { // a disconnected client sends no later command
			sender.GiveUp(h.generation)
		}
		if err != routing.ErrUndelivered {
			return nil, err
		}
		if state.hint.Store(&next); next.Node == "" {
			break
		}
		leader = next
	}
	return nil, routing.ErrUndelivered
}

// sendFenced makes one call of calls.Fenced. Its results are those of decodeFenced.
func (c remoteClient) sendFenced(ctx context.Context, node string, request []byte) ([]byte, reports.Leading, kv.ReplyError) {
	answer, err := c.send(ctx, node, calls.Fenced, request)
	if err != "" {
		return nil, reports.Leading{}, err
	}
	return decodeFenced(answer)
}

// send makes one call to a node, and classifies a failure as definite or UNCERTAIN.
func (c remoteClient) send(ctx context.Context, node string, method uint8, request []byte) ([]byte, kv.ReplyError) {
	cluster := c.routes.Cluster
	peer := cluster.PeerOf(node)
	if peer == "" || peer == cluster.Peer {
		return nil, routing.ErrUndelivered
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	detect := func(ctx context.Context, onMiss func()) error { return c.monitor(ctx, node, peer, onMiss) }
	defer c.state().monitors.join(peer, cancel, detect)()
	answer, begun, err := cluster.Transport.CallDedicated(ctx, peer, c.kind, method, request)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	known := kv.ReplyError("")
	switch {
	case err == nil:
		return answer, ""
	case !begun:
		return nil, routing.ErrUndelivered
	case errors.As(err, &known):
		return nil, known
	case errors.As(err, new(transport.RemoteError)):
		return nil, kv.Refused("the leader does not accept commands forwarded by nodes without a replica: %v. Upgrade it, "+
			"or connect to it; nothing was done", err)
	}
	return nil, kv.Uncertain(err)
}

// monitor is the failure detector of pending requests. It returns an error when the node hangs or is partitioned away,
// and nil when ctx ends.
func (c remoteClient) monitor(ctx context.Context, node, peer string, onMiss func()) error {
	ticker := time.NewTicker(leaderCheckInterval)
	defer ticker.Stop()
	for checks, missed := 1, 0; ; checks++ {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
		leads := c.leader().Node == node
		if leads && missed == 0 && checks%checksPerPing != 0 {
			continue
		}
		if _, err := c.routes.Cluster.Hello(ctx, peer); err == nil {
			missed = 0
			continue
		}
		onMiss()
		switch missed++; {
		case missed > 1 && !leads:
			return errNoResponse
		case missed > 5:
			return routing.ErrLeaderUnresponsive
		}
	}
}
