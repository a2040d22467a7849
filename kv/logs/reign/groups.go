package reign

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/format"
)

// timelineKey identifies a sequence of reigns: those of one group in one run of one test.
type timelineKey struct {
	group event.Number
	name  string // of a group without a number
	run   string // "" if the logs are of one
	test  *test  // nil outside of tests
}

// test is a part of the output of go test. Each test of a course project starts new servers, whose terms begin again.
type test struct {
	title    string
	number   int
	from, to int64
	timed    bool
}

// title is a line with which a test of a course project begins.
var title = regexp.MustCompile(`^(?:=== RUN +(\S+)|(Test(?: \(\w+\))?: .*?)[ .]*)$`)

// noteTest follows the tests of a log.
func (r *Reader) noteTest(e *event.Event) {
	if !e.HasTime {
		if found := title.FindStringSubmatch(plain(e.Msg)); found != nil && !e.Continues {
			r.testCount++
			r.tests[e.Stream] = &test{title: strings.Clone(found[1] + found[2]), number: r.testCount}
		}
		return
	}
	if t := r.tests[e.Stream]; t != nil {
		if !t.timed {
			t.from, t.timed = e.Time, true
		}
		t.from, t.to = min(t.from, e.Time), max(t.to, e.Time)
	}
}

func (r *Reader) timelineOf(e *event.Event) timelineKey {
	s := timelineKey{group: e.Group, test: r.tests[e.Stream]}
	if !s.group.Set && !format.Native(e.Raw) {
		s.group, s.name = groupOf(e)
	}
	if run, _, ok := strings.Cut(e.Node, "/"); ok && event.Relative(e.Time) {
		s.run = strings.Clone(run)
	}
	return s
}

func (s timelineKey) compare(other timelineKey) int {
	number := func(t *test) int {
		if t == nil {
			return 0
		}
		return t.number
	}
	return cmp.Or(strings.Compare(s.run, other.run), cmp.Compare(number(s.test), number(other.test)),
		cmp.Compare(s.group.Value, other.group.Value), strings.Compare(s.String(), other.String()))
}

func (s timelineKey) String() string {
	var parts []string
	if s.run != "" {
		parts = append(parts, "run "+s.run)
	}
	if s.test != nil {
		parts = append(parts, s.test.title)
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
		stories[x.story] = append(stories[x.story], x)
	}
	claimed := make(map[timelineKey]bool)
	for _, x := range r.claimed() {
		stories[x.story], claimed[x.story] = append(stories[x.story], x), true
	}
	var out []Group
	for _, s := range slices.SortedFunc(maps.Keys(stories), timelineKey.compare) {
		g := Group{ID: s.group.Value, Name: s.String(), From: r.first, To: r.last, Reigns: stories[s]}
		_, lab := serverOf(g.Reigns[0].Node)
		g.Unnamed, g.Test = !s.group.Set && s.name == "" && !lab && !g.Reigns[0].shared, s.test != nil
		if s.test != nil && s.test.timed {
			g.From, g.To = s.test.from, s.test.to
		}
		if !slices.ContainsFunc(g.Reigns, func(x Reign) bool { return x.Untimed }) {
			slices.SortStableFunc(g.Reigns, func(a, b Reign) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.Term, b.Term)) })
		}
		if claimed[s] || !s.group.Set { // raftkv's terms may begin again, after a recovery
			g.Doubt = findAmbiguity(g.Reigns, !claimed[s])
		}
		if g.Doubt.Reason == "" {
			r.endAll(&g)
			r.settle(&g)
		}
		out = append(out, g)
	}
	return out
}

// endAll gives the reigns that no line has ended the end of the logs.
func (r *Reader) endAll(g *Group) {
	for i := range g.Reigns {
		x := &g.Reigns[i]
		if x.Ended {
			continue
		}
		x.To = g.To
		// Of a node whose log ends long before the others' it is not known whether
		// it leads on; that another one does, is.
		if lives := r.lives[x.Node]; len(lives) > 0 && r.last-lives[len(lives)-1].Last > before && lives[len(lives)-1].Stopped {
			x.To, x.Ended = lives[len(lives)-1].Last, true
		}
	}
}
