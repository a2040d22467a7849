package reign

import (
	"slices"
	"time"
)

// shortestSilence is how long a heartbeat is overdue at an election timeout, at the least: the timeout of raftkv's fastest
// profile, less the longest interval between two heartbeats.
const shortestSilence = int64((250 - 100) * time.Millisecond)

// contactReport is how long after a follower's timeout a running leader may take to log that it cannot reach the follower.
const contactReport = int64(time.Second)

// AlertDelay is how late a node may log the beginning or the end of a condition, such as a silent peer: the sum of checkInterval and
// alertResolveAfter in package diagnostics.
const AlertDelay = int64(4 * time.Second)

// RepeatDelay is how long a running node may write no line while its trouble lasts: repeated lines back off to one a minute.
const RepeatDelay = int64(time.Minute) + AlertDelay

// promptly decides no cause, only rounding. A reign ends between the line of its reason and the line of the new role. If these
// are closer than this, its length is given without "at most".
const promptly = int64(50 * time.Millisecond)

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
			next.Late = true
			continue
		}
		both := len(g.TwoLeaders) > 0 && next.Term == old.Term && r.ledAt(old, next.From)
		r.endReign(g, old, next)
		if both {
			old.Bound, next.Cause = "at least ", old.Node+" has won the same term"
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
	return !ended || a.Sure > at
}

// endReign completes x, whose successor is next or nil.
func (r *Reader) endReign(g *Group, x, next *Reign) {
	o := Outage{Interval: Interval{To: g.To}, Leader: x.Node}
	if next != nil {
		o.To, o.Next = next.From, next.Node
	}
	if x.Ended && x.To > o.To+precision && x.raft != nil && x.raft.native {
		g.Evidence = append(g.Evidence, Evidence{Time: x.To, Node: x.Node, Text: "steps down only now"})
	}
	silent := x.raft != nil && !x.Ended && x.raft.process.Last.Time <= o.To
	if !x.Ended || x.To > o.To {
		x.To, x.Ended = o.To, next != nil
	}
	o.From, o.Sure = x.To, x.To
	if silent {
		r.endSilent(x, &o)
	}
	// A term has one leader at most, so no other fits between consecutive terms.
	adjacent := next != nil && x.Term != 0 && next.Term == x.Term+1
	known := func(since int64) bool { return adjacent || x.raft != nil && x.raft.native && r.complete(since) }
	add := func(o Outage) {
		if !known(o.From) {
			o.Sure, o.Earlier = o.To, false
		}
		if o.From < o.To && !g.ByLine {
			g.Outages = append(g.Outages, o)
		}
	}
	if x.raft != nil {
		for _, s := range x.raft.process.stalls {
			if s.From < x.From || s.From >= x.To {
				continue
			}
			g.Evidence = append(g.Evidence, s.Proof)
			if s.To+precision < x.To || !x.Ended { // it led on afterwards
				add(Outage{Interval: s.Interval, Leader: x.Node, Next: x.Node, Reason: s.Ending})
				continue
			}
			x.To, x.Bound, x.End = s.From, "at least ", s.Ending
			o.From, o.Sure, o.Earlier, o.Unreachable = s.From, min(s.Sure, o.To), false, false
		}
		explain(g, x, next, adjacent)
		// A leader that sees a higher term flushes it before it logs that it has stepped down.
		prompt := x.raft.reasons[LostQuorum].Kind != "" || x.To-x.End.Proof.Time < promptly && x.End.Kind != ""
		if x.Ended && !silent && x.Bound == "" && !prompt {
			x.Bound, o.Earlier = "at most ", true
		}
		if x.raft.native && !silent && (x.End.Kind == LostQuorum || x.End.Kind == TimedOut) {
			r.countFromLostContact(g, x, &o)
		}
		if next != nil {
			next.Cause = "the logs do not tell why"
		}
		if next != nil && x.End.Text != "" && known(x.To) {
			next.Cause = x.End.Text
			// The exit is proven only after the election, and the process may have hung until then.
			if exit, exited := r.exit(x.raft.process); silent && exited && x.End.Kind == TimedOut {
				next.Cause += "; then or later, " + exit.Text
			}
		}
		if next == nil && len(x.raft.doubted) == 0 && x.End.Kind == "" {
			o.Sure = o.To // the group may have been removed
		}
	}
	if x.raft == nil || !x.raft.native && !x.Ended { // these lines show no downtime
		x.Bound, o.Earlier = "at most ", true
	}
	o.Reason = x.End
	add(o)
}

// endSilent ends a reign whose process has written its last line as the leader. That process may still be running.
func (r *Reader) endSilent(x *Reign, o *Outage) {
	last := x.raft.process.Last.Time
	gone := o.To
	exit, exited := r.exit(x.raft.process)
	if exited && exit.Sure <= o.To {
		gone, x.End = exit.Sure, exit.Ending
	}
	unheard := gone // since when a follower has got no heartbeat
	missed := false
	for _, t := range x.raft.timeouts {
		// A running leader logs each follower that it cannot reach.
		if t.Time > last && t.Time <= o.To && x.raft.native && x.raft.unreached[t.Node] == 0 {
			gone, unheard, missed = min(gone, t.Time), min(unheard, max(last, t.Time-shortestSilence)), true
		}
	}
	doubted := false
	for node, at := range x.raft.doubted { // a follower that is cut off has no leader, even while the leader runs
		// A running leader alerts soon after it has lost a follower. Later it only repeats that.
		lost := x.raft.unreached[node]
		doubted = doubted || at > last && (lost == 0 || at-lost <= contactReport && o.To-at > AlertDelay) ||
			x.raft.candidacies[node].Time > last+RepeatDelay
	}
	if !exited && !doubted && o.Next == "" && x.raft.reasons[Failed].Kind == "" {
		return
	}
	if failed, is := x.raft.reasons[Failed]; is { // the process may outlive its replica, which logs no further state
		last, missed = failed.Proof.Time, false
	}
	o.From, o.Sure, x.To, x.Ended = last, gone, last, true
	dated := exited && exit.Sure-last <= precision // a timeout soon after the last line does not prove an exit
	switch {
	case missed && !exited && o.Next == "" && o.To-gone < contactReport: // it may still lead
		o.From, o.Sure, x.Bound = unheard, o.To, "at least "
	case missed && !dated:
		o.From, o.Sure, o.Earlier, o.Unreachable = unheard, unheard, true, unheard < gone
		x.To, x.Bound = gone, "at most "
		if unheard == last { // it was still running when the follower no longer heard it, so the timeout shows no exit
			x.To, x.Bound = last, "at least "
		}
	case gone-last > precision:
		x.Bound = "at least "
	}
	if x.raft.refused && x.End.Kind == Crashed { // it may have stepped down before the crash
		x.To, x.Bound, x.End = gone, "at most ", Ending{}
		if o.Certain() {
			o.From, o.Earlier = o.Sure, true
		}
	}
}

// explain chooses the reason for the end of x, unless its process is one, and adds the lines about it to the group.
func explain(g *Group, x, next *Reign, adjacent bool) {
	lines := x.raft
	g.Evidence, g.Rejoined = append(g.Evidence, lines.orders...), append(g.Rejoined, lines.rejoined...)
	if x.End.Kind == Crashed || x.End.Kind == Stopped {
		g.Evidence = append(g.Evidence, x.End.Proof)
	}
	// A node that has become a follower again, without a term in between, may have returned to this leader without a line.
	timeouts := slices.DeleteFunc(slices.Clone(lines.timeouts), func(t Evidence) bool {
		return (adjacent || t.Node == lines.successor) && t.Time < lines.followed[t.Node]
	})
	own := Ending{Proof: lines.stepDown}
	for _, kind := range []Kind{Failed, Resigned, LostQuorum, HandedOver} {
		reason, logged := lines.reasons[kind]
		if !logged {
			continue
		}
		g.Evidence = append(g.Evidence, reason.Proof)
		timedOut := slices.ContainsFunc(timeouts, func(t Evidence) bool { return t.Node == lines.successor })
		failed := kind == HandedOver && (!adjacent || next.Node != lines.successor || timedOut)
		if own.Kind == "" && x.Ended && reason.Proof.Time <= x.To && !failed {
			own = reason
		}
	}
	if x.End.Kind == "" || own.Kind == Failed || own.Kind == HandedOver {
		x.End = own
	}
	for _, t := range timeouts {
		if next != nil && t.Node != next.Node {
			continue
		}
		g.Evidence = append(g.Evidence, t)
		// After a leader has stepped down, the timeout is only a consequence.
		if x.End.Kind == "" && x.Ended && (t.Time <= x.To || t.Time > lines.process.Last.Time) {
			x.End = Ending{TimedOut, t.Node + " got no heartbeat from " + x.Node, t}
		}
	}
	if x.End.Kind != "" || !adjacent || next.Node == x.Node {
		return
	}
	if c, logged := lines.candidacies[next.Node]; logged && c.Time <= x.To {
		x.End, g.Evidence = Ending{Deposed, next.Node + " started an election while " + x.Node + " led", c}, append(g.Evidence, c)
	}
}
