package why

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/logs/reign"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/logline"
)

// Routine events are orderly restarts of the whole cluster and equal forward jumps of all clocks. A cluster on a laptop has them
// every day, so the text only counts them. Both need a line of every running member: a missing log leaves them incidents.

const (
	// maxStartup is how long a restarted cluster may take to elect its leaders. A longer outage is an incident.
	maxStartup = int64(10 * time.Second)
	// jumpDelay is how late a node may log a jump: clockWarnInterval in package diagnostics, and a tick.
	jumpDelay = int64(11 * time.Second)
	// jumpTolerance is the largest difference between two nodes' measurements of one jump.
	jumpTolerance = 50 * time.Millisecond
)

// runningAt lists the members that are not known to have exited at a time.
func (f *Finder) runningAt(at int64) []string {
	return slices.DeleteFunc(f.reigns.Members(at), func(node string) bool {
		p := f.reigns.ProcessAt(node, at)
		return slices.ContainsFunc(f.absences, func(a reign.Absence) bool {
			return a.Process == p && a.Kind != reign.Stalled && p.Last.Time <= at
		})
	})
}

// mergeRestarts replaces the stops of each orderly restart with one routine incident, which later takes its outages. The stop of a
// node that the others have missed for a while remains an incident.
func (f *Finder) mergeRestarts(all []*Incident) []*Incident {
	stops := slices.DeleteFunc(slices.Clone(all), func(t *Incident) bool { return t.Kind != Stopped || f.missedLong(t.absences[0]) })
	merged := make(map[*Incident]bool)
	for _, last := range stops {
		if merged[last] || len(f.runningAt(last.From)) > 0 {
			continue
		}
		restart := &Incident{Kind: NoQuorum, From: last.From, To: last.To, routine: true}
		for _, t := range stops {
			if !merged[t] && t.overlaps(last.From, last.From) {
				restart.Nodes, restart.absences = append(restart.Nodes, t.Nodes...), append(restart.absences, t.absences...)
				restart.From, restart.To, merged[t] = min(restart.From, t.From), max(restart.To, t.To), true
			}
		}
		all = append(all, restart)
	}
	return slices.DeleteFunc(all, func(t *Incident) bool { return merged[t] })
}

// missedLong reports whether an alert about an absent node has lasted longer than an uneven start of the nodes explains.
func (f *Finder) missedLong(a reign.Absence) bool {
	return slices.ContainsFunc(f.states, func(s *condition) bool {
		return s.what == logline.Silent && s.about == a.Node && min(s.to, a.To)-max(s.from, a.From) > int64(minWeight)
	})
}

// takeCommonJumps removes the lines about equal forward jumps of all clocks from f.points, and returns a routine incident for each.
func (f *Finder) takeCommonJumps() (all []*Incident) {
	jumps := slices.DeleteFunc(slices.Clone(f.points), func(p *condition) bool { return p.what != logline.ClockSet || jumpOf(p) <= 0 })
	taken := make(map[*condition]bool)
	for i, first := range jumps {
		byNode := make(map[string]*condition)
		for _, p := range jumps[i:] {
			if p.from-first.from > jumpDelay {
				break
			}
			if !taken[p] && byNode[p.node] == nil && (jumpOf(p)-jumpOf(first)).Abs() <= jumpTolerance {
				byNode[p.node] = p
			}
		}
		if taken[first] || slices.ContainsFunc(f.runningAt(first.from), func(node string) bool { return byNode[node] == nil }) {
			continue
		}
		for _, p := range byNode {
			taken[p] = true
		}
		all = append(all, &Incident{Kind: ClockSet, From: first.from - int64(jumpOf(first)), To: first.from, routine: true})
	}
	f.points = slices.DeleteFunc(f.points, func(p *condition) bool { return taken[p] })
	return all
}

// jumpOf returns the size of a logged jump, or 0 if the line has none.
func jumpOf(p *condition) time.Duration {
	by, _ := time.ParseDuration(p.attrs["by"])
	return by
}

// routineLine counts the routine events in the window. It returns "" if there are none.
func (v *View) routineLine() string {
	var parts []string
	for _, kind := range []struct {
		kind       Kind
		noun, rest string
	}{{NoQuorum, "orderly restart", "of the whole cluster"}, {ClockSet, "equal forward jump", "of all clocks, as after a machine's sleep"}} {
		count, last := 0, int64(0)
		for _, t := range v.finder.routine {
			if t.Kind == kind.kind && t.overlaps(v.Window.Since, v.Window.Until) {
				count, last = count+1, max(last, t.To)
			}
		}
		if count > 0 {
			parts = append(parts, fmt.Sprintf("%s %s (last at %s)", humanize.Count(count, kind.noun), kind.rest, v.clock(last)))
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return "routine: " + strings.Join(parts, "; ")
}
