package reign

import (
	"cmp"
	"slices"
	"time"

	"raftkv/kv/logs/leadership"
)

// AlertDelay is how late a node may log the beginning or the end of a condition, such as a silent peer: the sum of checkInterval and
// alertResolveAfter in package diagnostics.
const AlertDelay = int64(4 * time.Second)

// RepeatDelay is how long a running node may write no line while its trouble lasts: repeated lines back off to one a minute.
const RepeatDelay = int64(time.Minute) + AlertDelay

// settle gives each reign its end and its cause, and finds the outages between them.
func (r *Reader) settle(g *Group) {
	for _, two := range g.TwoLeaders {
		g.Evidence = append(g.Evidence, two.Proof...)
	}
	old := &g.Reigns[0]
	for i := 1; i < len(g.Reigns); i++ {
		next := &g.Reigns[i]
		if (old.raft != nil || g.OneRun && next.Node != old.Node) && next.Term != 0 && next.Term < old.Term && r.ledAt(old, next.From) {
			next.To, next.Ended, next.Cause = next.From, true, "its votes arrived after a later election"
			next.Late, next.Until = true, leadership.At(next.From)
			continue
		}
		both := len(g.TwoLeaders) > 0 && next.Term == old.Term && r.ledAt(old, next.From)
		r.endReign(g, old, next)
		if both {
			old.Until, next.Cause = leadership.After(old.To), old.Node+" has won the same term"
		}
		old = next
	}
	r.endReign(g, old, nil)
}

// ledAt reports whether the leader had neither stepped down nor restarted at a time.
func (r *Reader) ledAt(x *Reign, at int64) bool {
	if x.Ended {
		return x.To > at
	}
	if x.raft == nil {
		return true
	}
	a, ended := r.exit(x.raft.process)
	return !ended || a.Begin.NotAfter > at
}

// endReign completes x, whose successor is next or nil, and adds its outages.
func (r *Reader) endReign(g *Group, x, next *Reign) {
	until := g.To
	if next != nil {
		until = next.From
	}
	end, interruptions := r.termOf(x, next, until).Resolve(Precision)
	// A term has one leader at most, so no other fits between consecutive terms.
	adjacent := next != nil && x.Term != 0 && next.Term == x.Term+1
	known := adjacent || x.native() && r.complete(min(end.NotAfter, until))
	if x.raft != nil {
		r.addInterruptions(g, x, interruptions)
		x.End = r.explain(g, x, next, until, adjacent)
		if !known { // they may name a leader whose log is missing
			g.Evidence = append(g.Evidence, x.raft.announced...)
		}
		if next != nil && (known || !x.native()) {
			next.Cause = r.causeOfElection(x, next, known)
		}
	}
	gaps := x.gapsAfter(end, until, next != nil)
	g.addOutages(x, next, gaps, known)
	x.Ended, x.Until = next != nil || len(gaps) > 0, end.Intersect(leadership.Before(until))
	// A failure in the last seconds may be unnoticed, and a missing log may show that the majority had left before the leader's last line.
	if !x.Ended || x.native() && !r.complete(x.Until.NotAfter) && x.Until.NotAfter > x.raft.contact {
		x.Until.NotBefore = leadership.Earliest
	}
	x.To = leadership.Period{Begin: x.Until}.From()
}

func (x *Reign) native() bool { return x.raft != nil && x.raft.native }

// addOutages adds the gaps after x. known says that no missing log can have another leader of that time.
func (g *Group) addOutages(x, next *Reign, gaps []leadership.Period, known bool) {
	// Without a successor or a complaint, the group may have been removed.
	removed := next == nil && (x.raft == nil || x.raft.missed == 0 && x.End.Kind == "")
	for i, gap := range gaps {
		for j := 0; len(g.TwoLeaders) > 0 && j < len(g.Reigns); j++ { // there is no outage while a rival leads the same term
			if y := &g.Reigns[j]; y.native() && y.Term == x.Term && y.Node != x.Node {
				gap.Begin = leadership.Before(max(gap.Begin.NotAfter, cmp.Or(y.raft.stepDown.Time, gap.To)))
			}
		}
		if !known || gap.Certain() && removed {
			if x.native() { // a figure would suggest an outage
				continue
			}
			gap.Begin = leadership.Moment{NotBefore: gap.From(), NotAfter: gap.To}
		}
		o := Outage{Interval: Interval{gap}, Leader: x.Node, Next: cmp.Or(next, new(Reign)).Node}
		if i == len(gaps)-1 {
			o.Reason = x.End
		}
		if gap.From() < gap.To && !g.ByLine {
			g.Outages = append(g.Outages, o)
		}
	}
}

// causeOfElection describes why next was elected. known says that it has succeeded x.
func (r *Reader) causeOfElection(x, next *Reign, known bool) string {
	if !known || x.End.Text == "" {
		return "the logs do not tell why"
	}
	// The exit is proven only after the election, and the process may have hung until then.
	if exit, exited := r.exit(x.raft.process); exited && x.silentAt(next.From) && x.End.Kind == TimedOut {
		return x.End.Text + "; then or later, " + exit.Text
	}
	return x.End.Text
}

// briefDoubt is the time for which a leader may be missed before a proven gap without a row of its own: followers time out in turn.
const briefDoubt = int64(500 * time.Millisecond)

// gapsAfter returns the time between the end of x and until. The part that is not Certain begins when other nodes missed the leader.
func (x *Reign) gapsAfter(end leadership.Moment, until int64, replaced bool) (gaps []leadership.Period) {
	latest, brief := min(end.NotAfter, until), int64(0)
	switch {
	case latest < until:
		brief = briefDoubt
	case end.NotAfter > until && x.native(): // a leader that has only lost one follower logs that soon
		brief = AlertDelay
	}
	if x.raft != nil && x.silentAt(until) && end.NotBefore == leadership.Earliest {
		if since := x.raft.missedSince(latest); since != 0 && latest-since >= brief {
			gaps = append(gaps, leadership.Period{Begin: leadership.Moment{NotBefore: since, NotAfter: latest}, To: latest})
		}
	}
	if p := (leadership.Period{Begin: end, To: until}); p.Certain() || end.NotAfter == until && gaps == nil && (replaced || !x.native()) {
		gaps = append(gaps, p)
	}
	return gaps
}

// addInterruptions adds the stalls after which x led on.
func (r *Reader) addInterruptions(g *Group, x *Reign, interruptions []leadership.Period) {
	for _, s := range x.raft.process.stalls {
		if slices.Contains(interruptions, s.Period) {
			g.Evidence = append(g.Evidence, s.Proof)
			if r.complete(s.From()) {
				g.Outages = append(g.Outages, Outage{s.Interval, x.Node, x.Node, s.Ending})
			}
		}
	}
}
