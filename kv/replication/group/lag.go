package group

import (
	"bytes"
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Raft's main loop reads all newly committed entries into memory and queues them for the state machine. It blocks when
// that is 128 batches behind. The follower would then acknowledge nothing, and two such followers stop all writes.
//
// Invariant: a follower's raft is never told a commit index more than maxLag entries, or about maxLagMiB, beyond the
// state machine. A higher one is withheld. As the state machine advances, the request that carried it is repeated
// without its entries, so the follower catches up at its own speed, however seldom the leader sends. A new leader has no such bound.
const (
	maxLag    = 100 // a batch has at least one entry
	maxLagMiB = 16
)

// withheldCommit is a leader's commit index that raft has not been told yet.
type withheldCommit struct {
	request atomic.Pointer[raft.AppendEntriesRequest] // without entries; nil: none
	heard   atomic.Pointer[time.Time]                 // when a leader's message arrived last
	changed chan struct{}                             // capacity 1
}

// wake makes catchUpLoop look again.
func (w *withheldCommit) wake() {
	if w.request.Load() == nil {
		return
	}
	select {
	case w.changed <- struct{}{}:
	default:
	}
}

// leaderHeard notes a message of a leader.
func (w *withheldCommit) leaderHeard() {
	if w.request.Load() != nil {
		w.heard.Store(new(time.Now()))
		w.wake()
	}
}

// commitLimit returns the highest commit index that raft may be told now.
func (g *Group) commitLimit() uint64 { return g.log.Span(g.state.handled.Load(), maxLag, maxLagMiB) }

// limitCommits lowers the commit index of a leader's request before raft sees it. The log ends with entry last.
func (g *Group) limitCommits(args *raft.AppendEntriesRequest, last uint64) {
	joins := args.PrevLogEntry // up to there the log will be the leader's
	if n := len(args.Entries); n > 0 {
		joins = args.Entries[n-1].Index
		last = max(last, joins)
	}
	// Raft would commit what another leader has left behind that.
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, max(joins, g.knownCommitted()))
	if args.LeaderCommitIndex > last {
		// Raft remembers where its log ended before a snapshot replaced it, and panics on entries that
		// are not there.
		args.LeaderCommitIndex = min(args.LeaderCommitIndex, max(last, g.fsm.Applied()))
	}
	limit := g.commitLimit()
	// Raft compares the previous entry again with each repetition, which covers the entries up to there.
	if commit := min(args.LeaderCommitIndex, args.PrevLogEntry); commit > limit {
		g.withheld.request.Store(&raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: args.ProtocolVersion, ID: bytes.Clone(args.ID), Addr: bytes.Clone(args.Addr)},
			Term:      args.Term, PrevLogEntry: args.PrevLogEntry, PrevLogTerm: args.PrevLogTerm, LeaderCommitIndex: commit,
		})
	}
	g.withheld.leaderHeard()
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, limit)
}

// catchUpLoop tells raft the withheld commit index step by step.
func (g *Group) catchUpLoop(ctx context.Context) {
	var told uint64
	for {
		select {
		case <-g.withheld.changed:
		case <-ctx.Done():
			return
		}
		request, heard := g.withheld.request.Load(), g.withheld.heard.Load()
		// Raft takes a repetition for contact with the leader, so repetitions end before they could hide its death.
		if request == nil || heard == nil || time.Since(*heard) > g.config.Timing.missed() {
			continue
		}
		step := *request
		step.LeaderCommitIndex = min(request.LeaderCommitIndex, g.commitLimit())
		if step.LeaderCommitIndex > told && g.config.Transport.Repeat(&step) {
			told = step.LeaderCommitIndex
		}
		if told >= request.LeaderCommitIndex || told < step.LeaderCommitIndex { // done, or refused
			g.withheld.request.CompareAndSwap(request, nil)
		}
	}
}
