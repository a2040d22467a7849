package why

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/reign"
	"raftkv/kv/platform/humanize"
)

// longStall is how long a process does not run on a machine that is only busy, at most.
const longStall = 2 * time.Second

// stalls are processes that did not run. If none did at the same time, their machine had too much to
// do, or slept.
func (f *Finder) stalls() (all []*Incident) {
	for _, a := range f.absences {
		if a.Kind != reign.Stalled {
			continue
		}
		t := incidentOf(Hung, a)
		if t.length() > longStall {
			t.weight += certainWeight / 2
		}
		all = append(all, t)
	}
	for i := 0; i < len(all); i++ {
		t := all[i]
		with := []*Incident{t}
		for _, x := range all[i+1:] {
			if x.From >= t.To { // absences are sorted
				break
			}
			if x.To > t.From && !slices.ContainsFunc(with, func(w *Incident) bool { return w.Nodes[0] == x.Nodes[0] }) {
				with = append(with, x)
			}
		}
		if len(with) < 2 || len(with) < len(f.reigns.Members(t.From)) {
			t.Text = fmt.Sprintf("%s hung: its process did not run for %s", t.Nodes[0], t.lasted)
			continue
		}
		t.Kind, t.lasted = Overload, ""
		for _, x := range with[1:] {
			t.Nodes, t.absences = append(t.Nodes, x.Nodes...), append(t.absences, x.absences...)
			t.From, t.To, t.weight = min(t.From, x.From), max(t.To, x.To), max(t.weight, x.weight)
		}
		slices.Sort(t.Nodes)
		t.Text = fmt.Sprintf("%s did not run for up to %s, all at once, as on a machine that slept or was overloaded",
			humanize.List(t.Nodes), event.Short(t.length()))
		all = slices.DeleteFunc(all, func(x *Incident) bool { return slices.Contains(with[1:], x) })
	}
	return overloads(all)
}

// manyStalls are more than chance alone brings about.
const manyStalls = 5

// overloads puts short stalls together that came again and again, on several nodes: their machine had
// too much to do all the time.
func overloads(stalls []*Incident) (all []*Incident) {
	slices.SortStableFunc(stalls, func(a, b *Incident) int { return cmp.Compare(a.From, b.From) })
	for len(stalls) > 0 {
		t, times := *stalls[0], 0
		t.Nodes, t.absences = nil, nil
		n := 0
		for ; n < len(stalls) && stalls[n].length() <= longStall && stalls[n].From <= t.To+2*int64(longStall); n++ {
			x := stalls[n]
			times += len(x.Nodes)
			t.Nodes, t.absences = append(t.Nodes, x.Nodes...), append(t.absences, x.absences...)
			t.To = max(t.To, x.To)
		}
		slices.Sort(t.Nodes)
		t.Nodes = slices.Compact(t.Nodes)
		if times < manyStalls || len(t.Nodes) < 2 {
			n = max(n, 1)
			all = append(all, stalls[:n]...)
		} else {
			t.Kind, t.weight, t.lasted = Overload, certainWeight/2, ""
			t.Text = fmt.Sprintf("%s stalled %d times, as on an overloaded machine", humanize.List(t.Nodes), times)
			all = append(all, &t)
		}
		stalls = stalls[n:]
	}
	return all
}

// stallDuring returns a stall of a node that overlaps a time and is at least half as long, or nil.
func (f *Finder) stallDuring(node string, from, to int64) *reign.Absence {
	i := slices.IndexFunc(f.absences, func(a reign.Absence) bool {
		return a.Kind == reign.Stalled && a.Node == node && a.From() < to && a.To > from && 2*(a.To-a.From()) >= to-from
	})
	if i < 0 {
		return nil
	}
	return &f.absences[i]
}
