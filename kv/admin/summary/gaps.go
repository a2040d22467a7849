package summary

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Invariant: one outage has one figure. The bounds of a gap shift while the nodes' reports arrive, so it has no figure until they have
// settled. Later reports, such as that of a leader that wakes up, do not change it. All texts and pictures use Gap.Outage.

const (
	// minGap is the shortest leaderless period that is shown. A leadership transfer takes less.
	minGap = 120 // ms
	// longGap is the duration from which an open gap is told with its time so far, in whole seconds.
	longGap = 3000 // ms
)

// succession names a gap by the reigns before and after it.
type succession struct{ previous, next reignID }

// gaps lists the times in which a group had no leader, from what is known of reigns.
func (c *Observer) gaps(now int64, reigns []Reign, groups []Group) []Gap {
	out := []Gap{}
	for i, r := range reigns {
		if i+1 < len(reigns) && reigns[i+1].Group == r.Group {
			next := reigns[i+1]
			if gap := c.gapBetween(now, r, next); gap.ToMS-gap.FromMS >= minGap {
				end := fmt.Sprintf("%s is elected in term %d and answers", next.Node, next.Term)
				out = append(out, c.withTimeline(gap, end))
			}
			continue
		}
		leaderless := slices.ContainsFunc(groups, func(g Group) bool { return g.ID == r.Group && g.Leader == "" })
		if leaderless && r.ToMS > 0 && now-r.ToMS >= minGap {
			out = append(out, c.withTimeline(Gap{Group: r.Group, FromMS: r.ToMS, PreviousLeader: r.Node}, ""))
		}
	}
	slices.SortStableFunc(out, func(a, b Gap) int { return cmp.Compare(a.FromMS, b.FromMS) })
	measureOutages(now, out)
	return out
}

// gapBetween returns the time between two reigns. It settles when the new leader has reported its last contact with the old one and
// the other nodes have had time to report, or when that report is overdue.
func (c *Observer) gapBetween(now int64, previous, next Reign) Gap {
	id := succession{reignID{previous.Group, previous.Term}, reignID{next.Group, next.Term}}
	if gap, ok := c.settledGaps[id]; ok {
		return gap
	}
	gap := Gap{Group: next.Group, FromMS: previous.ToMS, ToMS: next.FromMS, PreviousLeader: previous.Node}
	_, reported := c.lastContact[id.next]
	gap.settled = reported && now-gap.ToMS >= stepReportDelay || now-gap.ToMS >= int64(pollTimeout/time.Millisecond)
	if gap.settled && gap.ToMS-gap.FromMS >= minGap {
		c.settledGaps[id] = gap
	}
	return gap
}

// measureOutages gives each gap the duration of the longest gap of its outage, once all of them have settled.
func measureOutages(now int64, gaps []Gap) {
	for i := range gaps {
		longest, settled := int64(0), true
		for j := range gaps {
			if i == j || sameOutage(now, &gaps[i], &gaps[j]) {
				longest, settled = max(longest, gaps[j].ToMS-gaps[j].FromMS), settled && gaps[j].settled
			}
		}
		if settled {
			gaps[i].SetOutage(longest)
		}
	}
}

// sameOutage reports whether two gaps overlap and have lost the same leader, or share most of their time.
func sameOutage(now int64, a, b *Gap) bool {
	aTo, bTo := cmp.Or(a.ToMS, now), cmp.Or(b.ToMS, now)
	shared := min(aTo, bTo) - max(a.FromMS, b.FromMS)
	return shared > 0 && a.PreviousLeader == b.PreviousLeader || 2*shared > max(aTo-a.FromMS, bTo-b.FromMS)
}

// SetOutage sets the final figure of the gap's outage.
func (g *Gap) SetOutage(ms int64) { g.OutageMS, g.Outage = ms, lasted(ms) }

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
	g.Timeline = append(g.Timeline, GapEvent{g.FromMS, fmt.Sprintf("last contact with %s, which led group %d", g.PreviousLeader, g.Group)})
	if end != "" {
		g.Timeline = append(g.Timeline, GapEvent{g.ToMS, end})
	}
	slices.SortStableFunc(g.Timeline, func(a, b GapEvent) int { return cmp.Compare(a.AtMS, b.AtMS) })
	return g
}
