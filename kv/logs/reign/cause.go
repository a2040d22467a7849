package reign

import (
	"cmp"
	"slices"
	"time"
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
	var rival *Reign // an earlier leader of old's term, with the end that its own lines give
	for i := 1; i < len(g.Reigns); i++ {
		next := &g.Reigns[i]
		if (old.raft != nil || g.OneRun && next.Node != old.Node) && next.Term != 0 && next.Term < old.Term && r.ledAt(old, next.From) {
			next.To, next.Ended, next.Cause = next.From, true, "its votes arrived after a later election"
			next.Late = true
			continue
		}
		both := len(g.TwoLeaders) > 0 && next.Term == old.Term && r.ledAt(old, next.From)
		uncut := *old
		r.endContested(g, old, rival, next)
		rival = nil
		if both {
			rival = &uncut
			old.Bound, next.Cause = "at least ", old.Node+" has won the same term"
		}
		old = next
	}
	r.endContested(g, old, rival, nil)
}

// endContested is endReign for a leader that may share its term with a rival. While the rival leads, the end of x proves no outage.
func (r *Reader) endContested(g *Group, x, rival, next *Reign) {
	first := len(g.Outages)
	r.endReign(g, x, next)
	for i, o := range g.Outages[first:] {
		if rival != nil && r.ledAt(rival, o.From+precision) {
			g.Outages[first+i] = Outage{Interval: Interval{From: o.From, Sure: o.To, To: o.To}, Leader: o.Leader, Next: o.Next}
		}
	}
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
	steppedDown := x.Ended && x.To <= o.To
	if !steppedDown {
		x.To, x.Ended = o.To, next != nil
	}
	o.From, o.Sure = x.To, x.To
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
	if x.raft == nil {
		x.Bound, o.Earlier = "at most ", true // these lines show no downtime
		add(o)
		return
	}
	var doubtful int64
	if silent {
		doubtful = r.endSilent(x, &o)
	}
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
		o.From, o.Sure, o.Earlier, doubtful = s.From, min(s.Sure, o.To), false, 0
	}
	r.explain(g, x, next, adjacent)
	// Raft flushes a higher term before it logs its new role, so only the other lines about the end are prompt.
	prompt := x.raft.contact != 0 || x.raft.reasons[LostQuorum].Kind != ""
	if x.Ended && !silent && x.Bound == "" && !prompt || !x.raft.native && !x.Ended {
		x.Bound, o.Earlier = "at most ", true
	}
	if !steppedDown || x.End.Kind == LostQuorum || x.End.Kind == TimedOut || x.End.Kind == Stalled {
		r.countFromLastContact(g, x, next, &o)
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
	o.Reason = x.End
	switch {
	case doubtful == 0 || o.Unreachable:
	case o.Certain():
		add(Outage{Interval: Interval{From: doubtful, Sure: o.From, To: o.From}, Leader: x.Node, Next: cmp.Or(o.Next, x.Node)})
	default:
		o.From, o.Earlier = min(o.From, doubtful), false
	}
	add(o)
}

// endSilent ends a reign whose process has written its last line as the leader. That process may still be running. If other nodes
// have missed it after that line, it returns since when: the leader is not known from then until the outage begins.
func (r *Reader) endSilent(x *Reign, o *Outage) (doubtful int64) {
	last, gone := x.raft.process.Last.Time, o.To
	exit, exited := r.exit(x.raft.process)
	if exited && exit.Sure <= o.To {
		gone, x.End = exit.Sure, exit.Ending
	}
	failure, failed := x.raft.reasons[Failed]
	if failed { // the process may outlive its replica
		last = failure.Proof.Time
	}
	doubtful = x.raft.doubtedAfter(last)
	if !exited && !failed && doubtful == 0 && o.Next == "" {
		if o.To-last > precision && !r.followedUntil(x, o.To) {
			x.Bound = "at most "
		}
		return 0
	}
	o.From, o.Sure, x.To, x.Ended = last, gone, last, true
	if gone-last <= precision {
		if x.End.Kind == Stopped && !failed { // a replica stops before its process, and old releases do not log that
			x.Bound, o.Earlier = "at most ", true
		}
		return 0
	}
	x.Bound = "at least "
	switch heard := x.raft.lastHeard(gone); {
	case heard > last:
		x.To, doubtful = heard, heard
	case doubtful == 0 || doubtful > gone:
		doubtful = 0
	case len(x.raft.heard) == 0: // the last line of an idle leader is a useless bound
		x.To, x.Bound = gone, "at most "
	}
	if x.raft.old.refused && x.End.Kind == Crashed { // it may have stepped down before the crash
		x.raft.stepDown = x.raft.old.refusal
		x.To, x.Bound, x.End, doubtful = gone, "at most ", Ending{}, cmp.Or(doubtful, last)
	}
	if doubtful != 0 {
		o.From, o.Earlier = gone, true
	}
	return doubtful
}

// followedUntil reports whether a follower would have missed a silent leader by a time: it has run ever since the leader's last line.
// That takes all logs, because a follower that installs a snapshot notices nothing.
func (r *Reader) followedUntil(x *Reign, at int64) bool {
	last := x.raft.process.Last.Time
	return r.complete(last) && slices.ContainsFunc(r.Nodes(), func(node string) bool {
		p := r.current(node)
		stalled := slices.ContainsFunc(p.stalls, func(s Absence) bool { return s.To > last })
		return p.Groups[x.Group] && p.From <= last && !stalled && at-p.Last.Time <= precision
	})
}

// doubtedAfter returns since when other nodes miss the leader, or 0 if it has written a line since. A leader that has only lost one
// follower logs that, and repeats it.
func (x *raftEvidence) doubtedAfter(last int64) (first int64) {
	for _, doubts := range []map[string]int64{x.doubted, x.process.silent} {
		for node, since := range doubts {
			if since <= last && x.candidacies[node].Time > last+RepeatDelay {
				since = last + 1
			}
			if since > last && (first == 0 || since < first) {
				first = since
			}
		}
	}
	return first
}

// explain chooses the reason for the end of x, unless its process is one, and adds the lines about it to the group.
func (r *Reader) explain(g *Group, x, next *Reign, adjacent bool) {
	lines := x.raft
	g.Evidence, g.Rejoined = append(g.Evidence, lines.orders...), append(g.Rejoined, lines.rejoined...)
	if x.End.Kind == Crashed || x.End.Kind == Stopped {
		g.Evidence = append(g.Evidence, x.End.Proof)
	}
	// A node that has become a follower again, without a term in between, may have returned to this leader without a line.
	// It has returned if it has heard the leader since. The leader must have run then, because messages may be delayed.
	timeouts := slices.DeleteFunc(slices.Clone(lines.timeouts), func(t Evidence) bool {
		heardAgain := t.Time < min(lines.heard[t.Node].at, lines.process.Last.Time)
		return heardAgain || (adjacent || t.Node == lines.successor) && t.Time < lines.followed[t.Node]
	})
	own := Ending{Proof: lines.stepDown}
	for _, kind := range []Kind{Failed, Stopped, Resigned, LostQuorum, HandedOver} {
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
	if exit, _ := r.exit(lines.process); own.Kind == Stopped && exit.Kind == Stopped {
		own = exit.Ending
	}
	if x.End.Kind == "" || own.Kind == Failed || own.Kind == HandedOver {
		x.End = own
	}
	for _, t := range timeouts {
		if next != nil && t.Node != next.Node {
			continue
		}
		g.Evidence = append(g.Evidence, t)
		// After a leader has stepped down, the timeout is only a consequence. One after its last line replaces those that it outlived.
		last := lines.process.Last.Time
		outlived := x.End.Kind == TimedOut && x.End.Proof.Time <= last
		if x.Ended && (x.End.Kind == "" && (t.Time <= x.To || t.Time > last) || outlived && t.Time > last) {
			x.End = Ending{TimedOut, t.Node + " got no heartbeat from " + x.Node, t}
		}
	}
	if x.End.Kind != "" {
		return
	}
	if adjacent && next.Node != x.Node {
		if c, logged := lines.candidacies[next.Node]; logged && c.Time <= x.To {
			x.End, g.Evidence = Ending{Deposed, next.Node + " started an election while " + x.Node + " led", c}, append(g.Evidence, c)
			return
		}
	}
	if deposed, logged := lines.reasons[Deposed]; logged && deposed.Proof.Time <= x.To {
		x.End = deposed
	}
}
