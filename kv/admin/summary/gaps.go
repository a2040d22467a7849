package summary

import (
	"cmp"
	"fmt"
	"slices"

	"raftkv/kv/logs/leadership"
)

// Invariant: one gap has one figure. Its bounds shift while the nodes' reports arrive, so it has no figure until they have settled. Later
// reports, such as that of a leader that wakes up, change it only if it was a lower bound. All texts and pictures use Gap.Outage.

const (
	// minGap is the shortest leaderless period that is shown. A leadership transfer takes less.
	minGap = 120 // ms
	// longGap is the duration from which an open gap is told with its time so far, in whole seconds.
	longGap = 3000 // ms
)

// addLeaderships sets the reigns and gaps of a scene. It clears the leader of a group that has only not noticed its end yet.
func (c *Observer) addLeaderships(s *Scene, groups []Group) {
	s.Reigns, s.Gaps = []Reign{}, []Gap{}
	for g := range groups {
		terms := append(c.termsOf(groups[g].ID), nil)
		for i, t := range terms[:len(terms)-1] {
			c.addTerm(s, &groups[g], t, terms[i+1])
		}
	}
	slices.SortStableFunc(s.Gaps, func(a, b Gap) int { return cmp.Compare(a.FromMS, b.FromMS) })
}

// addTerm adds a leadership, and the gap until the next one, which may be nil. It forgets a leadership that is too old.
func (c *Observer) addTerm(s *Scene, g *Group, t, next *term) {
	if next != nil && next.from < s.AtMS-retention {
		delete(c.terms, t.termID)
		return
	}
	end, interruptions := c.resolve(t, next, g.voters())
	reign := Reign{Group: g.ID, Node: t.node, Term: t.term, FromMS: t.from}
	for _, stall := range interruptions {
		reign.ToMS = stall.Begin.NotAfter
		s.Reigns = append(s.Reigns, reign)
		c.addGap(s, t, t, stall, s.AtMS-stall.To >= stepReportDelay)
		reign.FromMS, reign.ToMS = stall.To, 0
	}
	if end.NotAfter != leadership.Never {
		reign.ToMS = end.NotAfter
		if g.Term == t.term {
			g.Leader = ""
		}
	}
	s.Reigns = append(s.Reigns, reign)
	switch {
	case next != nil:
		// The new leader has reported, and the others have had time to. Or its report is overdue.
		settled := next.served && s.AtMS-next.from >= stepReportDelay || s.AtMS-next.from >= pollTimeout.Milliseconds()
		if settled && isExact(end) && next.from-end.NotAfter >= minGap {
			t.final = &end
		}
		c.addGap(s, t, next, leadership.Period{Begin: end, To: next.from}, settled)
	case g.Leader == "":
		c.addGap(s, t, nil, leadership.Period{Begin: end, To: s.AtMS}, false)
	}
}

func isExact(m leadership.Moment) bool { return m.NotBefore >= m.NotAfter-exactWithin }

// addGap adds a period between two leaders unless it is too short. Without next, it goes on.
func (c *Observer) addGap(s *Scene, previous, next *term, p leadership.Period, settled bool) {
	if p.Begin.NotAfter > p.To-minGap {
		return
	}
	gap := Gap{Group: previous.group, FromMS: p.Begin.NotAfter, PreviousLeader: previous.node, AtLeast: !isExact(p.Begin)}
	end := ""
	if next != nil {
		gap.ToMS, gap.NextLeader, end = p.To, next.node, fmt.Sprintf("%s is elected in term %d", next.node, next.term)
	}
	if next == previous {
		end = next.node + " runs again"
	} else if next != nil && next.served {
		end += " and answers"
	}
	if settled {
		gap.SetOutage(gap.ToMS - gap.FromMS)
	}
	s.Gaps = append(s.Gaps, c.withTimeline(gap, end))
}

// newestGap returns the gap that has ended last among the chosen ones, or nil.
func (s *Scene) newestGap(chosen func(*Gap) bool) (newest *Gap) {
	for i := range s.Gaps {
		if g := &s.Gaps[i]; g.ToMS > 0 && chosen(g) && (newest == nil || g.ToMS >= newest.ToMS) {
			newest = g
		}
	}
	return newest
}

// commonGap returns the part of a gap in which no other group had a leader either. It has a figure once all those gaps have one.
func (s *Scene) commonGap(first *Gap) (common Gap, found bool) {
	common, settled := *first, true
	for _, group := range s.Groups {
		at := slices.IndexFunc(s.Gaps, func(g Gap) bool {
			return g.Group == group.ID && g.FromMS <= first.ToMS-minGap && (g.ToMS == 0 || g.ToMS >= first.ToMS)
		})
		if at < 0 {
			return Gap{}, false
		}
		g := &s.Gaps[at]
		if g.FromMS > common.FromMS {
			common.FromMS, common.AtLeast = g.FromMS, g.AtLeast
		}
		settled, common.ClientsAffected = settled && g.Outage != "", common.ClientsAffected || g.ClientsAffected
	}
	common.Outage = ""
	if settled {
		common.SetOutage(common.ToMS - common.FromMS)
	}
	return common, true
}

// SetOutage sets the final figure of the gap.
func (g *Gap) SetOutage(ms int64) { g.OutageMS, g.Outage = ms, g.bound()+lasted(ms) }

// bound returns the words that make a length of the gap true.
func (g *Gap) bound() string {
	if g.AtLeast {
		return "at least "
	}
	return ""
}

// outageSentence tells the final figure, as a sentence that follows another one. It is empty until then.
func (g *Gap) outageSentence() string {
	if g.Outage == "" {
		return ""
	}
	return " No leader for " + g.Outage + "."
}

// withTimeline adds the cause and the end of a gap.
func (c *Observer) withTimeline(g Gap, end string) Gap {
	g.ClientsAffected = c.steps.active(g.Group, g.FromMS)
	g.Timeline = []GapEvent{}
	for _, b := range c.faultHistory {
		if b.FromMS > g.FromMS-3000 && b.FromMS < g.FromMS+500 {
			g.Timeline = append(g.Timeline, GapEvent{b.FromMS, b.Text})
		}
	}
	lost := fmt.Sprintf("last contact with %s, which led group %d", g.PreviousLeader, g.Group)
	if g.AtLeast {
		lost += ", or earlier"
	}
	g.Timeline = append(g.Timeline, GapEvent{g.FromMS, lost})
	if end != "" {
		g.Timeline = append(g.Timeline, GapEvent{g.ToMS, end})
	}
	slices.SortStableFunc(g.Timeline, func(a, b GapEvent) int { return cmp.Compare(a.AtMS, b.AtMS) })
	return g
}
