package group

import (
	"bytes"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/probe"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/transport"
)

// This file has the planted bugs of a replica (`--unsafe`, and the simulator's), so that the other files show only the
// correct algorithm. Invariant: while no rule is broken, each function here does only what its comment's first sentence says.

// Rules are rules that answers depend on: a checker that does not find the violations that
// follow without them proves nothing. Those of the log and of the state machine are
// raftlog.Rules and fsm.Rules.
type Rules uint16

// Broken are rules that do not hold. They may change at any time; nil: all hold.
type Broken struct{ rules atomic.Uint32 }

// Set replaces the rules that do not hold.
func (b *Broken) Set(r Rules) { b.rules.Store(uint32(r)) }

// any tells whether one of the rules does not hold.
func (b *Broken) any(r Rules) bool { return b != nil && Rules(b.rules.Load())&r != 0 }

// The rules.
const (
	// Confirmation: a leader that reads has asked a quorum whether it still leads, and one
	// that hears of no quorum leads no more.
	Confirmation Rules = 1 << iota
	// Barrier: a new leader serves once an entry of its own term is committed.
	Barrier
	// Commit: a write is acknowledged once it is committed.
	Commit
	// NoLease: no read relies on a clock. Otherwise one confirmation stands for all reads until Timing.Lease has passed.
	NoLease
	// PreVote: a replica raises its term only if a quorum would vote for it. It is read when the replica opens.
	PreVote
)

// leaderRound calls confirmLeader. Without Confirmation it never does, and without NoLease only once in a lease.
func (g *Group) leaderRound(ctx context.Context, policy tickPolicy) kv.ReplyError {
	if !g.config.Broken.any(Confirmation | NoLease) {
		return g.confirmLeader(ctx, policy)
	}
	term := g.Term()
	if term == 0 {
		return g.whyNotServing()
	}
	if g.skipsQuorum() {
		return ""
	}
	end := g.config.Now().Add(g.config.Timing.Lease)
	if err := g.confirmLeader(ctx, policy); err != "" {
		return err
	}
	g.readLease.end.Store(end.UnixNano())
	g.readLease.term.Store(term)
	return ""
}

// readLease is the leader lease that replaces the quorum if NoLease is broken.
type readLease struct {
	term atomic.Uint64
	end  atomic.Int64 // Unix time in ns, by the node's wall clock
}

// skipsQuorum is false. It is true without Confirmation, and without NoLease while the lease lasts.
func (g *Group) skipsQuorum() bool {
	return g.config.Broken.any(Confirmation) ||
		g.config.Broken.any(NoLease) && g.readLease.term.Load() == g.Term() && g.config.Now().UnixNano() < g.readLease.end.Load()
}

// hasLeftTerm reports whether Raft is in a later term. With probe.LeftVotes it never is.
func (g *Group) hasLeftTerm(term uint64) bool {
	return g.raft.CurrentTerm() != term && !probe.Planted(probe.LeftVotes)
}

// stopServing clears serving after a change of leadership. A deposed leader first waits while it Clings, and without Barrier
// a new leader serves at once.
func (g *Group) stopServing(ctx context.Context, leading bool) {
	const poll = 20 * time.Millisecond
	for !leading && g.Clings() && ctx.Err() == nil {
		timing.Pause(ctx, poll)
	}
	g.serve(0)
	if leading && g.config.Broken.any(Barrier) {
		g.serve(g.raft.CurrentTerm())
	}
}

// Clings is false. A leader that skips the quorum also serves until it hears of a later term: Raft steps down before
// another leader can be elected, so the bug would otherwise never cause a stale read.
func (g *Group) Clings() bool { return g.skipsQuorum() && g.Term() == g.raft.CurrentTerm() }

// skipsBarrier is false. Without Barrier it is true until an entry of the leader's term is applied.
func (g *Group) skipsBarrier() bool {
	return g.config.Broken.any(Barrier) && g.fsm.AppliedTerm() != g.Term()
}

// missingEntry returns why the state lacks an entry that Raft takes for applied, or nil. probe.HollowSnapshots hides that.
func (d *durableFSM) missingEntry() error {
	if probe.Planted(probe.HollowSnapshots) {
		return nil
	}
	return d.refused
}

// admit fails the proposals for which the disk has no room, and returns the others. Without Commit it also answers plain SETs.
func (g *Group) admit(proposals []*Proposal) []*Proposal {
	if g.log.Writable() == nil && g.quorumSpace() == transport.HasRoom && !g.config.Broken.any(Commit) {
		return proposals
	}
	space := g.newSpaceCheck(0)
	return slices.DeleteFunc(slices.Clone(proposals), func(p *Proposal) bool {
		if refusal := space.refusal(p); refusal != "" {
			p.fail(refusal)
			return true
		}
		return g.acknowledgeEarly(p)
	})
}

// setWords begins the plain SET, the one command whose answer is known beforehand.
var setWords = []byte("*3\r\n$3\r\nSET\r\n")

// acknowledgeEarly returns false. Without Commit it answers a proposal of plain SETs at once, and proposes a copy.
func (g *Group) acknowledgeEarly(p *Proposal) bool {
	if !g.config.Broken.any(Commit) || !g.Serving() || p.kind != 0 || len(p.Ends) == 0 {
		return false
	}
	from := 0
	for _, end := range p.Ends {
		if !bytes.HasPrefix(p.Commands[from:end], setWords) {
			return false
		}
		from = end
	}
	later := NewProposal()
	later.Commands, later.Ends = bytes.Clone(p.Commands), append(later.Ends, p.Ends...)
	g.proposer.propose(later)
	for range p.Ends {
		p.Replies = append(p.Replies, kv.OK)
	}
	p.Finish()
	return true
}
