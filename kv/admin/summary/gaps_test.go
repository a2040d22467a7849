package summary

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/wire"
)

var outageFigure = regexp.MustCompile(`(?i)(?:no leader for|\. For) ([\d.]+ s)[. ]`)

// figures lets time pass, and adds to seen each new figure of an outage that a headline or a gap shows meanwhile.
func (a *fakeCluster) figures(seen []string, ms int64) []string {
	add := func(figure string) {
		if !slices.Contains(seen, figure) {
			seen = append(seen, figure)
		}
	}
	for range ms / stepMS {
		say := a.pass(stepMS)
		for _, g := range a.Scene(a.now).Gaps {
			if g.Outage != "" {
				add(fmt.Sprint("group ", g.Group, ": ", g.Outage))
			}
		}
		for _, found := range outageFigure.FindAllStringSubmatch(say.Text+" "+say.Detail, -1) {
			add("headline: " + found[1])
		}
	}
	return seen
}

// freeze pauses a node, and returns the function that resumes it.
func (a *fakeCluster) freeze(node string) (resume func()) {
	from := a.now
	a.silent[node], a.faults = true, append(a.faults, wire.FaultStatus{ID: "pause", Fault: "pause " + node, StartedMS: from})
	return func() {
		a.silent[node], a.faults = false, a.faults[:len(a.faults)-1]
		a.stalls = map[string][]wire.PastStall{node: {{RanMS: from - 200, FromMS: from, ToMS: a.now}}}
	}
}

func TestEachGapHasOneFigure(t *testing.T) {
	for name, c := range map[string]struct {
		play func(a *fakeCluster) []string
		want string
	}{
		"an event precedes the new leader's report": {func(a *fakeCluster) []string {
			a.gone["n1"], a.leaders[1], a.spoke["n1"] = true, "", a.now+120
			seen := a.figures(nil, 500)
			a.RecordEvent(wire.Event{Kind: wire.EventLeader, Group: 1, Node: "n2", Term: 2, Time: time.UnixMilli(a.now + 50)})
			a.lead(1, "n2", 380)
			a.silent["n2"] = true
			seen = a.figures(seen, 750)
			a.silent["n2"] = false
			return a.figures(seen, 2000)
		}, "group 1: 0.38 s, headline: 0.38 s"},
		"a frozen leader reports later": {func(a *fakeCluster) []string {
			resume := a.freeze("n1")
			a.now += 500
			a.lead(1, "n2", 500)
			seen := a.figures(nil, 5000)
			a.reigns["n1"][0].ToMS, a.over[0].ContactMS = a.now, a.over[0].ContactMS-80
			resume()
			return a.figures(seen, 2000)
		}, "group 1: 0.50 s, headline: 0.50 s"},
		"a frozen leader has no successor, and steps down when it wakes up": {func(a *fakeCluster) []string {
			resume, frozen := a.freeze("n1"), a.now
			seen := a.figures(nil, 17_000)
			resume()
			a.reigns["n1"][0].ToMS, a.leaders[1] = a.now, ""
			a.over = []wire.PastLeader{{Group: 1, Term: 1, Node: "n1", FromMS: began, ToMS: a.now, ContactMS: frozen}}
			seen = a.figures(seen, 1000)
			a.lead(1, "n2", 0)
			return a.figures(seen, 2000)
		}, "group 1: 18 s, headline: 18 s"},
		"a frozen leader has no successor, and leads on": {func(a *fakeCluster) []string {
			resume := a.freeze("n1")
			seen := a.figures(nil, 17_000)
			resume()
			return a.figures(seen, 2000)
		}, "group 1: 17 s, headline: 17 s"},
		"a node led two groups, and returns": {func(a *fakeCluster) []string {
			a.lead(2, "n1", 0)
			a.pass(4000)
			a.gone["n1"], a.leaders[1], a.leaders[2] = true, "", ""
			a.now += 300
			a.lead(1, "n2", 300)
			seen := a.figures(nil, 1000)
			a.lead(2, "n3", 1300)
			seen = a.figures(seen, 2000)
			a.gone["n1"], a.since["n1"], a.reigns["n1"] = false, a.now, nil
			return a.figures(seen, 2000)
		}, "group 1: 0.30 s, group 2: 1.3 s, headline: 1.3 s"},
		"two nodes die, and one returns": {func(a *fakeCluster) []string {
			a.gone["n2"], a.gone["n3"] = true, true
			a.leaders, a.reigns["n1"][0].ToMS = map[uint32]string{}, a.now+300
			a.over = []wire.PastLeader{{Group: 1, Term: 1, Node: "n1", FromMS: began, ToMS: a.now + 300, ContactMS: a.now}}
			a.pass(8000)
			a.gone["n2"], a.since["n2"], a.reigns["n2"] = false, a.now, nil
			for _, g := range []uint32{3, 1, 2} {
				a.now += 200
				a.lead(g, "n1", 0)
			}
			return slices.Sorted(slices.Values(a.figures(nil, 3000)))
		}, "group 1: 8.4 s, group 2: 8.6 s, group 3: 8.2 s, headline: 8.2 s, headline: 8.6 s"},
	} {
		a := newFakeCluster()
		a.pass(5000)
		if seen := strings.Join(c.play(a), ", "); seen != c.want {
			t.Errorf("%s: %s, want %s", name, seen, c.want)
		}
	}
}

func TestReturnedLeaderLeadsAgain(t *testing.T) {
	for _, byBalancer := range []bool{true, false} {
		a := newFakeCluster()
		a.pass(5000)
		a.gone["n3"] = true
		a.lead(3, "n2", 0)
		a.pass(5000)
		a.gone["n3"], a.since["n3"], a.reigns["n3"] = false, a.now, nil
		a.RecordEvent(wire.Event{Kind: wire.EventLetLead, Group: 3, Node: "n3"})
		if !byBalancer {
			a.RecordEvent(wire.Event{Kind: wire.EventLetLeadFailed, Group: 3, Node: "n3"})
		}
		a.lead(3, "n3", 0)
		a.RecordEvent(wire.Event{Kind: wire.EventLeader, Group: 3, Node: "n3", Term: a.terms[3], Time: time.UnixMilli(a.now)})
		say := a.pass(1000)
		if strings.Contains(say.Text, "given group 3 to lead") != byBalancer || strings.Contains(say.Detail, "balancer") != byBalancer {
			t.Errorf("by the balancer: %v; %+v", byBalancer, say)
		}
	}
}

// `raftkv status` has no earlier scene. A young node that has lost its majority has started all the same.
func TestYoungNodeWithoutMajorityIsNotStarting(t *testing.T) {
	a := newFakeCluster()
	a.since["n1"], a.gone["n2"], a.gone["n3"], a.leaders = a.now-5000, true, true, map[uint32]string{}
	a.over = []wire.PastLeader{{Group: 2, Term: 1, Node: "n2", FromMS: a.now - 4000, ToMS: a.now - 1000, ContactMS: a.now - 1300}}
	a.pass(stepMS)
	if s := a.Scene(a.now); s.Node("n1").State != Up {
		t.Errorf("n1 %s", s.Node("n1").State)
	}
}

// `raftkv status` may begin while a node is frozen. The node then reads its clock at the end of a long wait, not in its middle.
func TestFirstAnswerOfAFrozenLeader(t *testing.T) {
	a := newFakeCluster()
	a.now += 5000
	a.lead(1, "n2", 340)
	a.now += 5000
	a.RecordStatus(a.now, a.status())
	a.RecordAnswer("n1", a.now-500, a.now, a.past("n1"))
	a.RecordAnswer("n2", a.now-2, a.now, a.past("n2"))
	a.RecordAnswer("n3", a.now-2, a.now, a.past("n3"))
	if gaps := a.Scene(a.now).Gaps; len(gaps) != 1 || gaps[0].OutageMS < 340 || gaps[0].OutageMS > 370 {
		t.Errorf("%+v, want one gap of about 340 ms", gaps)
	}
}
