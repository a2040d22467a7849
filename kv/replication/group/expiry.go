package group

import (
	"context"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/timing"
)

// This file proposes ticks, entries that carry only the time. Invariant: a key expires, and a session ends, only when an
// entry's time passes its deadline, so all replicas remove it at the same index.
//
// A plain read such as GET waits for a tick only if one of its own keys is due. Scripts, searches, long reads such as DUMP, HTTP and MGET
// across groups wait for a tick if any key of the group is due.

// sessionTickDelay lets the sessions of that period end with one tick. No read depends on their end, so they need not be punctual.
const sessionTickDelay = 10 * time.Second

// tickPolicy says whether a read round expires the group's due keys first.
type tickPolicy bool

const (
	withTick    tickPolicy = true
	withoutTick tickPolicy = false // see ReadIndexForKeys
)

// expireForRead brings the log's clock forward if a key has become due by the group's time,
// so that no read sees a key past its deadline, nor one come back later.
func (g *Group) expireForRead(ctx context.Context, policy tickPolicy) kv.ReplyError {
	if policy == withoutTick || g.skipsBarrier() { // a tick would act as a barrier
		return ""
	}
	if _, any := g.fsm.NextDeadline(); !any || !g.fsm.Outdated(g.now().UnixMilli()) {
		return ""
	}
	if g.log.Storable() != nil { // ticks are using up the log's reserve, so let each one serve more reads and deadlines
		timing.Pause(ctx, tickInterval/10)
	}
	return g.tick(ctx)
}

// expireLoop lets keys expire that nobody asks for, and sessions end in a group without writes.
func (g *Group) expireLoop(ctx context.Context) {
	interval := func() time.Duration {
		if !g.Serving() {
			return followerTick
		}
		if due, found := g.nextTick(); found && due <= g.fsm.Clock() { // an entry removes only so much
			return tickInterval / 10
		}
		return tickInterval
	}
	every(ctx, g.pulse, interval, func() {
		if g.Serving() {
			_ = g.expireDue(ctx) // the next turn tries again
		}
	})
}

// nextTick returns the time in ms at which the group needs an entry.
func (g *Group) nextTick() (at int64, found bool) {
	at, found = g.fsm.NextDeadline()
	end, hasSession := g.fsm.NextSessionEnd()
	if end > g.fsm.Clock() { // otherwise the last entry has left due sessions behind
		end += sessionTickDelay.Milliseconds()
	}
	if hasSession && (!found || end < at) {
		return end, true
	}
	return at, found
}

// expireDue has an entry remove what is due.
func (g *Group) expireDue(ctx context.Context) kv.ReplyError {
	deadline, ok := g.nextTick()
	if !ok || deadline > g.now().UnixMilli() {
		return ""
	}
	return g.tick(ctx)
}

// tick proposes an entry that carries only the clock and waits for it. Its error is definite,
// for whoever waits wants to read: whether the entry is committed after all does not matter.
func (g *Group) tick(ctx context.Context) kv.ReplyError {
	p := NewProposal()
	g.proposer.propose(p)
	select {
	case <-p.done:
	case <-ctx.Done():
		return kv.ErrNoQuorum
	}
	if p.failure.Uncertain() {
		return kv.ErrNoQuorum
	}
	return p.failure
}
