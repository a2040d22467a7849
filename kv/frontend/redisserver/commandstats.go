package redisserver

import (
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/redis/command"
	"raftkv/shard"
)

// prefetchSlotStats prefetches the counters of the turn's slots.
func (t *turn) prefetchSlotStats() {
	for i := range t.steps {
		if s := &t.steps[i]; s.own == nil && s.run.remote == nil {
			s.run.group.Heat().Expect(shard.First(s.slot), !s.read)
		}
	}
}

// countCommands records a turn's commands with their latency. Runs of equal commands are counted together.
func (t *turn) countCommands(took time.Duration) {
	counts := t.conn.server.Stats
	var spec *command.Spec
	var outcome stats.Outcome
	var n uint64
	for i := range t.steps {
		s := &t.steps[i]
		if s.own != nil {
			continue
		}
		if o := stats.OutcomeOf(s.reply()); s.spec != spec || o != outcome {
			counts.CountMany(spec, outcome, took, n)
			spec, outcome, n = s.spec, o, 0
		}
		n++
	}
	counts.CountMany(spec, outcome, took, n)
}

// countQueued counts the commands of an executed transaction. Their time is part of EXEC's.
func (c *conn) countQueued(queue []*queued, replies []kv.Reply) {
	for i, q := range queue {
		c.server.Stats.CountNested(q.Spec, stats.OutcomeOf(&replies[i]), 0)
	}
}

// observe records the latency of an answered turn.
func (t *turn) observe(took time.Duration) {
	reads, writes := 0, 0
	for i := range t.steps {
		if s := &t.steps[i]; s.read {
			reads++
		} else if s.own == nil {
			writes++
		}
	}
	counts := t.conn.server.Stats
	counts.LookedUp(t.found, t.missing)
	if t.conn.server.slow.Wants(took) {
		t.noteSlow(took)
	}
	if reads > 0 {
		counts.Reads.Observe(took, reads)
	}
	if writes > 0 {
		counts.Writes.Observe(took, writes)
	}
	t.recordReplies(took)
}

// noteAnswer classifies a reply. A client's own error, such as WRONGTYPE, counts as served; a redirect is not counted.
func noteAnswer(a *stats.Answers, r *kv.Reply, write bool) {
	switch {
	case r.Kind == kv.Error && stats.OutcomeOf(r) == stats.Redirected:
	case r.Kind == kv.Error && stats.IsTrouble(r):
		a.Errors++
	case write:
		a.Writes++
	default:
		a.Reads++
	}
}

// LastClusterError returns the last error caused by the cluster that a client received, or "".
func (s *Server) LastClusterError() string {
	if text := s.lastTrouble.Load(); text != nil {
		return *text
	}
	return ""
}

func (s *Server) noteClusterError(r *kv.Reply) {
	if stats.IsTrouble(r) {
		text := string(r.Str)
		s.lastTrouble.Store(&text)
	}
}

// noteSlow adds the first command of a slow turn to the slow log. All its commands waited for the same thing.
func (t *turn) noteSlow(took time.Duration) {
	switch s := &t.steps[0]; {
	case s.run == nil: // jobs note themselves
	case s.own != nil:
		t.conn.noteSlow(s.spec, [][]byte{[]byte("EXEC")}, took)
	default:
		if args := s.args(t.space()); len(args) > 0 {
			t.conn.noteSlow(s.spec, args, took)
		}
	}
}

// noteSlow adds a command to the slow log if it exceeds the threshold.
func (c *conn) noteSlow(spec *command.Spec, args [][]byte, took time.Duration) {
	if c.server.slow.Wants(took) {
		c.server.slow.Note(spec, args, took, c.Remote, c.Name())
	}
}

// recordReplies adds the turn's replies to the recent statistics.
func (t *turn) recordReplies(took time.Duration) {
	now := t.start.Add(took)
	for _, r := range t.runs {
		t.conn.server.Recent.Count(now, took, r.id(), r.answers)
	}
}

// RecordReply adds a group's reply outside a turn to the recent statistics. The command arrived at start.
func (s *Server) RecordReply(group uint32, write bool, r *kv.Reply, start time.Time) {
	var one stats.Answers
	noteAnswer(&one, r, write)
	now := time.Now()
	s.Recent.Count(now, now.Sub(start), group, one)
}

// recordClusterError is RecordReply for a reply that no group produced. It counts only errors caused by the cluster.
func (s *Server) recordClusterError(r *kv.Reply, start time.Time) {
	if r.Kind == kv.Error && stats.IsTrouble(r) {
		s.noteClusterError(r)
		s.RecordReply(0, false, r, start)
	}
}
