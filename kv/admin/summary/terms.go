package summary

import (
	"cmp"
	"maps"
	"slices"

	"raftkv/kv/logs/leadership"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// This file turns the nodes' reports into evidence for package leadership, which computes when each leader led.

// exactWithin is the uncertainty of a time that is not worth a word: one interval of polls, and one of heartbeats.
const exactWithin = stepMS + 100 // ms

// termID names a leadership: a term has one leader.
type termID struct {
	group uint32
	term  uint64
}

// term is what the observer knows of a leadership. A time is 0 until it is known.
type term struct {
	termID
	node      string
	from      int64
	served    bool // the leader has reported from as the beginning of its service
	announced bool // by an event

	reported    leadership.Moment // the leader's own record of its end
	contact     int64             // with a majority, by that record
	servedUntil int64
	seenServing int64
	goneBy      int64            // the last message of its process, while that is dead or does not answer
	restarted   bool             // so goneBy is final
	heard       map[string]int64 // by the followers that have left it
	stalls      []leadership.Period
	final       *leadership.Moment // its end, once a figure has been shown
}

func (c *Observer) termOf(id termID, node string, from int64) *term {
	t := c.terms[id]
	if t == nil {
		t = &term{termID: id, node: node, from: from, reported: leadership.Before(leadership.Never), heard: make(map[string]int64)}
		c.terms[id] = t
	}
	if !t.served {
		t.from = min(t.from, from)
	}
	return t
}

// recordTerms takes the evidence from a node's newest report.
func (c *Observer) recordTerms(n *node) {
	for _, r := range slices.Backward(n.past.Reigns) { // after a failed handover, a term has several
		if r.Group == shard.Controller {
			continue
		}
		t := c.termOf(termID{r.Group, r.Term}, n.id, n.toLocalTime(r.FromMS))
		t.from, t.served = n.toLocalTime(r.FromMS), true
	}
	for _, r := range n.past.Reigns {
		if t := c.terms[termID{r.Group, r.Term}]; t != nil && r.ToMS > 0 {
			t.servedUntil = n.toLocalTime(r.ToMS)
		} else if t != nil {
			t.servedUntil, t.seenServing = 0, n.toLocalTime(n.past.NowMS)
		}
	}
	for _, l := range n.past.Leaders {
		if l.Group == shard.Controller {
			continue
		}
		t := c.termOf(termID{l.Group, l.Term}, l.Node, n.toLocalTime(l.FromMS))
		switch g := n.group(l.Group); {
		case l.Node == n.id:
			t.contact = n.toLocalTime(l.ContactMS)
			t.reported = leadership.Reported(t.contact, n.toLocalTime(l.ToMS), l.Handover)
		case g != nil && g.Term == l.Term && g.Leader == l.Node: // it has returned
			delete(t.heard, n.id)
		default:
			t.heard[n.id] = n.toLocalTime(l.ContactMS)
		}
	}
}

// recordAbsence notes whether the leader's process has run since its election.
func (c *Observer) recordAbsence(t *term, now int64) {
	n := c.nodes[t.node]
	if n == nil || t.restarted {
		return
	}
	switch started := n.toLocalTime(n.past.NowMS - n.past.UptimeMS); {
	case n.is(Dead, Unresponsive):
		// Later messages are of its next process, or were delayed.
		t.goneBy = cmp.Or(max(t.goneBy, min(max(n.answeredAt, c.lastContactWith(n.id)), n.stateSeenAt)), n.stateSeenAt)
	case n.loading:
		t.goneBy = cmp.Or(t.goneBy, now)
	case n.indirect:
		t.goneBy = 0
	case n.answeredAt == 0:
	case started > t.from:
		t.goneBy, t.restarted = cmp.Or(t.goneBy, started), true
	default:
		t.goneBy, t.stalls = 0, nil
		for _, s := range n.past.Stalls {
			began := leadership.Moment{NotBefore: n.toLocalTime(s.RanMS), NotAfter: n.toLocalTime(s.FromMS)}
			t.stalls = append(t.stalls, leadership.Period{Begin: began, To: n.toLocalTime(s.ToMS)})
		}
	}
}

// resolve returns the end of a leadership and its interruptions. next is nil for the newest one of its group.
func (c *Observer) resolve(t, next *term, voters []string) (end leadership.Moment, interruptions []leadership.Period) {
	x := leadership.Term{Elected: t.from, Contact: t.contact, Stalls: t.stalls}
	x.Evidence = []leadership.Moment{t.reported, c.unheard(t, voters, next != nil)}
	if t.seenServing > 0 {
		x.Evidence = append(x.Evidence, leadership.After(t.seenServing))
	}
	if len(t.heard) > 0 { // a figure of the page is too coarse to show the delay of a message
		x.Evidence = append(x.Evidence, leadership.After(slices.Min(slices.Collect(maps.Values(t.heard)))))
	}
	for _, at := range []int64{t.servedUntil, t.goneBy} {
		if at > 0 {
			x.Evidence = append(x.Evidence, leadership.Before(at))
		}
	}
	if next != nil {
		x.Evidence = append(x.Evidence, leadership.Before(next.from))
	}
	if t.final != nil {
		x.Evidence = []leadership.Moment{*t.final}
	}
	return x.Resolve(minGap)
}

// unheard is the evidence of the other voters. A leader needs half of all voters beside itself. A voter that does not answer
// counts with its last message, but only against a leader that is replaced: it may still answer the present one.
func (c *Observer) unheard(t *term, voters []string, replaced bool) leadership.Moment {
	followers := slices.DeleteFunc(slices.Clone(voters), func(node string) bool { return node == t.node })
	var heard []int64
	for _, node := range followers {
		if at, left := t.heard[node]; left {
			heard = append(heard, at)
		} else if n := c.nodes[node]; replaced && n != nil && n.is(Dead, Unresponsive) {
			heard = append(heard, cmp.Or(max(n.answeredAt, c.lastContactWith(node)), n.stateSeenAt))
		}
	}
	return leadership.Unheard(heard, len(followers)-len(voters)/2+1)
}

// termsOf lists the leaderships of a group, oldest first.
func (c *Observer) termsOf(group uint32) (all []*term) {
	for id, t := range c.terms {
		if id.group == group {
			all = append(all, t)
		}
	}
	slices.SortFunc(all, func(a, b *term) int { return cmp.Compare(a.term, b.term) })
	return all
}

// announcedLeader returns a group's newest leader if an event has announced it before any node reported it.
func (c *Observer) announcedLeader(group uint32) (leader string, term uint64) {
	terms := c.termsOf(group)
	if len(terms) == 0 {
		return "", 0
	}
	t := terms[len(terms)-1]
	if n := c.nodes[t.node]; !t.announced || t.served || t.goneBy > 0 || n == nil || !n.is(Up) {
		return "", 0
	}
	return t.node, t.term
}

// voters lists the nodes that have a vote in the group.
func (g *Group) voters() (nodes []string) {
	for _, r := range g.Replicas {
		if r.Role != wire.RoleLearner {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}
