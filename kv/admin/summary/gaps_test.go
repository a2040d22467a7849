package summary

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/wire"
)

var outageFigure = regexp.MustCompile(`(?i)(?:no leader for|\. For) ([\d.]+ s)`)

// figures lets time pass, and adds to seen each figure of an outage that a headline or a gap shows meanwhile.
func (a *fakeCluster) figures(seen []string, ms int64) []string {
	for range ms / stepMS {
		say := a.pass(stepMS)
		for _, found := range outageFigure.FindAllStringSubmatch(say.Text+" "+say.Detail, -1) {
			seen = append(seen, found[1])
		}
		for _, g := range a.Scene(a.now).Gaps {
			if g.Outage != "" {
				seen = append(seen, g.Outage)
			}
		}
	}
	return slices.Compact(seen)
}

func TestOneOutageHasOneFigure(t *testing.T) {
	for name, c := range map[string]struct {
		play func(a *fakeCluster) []string
		want string
	}{
		"an event precedes the new leader's report": {func(a *fakeCluster) []string {
			a.gone["n1"], a.leaders[1] = true, ""
			seen := a.figures(nil, 500)
			a.RecordEvent(wire.Event{Kind: wire.EventLeader, Group: 1, Node: "n2", Term: 2, Time: time.UnixMilli(a.now)})
			a.lead(1, "n2", 380)
			a.silent["n2"] = true
			seen = a.figures(seen, 750)
			a.silent["n2"] = false
			return a.figures(seen, 2000)
		}, "0.38 s"},
		"a frozen leader reports later": {func(a *fakeCluster) []string {
			a.silent["n1"], a.faults = true, []wire.FaultStatus{{ID: "f1", Fault: "pause n1", StartedMS: a.now}}
			a.now += 500
			a.lead(1, "n2", 500)
			a.reigns["n1"][0].ToMS = a.now - 200
			seen := a.figures(nil, 5000)
			a.silent["n1"], a.faults = false, nil
			return a.figures(seen, 2000)
		}, "0.50 s"},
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
		}, "1.3 s"},
		"two nodes die, and one returns": {func(a *fakeCluster) []string {
			a.gone["n2"], a.gone["n3"] = true, true
			a.leaders, a.reigns["n1"][0].ToMS = map[uint32]string{}, a.now+300
			a.pass(8000)
			a.gone["n2"], a.since["n2"], a.reigns["n2"] = false, a.now, nil
			for _, g := range []uint32{3, 1, 2} {
				a.now += 200
				a.lead(g, "n1", 0)
			}
			return a.figures(nil, 3000)
		}, "8.6 s"},
	} {
		a := newFakeCluster()
		a.pass(5000)
		if seen := c.play(a); !slices.Equal(seen, []string{c.want}) {
			t.Errorf("%s: %q, want only %s", name, seen, c.want)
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
