package group

import (
	"context"
	"time"

	"raftkv/kv"
)

// This file proposes ticks, entries that carry only the time. Invariant: a key expires only when an entry's time passes its
// deadline, so all replicas remove it at the same index.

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
	return g.tick(ctx)
}

// expireLoop lets keys expire that nobody asks for.
func (g *Group) expireLoop(ctx context.Context) {
	interval := func() time.Duration {
		if !g.Serving() {
			return followerTick
		}
		if due, any := g.fsm.NextDeadline(); any && due <= g.fsm.Clock() { // an entry removes only so much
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

// expireDue has an entry remove what is due.
func (g *Group) expireDue(ctx context.Context) kv.ReplyError {
	deadline, ok := g.fsm.NextDeadline()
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
