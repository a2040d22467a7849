package group

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/logline"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// This file records the facts from which package leadership computes outages: as lines for logfilter, and for the reports of the node.
//
// Invariants:
//
//   - Raft forgets its leader before it changes its role or term, and at a shutdown. It reports that on the same goroutine, so
//     each leadership gets exactly one line at its end, with its own term, and before any write to the disk.
//   - A follower likewise logs each leader that it stops following, and so before it votes in a later term.
//   - These lines pass no rate limit. A group that keeps its leader writes none.

// leaderLog is the state behind these lines. The zero value is ready.
type leaderLog struct {
	handingOver, lostQuorum, closing atomic.Bool

	mu     sync.Mutex
	leader raft.ServerID // "" if none is known
	term   uint64
	since  time.Time
	ended  []wire.PastLeader
}

// observeLeaders must be called once, before the transport admits requests.
func (g *Group) observeLeaders() {
	l := &g.leaderLog
	l.mu.Lock()
	defer l.mu.Unlock()
	// Unlike an observer's channel, its filter runs before Raft goes on.
	g.raft.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if change, ok := o.Data.(raft.LeaderObservation); ok {
			g.leaderChanges(change.LeaderID)
		}
		return false
	}))
	l.leader, l.term, l.since = g.Leader(), g.raft.CurrentTerm(), time.Now()
}

func (g *Group) leaderChanges(next raft.ServerID) {
	l := &g.leaderLog
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	write := func(message, key string, last time.Time, handover bool, more ...any) {
		ago := min(now.Sub(last), now.Sub(l.since)).Round(time.Microsecond)
		l.remember(wire.PastLeader{
			Group: g.config.ID, Term: l.term, Node: shard.NodeOf(l.leader), FromMS: l.since.UnixMilli(), ToMS: now.UnixMilli(),
			ContactMS: now.Add(-ago).UnixMilli(), Handover: handover,
		})
		common := []any{"topic", eventlog.TopicLeadership, "group", g.config.ID, "term", l.term}
		g.config.Logger.Info(message, slices.Concat(common, more, []any{key, ago.String()})...)
	}
	switch l.leader {
	case next:
		return
	case "":
	case g.config.Replica:
		contact, _ := g.acks.confirmed(l.term, g.voters(), now)
		reason := g.endReason(l.term)
		write(logline.LeadershipEnds, logline.ContactAgo, contact, reason == logline.EndHandover, "reason", reason)
	default:
		write(logline.FollowingEnds, logline.HeardAgo, g.LeaderHeard(), false, "leader", string(l.leader))
	}
	l.leader, l.term, l.since = next, g.raft.CurrentTerm(), now
	l.lostQuorum.Store(false)
}

// remember must be called with mu held.
func (l *leaderLog) remember(x wire.PastLeader) {
	old := x.ToMS - reignRetention.Milliseconds()
	l.ended = slices.DeleteFunc(l.ended, func(y wire.PastLeader) bool { return y.ToMS < old })
	l.ended = append(l.ended[max(0, len(l.ended)+1-maxReigns):], x)
}

// PastLeaders returns the leaderships whose end this replica has seen lately, oldest first.
func (g *Group) PastLeaders() []wire.PastLeader {
	g.leaderLog.mu.Lock()
	defer g.leaderLog.mu.Unlock()
	return slices.Clone(g.leaderLog.ended)
}

func (g *Group) endReason(term uint64) string {
	l := &g.leaderLog
	switch {
	case g.failed.Load() != nil:
		return logline.EndFailure
	case l.closing.Load():
		return logline.EndShutdown
	case g.fitness.resigned.Load() == term:
		return logline.EndResigned
	case l.lostQuorum.Load():
		return logline.EndLostQuorum
	case l.handingOver.Load():
		return logline.EndHandover
	case !slices.Contains(g.voters(), g.config.Replica):
		return logline.EndRemoved
	}
	return logline.EndDeposed
}

// LeaderHeard returns when this replica last heard from its leader. It is meaningful only while the replica follows one.
func (g *Group) LeaderHeard() time.Time { return g.raft.LastContact() }

// quorumLossLog notices that a leader's lease has ended. Raft reports that only to its logger, just before it steps down.
type quorumLossLog struct {
	hclog.Logger
	lost *atomic.Bool
}

// Warn implements hclog.Logger.
func (l quorumLossLog) Warn(msg string, args ...any) {
	if msg == logline.RaftStepsDown {
		l.lost.Store(true)
	}
	l.Logger.Warn(msg, args...)
}
