package stage

import (
	"fmt"
	"math"
	"slices"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/wire"
)

const stepMS = 250

// scene tells what the world is like now, with the steps and events after a time.
func (w *world) scene(now, after time.Time) *summary.Scene {
	s := &summary.Scene{
		AtMS: now.UnixMilli(), Nodes: slices.Clone(w.nodes), Reigns: slices.Clone(w.reigns), Faults: slices.Clone(w.broken),
		Gaps: slices.Clone(w.gaps), Links: []summary.Link{}, Events: []summary.Event{},
	}
	s.SnapshotRun, s.BalanceRun = w.snapshotRun, w.balanceRun
	for _, g := range w.groups {
		s.Groups = append(s.Groups, w.group(g, now))
		if g.leader != "" {
			n := s.Node(g.leader)
			n.Leads = append(n.Leads, g.id)
		}
	}
	for _, from := range w.nodes {
		for _, to := range w.nodes {
			if from.ID != to.ID {
				s.Links = append(s.Links, w.link(from, to))
			}
		}
	}
	for at := max(w.began.UnixMilli(), after.UnixMilli()) / stepMS * stepMS; at+stepMS <= now.UnixMilli(); at += stepMS {
		s.Steps = append(s.Steps, w.step(at))
	}
	for _, old := range []int64{1250, 1000, 750, 500} {
		step := w.step((now.UnixMilli() - old) / stepMS * stepMS)
		s.Rates.Reads += int(step.Reads)
		s.Rates.Writes += int(step.Writes)
		s.Rates.Slowest = max(s.Rates.Slowest, step.Slowest)
	}
	for _, e := range w.events {
		if e.Time.After(after) && !e.Time.After(now) {
			s.Events = append(s.Events, summary.NewEvent(e))
		}
	}
	if w.say != nil {
		s.Headline = w.say(now)
	} else {
		s.Headline = summary.Headline{Severity: summary.Healthy, Text: "All is well.", Detail: fmt.Sprintf("%d nodes lead %d groups, and every key is served.", len(w.nodes), len(w.groups))}
		if len(w.nodes) == 1 {
			s.Headline.Detail = "One node serves every key. If it dies, nobody takes over."
		}
	}
	return s
}

func (w *world) link(from, to summary.Node) summary.Link {
	l := summary.Link{From: from.ID, To: to.ID, Cut: from.State == summary.CutOff || to.State == summary.CutOff}
	if from.State == summary.Up && to.State == summary.Up {
		l.Rate = 60 + 240*len(from.Leads) + 17*int(from.ID[1]-'0')
		for _, g := range w.groups {
			if slices.Contains(g.nodes, from.ID) && slices.Contains(g.nodes, to.ID) && (g.leader == from.ID || g.leader == to.ID) {
				l.Rate += 300
			}
		}
	}
	return l
}

func (w *world) group(g group, now time.Time) summary.Group {
	last := w.last(now)
	if len(w.reigns) == 0 {
		last = 0
	}
	if g.leader == "" {
		last = 0
		for _, at := range g.stopped {
			last = max(last, at)
		}
	}
	out := summary.Group{ID: g.id, Leader: g.leader, Term: g.term, Keys: int64(16204 - 137*int(g.id)), Slots: 16384 / len(w.groups)}
	out.Ops = 1200
	out.Latency.Writes = summary.Percentiles{Count: 800, MedianUS: 4200, P99US: 12_000}
	out.Latency.Reads = summary.Percentiles{Count: 1600, MedianUS: 400, P99US: 2100}
	for _, id := range g.nodes {
		r := summary.Replica{Node: id, Role: "follower", Last: last, Commit: last - min(last, 1), First: last - min(last, 9000), Terms: g.terms}
		r.Snapshot = (last - min(last, 500)) / 2000 * 2000
		if id == g.leader {
			r.Role = "leader"
		} else if (last+uint64(id[1]))%3 == 0 && last > 2 {
			r.Last, r.Commit = last-1, last-2
		}
		if at := g.stopped[id]; at > 0 {
			r.Last, r.Commit, r.Behind = at, at-1, last-at
			r.Terms = slices.DeleteFunc(slices.Clone(g.terms), func(t wire.TermStart) bool { return t.From > at })
		}
		out.Replicas = append(out.Replicas, r)
	}
	return out
}

// step is what clients saw at a time: the same whenever it is asked for.
func (w *world) step(at int64) summary.Step {
	noise := func(k float64) float64 { return math.Abs(math.Sin(float64(at/stepMS) * k)) }
	served := 1.0
	s := summary.Step{AtMS: at, Slowest: 2 + 4*noise(1.7)*noise(0.31)}
	for _, g := range w.gaps {
		from, to := max(g.FromMS, at), at+stepMS
		if g.ToMS > 0 {
			to = min(to, g.ToMS)
		}
		if to <= from {
			continue
		}
		served -= float64(to-from) / stepMS / float64(len(w.groups))
		if g.ToMS > 0 && g.ToMS <= at+stepMS {
			s.Slowest = max(s.Slowest, float64(g.ToMS-g.FromMS))
		}
		if g.ToMS == 0 {
			s.Errors = 12
		}
	}
	if w.hot {
		s.Slowest *= 3
	}
	if len(w.reigns) == 0 {
		served, s.Slowest = 0, 0
	}
	if served < 0.01 {
		s.Slowest = 0
	}
	s.Reads = uint32(served * (2400 - 220*noise(2.3)))
	s.Writes = uint32(served * (1200 - 130*noise(0.9)))
	return s
}
