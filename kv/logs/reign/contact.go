package reign

import (
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/platform/logline"
)

// A leader serves no request that arrives after its last contact with a majority, however long it keeps its role. It logs that time
// at its end. If it cannot, its successor's voters bound the time: each majority has one of them, and each logs when it last heard
// the leader.

// lastHeard is when a follower last heard a leader.
type lastHeard struct {
	process *Process
	at      int64
}

func (r *Reader) noteHeard(e *event.Event) {
	if x := r.byTerm[termKey{e.Group.Value, e.Term.Value}]; x != nil && e.Msg == logline.FollowingEnds {
		x.heard[strings.Clone(e.Node)] = lastHeard{r.current(e.Node), e.Time - e.Length(logline.HeardAgo)}
	}
}

// lastHeard returns the latest time at which a follower has heard the leader, or 0. A message that arrives after the leader is gone
// was delayed, and does not tell when it was sent.
func (x *raftEvidence) lastHeard(gone int64) (at int64) {
	for _, h := range x.heard {
		if h.at <= gone+precision {
			at = max(at, min(h.at, gone))
		}
	}
	return at
}

// heardByVoters returns when the voters of next last heard x, or 0 if one of them has not logged that.
func (r *Reader) heardByVoters(x, next *Reign) (at int64) {
	if next == nil || next.raft == nil {
		return 0
	}
	for voter, vote := range next.raft.votes {
		h, logged := x.raft.heard[voter]
		if !logged || h.process != r.ProcessAt(voter, vote.Time) {
			return 0
		}
		at = max(at, h.at)
	}
	return at
}

// countFromLastContact moves the beginning of the outage after x back to its last contact, or to a bound for that.
func (r *Reader) countFromLastContact(g *Group, x, next *Reign, o *Outage) {
	at, exact := x.raft.contact, true
	if at == 0 {
		at, exact = r.heardByVoters(x, next), false
	}
	if at == 0 && len(x.raft.heard) == 0 {
		at = x.raft.contactInOldLogs(next)
	}
	if at == 0 {
		o.Earlier = o.Earlier || x.End.Kind == LostQuorum && x.raft.native
		return
	}
	dated := o.Certain() && !o.Earlier && o.Sure-o.From <= precision // by the end of its process
	if !exact && (dated && x.End.Kind != LostQuorum || at >= o.Sure) {
		return
	}
	earliest := x.From
	if n := len(g.Outages); n > 0 {
		earliest = max(earliest, g.Outages[n-1].To)
	}
	exact, at = exact && at >= earliest-precision, min(max(at, earliest), o.To)
	o.From, o.Sure, o.Earlier, o.Unreachable = at, at, !exact, true
}
