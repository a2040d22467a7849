package reign

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/leadership"
	"raftkv/kv/platform/logline"
	"raftkv/shard"
)

// raftEvidence are the lines of hashicorp/raft and raftkv about one reign.
type raftEvidence struct {
	process *Process
	native  bool
	// reasons are the leader's own announcements. successor is the target of its handover.
	reasons     map[Kind]Ending
	successor   string
	stepDown    Evidence
	orders      []Evidence           // of the controller
	announced   []Evidence           // leaders, by the controller
	votes       map[string]Evidence  // that elected it, by voter
	contact     int64                // its last one with a majority, if it has logged its end
	reported    leadership.Moment    // its end, as far as it has logged that
	heard       map[string]lastHeard // by follower
	old         oldEvidence
	timeouts    []Evidence          // of followers that name this leader, and have not returned to it
	rejoined    []Evidence          // of those that have
	candidacies map[string]Evidence // the last one of each node
	followed    map[string]int64    // when each node last became a follower, also by a restart
	missed      int64               // the first election timeout after the last line of the leader, unless a follower has heard it since
}

// Event takes the next line.
func (r *Reader) Event(e *event.Event) {
	native := format.NativeEvent(e)
	if native && e.Level == event.Trace { // only some views read traces, and all must give the same figures
		return
	}
	tester := r.noteLine(e, native)
	if e.HasTime {
		if !r.begun {
			r.first, r.begun = e.Time, true
		}
		r.first, r.last = min(r.first, e.Time), max(r.last, e.Time)
		r.fractions = r.fractions || native || e.Time%int64(time.Second) != 0 || event.Relative(e.Time)
		r.noteAlive(e)
	}
	switch {
	case tester:
	case !e.HasTime, r.wording != nil && !native:
		r.noteClaim(e)
	case e.Topic == "fault":
		r.noteFault(e)
	case native && isSummary(e):
	case e.Msg == logline.Stalled:
		r.noteStall(e)
	default:
		if native {
			r.notePeers(e)
			r.noteElection(e)
			r.noteMember(e)
			r.noteHeard(e)
		}
		r.noteReason(e)
		r.noteRole(e, native)
		r.noteFollower(e)
	}
}

// isSummary reports whether a line stands for earlier ones that the rate limit has suppressed. Its time is not theirs.
func isSummary(e *event.Event) bool {
	if !bytes.Contains(e.Raw, []byte(`last":`)) { // Text parses the line again
		return false
	}
	_, err := time.Parse(time.RFC3339Nano, e.Text("last"))
	return err == nil
}

// noteRole follows the states that hashicorp/raft logs. Other wordings are collected as claims.
func (r *Reader) noteRole(e *event.Event, native bool) {
	key := replicaKey{e.Node, e.Group.Value}
	r.noteAddress(key, e)
	i, leads := r.open[key]
	switch e.Msg {
	case logline.RaftCandidate, logline.RaftWon:
		if e.Term.Set {
			r.terms[key], r.exact[e.Node] = e.Term.Value, true
		}
		r.close(key, e)
	case logline.RaftLeads, logline.Serves:
		term := cmp.Or(e.Term.Value, r.terms[key])
		if leads && (e.Msg == logline.Serves || term != 0 && r.reigns[i].Term == term) {
			r.reigns[i].Term, r.reigns[i].raft.old.refused = term, notRefused
			r.byTerm[termKey{key.group, term}] = r.reigns[i].raft
			delete(r.reigns[i].raft.reasons, HandedOver) // it has failed
			return
		}
		if last := r.newest[key.group]; e.Msg == logline.Serves && last > 0 && r.reigns[last-1].Term >= term {
			return // the line is late; otherwise the log's beginning is missing
		}
		r.close(key, e)
		if !r.winsLate(e, term) {
			if last := r.newest[key.group]; last > 0 {
				previous := r.reigns[last-1].raft
				previous.old.lastLine = previous.process.Last.Time
				// A follower refuses pre-votes until its own timeout, which an election among five need not await.
				previous.missed = cmp.Or(previous.missed, previous.timeoutOf(e.Node, r.current(e.Node).From))
			}
			r.newest[key.group] = len(r.reigns) + 1
		}
		r.open[key], r.exact[e.Node] = len(r.reigns), true
		r.reigns = append(r.reigns, Reign{
			Group: key.group, Node: e.Node, Term: term, From: e.Time, story: r.timelineOf(e), Number: r.logs[e.Stream].number,
			Proof: EvidenceOf(e, e.Msg), raft: &raftEvidence{
				process: r.current(e.Node), native: native, candidacies: make(map[string]Evidence), followed: make(map[string]int64),
				reasons: make(map[Kind]Ending), heard: make(map[string]lastHeard),
				reported: noEvidence, votes: r.votesFor(key, term), old: oldEvidence{unreached: make(map[string]int64)},
			},
		})
		r.byTerm[termKey{key.group, term}] = r.reigns[len(r.reigns)-1].raft
	case logline.LeadershipEnds, logline.RaftFollows, logline.RaftRemoved:
		r.close(key, e)
	case logline.MovedAway:
		r.close(key, e)
		if last := r.newest[key.group]; last > 0 && r.reigns[last-1].Node == e.Node {
			delete(r.reigns[last-1].raft.reasons, Stopped) // its node runs on
		}
	default:
		if !native {
			r.noteClaim(e)
		}
	}
}

// winsLate reports whether a node wins a term while the leader of a later term leads. The followers stay with that leader.
func (r *Reader) winsLate(e *event.Event, term uint64) bool {
	last := r.newest[e.Group.Value]
	if last == 0 || term == 0 {
		return false
	}
	newest := &r.reigns[last-1]
	// A process that has started since then may belong to a new cluster, whose terms begin again. Only raftkv logs its start.
	return newest.raft.native && term < newest.Term && r.current(e.Node).From <= newest.From && r.ledAt(newest, e.Time)
}

func (r *Reader) close(key replicaKey, e *event.Event) {
	if i, ok := r.open[key]; ok && (r.reigns[i].raft.native || e.Time >= r.reigns[i].From) {
		r.reigns[i].To, r.reigns[i].Ended, r.reigns[i].raft.stepDown = e.Time, true, EvidenceOf(e, e.Msg)
		delete(r.open, key)
	}
}

// noteReason keeps the lines in which a leader announces the end of its reign.
func (r *Reader) noteReason(e *event.Event) {
	i, leads := r.open[replicaKey{e.Node, e.Group.Value}]
	if !leads {
		return
	}
	x := r.reigns[i].raft
	note := func(kind Kind, text, detail string) {
		x.reasons[kind] = Ending{kind, e.Node + text + detail, EvidenceOf(e, e.Msg+detail)}
	}
	switch e.Msg {
	case logline.HandsOver:
		x.successor = shard.NodeOf(e.Text("to"))
		x.reasons[HandedOver] = Ending{HandedOver, e.Node + " handed over", EvidenceOf(e, e.Msg+" to "+x.successor)}
	case logline.Resigns:
		note(Resigned, " resigned", ": "+e.Text("reason"))
	case logline.Fails:
		note(Failed, "'s replica failed", ": "+e.Text("error"))
	case logline.RaftStepsDown:
		note(LostQuorum, lostMajority, "")
	case logline.LeadershipEnds:
		r.reigns[i].Term = cmp.Or(r.reigns[i].Term, e.Term.Value)
		reason := e.Text("reason")
		x.contact, x.process.logsEnds = e.Time-e.Length(logline.ContactAgo), true
		x.reported = leadership.Reported(x.contact, e.Time, reason == logline.EndHandover)
		proof := EvidenceOf(e, e.Msg+": "+reason)
		switch {
		case reason == logline.EndLostQuorum && x.reasons[LostQuorum].Kind == "": // Raft's own line is rate-limited
			x.reasons[LostQuorum] = Ending{LostQuorum, e.Node + lostMajority, proof}
		case reason == logline.EndShutdown:
			x.reasons[Stopped] = Ending{Stopped, e.Node + " shut down its replica", proof}
		case reason == logline.EndDeposed, reason == logline.EndHandover:
			x.reasons[Deposed] = Ending{Deposed, e.Node + " stepped down for a later term", proof}
		}
	default:
		x.noteFailedRequest(e)
	}
}

const lostMajority = " lost contact with a majority"

// noteFollower keeps the lines of other nodes about the newest reign of a group.
func (r *Reader) noteFollower(e *event.Event) {
	newest := r.newest[e.Group.Value]
	if newest == 0 {
		return
	}
	leader, x := r.reigns[newest-1].Node, r.reigns[newest-1].raft
	switch e.Msg {
	case logline.RaftTimeout, logline.RaftCandidate:
		followed := shard.NodeOf(e.Text("last-leader-id")) == leader
		// A node that is cut off repeats its candidacy more often than raftkv's leader repeats its complaint.
		if (followed || !x.native) && x.missed <= x.process.Last.Time {
			x.missed = e.Time
		}
		if e.Msg == logline.RaftCandidate {
			x.candidacies[strings.Clone(e.Node)] = EvidenceOf(e, e.Msg)
		}
		if followed {
			x.timeouts = append(x.timeouts, EvidenceOf(e, "got no heartbeat from "+leader+" within its election timeout"))
		}
	case logline.RaftHasLeader: // the candidate may be cut off alone
		if shard.NodeOf(e.Text("leader-id")) == leader {
			x.missed = 0
		}
	case logline.RaftFollows:
		x.followed[strings.Clone(e.Node)] = e.Time
		if shard.NodeOf(e.Text("leader-id")) != leader {
			return
		}
		x.missed = 0
		if i := slices.IndexFunc(x.timeouts, func(t Evidence) bool { return t.Node == e.Node }); i >= 0 {
			x.rejoined = append(x.rejoined, x.timeouts[i])
			x.timeouts = slices.Delete(x.timeouts, i, i+1)
		}
	default:
		if e.Topic != "leadership" {
			return
		}
		switch line := EvidenceOf(e, strings.TrimSuffix(e.Msg+": "+e.Text("reason"), ": ")); {
		case strings.HasPrefix(e.Msg, "let ") || e.Text("kind") == "let-lead":
			x.orders = append(x.orders, line)
		case e.Text("kind") == "leader":
			x.announced = append(x.announced, line)
		}
	}
}
