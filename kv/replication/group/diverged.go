package group

import (
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/raftlog"
)

// Detection of a diverged log. Data folders that were copied one by one from a running cluster are from different
// times. If all are restored, one replica may be ahead of a quorum that continues without it. The leader can then have
// a different entry than the one applied here, even with the same index and term, which Raft assumes to be identical.
// The log cannot undo applied state, so the replica is marked as diverged.

// checkAppend validates and adjusts an AppendEntries request before raft sees it.
func (g *Group) checkAppend(args *raft.AppendEntriesRequest, previous time.Time) error {
	if err := g.failed.Load(); err != nil {
		return *err
	}
	if err := g.checkSameEntry(args.PrevLogEntry, args.PrevLogTerm, previous); err != nil {
		return err
	}
	last := g.skipCommitted(args)
	for _, e := range args.Entries {
		if e.Index > last {
			break
		}
		if err := g.checkSameEntry(e.Index, e.Term, e.AppendedAt); err != nil {
			return err
		}
	}
	if err := g.checkSpace(args, last); err != nil {
		return err
	}
	g.limitCommits(args, last)
	return nil
}

// checkSameEntry fails if the local entry has the leader's index and term but another timestamp.
func (g *Group) checkSameEntry(index, term uint64, appended time.Time) error {
	if appended.IsZero() {
		return nil
	}
	var own raft.Log
	if g.log.GetLog(index, &own) != nil || own.Term != term || own.AppendedAt.IsZero() || own.AppendedAt.Equal(appended) {
		return nil
	}
	return g.markDiverged(index)
}

// checkTruncate is called before raft truncates a conflicting log suffix. Committed entries must not be part of it.
func (g *Group) checkTruncate(from uint64) error {
	if from > g.knownCommitted() { // includes entries that a replay has read but not applied yet
		return nil
	}
	return g.markDiverged(from)
}

func (g *Group) markDiverged(index uint64) error {
	if g.config.Log.Broken != 0 {
		return nil // a rule is broken on purpose: let the consequences show
	}
	err := fmt.Errorf("%w Raft log: this replica's entry %d differs from the leader's; data folders may have been copied at different times",
		raftlog.ErrDamaged, index)
	if g.diverged.CompareAndSwap(nil, &err) {
		if g.config.Diverged == nil {
			g.fatal(err)
		} else {
			g.config.Diverged()
		}
	}
	return err
}

// Diverged returns why the replica's state differs from its group's, or nil.
func (g *Group) Diverged() error {
	if err := g.diverged.Load(); err != nil {
		return *err
	}
	return nil
}
