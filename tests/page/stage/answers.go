package stage

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/logreport"
	"raftkv/kv/admin/summary"
	"raftkv/kv/wire"
)

// Command implements page.Backend: it answers PING, and repeats all else.
func (s *Stage) Command(_ context.Context, line string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.commands = append(s.commands, line)
	switch {
	case strings.EqualFold(line, "PING"):
		return "PONG", nil
	case strings.HasPrefix(line, "fail"):
		return "", kv.ErrNoLeader
	}
	return "you said\n  " + line, nil
}

// Complete implements page.Backend: every word becomes PING.
func (s *Stage) Complete(string) (string, []string) { return "PING", nil }

// Entries implements page.Backend.
func (s *Stage) Entries(_ context.Context, node string, group uint32, from uint64, count int) (wire.Entries, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := wire.Entries{Node: node, Group: group, Commit: s.world.last(time.Now()) - 1}
	for i := range uint64(count) {
		e := wire.Entry{Index: from + i, Term: 2, Kind: "commands", Bytes: 61, Commands: []string{fmt.Sprintf("SET user:%d %d", from%97, from), "SET " + Hostile + " 1"}, More: int(from % 5)}
		for _, g := range s.world.groups {
			for _, t := range g.terms {
				if g.id == group && t.From <= e.Index {
					e.Term = t.Term
				}
			}
		}
		out.Entries = append(out.Entries, e)
	}
	return out, nil
}

// Replicas implements page.Backend.
func (s *Stage) Replicas(ctx context.Context, group uint32) []wire.Entries {
	const window = 16
	now, out := time.Now(), []wire.Entries{}
	scene := s.Scene(now, now)
	for _, g := range scene.Groups {
		for _, r := range g.Replicas {
			if g.ID != group || scene.Node(r.Node).State == summary.Dead {
				continue
			}
			count := min(r.Last, window)
			e, _ := s.Entries(ctx, r.Node, group, r.Last-count+1, int(count))
			e.Terms = r.Terms
			e.State = &wire.RaftState{
				Role: r.Role, Term: g.Term, Vote: g.Leader, Leader: g.Leader, Commit: r.Commit, First: r.First, Last: r.Last, Snapshot: r.Snapshot,
			}
			out = append(out, e)
		}
	}
	return out
}

// LogReport implements page.Backend.
func (s *Stage) LogReport(logreport.Query) (logreport.Report, error) {
	return logreport.Report{}, kv.ReplyError("ERR a stage has no logs")
}

// Load implements page.Backend.
func (s *Stage) Load(context.Context) (summary.Load, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	var l summary.Load
	if len(s.world.nodes) == 0 {
		return l, kv.ErrNoLeader
	}
	for i := range 12 {
		node := s.world.nodes[i%len(s.world.nodes)].ID
		l.Keys = append(l.Keys, wire.HotKey{Key: fmt.Sprintf("user:%d", 4711+i*i), Slot: uint16(997 * i), Node: node, Leader: node,
			Ops: 900 / float64(i+1)})
	}
	l.Keys[2].Key = Hostile
	groups := s.world.groups
	for i, g := range groups {
		l.Owners = append(l.Owners, summary.Owner{From: uint16(i * 16384 / len(groups)), To: uint16((i+1)*16384/len(groups) - 1), Group: g.id, Node: g.leader})
	}
	for at := now.Add(-10 * time.Minute).Truncate(5 * time.Second); at.Before(now); at = at.Add(5 * time.Second) {
		c := summary.HeatColumn{AtMS: at.UnixMilli(), Ops: make([]float64, 64)}
		for i := range c.Ops {
			c.Ops[i] = 100 + 60*math.Sin(float64(i)*1.3+float64(at.Unix())/40)
			if i == 33 && (s.world.hot || now.Sub(at) > 3*time.Minute && now.Sub(at) < 5*time.Minute) {
				c.Ops[i] = 4000
			}
		}
		l.Columns = append(l.Columns, c)
	}
	return l, nil
}
