package livecheck

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/timing"
)

// queue is a client that uses the reliable queue pattern: LMOVE moves a job to a second list, and LREM removes it
// there. A lost reply loses no job, so every acknowledged job must be seen again. Not safe for concurrent use.
type queue struct {
	*client
	ready     *key // for its name and home; nothing judges it as a value
	busy      string
	pushed    int
	waiting   []job           // confirmed and not taken, oldest first
	uncertain map[string]bool // jobs whose push was not answered
}

// job is one whose push was confirmed.
type job struct {
	name string
	push summary.Operation // with times in µs since the load began
}

const (
	// backlog is how many jobs wait, so that a node that dies has some to lose.
	backlog = 5
	// jobInterval is the time between two jobs.
	jobInterval = 100 * time.Millisecond
)

// newQueue makes the queue of a load. home is the first node to try.
func newQueue(l *load, identity uint32, home string) *queue {
	ready := &key{load: l, redisKey: fmt.Sprintf("%s%08x:{jobs}", Prefix, identity)}
	ready.leaderAddr.Store(&home)
	return &queue{client: newClient(l.newWorker(l.traffic.options.Clients + maxNodes + 1)), ready: ready, busy: ready.redisKey + ":busy", uncertain: make(map[string]bool)}
}

// work works until the load stops.
func (q *queue) work() {
	defer q.close()
	for q.ctx.Err() == nil {
		if len(q.waiting) <= backlog {
			q.push()
		}
		if len(q.waiting) > backlog {
			q.take()
		}
		timing.Pause(q.ctx, jobInterval)
		q.waitWhileSuspended()
	}
}

// do sends a command; text is its form for display. An error reply, for example from a cluster without lists, counts as
// a definite failure.
func (q *queue) do(text string, words ...string) (kv.Reply, nodeclient.Outcome, summary.Operation) {
	o := summary.Operation{Client: q.id, Text: text, FromUS: q.load.now() / 1000}
	reply, end, where := q.send(q.ready, words...)
	o.Node, o.ToUS, o.Answer = q.load.nameOf(where), q.load.now()/1000, string(reply.Str)
	switch {
	case end == nodeclient.Done && reply.Kind == kv.Error:
		end = nodeclient.Refused
	case end == nodeclient.Done && reply.Kind != kv.Bulk:
		o.Answer = strconv.FormatInt(reply.Int, 10)
	}
	return reply, end, o
}

func (q *queue) push() {
	q.pushed++
	name := strconv.Itoa(q.pushed)
	switch _, end, o := q.do("RPUSH jobs "+name, "RPUSH", q.ready.redisKey, name); end {
	case nodeclient.Done:
		q.waiting = append(q.waiting, job{name, o})
	case nodeclient.Unknown:
		q.uncertain[name] = true
	case nodeclient.Refused:
	}
}

// take takes a job. All jobs acknowledged before it must be in the second list, moved there by commands whose replies
// were lost.
func (q *queue) take() {
	reply, end, o := q.do("LMOVE jobs busy LEFT RIGHT", "LMOVE", q.ready.redisKey, q.busy, "LEFT", "RIGHT")
	if end != nodeclient.Done {
		return
	}
	name := string(reply.Str)
	taken := 1 + slices.IndexFunc(q.waiting, func(j job) bool { return j.name == name })
	switch {
	case reply.Kind != kv.Bulk:
		taken = len(q.waiting)
	case q.uncertain[name]:
		delete(q.uncertain, name)
		q.finish(job{name, o})
	case taken == 0:
		q.reportViolation("A job was handed out twice.", fmt.Sprintf("Client %d got job %s from %s, and had done it before.", q.id, name, o.Node), o)
	}
	for _, j := range q.waiting[:taken] {
		q.finish(j)
	}
	q.waiting = slices.Delete(q.waiting, 0, taken)
}

// finish removes a job from the second list.
func (q *queue) finish(j job) {
	for maybe := false; q.ctx.Err() == nil; timing.Pause(q.ctx, jobInterval) {
		reply, end, o := q.do("LREM busy 1 "+j.name, "LREM", q.busy, "1", j.name)
		switch {
		case end != nodeclient.Done:
			maybe = maybe || end == nodeclient.Unknown
			continue
		case reply.Int == 1 || maybe:
			q.load.traffic.jobs.Add(1)
		default:
			q.load.traffic.lostJobs.Add(1)
			q.reportViolation("A job that was confirmed is lost.", fmt.Sprintf("%s confirmed job %s to client %d, and it is in neither list of the queue.", j.push.Node, j.name, q.id), j.push, o)
		}
		return
	}
}

// reportViolation reports that the last operation of proof had a wrong reply, subject to the rate limit.
func (q *queue) reportViolation(text, more string, proof ...summary.Operation) {
	now := q.load.now()
	if !q.load.mayReport(now) {
		return
	}
	begin := proof[0].FromUS
	for i := range proof {
		proof[i].FromUS -= begin
		proof[i].ToUS -= begin
	}
	proof[len(proof)-1].Wrong = true
	q.load.report(summary.Violation{Text: text, Detail: more, Proof: proof}, now)
}
