package redisserver

import (
	"slices"

	"raftkv/kv"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/replication/forward"
)

// The replies to proxied reads have credit at the client's node before they leave the leader. Otherwise those of all clients would be
// on their way at once. A request names its credit, and the leader responds with the size of replies that exceed it. The sender then
// waits for that much, and asks again. Invariant: the credit covers only reads that no write of the request follows.

// errOverCredit takes the place of these replies, and the size follows as an integer. No client sees it.
const errOverCredit kv.ReplyError = "OVERCREDIT"

// limitedTries is how often a request names its credit. The first size may be only a lower bound, and the second is exact.
const limitedTries = 2

// forwardWithCredit returns the replies of send, which must pass its argument as proxiedRequest.MaxReply.
func (c *conn) forwardWithCredit(repeatable bool, send func(maxReply int64) []kv.Reply) []kv.Reply {
	if !repeatable || c.memory == nil {
		return send(0)
	}
	credit := max(budget.Free, c.memory.Held(budget.Replies))
	if c.trySpare(c.lastProxiedBytes) { // a client that repeats a large read needs no second round trip
		credit = max(credit, c.lastProxiedBytes)
	}
	for try := 1; ; try++ {
		if try > limitedTries {
			credit = 0
		}
		replies := send(credit)
		first := &replies[0]
		if first.Kind != kv.Error || kv.ReplyError(first.Str) != errOverCredit {
			c.lastProxiedBytes = withMargin(replySize(&kv.Reply{Elems: replies}))
			return replies
		}
		credit = withMargin(first.Int)
		if !c.awaitCredit(credit) {
			return slices.Repeat([]kv.Reply{errNoCredit.Reply()}, len(replies))
		}
	}
}

// holdProxied counts the replies of a proxied request, which stay in memory until the turn ends.
func (r *run) holdProxied(replies []kv.Reply) {
	r.batch.replyBytes += replySize(&kv.Reply{Elems: replies})
	r.conn.memory.Raise(budget.Replies, r.conn.pendingReplies())
}

// withMargin allows for the strings of a reply whose elements were counted, and for growth.
func withMargin(bytes int64) int64 { return bytes + bytes/2 }

// exceedsCredit reports whether the sender cannot take so many more bytes of replies. The response then has only final ones.
func (p *proxyConn) exceedsCredit(more int64) bool {
	if p != nil && p.request != nil && p.request.MaxReply > 0 && p.answered >= p.request.Final && p.replyBytes+more > p.request.MaxReply {
		p.overCredit = true
		p.replyBytes += more
		return true
	}
	return false
}

// addReply appends a reply to the response.
func (p *proxyConn) addReply(r *kv.Reply) {
	if p.request != nil && p.answered < p.request.Final {
		p.replies = forward.AppendReply(p.replies, r)
		p.finalEnd = len(p.replies)
	} else if size := replySize(r); !p.exceedsCredit(size) {
		p.replies, p.replyBytes = forward.AppendReply(p.replies, r), p.replyBytes+size
	}
	p.answered++
}

// response returns the encoded replies.
func (p *proxyConn) response() []byte {
	if p.overCredit {
		return forward.AppendReply(append(p.replies[:p.finalEnd], overCreditHead...), new(kv.IntReply(p.replyBytes)))
	}
	return p.replies
}

var overCreditHead = string(forward.AppendReply(nil, new(errOverCredit.Reply())))

// decodeOverCredit returns the size if the rest of a response is errOverCredit, and otherwise 0.
func decodeOverCredit(response []byte) int64 {
	var size kv.Reply
	if n := len(overCreditHead); len(response) > n && string(response[:n]) == overCreditHead {
		forward.ReadReply(response[n:], &size)
	}
	return size.Int
}
