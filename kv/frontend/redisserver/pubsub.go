package redisserver

import (
	"raftkv/kv"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/forward"
	"raftkv/kv/security/access"
)

// describeSubscribers serves PUBSUB. A standalone client's messages reach the subscribers of all nodes, and libraries such as
// Socket.IO ask how many answers to await, so its reply covers all nodes that answer. Cluster clients add up the nodes themselves.
//
// The other nodes get the command as a proxied request, which they answer for themselves (runProxied).
func describeSubscribers(c *conn, a [][]byte) kv.Reply {
	s := c.server
	if !c.standalone || s.opts.AskOthers == nil {
		return s.hub.Answer(a)
	}
	parts := []kv.Reply{s.hub.Part(a)}
	if parts[0].Kind == kv.Error {
		return parts[0]
	}
	request := proxiedRequest{User: access.DefaultName}.encode(resp.AppendCommand(nil, a...))
	answers, silent := s.opts.AskOthers(s.ctx, request, c.turn.silent)
	c.turn.silent = silent
	for _, answer := range answers {
		var part kv.Reply
		if _, ok := forward.ReadReply(answer, &part); !ok {
			continue
		}
		if part.Kind == kv.Error && kv.ReplyError(part.Str) == forward.ErrReplyTooLarge {
			return ErrReadTooLarge.Reply()
		}
		parts = append(parts, part)
	}
	return pubsub.Merge(a, parts)
}
