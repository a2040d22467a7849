package reign

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/gotest"
)

// timelineKey identifies a sequence of reigns: those of one group in one run of one test.
type timelineKey struct {
	group event.Number
	name  string // of a group without a number
	run   string // "" if the logs are of one
	test  *test  // nil outside of tests
}

// test is a part of a log with servers of its own, whose terms begin again: a test of go test, or a run whose clock starts at 0.
type test struct {
	*gotest.Test
	stream          int
	first, last     int // numbers of lines
	from, to        int64
	timed           bool
	ticks, compared bool // see checkTicks
}

// logState is the position in one stream.
type logState struct {
	number  int // of the last line
	tester  gotest.Reader
	test    *test
	several bool // it has more than one test
	// cell is the last message with its wrapped lines so far, which began at line cellNumber.
	cell       event.Event
	cellNumber int
}

// noteLine follows the tests of a log, and reports whether the tester has written the line.
func (r *Reader) noteLine(e *event.Event, native bool) (tester bool) {
	log := r.logs[e.Stream]
	if log == nil {
		log = new(logState)
		r.logs[e.Stream] = log
	}
	if log.number++; native {
		return false
	}
	now, tester := log.tester.Read(log.number, withoutColours(string(e.Raw)), e.Msg)
	t := log.test
	// Goroutines log slightly out of order, but no line is late by half of a run.
	restarted := t != nil && e.HasTime && event.Relative(e.Time) && e.Shared && e.Time < t.to/2 && t.to-e.Time > int64(time.Second)
	if t == nil || t.Test != now || restarted {
		log.several = t != nil
		t = &test{Test: now, stream: e.Stream, first: log.number}
		log.test = t
	}
	if t.last = log.number; e.HasTime {
		if !t.timed {
			t.from, t.timed = e.Time, true
		}
		t.from, t.to = min(t.from, e.Time), max(t.to, e.Time)
	}
	r.checkTicks(t, e, tester)
	return tester
}

// Tests returns the tests of a stream.
func (r *Reader) Tests(stream int) []*gotest.Test {
	if log := r.logs[stream]; log != nil {
		return log.tester.Tests
	}
	return nil
}

// FailedWithoutLeader returns the failed tests that none of the groups belongs to.
func (r *Reader) FailedWithoutLeader(groups []Group) (all []*gotest.Test) {
	led := make(map[*gotest.Test]bool)
	for _, g := range groups {
		if g.Test {
			led[g.Reigns[0].story.test.Test] = true
		}
	}
	for _, stream := range slices.Sorted(maps.Keys(r.logs)) {
		for _, t := range r.Tests(stream) {
			if len(t.Failure) > 0 && !led[t] && r.logs[stream].tester.Marked() {
				all = append(all, t)
			}
		}
	}
	return all
}

// resolve removes the test from a key if the log has turned out to have none. Its lines may then join those of other logs.
func (r *Reader) resolve(s timelineKey) timelineKey {
	if s.test != nil && !r.logs[s.test.stream].several && !r.logs[s.test.stream].tester.Marked() {
		s.test = nil
	}
	return s
}

func (r *Reader) timelineOf(e *event.Event) timelineKey {
	s := timelineKey{group: e.Group, test: r.logs[e.Stream].test}
	if format.NativeEvent(e) {
		return timelineKey{group: e.Group}
	}
	if !s.group.Set {
		s.group, s.name = groupOf(e)
	}
	if run, _, ok := strings.Cut(e.Node, "/"); ok && event.Relative(e.Time) {
		s.run = strings.Clone(run)
	}
	return s
}

func (s timelineKey) compare(other timelineKey) int {
	a, b := cmp.Or(s.test, new(test)), cmp.Or(other.test, new(test))
	return cmp.Or(strings.Compare(s.run, other.run), a.stream-b.stream, a.first-b.first,
		cmp.Compare(s.group.Value, other.group.Value), strings.Compare(s.String(), other.String()))
}

func (s timelineKey) String() string {
	var parts []string
	if s.run != "" {
		parts = append(parts, "run "+s.run)
	}
	if s.test != nil {
		parts = append(parts, cmp.Or(s.test.Title, fmt.Sprintf("lines %d to %d", s.test.first, s.test.last)))
	}
	if s.group.Set {
		parts = append(parts, fmt.Sprintf("group %d", s.group.Value))
	} else if s.name != "" {
		parts = append(parts, s.name)
	}
	return cmp.Or(strings.Join(parts, ", "), "unnamed group")
}

// Groups returns the timelines that the lines support, in the order of their runs, tests and groups.
func (r *Reader) Groups() []Group {
	return slices.DeleteFunc(r.AllGroups(), func(g Group) bool { return g.Doubt.Reason != "" })
}

// AllGroups is Groups with those that have an Ambiguity.
func (r *Reader) AllGroups() []Group {
	stories := make(map[timelineKey][]Reign)
	for _, x := range r.reigns {
		if a := r.addresses[replicaKey{x.Node, x.Group}]; a != nil && a.mixed {
			x.doubt, x.Node = unknownNode, NoNode
		}
		x.story = r.resolve(x.story)
		stories[x.story] = append(stories[x.story], x)
	}
	claimed := make(map[timelineKey]bool)
	for _, x := range r.claimed() {
		stories[x.story], claimed[x.story] = append(stories[x.story], x), true
	}
	var out []Group
	for _, s := range slices.SortedFunc(maps.Keys(stories), timelineKey.compare) {
		g := Group{ID: s.group.Value, Name: s.String(), From: r.first, To: r.last, Reigns: stories[s], WholeSeconds: !r.fractions}
		_, lab := serverOf(g.Reigns[0].Node)
		g.Unnamed, g.Test = !s.group.Set && s.name == "" && !lab && !g.Reigns[0].shared, s.test != nil
		if s.test != nil && s.test.timed {
			g.From, g.To = s.test.from, s.test.to
		}
		g.Claimed = claimed[s]
		r.order(&g, s.test)
		if s.test != nil {
			g.Failure, g.OneRun = s.test.Failure, s.test.Title != ""
		}
		if claimed[s] || !s.group.Set {
			g.checkRules()
		} else {
			g.TwoLeaders = r.twoLeaders(g.ID)
		}
		if g.Doubt.Reason == "" {
			r.settle(&g)
		}
		out = append(out, g)
	}
	return out
}

// Between returns the part of a doubtful group whose elections lie between two times, if that part is consistent.
func (r *Reader) Between(g Group, from, to int64) Group {
	part := g
	part.Reigns = slices.DeleteFunc(slices.Clone(g.Reigns), func(x Reign) bool { return x.From < from || x.From > to })
	if len(part.Reigns) == 0 || slices.ContainsFunc(g.Reigns, func(x Reign) bool { return x.Untimed }) {
		return g
	}
	part.Doubt = Ambiguity{}
	if to < g.To {
		part.To, part.Cut = to, "--until"
	}
	part.checkRules()
	if part.Doubt.Reason == "" {
		r.settle(&part)
	}
	return part
}

// Runs splits a group before each election whose term does not fit. It returns nil for any other Ambiguity.
func (r *Reader) Runs(g Group) (runs []Group) {
	if g.Doubt.conflict == 0 {
		return nil
	}
	if !slices.ContainsFunc(g.Reigns, func(x Reign) bool { return x.Proof.Stream != g.Reigns[0].Proof.Stream }) {
		// Terms do not order the elections of different runs within one tick of the clock, but lines do.
		byLine := func(a, b Reign) int { return cmp.Or(cmp.Compare(a.From, b.From), a.Number-b.Number) }
		g.Reigns = slices.SortedFunc(slices.Values(g.Reigns), byLine)
	}
	for len(g.Reigns) > 0 {
		g.Doubt = Ambiguity{}
		g.checkRules()
		run, n := g, cmp.Or(g.Doubt.conflict, len(g.Reigns))
		run.Name, run.Doubt, run.Unnamed = fmt.Sprint("run ", len(runs)+1), Ambiguity{}, false
		run.From, run.Reigns, g.Reigns = g.Reigns[0].From, slices.Clone(g.Reigns[:n]), g.Reigns[n:]
		if len(g.Reigns) > 0 {
			run.To, run.Cut = g.Reigns[0].From, "the next run"
		}
		r.settle(&run)
		runs = append(runs, run)
	}
	return runs
}

// order sorts the reigns of a group by time. Without times, the lines of one log still have an order.
func (r *Reader) order(g *Group, t *test) {
	stream := g.Reigns[0].Proof.Stream
	switch {
	case !slices.ContainsFunc(g.Reigns, func(x Reign) bool { return x.Untimed }):
		slices.SortStableFunc(g.Reigns, func(a, b Reign) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.Term, b.Term)) })
	case slices.ContainsFunc(g.Reigns, func(x Reign) bool { return x.Proof.Stream != stream || x.raft != nil }):
		slices.SortStableFunc(g.Reigns, func(a, b Reign) int { return cmp.Compare(a.Term, b.Term) })
		if g.Reigns[0].Term == 0 {
			g.Doubt = unknownTime
			return
		}
		g.ByLine, g.ByTerm, g.From, g.To = true, true, 0, int64(len(g.Reigns)-1)
		for i := range g.Reigns {
			x := &g.Reigns[i]
			x.From, x.Ended, x.raft = int64(i), false, nil
		}
	default:
		g.ByLine, g.From, g.To = true, 1, int64(r.logs[stream].number)
		if t != nil {
			g.From, g.To = int64(t.first), int64(t.last)
		}
		for i := range g.Reigns {
			x := &g.Reigns[i]
			x.From, x.To = int64(x.Number), int64(x.endNumber)
		}
	}
}
