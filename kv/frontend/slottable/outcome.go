package slottable

import (
	"context"
	"encoding/binary"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/replication/forward"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// If the coordinator's response is lost, this node takes it from its replica of group 0. A request has effects only by a decision in
// its own term, and that decision has a tag with the response (kv/frontend/txn/tags.go). So without such a tag it may be sent again.

// sendTracked is sendFenced for a request that lacks its header. It finds the outcome of one to the coordinator, if it can.
func (c remoteClient) sendTracked(ctx context.Context, node string, h fenceHeader, body []byte) ([]byte, reports.Leading, kv.ReplyError) {
	g := c.routes.Cluster.Group(c.group)
	if c.group != shard.Controller || h.method != calls.Proxy || g == nil || g.Level() < agreed.OutcomeLevel {
		return c.sendFenced(ctx, node, append(h.append(nil), body...))
	}
	seq := c.routes.Cluster.Senders.Of(c.group).Next() // at least h.generation, so giving it up fences this request
	ctx, tracked := g.Forwarder().Track(ctx, h.term, seq, 1)
	defer tracked.Close()
	h.method = calls.TaggedProxy
	answer, next, err := c.sendFenced(ctx, node, append(binary.BigEndian.AppendUint64(h.append(nil), seq), body...))
	if !err.Uncertain() && !isUncertain(answer) {
		return answer, next, err
	}
	switch decision := tracked.Await(); {
	case decision == nil:
		return answer, next, err
	case decision.Replies[0].Kind == kv.Error: // there is none, or it was refused
		return nil, next, routing.ErrUndelivered
	default:
		return decision.Reply, next, ""
	}
}

// isUncertain reports whether the first reply of a response is UNCERTAIN, and the log could know more.
func isUncertain(response []byte) bool {
	if len(response) == 0 || kv.Kind(response[0]) != kv.Error {
		return false
	}
	var r kv.Reply
	_, ok := forward.ReadReply(response, &r)
	return ok && kv.ReplyError(r.Str).Uncertain() && kv.ReplyError(r.Str) != forward.ErrReplyTooLarge
}
