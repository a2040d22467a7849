package group

import (
	"bytes"
	"sync/atomic"

	"raftkv/kv"
)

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

// leased reports whether the rule NoLease is broken, and the lease has not run out by the node's wall clock.
func (g *Group) leased() bool {
	return g.config.Broken.any(NoLease) && g.leaseTerm.Load() == g.serving.Load() && g.config.Now().UnixNano() < g.leaseEnd.Load()
}

// setWords begins the plain SET, the one command whose answer is known beforehand.
var setWords = []byte("*3\r\n$3\r\nSET\r\n")

// acknowledgeEarly answers a proposal of plain SETs before anything has come of it.
// That happens only where the rule Commit is broken.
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
