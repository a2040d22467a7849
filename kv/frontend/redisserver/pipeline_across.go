package redisserver

import (
	"cmp"
	"slices"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/shard"
)

// In a divided cluster the jobs of a turn (pipeline.go) that are not on one slot go to the coordinator together, as the
// parts of one transaction. It commits a prefix of them, and each has its own reply and is undone alone if it fails.
// Commands on several slots are such jobs too. Invariants:
//
//   - After a definite failure the turn's jobs run one by one, as they would have without sharing.
//   - After UNCERTAIN no further job of the turn runs, because the transaction could follow it.

// firstWindowAcross is the most jobs that the first transaction of a turn is offered. Those that it has no room for are
// sent again.
const firstWindowAcross = 128

// maxPartsBytes is the size of a request to the coordinator at which it takes no further job.
const maxPartsBytes = 2 << 20

// sharesAcross reports whether jobs may share a transaction across groups.
func (c *conn) sharesAcross() bool { return !c.node.Undivided() && c.spansGroups() }

// mayQueue reports whether a job with this slot, as named by command.HomeOf, may wait in the turn.
func (c *conn) mayQueue(slot uint16) bool {
	if !c.sharesAcross() {
		return c.groupToShare(slot) != nil
	}
	route := c.node.Route(shard.First(slot))
	return !route.Moving && (route.Leader || route.Remote != nil)
}

// pipelineCommand adds a command on several slots to the turn's jobs. It returns false if the command must run alone. A
// read needs no coordinator, so it only follows other jobs.
func (c *conn) pipelineCommand(cmd command.Parsed) bool {
	worthwhile := len(c.turn.queue.jobs) > 0 || cmd.Spec.Write() && c.inbox.Len() > 0
	if !worthwhile || !c.mayShareEntries() || !c.sharesAcross() || !mayCombine(&cmd) {
		return false
	}
	alone := func() kv.Reply { return c.executeAlone(cmd) }
	c.turn.addJob(cmd, pipelinedJob{slot: cmd.Slot, keys: cmd.Keys, tx: c.transactionOf(cmd), alone: alone})
	c.inbox.Widen(maxTurnBytes)
	return true
}

// jobsToShareAcross returns the next jobs if one transaction costs less than they do one by one.
func (c *conn) jobsToShareAcross() (parts []*transaction) {
	q := &c.turn.queue
	if q.failedAcross || q.window == 1 || !c.sharesAcross() || q.jobs[0].tx == nil || !q.jobs[0].tx.mayWrite() {
		return nil
	}
	window := max(cmp.Or(q.window, firstWindowAcross), maxSegments+1)
	cost, writes := 0, 0 // the cost is in commits
	for i, j := range q.jobs {
		if i == window || j.tx == nil {
			break
		}
		if parts = append(parts, j.tx); !j.tx.mayWrite() {
			continue
		}
		switch writes = len(parts); {
		case cost > maxSegments:
		case !c.inOneGroup(j.keys):
			cost += maxSegments
		case i == 0 || j.slot >= shard.Slots || j.slot != q.jobs[i-1].slot:
			cost++
		}
	}
	if cost <= maxSegments {
		return nil
	}
	return parts[:writes]
}

// runJobsAcross runs a prefix of the turn's jobs in one transaction, and returns their results. It may run none.
func (c *conn) runJobsAcross() []kv.Reply {
	q, t := &c.turn.queue, &transaction{db: c.db, pipelined: true, parts: c.jobsToShareAcross()}
	if t.parts == nil {
		return nil
	}
	for _, part := range t.parts {
		t.queue = append(t.queue, part.queue...)
	}
	all := c.executeAcross(t, t.allKeys())
	if all.Kind == kv.Error && kv.ReplyError(all.Str).Uncertain() {
		return slices.Repeat([]kv.Reply{all}, len(q.jobs))
	}
	results := executedPrefix(all.Elems[:min(len(all.Elems), len(t.parts))])
	q.window, q.failedAcross = 2*len(results), all.Kind == kv.Error
	return results
}

// withInterruptedParts extends the coordinator's reply to the last part that was killed or has timed out, which the
// client's node would otherwise start anew. The parts that it adds have had no effect, and get errors.
func (t *transaction) withInterruptedParts(all kv.Reply) kv.Reply {
	if t.interrupted() == "" || all.Kind == kv.Error && kv.ReplyError(all.Str).Uncertain() {
		return all
	}
	results, failure := executedPrefix(all.Elems), errGroupUnavailable.Reply()
	if all.Kind == kv.Error && !routing.IsUndelivered(&all) {
		failure = all
	}
	for i, part := range t.parts {
		if err := part.interrupted(); err != "" && i >= len(results) {
			results = append(append(results, slices.Repeat([]kv.Reply{failure}, i-len(results))...), err.Reply())
		}
	}
	return kv.ArrayReply(results...)
}

// executedPrefix removes the result of a last part that is to be tried again.
func executedPrefix(results []kv.Reply) []kv.Reply {
	if n := len(results); n > 0 && routing.IsUndelivered(&results[n-1]) {
		return results[:n-1]
	}
	return results
}

// finishAcross turns a result of runJobsAcross into the client's reply.
func (c *conn) finishAcross(j pipelinedJob, r kv.Reply) kv.Reply {
	switch {
	case j.tx == nil: // it was not sent
		return r
	case r.Kind != kv.Error:
		c.server.RecordReply(c.groupOf(j.keys[0]), j.tx.mayWrite(), &r, c.turn.start)
	case !j.tx.mayWrite():
		r = makeDefinite(r, kv.ErrNoLeader)
	}
	if j.isExec {
		return j.finish(r)
	}
	return c.replyOf(j.tx, r)
}

// splitIntoParts decodes the parts of a proxied transaction, each of which begins with MULTI.
func (t *transaction) splitIntoParts() {
	begins := func(q *queued) bool { return q.Spec.Name == "multi" }
	if len(t.queue) == 0 || !begins(t.queue[0]) {
		return
	}
	for _, q := range t.queue {
		if begins(q) {
			t.parts = append(t.parts, &transaction{db: t.db})
		} else {
			last := t.parts[len(t.parts)-1]
			last.queue = append(last.queue, q)
		}
	}
	t.queue = slices.DeleteFunc(t.queue, begins)
}
