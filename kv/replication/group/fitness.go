package group

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/raftlog"
)

// Raft keeps a leader for as long as its heartbeats are answered. This file makes a leader resign that cannot do its work.
//
// Invariants:
//
//   - A leader resigns only after other voters have shown that they would do better (successors.go). So it stays if all
//     are equally slow or full.
//   - Resigning is an ordinary leadership transfer, or only drops messages. So safety does not depend on any of this.
//   - Votes are never withheld, and campaigns only for Timing.abstention after the loss of a leader: this replica may be the only
//     one that can win.
//
// The examination also runs with the balancer off. If no better voter has the whole log, the leader stops sending heartbeats, so that the
// others elect a new one. The pause before a campaign delays a failover if no other replica can win.

// trouble is a reason to resign. The numbers are part of the protocol.
type trouble int

const (
	noTrouble trouble = iota
	diskFull
	diskSlow
	entriesLost
)

func (t trouble) String() string {
	switch t {
	case diskFull:
		return "its disk is nearly full"
	case diskSlow:
		return "its disk takes seconds for a write"
	case entriesLost:
		return logline.EntriesLost
	}
	return "it cannot do its work"
}

const (
	// fitnessInterval is how often a replica examines itself.
	fitnessInterval = 500 * time.Millisecond
	// fitnessRetry is the pause after a question to the other voters, which costs each of them a write.
	fitnessRetry = 2 * time.Second
	// handoverRetry follows a failed handover, which has interrupted reads.
	handoverRetry = 5 * time.Second
	// A replica that has resigned for lost entries or a slow disk stays unfit for at least minProbation. That doubles, up to
	// maxProbation, until it has led without trouble for provenAfter: an empty append may pass where entries do not, and a
	// disk may stall in bursts.
	minProbation = 10 * time.Second
	maxProbation = 5 * time.Minute
	provenAfter  = time.Minute
)

// stallChecks is how many checks in a row must find no progress. They are counted, so that a pause of the process is one.
func (t Timing) stallChecks() int { return max(int(16*t.Heartbeat/fitnessInterval), 2) }

// abstention is how long a leader does not campaign after it has resigned: enough for several elections.
func (t Timing) abstention() time.Duration { return 12 * t.Election }

// fitness is a replica's knowledge of its own ability to lead. Only fitnessLoop uses the fields that are not atomic.
type fitness struct {
	resigned    atomic.Uint64             // the last term in which it has withheld its heartbeats
	stalled     atomic.Bool               // see Stalled
	onProbation atomic.Bool               // see EntriesLost
	slowUntil   atomic.Pointer[time.Time] // see RecentlySlow
	resignsSlow atomic.Bool               // it is resigning for a slow disk, and slowUntil is not set yet

	term, commit uint64                   // at the last check
	matches      map[raft.ServerID]uint64 // likewise, while the commit index stands still
	idleChecks   int                      // in a row, without progress

	probation time.Duration
	fitSince  time.Time // since when it has led without trouble
	next      time.Time // the earliest time of the next question to other replicas
}

// extendProbation doubles the probation, and returns the end of one that begins now.
func (f *fitness) extendProbation() time.Time {
	f.probation = min(max(2*f.probation, minProbation), maxProbation)
	return time.Now().Add(f.probation)
}

// SlowDisk reports whether this replica's writes take seconds.
func (g *Group) SlowDisk() bool { return g.log.Slow() }

// RecentlySlow reports whether this replica is resigning for a slow disk, or is on probation after that.
func (g *Group) RecentlySlow() bool {
	if g.fitness.resignsSlow.Load() { // read first, because resign clears it last
		return true
	}
	until := g.fitness.slowUntil.Load()
	return until != nil && time.Now().Before(*until)
}

// Stalled reports whether this replica leads, and has brought its entries no closer to a quorum for seconds.
func (g *Group) Stalled() bool { return g.fitness.stalled.Load() }

// EntriesLost reports whether this replica has resigned because its entries did not arrive, and has not shown yet that
// they do.
func (g *Group) EntriesLost() bool { return g.fitness.onProbation.Load() }

func (g *Group) fitnessLoop(ctx context.Context) {
	f := &g.fitness
	every(ctx, g.pulse, func() time.Duration { return fitnessInterval }, func() {
		g.measureSpace()
		if g.log.NeedsProbe() {
			g.background.Go(func() { g.log.Probe() })
		}
		term := g.raft.CurrentTerm()
		t := g.examine(term)
		if t != noTrouble || !g.leadsIn(term) {
			f.fitSince = time.Now()
		} else if time.Since(f.fitSince) >= provenAfter {
			f.probation = 0
		}
		if leader := g.Leader(); f.onProbation.Load() && leader != "" && leader != g.config.Replica {
			g.config.Transport.Abstain(g.config.Timing.abstention()) // two such replicas could otherwise take turns
		}
		switch {
		case time.Now().Before(f.next):
		case t != noTrouble:
			g.resign(ctx, term, t)
		case f.onProbation.Load():
			f.onProbation.Store(len(g.reachedVoters(ctx))+1 < g.Quorum())
			f.next = time.Now().Add(fitnessRetry)
		}
	})
}

// examine returns the replica's trouble as the leader of a term.
func (g *Group) examine(term uint64) trouble {
	f, leads := &g.fitness, g.leadsIn(term)
	if f.idleChecks++; !leads || g.progresses(term) {
		f.idleChecks = 0
	}
	f.stalled.Store(f.idleChecks >= g.config.Timing.stallChecks())
	switch {
	case !leads:
		return noTrouble
	case g.log.Slow():
		return diskSlow
	case f.stalled.Load() && !g.scripted():
		return entriesLost
	case g.Serving() && errors.Is(g.log.Writable(), raftlog.ErrFull):
		return diskFull
	}
	return noTrouble
}

func (g *Group) scripted() bool { return g.config.Scripted != nil && g.config.Scripted() }

// progresses reports whether the leader has committed since the last check, or has nothing to commit, or whether a quorum
// has its entries or is receiving them.
func (g *Group) progresses(term uint64) bool {
	f := &g.fitness
	last := g.raft.LastIndex()
	commit := g.commitIndex()
	if term != f.term || commit != f.commit || commit >= last {
		if term == f.term && commit > f.commit {
			f.onProbation.Store(false)
		}
		if term != f.term {
			f.next = time.Time{}
		}
		f.term, f.commit, f.matches = term, commit, nil
		return true
	}
	before, moving := f.matches, 1
	f.matches = make(map[raft.ServerID]uint64)
	for _, s := range g.otherVoters() {
		match, _ := g.acks.match(s.ID, term)
		f.matches[s.ID] = match
		if match >= last || match > before[s.ID] || g.config.Transport.Arriving(s) {
			moving++
		}
	}
	return moving >= g.Quorum()
}

func (g *Group) otherVoters() []raft.Server {
	return slices.DeleteFunc(slices.Clone(g.Servers()), func(s raft.Server) bool {
		return s.Suffrage != raft.Voter || s.ID == g.config.Replica
	})
}

// retestDisk gives the disk a chance to show that it is fast again. If the nodes share it, it has recovered for all of them,
// and this replica may only not have written since.
func (g *Group) retestDisk(ctx context.Context) {
	for until := time.Now().Add(questionTimeout); g.log.Slow() && time.Now().Before(until) && ctx.Err() == nil; {
		if g.log.Writing() == 0 {
			g.background.Go(func() { g.log.Probe() })
		}
		timing.Pause(ctx, fitnessInterval/5)
	}
}

// resign gives up the leadership of a term if other voters would do better: by a handover if one of them has the whole
// log, and otherwise by withholding heartbeats.
func (g *Group) resign(ctx context.Context, term uint64, t trouble) {
	f := &g.fitness
	candidates, independent := g.findSuccessors(ctx, term, t)
	f.next = time.Now().Add(fitnessRetry)
	to, mayWithhold := g.successor(candidates), independent && !g.scripted()
	if to == "" && !mayWithhold {
		return
	}
	if t == diskSlow {
		g.retestDisk(ctx)
	}
	if g.examine(term) != t {
		return
	}
	log := g.config.Logger.With("topic", "leadership", "group", g.config.ID, "term", term)
	log.Warn(logline.Resigns, "reason", t.String())
	if t == entriesLost {
		f.next = f.extendProbation()
		f.onProbation.Store(true)
	}
	// The handover ends only after a write. If that is fast, a report must not show a healthy node without leaderships.
	f.resignsSlow.Store(t == diskSlow)
	defer f.resignsSlow.Store(false)
	handedOver := false
	if to != "" {
		err := g.TransferLeadership(to)
		if handedOver = err == nil; !handedOver && !mayWithhold {
			f.next = time.Now().Add(handoverRetry)
			log.Info("leadership stays where it is", "error", err)
			return
		}
	}
	if t == diskSlow {
		f.slowUntil.Store(new(f.extendProbation()))
	}
	if handedOver {
		return
	}
	// No append of the term leaves any more (leadsIn), so raft steps down when its lease ends, and the followers elect.
	g.config.Transport.Abstain(g.config.Timing.abstention())
	f.resigned.Store(term)
	if g.Term() == term {
		g.serve(0)
	}
}
