package reign

import (
	"slices"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/leadership"
	"raftkv/kv/platform/logline"
)

// This file turns lines into evidence for package leadership. No function depends on the result of another.

var noEvidence = leadership.Before(leadership.Never)

// termOf collects the evidence about x, whose successor is next or nil. until is that election, or the end of the logs.
func (r *Reader) termOf(x, next *Reign, until int64) leadership.Term {
	t := leadership.Term{Elected: x.From}
	if next != nil {
		t.Evidence = append(t.Evidence, leadership.Before(next.From))
	}
	if x.Ended {
		t.Evidence = append(t.Evidence, leadership.Before(x.To))
	}
	if x.raft == nil { // claims show no downtime
		return t
	}
	t.Contact, t.Evidence = x.raft.contact, append(t.Evidence, x.raft.reported, r.unheard(x, next), x.raft.contactInOldLogs(next))
	if x.Ended && !x.raft.native && x.raft.reasons[LostQuorum].Kind != "" { // other programs log nothing closer
		t.Evidence = append(t.Evidence, leadership.After(x.To))
	}
	if x.silentAt(until) {
		t.Evidence = append(t.Evidence, r.silence(x, next, until))
	}
	for _, s := range x.raft.process.stalls {
		t.Stalls = append(t.Stalls, s.Period)
	}
	return t
}

// silentAt reports whether the leader has written its last line by a time, without stepping down. Its process may still be running.
func (x *Reign) silentAt(at int64) bool { return !x.Ended && x.raft.process.Last.Time <= at }

// silence bounds the end of a silent leader by its last line and by its exit.
func (r *Reader) silence(x, next *Reign, until int64) leadership.Moment {
	last := x.raft.process.Last.Time
	m := leadership.After(last)
	exit, exited := r.exit(x.raft.process)
	if exited {
		m.NotAfter = exit.Begin.NotAfter
	}
	// A replica stops or fails before its process ends, and old releases do not log every step down.
	steppedDown := exited && exit.Kind == Stopped || x.raft.reasons[Failed].Kind != "" || x.raft.old.refused != notRefused
	// The last line of an idle leader is a useless bound, once its followers give a close one.
	latest := min(m.NotAfter, until)
	idle := x.raft.missedSince(latest) != 0 && latest-last > Precision
	if steppedDown || idle || x.outlivedTimeoutOf(next) {
		m.NotBefore = leadership.Earliest
	}
	return m
}

// outlivedTimeoutOf reports whether the leader wrote its last line after its successor had timed out, and no follower tells when it
// last heard the leader. That line may then be from after the loss of its majority.
func (x *Reign) outlivedTimeoutOf(next *Reign) bool {
	if next == nil || len(x.raft.heard) > 0 {
		return false
	}
	timeout := x.raft.timeoutOf(next.Node, x.From)
	return timeout != 0 && timeout <= x.raft.process.Last.Time
}

// lastHeard is when a follower last heard a leader.
type lastHeard struct {
	process *Process
	at      int64
}

func (r *Reader) noteHeard(e *event.Event) {
	kept, known := r.current(e.Node).Groups[e.Group.Value] // a removed replica has missed nobody
	if x := r.byTerm[termKey{e.Group.Value, e.Term.Value}]; x != nil && e.Msg == logline.FollowingEnds && (kept || !known) {
		x.heard[strings.Clone(e.Node)] = lastHeard{r.current(e.Node), e.Time - e.Length(logline.HeardAgo)}
	}
}

// unheard is the evidence of the voters of next. Each majority has one of them, and each logs its last leader before it votes.
func (r *Reader) unheard(x, next *Reign) leadership.Moment {
	if next == nil || next.raft == nil {
		return noEvidence
	}
	var heard []int64
	for voter, vote := range next.raft.votes {
		if h, logged := x.raft.heard[voter]; logged && h.process == r.ProcessAt(voter, vote.Time) {
			heard = append(heard, h.at)
		}
	}
	return leadership.Unheard(heard, len(next.raft.votes))
}

// timeoutOf returns a node's last timeout from a time on, unless it has returned to the leader. 0 means none.
func (x *raftEvidence) timeoutOf(node string, from int64) int64 {
	for _, t := range slices.Backward(x.timeouts) {
		if t.Node == node && t.Time >= from {
			return t.Time
		}
	}
	return 0
}

// missedSince returns since when followers have missed a silent leader that had ended by latest, or 0 if it has written a line since.
func (x *raftEvidence) missedSince(latest int64) (since int64) {
	for _, h := range x.heard {
		// A message that arrived later was delayed. Fewer followers than a quorum may have been cut off alone.
		if h.at <= latest+Precision && len(x.heard) >= len(x.votes) {
			since = max(since, h.at)
		}
	}
	for _, at := range []int64{since, x.missed} {
		if at > x.process.Last.Time {
			return at
		}
	}
	return 0
}
