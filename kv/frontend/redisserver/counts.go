package redisserver

import (
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/redis/command"
)

// noteAnswer counts what a client was told. An error that the client has made, such as
// WRONGTYPE, is an answer like others. A redirect is none.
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

// LastTrouble returns the last error of the cluster's that a client got, or "".
func (s *Server) LastTrouble() string {
	if text := s.lastTrouble.Load(); text != nil {
		return *text
	}
	return ""
}

func (s *Server) noteTrouble(r *kv.Reply) {
	if stats.IsTrouble(r) {
		text := string(r.Str)
		s.lastTrouble.Store(&text)
	}
}

// noteSlow keeps one command of a turn that took long: they all waited for the same.
func (t *turn) noteSlow(took time.Duration) {
	s := &t.steps[0]
	if args := s.args(t.space()); len(args) > 0 {
		t.conn.noteSlow(s.spec, args, took)
	}
}

// noteSlow keeps a command if it took long.
func (c *conn) noteSlow(spec *command.Spec, args [][]byte, took time.Duration) {
	if c.server.slow.Wants(took) {
		c.server.slow.Note(spec, args, took, c.Remote, c.Name())
	}
}

// remember has Recent count what the turn's client was told after so long.
func (t *turn) remember(took time.Duration) {
	now := t.start.Add(took)
	for _, r := range t.runs {
		t.conn.server.Recent.Count(now, took, r.id(), r.answers)
	}
}

// Remember has Recent count a group's answer to a command that came at start, other than in a
// turn.
func (s *Server) Remember(group uint32, write bool, r *kv.Reply, start time.Time) {
	var one stats.Answers
	noteAnswer(&one, r, write)
	now := time.Now()
	s.Recent.Count(now, now.Sub(start), group, one)
}

// rememberTrouble is Remember for what no group has answered: then only errors of the cluster's
// count.
func (s *Server) rememberTrouble(r *kv.Reply, start time.Time) {
	if r.Kind == kv.Error && stats.IsTrouble(r) {
		s.noteTrouble(r)
		s.Remember(0, false, r, start)
	}
}
