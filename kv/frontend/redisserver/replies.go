package redisserver

import (
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/redis/resp"
)

// The end of the path that command.go describes: results become replies, in the order of their commands.

// answer appends the replies of the executed commands and resets the turn. It returns false if it would block; the next
// call continues where this one stopped.
func (t *turn) answer() bool {
	c, took := t.conn, time.Since(t.start)
	missed := t.missedPop()
	if c.inline && (missed || c.faultsActive()) {
		return false
	}
	if missed {
		t.repeatPop()
		return true
	}
	c.takeInvalidations()
	t.prefetchSlotStats()
	for ; t.next < len(t.steps); t.next++ {
		if c.gone {
			t.clear()
			return true
		}
		s := &t.steps[t.next]
		if t.sequence.commands != nil && s.run != nil && t.next >= t.sequence.begun {
			t.executeNext()
			took = time.Since(t.start)
		}
		if s.own != nil {
			if c.inline && s.run != nil && c.mayBlock(s.reply()) {
				return false
			}
			s.own()
			continue
		}
		for s.read && s.at == len(s.run.replies) { // see reads.go
			if c.inline {
				return false
			}
			if c.memory.Held(c.replyKind()) > 0 || len(c.out) > budget.Free/2 {
				c.flush() //nolint:errcheck // the next one finds the same
			}
			s.run.execute(c)
			c.takeInvalidations() // the read has seen later writes
		}
		r := s.reply()
		if c.inline && c.mayBlock(r) {
			return false
		}
		switch {
		case s.run.remote != nil, t.next < t.sequence.shared: // the other node or the transaction has counted it
		case s.read:
			routing.CountRead(s.run.group, s.slot, r)
		default:
			routing.CountWrite(s.run.group, s.slot, len(s.raw()), r)
		}
		if t.finish(s, r); s.read {
			t.releaseReply(s, r)
		}
	}
	if t.hasJobs { // commands may have run with a job
		took = time.Since(t.start)
	}
	t.countCommands(took)
	if !c.inline { // replies have been sent meanwhile, or commands tried again
		took = time.Since(t.start)
	}
	t.observe(took)
	t.clear()
	return true
}

// mayBlock reports whether a step with this result is tried again, or may have to wait for the client's socket.
func (c *conn) mayBlock(r *kv.Reply) bool {
	return routing.Retryable(r) || c.needsCoordinator(r) || len(c.out) > FlushBytes || encodedSize(r) > FlushBytes
}

// finish appends one reply. If the group no longer served the slot, the command had no effect, and is retried or
// redirected.
func (t *turn) finish(s *step, r *kv.Reply) {
	// A step of a shared transaction must not run again: later steps may have been executed with it.
	c, final := t.conn, t.next < t.sequence.shared
	if !final && (s.run.remote == nil && routing.Retryable(r) || routing.IsUndelivered(r)) { // a remote node has already retried
		*r = t.again(s)
	}
	if r.Kind == kv.Error && !final && c.needsCoordinator(r) && !s.overtaken() { // the cluster was divided meanwhile
		*r = c.executeAlone(s.spec.Parse(s.args(nil)))
	}
	if r.Kind == kv.Error { // a read behind a write shares the outcome of its proposal
		*r = definiteIfReadOnly(s.spec, c.asRetryable(*r), kv.ErrNoLeader)
	}
	t.countStep(s, r)
	if t.next >= t.sequence.recorded || r.Kind == kv.Error && stats.IsTrouble(r) {
		noteAnswer(&s.run.answers, r, s.spec.Write())
	}
	if r.Kind == kv.Error {
		c.server.noteClusterError(r)
		t.traceError(s, r)
	}
	if c.faultsActive() {
		c.selectReplyFault(s.spec.Parse(s.args(nil)), r)
	}
	c.reply(*r)
	c.invalidateStale(s.keep)
}

// reply answers a command, unless CLIENT REPLY has turned replies off. Subscription confirmations are pushes, and are
// sent regardless, as in Redis.
func (c *conn) reply(r kv.Reply) {
	if r.Kind == kv.Error && kv.ReplyError(r.Str).Uncertain() {
		c.fenced = make(map[uint32]bool)
	}
	if c.replyFault != nil && r.Kind != kv.Push {
		c.replyWithFault(r)
		return
	}
	if silent := c.replies != allReplies && c.silent(); !silent || r.Kind == kv.Push {
		c.put(r)
	}
}

// put appends a reply to the output buffer, and flushes the buffer if it is large.
func (c *conn) put(r kv.Reply) {
	if c.proxy != nil && c.single == nil {
		c.proxy.addReply(&r)
		return
	}
	if c.gone {
		return
	}
	if r.Kind == kv.Error && c.proxy == nil {
		c.server.Stats.Errors.Add(&r)
		if stats.OutcomeOf(&r) == stats.Redirected {
			c.redirectedAt.Store(time.Now().UnixNano())
		}
	}
	switch size := encodedSize(&r); {
	case c.single != nil:
		c.single.reply = r
	case c.inline || size <= FlushBytes:
		c.growOutput(size)
		c.out = resp.AppendReply(c.out, &r, c.protocol)
	default:
		c.stream(&r)
	}
	if len(c.out) > FlushBytes && !c.inline {
		c.flush() //nolint:errcheck // the next one finds the same
	}
}
