package reign

import (
	"slices"
	"time"
)

// shortestLease is how long a leader of raftkv's fastest profile goes on without an answer from a majority.
const shortestLease = int64(250 * time.Millisecond)

// countFromLostContact moves the beginning of the outage after x back to the loss of contact. A leader that is cut off serves no
// client, but steps down only about when its successor wins, or even later.
func (r *Reader) countFromLostContact(g *Group, x *Reign, o *Outage) {
	earliest := x.From
	if n := len(g.Outages); n > 0 {
		earliest = max(earliest, g.Outages[n-1].To)
	}
	// Only a running follower's timeout proves that heartbeats were missing. Otherwise only answers may have been.
	var timedOut int64
	for _, t := range x.raft.timeouts {
		if t.Time > x.To-shortestLease && t.Time <= o.To && !r.stalledDuring(t.Node, x.To-shortestLease, t.Time) {
			timedOut = max(timedOut, t.Time)
		}
	}
	if timedOut == 0 && x.raft.lastContact == 0 {
		o.Earlier = true
		return
	}
	if timedOut != 0 {
		noticed := timedOut
		if x.End.Kind == LostQuorum {
			noticed = x.End.Proof.Time
		}
		o.Sure = min(o.Sure, max(earliest, noticed-shortestSilence))
	}
	o.From, o.Earlier, o.Unreachable = o.Sure, true, true
	if contact := x.raft.lastContact; contact != 0 && contact <= o.Sure {
		o.From, o.Earlier = min(o.Sure, max(earliest, contact)), false
	}
}

func (r *Reader) stalledDuring(node string, from, to int64) bool {
	p := r.ProcessAt(node, to)
	return p != nil && slices.ContainsFunc(p.stalls, func(s Absence) bool { return s.From <= to && s.To >= from })
}
