package why

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/logs/reign"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/sanitize"
)

// Routine events are orderly restarts of the whole cluster and equal forward jumps of all clocks. A cluster on a laptop has them
// every day, so the text only counts them. Both need a line of every running member, except one whose log begins later, as after
// a rotation. If a member has no log at all, they remain incidents.

// routineEvent is a restart or a jump.
type routineEvent struct {
	from, to int64
	unlogged []string // the members whose logs begin later
}

func (e routineEvent) overlaps(from, to int64) bool { return e.from <= to && e.to >= from }

const (
	// maxStartup is how long a group may have no leader before and after a restart. A longer outage is an incident.
	maxStartup = int64(10 * time.Second)
	// jumpDelay is how late a node may log a jump: clockWarnInterval in package diagnostics, and a tick.
	jumpDelay = int64(11 * time.Second)
	// jumpTolerance is the largest difference between two nodes' measurements of one jump.
	jumpTolerance = 50 * time.Millisecond
)

// runningAt lists the members that are not known to have exited at a time. Those whose logs begin later are listed apart.
func (f *Finder) runningAt(at int64) (running, unlogged []string) {
	for _, node := range f.reigns.Members(at) {
		p := f.reigns.ProcessAt(node, at)
		exited := func(a reign.Absence) bool { return a.Process == p && a.Kind != reign.Stalled && a.Begin.NotAfter <= at }
		switch {
		case p == nil && len(f.reigns.Lives(node)) > 0:
			unlogged = append(unlogged, node)
		case !slices.ContainsFunc(f.absences, exited):
			running = append(running, node)
		}
	}
	return running, unlogged
}

// takeRestarts moves the stops of orderly restarts from all to f.restarts. The stop of a node that the others have missed for a
// while remains an incident, whose weight leaves out the time in which no node ran.
func (f *Finder) takeRestarts(all []*Incident) []*Incident {
	stops := slices.DeleteFunc(slices.Clone(all), func(t *Incident) bool { return t.Kind != Stopped })
	index, taken := newTimeIndex(stops, func(t *Incident) (from, to int64) { return t.From, t.To }), make(map[*Incident]bool)
	var firstStart int64 // after the previous restart's last stop
	for _, last := range stops {
		running, unlogged := f.runningAt(last.From)
		if last.From <= firstStart || len(running) > 0 {
			continue
		}
		parts := index.overlapping(last.From, last.From)
		if len(unlogged) > 0 && !slices.ContainsFunc(parts, func(t *Incident) bool { return !t.Ongoing }) {
			continue // no line shows a start, and the other nodes may have run on
		}
		firstStart = last.To
		for _, t := range parts {
			firstStart = min(firstStart, t.To)
		}
		restart := routineEvent{last.From, firstStart, unlogged}
		for _, t := range parts {
			if f.missedLong(t.absences[0]) {
				t.weight -= time.Duration(firstStart-last.From) / 2
			} else if !taken[t] {
				restart.from, restart.to, taken[t] = min(restart.from, t.From), max(restart.to, t.To), true
			}
		}
		f.restarts = append(f.restarts, restart)
	}
	return slices.DeleteFunc(all, func(t *Incident) bool { return taken[t] })
}

// beginsWithRestart reports whether an outage began with an orderly restart. If so, it returns its parts that followed a restart
// and were too long for a start. Only lines can prove those, so an outage that is not certain has none.
func (f *Finder) beginsWithRestart(o reign.Outage) (late []reign.Interval, ok bool) {
	began := o.From()
	if o.Certain() {
		began = o.Begin.NotAfter
	}
	during := slices.DeleteFunc(slices.Clone(f.restarts), func(r routineEvent) bool { return !r.overlaps(began, o.To-1) })
	if len(during) == 0 || during[0].from-began > maxStartup {
		return nil, false
	}
	for i, r := range during {
		end := o.To
		if i+1 < len(during) {
			end = during[i+1].from
		}
		if o.Certain() && end-r.to > maxStartup {
			late = append(late, reign.Between(r.to, r.to, end))
		}
	}
	return late, true
}

// slowStart returns a late part of an outage as an outage of its own.
func slowStart(g reign.Group, o reign.Outage, late reign.Interval) reign.Outage {
	o.Reason.Text = "leaders were missing after an orderly restart"
	if next := slices.IndexFunc(g.Reigns, func(x reign.Reign) bool { return x.From == o.To }); next >= 0 {
		o.Reason.Proof = g.Reigns[next].Proof
	}
	if late.To < o.To { // the next restart ends it
		o.Next = o.Leader
	}
	o.Interval = late
	return o
}

// missedLong reports whether an alert about an absent node has lasted longer than an uneven start of the nodes explains.
func (f *Finder) missedLong(a reign.Absence) bool {
	return slices.ContainsFunc(f.states, func(s *condition) bool {
		return s.what == logline.Silent && s.about == a.Node && min(s.to, a.To)-max(s.from, a.From()) > int64(minWeight)
	})
}

// takeCommonJumps moves the equal forward jumps of all clocks from f.points to f.jumps.
func (f *Finder) takeCommonJumps() {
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
		running, unlogged := f.runningAt(first.from)
		if taken[first] || slices.ContainsFunc(running, func(node string) bool { return byNode[node] == nil }) {
			continue
		}
		for _, p := range byNode {
			taken[p] = true
		}
		unlogged = slices.DeleteFunc(unlogged, func(node string) bool { return byNode[node] != nil })
		f.jumps = append(f.jumps, routineEvent{first.from - int64(jumpOf(first)), first.from, unlogged})
	}
	f.points = slices.DeleteFunc(f.points, func(p *condition) bool { return taken[p] })
}

// jumpOf returns the size of a logged jump, or 0 if the line has none.
func jumpOf(p *condition) time.Duration {
	by, _ := time.ParseDuration(p.attrs["by"])
	return by
}

// routineLine counts the routine events in the window. It returns "" if there are none.
func (v *View) routineLine() string {
	parts := slices.DeleteFunc([]string{
		v.countEvents(v.finder.restarts, "orderly restart", "of the whole cluster"),
		v.countEvents(v.finder.jumps, "equal forward jump", "of all clocks, as after a machine's sleep"),
	}, func(part string) bool { return part == "" })
	if len(parts) == 0 {
		return ""
	}
	return sanitize.Line("routine: " + strings.Join(parts, "; "))
}

// countEvents describes the events of one kind in the window. It returns "" if there are none.
func (v *View) countEvents(events []routineEvent, noun, rest string) string {
	var count, unconfirmed int
	var last int64
	var unlogged []string
	for _, e := range events {
		if !e.overlaps(v.Window.Since, v.Window.Until) {
			continue
		}
		count, last = count+1, max(last, e.to)
		if len(e.unlogged) > 0 {
			unconfirmed, unlogged = unconfirmed+1, append(unlogged, e.unlogged...)
		}
	}
	if count == 0 {
		return ""
	}
	doubt := ""
	if unconfirmed > 0 {
		slices.Sort(unlogged)
		doubt = fmt.Sprintf("; %d unconfirmed: no log of %s reaches back that far", unconfirmed, humanize.List(slices.Compact(unlogged)))
	}
	return fmt.Sprintf("%s %s (last at %s%s)", humanize.Count(count, noun), rest, v.clock(last), doubt)
}
