//go:build long

package simulator

import (
	"slices"
	"strings"
	"time"
)

// A cut must be named once it has lasted this long: between a leader and its follower, and between any two voters, which probe
// an idle link every 10 s.
const lastingCut, lastingIdleCut = 7 * time.Second, 15 * time.Second

// namedLink is a link that --why has reported for a time. An empty node stands for any.
type namedLink struct {
	nodes [2]string
	period
}

func (n namedLink) is(l [2]string) bool {
	return slices.Contains(l[:], n.nodes[0]) && (n.nodes[1] == "" || slices.Contains(l[:], n.nodes[1]))
}

func pairs(nodes []string) (all [][2]string) {
	for i, a := range nodes {
		for _, b := range nodes[:i] {
			all = append(all, [2]string{a, b})
		}
	}
	return all
}

// claimedLinks returns the links that an incident says have failed.
func claimedLinks(text string) (links [][2]string) {
	sides := strings.FieldsFunc(strings.NewReplacer(" was cut off from ", "|", " on one side, ", "|", " on another, ", "|").Replace(text),
		func(r rune) bool { return r == '|' })
	if len(sides) == 1 {
		return pairs(nodeName.FindAllString(text, -1))
	}
	return slices.DeleteFunc(pairs(nodeName.FindAllString(text, -1)), func(l [2]string) bool {
		return slices.ContainsFunc(sides, func(side string) bool {
			nodes := nodeName.FindAllString(side, -1)
			return slices.Contains(nodes, l[0]) && slices.Contains(nodes, l[1])
		})
	})
}

// failed reports whether a link had a fault throughout p, as closely as alerts can date it.
func (j *judge) failed(l [2]string, p period) bool {
	faults := j.truth.link("cut impaired", l[0], l[1])
	// A node that is frozen at the end of the logs has not logged that yet.
	frozen := j.truth.find("pause", period{j.end - tolerance, j.end}, l[:]...)
	return slices.ContainsFunc(append(faults, frozen...), p.widened(detection).touches) &&
		!slices.ContainsFunc(p.without(append(faults, frozen...)), func(rest period) bool { return rest.length() > alerting })
}

// network judges an incident about links.
func (j *judge) network(statement string, in incident, p period) {
	links := claimedLinks(in.Text)
	hit := func(l [2]string) bool {
		return slices.ContainsFunc(j.truth.link("cut impaired", l[0], l[1]), p.widened(detection).touches)
	}
	if !slices.ContainsFunc(links, hit) {
		j.wrong(statement, "the network was intact")
	}
	for _, l := range links {
		j.named = append(j.named, namedLink{l, p})
		if !j.failed(l, p) {
			j.wrong(statement, "the link %v had faults at %v", l, j.truth.link("cut impaired", l[0], l[1]))
		}
	}
}

// lastingCuts requires an incident for each lasting cut between two running nodes whose logs are there. A link that is only
// impaired may pass its probes at any time, so the logs need not show all of such a fault.
func (j *judge) lastingCuts() {
	shown := period{j.from, j.end}
	for _, l := range pairs(slices.DeleteFunc(j.truth.nodes(), func(node string) bool { return node == j.missing })) {
		excused := append(shown.without(j.truth.link("cut", l[0], l[1])), j.truth.find(absent+" stopping", shown, l[:]...)...)
		for _, n := range j.named {
			if n.is(l) {
				excused = append(excused, n.period)
			}
		}
		for _, hidden := range shown.without(excused) {
			limit := forever
			switch {
			case j.from > 0: // the alert may precede the excerpt
			case j.truth.follows(l[0], l[1], hidden) || j.truth.follows(l[1], l[0], hidden):
				limit = lastingCut
			case j.truth.votes(l[0], hidden) && j.truth.votes(l[1], hidden):
				limit = lastingIdleCut
			}
			if hidden.length() > limit {
				j.wrong("--why", "lacks the cut %v at %v", l, hidden)
			}
		}
	}
}

// votes reports whether a node was a voter of some group at the end of p.
func (all truth) votes(node string, p period) bool {
	return slices.ContainsFunc(all, func(f *fact) bool {
		return f.kind == "voters" && f.touches(period{p.to, p.to}) && slices.Contains(f.voters, node)
	})
}

// steadyTraffic is how long a link must carry heartbeats until its nodes no longer probe it as an idle one.
const steadyTraffic = 4 * time.Second

// follows reports whether a node was a voter in a group that another one had led for steadyTraffic at the beginning of p.
func (all truth) follows(node, leader string, p period) bool {
	at := period{p.from, p.from}
	return slices.ContainsFunc(all, func(x *fact) bool {
		steady := x.touches(at) && x.from <= p.from-steadyTraffic
		return x.kind == "leads" && x.node == leader && steady && slices.ContainsFunc(all, func(f *fact) bool {
			return f.kind == "voters" && f.node == leader && f.group == x.group && f.touches(at) && slices.Contains(f.voters, node)
		})
	})
}
