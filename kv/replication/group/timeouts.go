package group

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/timing"
)

const (
	// watchInterval is how often a replica looks whether its leader is silent. Beats
	// come as often, so a node at rest is awake then.
	watchInterval = 100 * time.Millisecond
	// patience is how many times longer than Timing says raft itself waits while its
	// leader is heard. Should nobody look, it asks for votes after that.
	patience = 10
)

// A follower's raft looks after each random time of one to two heartbeat timeouts whether
// it has heard its leader, by a timer of Go's, for each group by itself. At rest these
// timers wake a node more often than all else that it does for many groups. So raft
// is made patient while its leader is heard, and the node looks for it,
// for all groups at one instant. When a beat is missing, raft is made as impatient as
// Timing says at the time at which it shall ask for votes; it then looks at once.
//
// That time is a heartbeat timeout and a random part of electionSpread after the last
// contact. Raft's own looks come at times that have nothing to do with that, and one
// that comes a moment too early costs it up to two timeouts more.
//
// Leaders, candidates and followers without a leader use the timeouts of backoff.go.

// electionSpread is by how much the times differ at which followers ask for votes, so that
// they seldom ask at once.
func (t Timing) electionSpread() time.Duration { return t.Heartbeat * 4 / 5 }

// missed is after what silence a beat is missing: those that are due now may be on
// their way.
func (t Timing) missed() time.Duration { return t.Heartbeat / 2 }

// watchLeader keeps raft's timeouts up to date until ctx ends.
func (g *Group) watchLeader(ctx context.Context) {
	every(ctx, g.pulse, func() time.Duration { return watchInterval }, func() {
		heard, known := g.raft.LastContact(), g.Leader() != ""
		if known {
			g.forwarder.follower.AbortIfStale(g.raft.CurrentTerm())
			g.led.Store(time.Now().UnixNano())
		}
		calm := g.raft.State() == raft.Follower && known
		switch {
		case calm && time.Since(heard) < g.config.Timing.missed():
			g.patient.Store(true)
		case g.patient.Load() && (!calm || g.awaitElection(ctx, heard)):
			g.patient.Store(false)
		}
		g.updateTimeouts()
	})
}

// termBegins is called by raft's main loop after it has stored a new term.
func (g *Group) termBegins(term uint64, write time.Duration) {
	g.inTerm.end()
	g.termBegan.Store(time.Now().UnixNano())
	eventlog.ResetBackoff(g.config.RaftLog)
	g.backoff.termBegins(g.config.Timing, term, write, g.scripted())
	g.updateTimeouts()
}

// shortestTimeout is how long after the last contact with its leader a follower neither asks for votes nor gives one.
func (g *Group) shortestTimeout() time.Duration {
	return g.config.Timing.Heartbeat + g.jitter.delay(g.config.Timing, time.Now())
}

// SilentLeader returns the address of a follower's leader if that has been silent for the shortest election timeout, and
// otherwise "". Such a leader no longer keeps the follower from voting.
func (g *Group) SilentLeader() raft.ServerAddress {
	// Raft notes a new leader before the contact, so that leader may count as silent until its first heartbeat. A vote is safe at any time.
	leader := g.LeaderPeer()
	if g.raft.State() != raft.Follower || time.Since(g.raft.LastContact()) < g.shortestTimeout() {
		return ""
	}
	return leader
}

// awaitElection waits until the time to ask for votes has come, and tells whether the
// leader has been silent until then.
//
// A granted pre-vote restarts the wait, as a vote does in the paper. The candidate syncs its term before it asks for the vote, and
// a campaign meanwhile would split the votes. It does so only once, because a candidate that gets no answers asks for ever.
func (g *Group) awaitElection(ctx context.Context, heard time.Time) bool {
	ctx, release := g.inTerm.limit(ctx)
	defer release()
	silentSince := func(start time.Time) bool {
		timing.Pause(ctx, time.Until(start)+g.shortestTimeout()+rand.N(g.config.Timing.electionSpread()))
		return ctx.Err() == nil && g.raft.LastContact().Equal(heard)
	}
	if !silentSince(heard) {
		return false
	}
	granted := g.config.Transport.PreVoteGranted()
	return !granted.After(heard) || silentSince(granted)
}

// updateTimeouts gives raft the timeouts that apply now. A follower checks its leader at once if the heartbeat timeout shrinks.
//
// Only a follower gets a long heartbeat timeout: a new leader first beats after a tenth of it, which must be within its lease.
// Each candidate calls termBegins before it can win. The state is read under reload's lock, so no concurrent call undoes that.
func (g *Group) updateTimeouts() {
	t, term := g.config.Timing, g.raft.CurrentTerm()
	if g.Leader() != "" { // of that term or a later one: raft forgets its leader before it changes the term
		g.backoff.leaderSeen(term)
	}
	err := g.reload(func(c *raft.ReloadableConfig) {
		c.HeartbeatTimeout, c.ElectionTimeout = g.backoff.timeouts(t)
		switch {
		case g.raft.State() != raft.Follower:
			c.HeartbeatTimeout = t.Heartbeat
		case g.patient.Load():
			c.HeartbeatTimeout, c.ElectionTimeout = patience*t.Heartbeat, patience*t.Election
		}
	})
	if err != nil {
		g.config.Logger.Error("raft refuses its timeouts", "topic", "leadership", "group", g.config.ID, "error", err)
	}
}

// reload changes what raft lets be changed while it runs.
func (g *Group) reload(change func(*raft.ReloadableConfig)) error {
	g.reloading.Lock()
	defer g.reloading.Unlock()
	old := g.raft.ReloadableConfig()
	c := old
	change(&c)
	if c == old {
		return nil
	}
	return g.raft.ReloadConfig(c)
}
