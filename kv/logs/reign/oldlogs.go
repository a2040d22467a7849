package reign

import (
	"strings"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/leadership"
	"raftkv/kv/platform/logline"
	"raftkv/shard"
)

// Releases up to 1.4 log neither the end of a leadership nor the last contact. This file has the bounds that Raft's own lines give.

// shortestSilence is how long a heartbeat or its answer is overdue when Raft gives up: the timeout of raftkv's fastest profile, less
// the longest interval between two heartbeats.
const shortestSilence = int64((250 - 100) * time.Millisecond)

// longestSilence is above twice the timeout of raftkv's slowest profile. A follower that times out has heard its leader within it.
const longestSilence = int64(10 * time.Second)

// refusal is why a leader's own process has refused its heartbeats. A greater one proves more.
type refusal int

const (
	notRefused      refusal = iota
	closedTransport         // its replica or its node has stopped
	notLeader               // it has stepped down
)

var refusals = map[string]refusal{"the transport is closed": closedTransport, "node is not the leader": notLeader}

type oldEvidence struct {
	lastLine  int64            // of the leader's process before the next election
	refused   refusal          // a heartbeat has failed because its reign had ended, which may be an earlier one
	proof     Evidence         // the last line about that
	unreached map[string]int64 // when it last failed to contact each follower
}

// noteFailedRequest takes a line of the leader.
func (x *raftEvidence) noteFailedRequest(e *event.Event) {
	if e.Msg == logline.RaftNoContact {
		x.old.unreached[strings.Clone(shard.NodeOf(e.Text("server-id")))] = e.Time
		x.old.refused = notRefused // it still leads, so the closed transport was that of a follower
	}
	if e.Msg == "failed to heartbeat to" && !x.process.logsEnds && x.reasons[Resigned].Kind == "" {
		if failure := e.Text("error"); refusals[failure] != notRefused {
			x.old.refused, x.old.proof = max(x.old.refused, refusals[failure]), EvidenceOf(e, "failed to send a heartbeat: "+failure)
		}
	}
}

// contactInOldLogs bounds the last contact by the lines about its loss.
func (x *raftEvidence) contactInOldLogs(next *Reign) leadership.Moment {
	if next == nil {
		return noEvidence
	}
	// The leader's complaint counts only together with the successor's timeout. Raft ignores the answers to the heartbeats of reads, so
	// it may step down just after a majority has returned.
	var noticed int64
	if complaint, timeout := x.reasons[LostQuorum].Proof.Time, x.timeoutOf(next.Node, 0); complaint != 0 && timeout != 0 {
		noticed = max(complaint, timeout)
	}
	for _, t := range x.timeouts {
		// A leader that has missed the follower too was still running, and may have kept a majority without it.
		silent := t.Time > x.old.lastLine && t.Time-x.old.unreached[t.Node] > longestSilence
		if t.Node == next.Node && silent && (noticed == 0 || t.Time < noticed) {
			noticed = t.Time
		}
	}
	if noticed == 0 || len(x.heard) > 0 || x.process.logsEnds || !x.native {
		return noEvidence
	}
	return leadership.Before(noticed - shortestSilence)
}
