package group

import (
	"context"
	"time"
)

// This file tells followers the commit index earlier than Raft would, for the reads and watches that wait there.
//
// Heartbeats do not carry the commit index, so the leader appends an empty entry. While followers keep asking, it announces each commit
// instead, because such entries would delay writes.

// Publish makes followers learn at once what has been committed. Raft tells them
// with the next entry or after Timing.Commit, and heartbeats do not carry it; so
// an empty entry is sent. It does not wait.
func (g *Group) Publish() {
	select {
	case g.publish <- struct{}{}:
	default: // an entry that has not left yet will do
	}
}

// publishDelay is above the usual gap between the entries of a busy group.
const publishDelay = 15 * time.Millisecond

// publishIfIdle is Publish for a commit that TellCommit has announced. Only a follower that lacked the entry then needs more, and any
// later entry tells it too. In a busy group the empty entries would delay the writes behind them by an fsync each.
func (g *Group) publishIfIdle() {
	last := g.raft.LastIndex()
	time.AfterFunc(publishDelay, func() {
		if g.raft.LastIndex() == last {
			g.Publish()
		}
	})
}

func (g *Group) publishLoop(ctx context.Context) {
	for {
		select {
		case <-g.publish:
			p := NewProposal()
			p.kind = barrierKind
			g.proposer.propose(p)
			p.Wait()
		case <-ctx.Done():
			return
		}
	}
}

// TellCommit has followers learn what is committed if this replica leads. Those that it does not reach
// learn it from raft, a little later. It does not wait.
func (g *Group) TellCommit() {
	term := g.serving.Load()
	commit := g.commitIndex()
	// A leader that serves has committed an entry of its term, so what is committed behind it is of
	// that term, too, as long as no other has begun.
	if term != 0 && g.raft.CurrentTerm() == term {
		g.config.Transport.TellCommit(g.Servers(), term, commit)
	}
}

// askedLately is for how long the replicas hear at once what is committed after one has asked. Their
// clients read there, or wait for changes.
const askedLately = 2 * time.Second

func (g *Group) wasAskedLately() bool {
	return time.Now().UnixNano()-g.asked.Load() < int64(askedLately)
}

// tellCommitIfAsked is TellCommit if a follower has asked for a read index lately.
func (g *Group) tellCommitIfAsked() {
	if g.wasAskedLately() {
		g.TellCommit()
	}
}
