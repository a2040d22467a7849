package reign

import "slices"

// absenceOf returns the exit or the stall in which the leader had lost its role by a time. ended is false if the role may last.
func (r *Reader) absenceOf(x *Reign, lost int64, ended bool) (reason Ending) {
	exit, exited := r.exit(x.raft.process)
	// A leader of an old release may have stepped down before its exit. Only a closed transport can be part of that, if it is a stop.
	early := x.raft.old.refused == notLeader || x.raft.old.refused == closedTransport && exit.Kind == Crashed
	if exited && x.silentAt(lost) && exit.Begin.NotAfter <= lost && !early {
		reason = exit.Ending
	}
	for _, s := range x.raft.process.stalls {
		if ended && s.From() >= x.From && s.From() < lost && s.To+Precision >= lost {
			reason = s.Ending
		}
	}
	return reason
}

// explain returns the reason for the end of x, and adds the lines about it to the group. until is as for termOf.
func (r *Reader) explain(g *Group, x, next *Reign, until int64, adjacent bool) Ending {
	lines := x.raft
	g.Evidence, g.Rejoined = append(g.Evidence, lines.orders...), append(g.Rejoined, lines.rejoined...)
	lost := until // when it lost its role, which may be long after its leadership
	if x.Ended {
		lost = min(x.To, until)
	}
	if x.Ended && x.To > until+Precision && lines.reported != noEvidence {
		g.Evidence = append(g.Evidence, Evidence{Time: x.To, Node: x.Node, Text: "steps down only now"})
	}
	ended := next != nil || x.Ended || lines.reasons[Failed].Kind != "" || lines.missedSince(until) != 0
	end := r.absenceOf(x, lost, next != nil || x.Ended)
	if end.Kind == Stopped || end.Kind == Stalled { // the last line before a crash may be much older than the crash
		g.Evidence = append(g.Evidence, end.Proof)
	}
	// A follower has returned if it has heard the leader since, which must have run then: messages may be delayed. A node that has become
	// a follower again, without a term in between, may have returned without a line.
	timeouts := slices.DeleteFunc(slices.Clone(lines.timeouts), func(t Evidence) bool {
		heardAgain := t.Time < min(lines.heard[t.Node].at, lines.process.Last.Time)
		return heardAgain || (adjacent || t.Node == lines.successor) && t.Time < lines.followed[t.Node]
	})
	own := Ending{Proof: lines.stepDown}
	if lines.old.refused != notRefused && !x.Ended {
		own.Proof = lines.old.proof
	}
	for _, kind := range []Kind{Failed, Stopped, Resigned, LostQuorum, HandedOver} {
		reason, logged := lines.reasons[kind]
		if !logged {
			continue
		}
		g.Evidence = append(g.Evidence, reason.Proof)
		timedOut := slices.ContainsFunc(timeouts, func(t Evidence) bool { return t.Node == lines.successor })
		abandoned := kind == HandedOver && (!adjacent || next.Node != lines.successor || timedOut)
		if own.Kind == "" && ended && reason.Proof.Time <= lost && !abandoned {
			own = reason
		}
	}
	if exit, _ := r.exit(lines.process); own.Kind == Stopped && exit.Kind == Stopped {
		own = exit.Ending
	}
	if end.Kind == "" || own.Kind == Failed || own.Kind == HandedOver {
		end = own
	}
	for _, t := range timeouts {
		if next != nil && t.Node != next.Node {
			continue
		}
		g.Evidence = append(g.Evidence, t)
		// After a leader has stepped down, the timeout is only a consequence. One after its last line replaces those that it outlived.
		last := lines.process.Last.Time
		outlived := end.Kind == TimedOut && end.Proof.Time <= last
		if ended && (end.Kind == "" && (t.Time <= lost || t.Time > last) || outlived && t.Time > last) {
			end = endByTimeout(x, t)
		}
	}
	if end.Kind != "" {
		return end
	}
	if adjacent && next.Node != x.Node {
		if c, logged := lines.candidacies[next.Node]; logged && c.Time <= lost {
			g.Evidence = append(g.Evidence, c)
			return Ending{Deposed, next.Node + " started an election while " + x.Node + " led", c}
		}
	}
	if deposed, logged := lines.reasons[Deposed]; logged && deposed.Proof.Time <= lost {
		return deposed
	}
	// A winner that has first voted in another follower's failed election has no timeout of its own that names the leader.
	unanswered := slices.IndexFunc(timeouts, func(t Evidence) bool { return t.Time > lines.process.Last.Time && t.Time <= until })
	if next != nil && end.Proof.Time == 0 && unanswered >= 0 {
		t := timeouts[unanswered]
		g.Evidence = append(g.Evidence, t)
		return endByTimeout(x, t)
	}
	return end
}

func endByTimeout(x *Reign, timeout Evidence) Ending {
	return Ending{TimedOut, timeout.Node + " got no heartbeat from " + x.Node, timeout}
}
