package redisserver

import (
	"slices"
	"strings"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/redis/command"
)

// This file executes steps of a turn as one transaction, when order.go has chosen that. The transaction commits a prefix of
// them. Each step is a part with its own reply, and is undone alone if it fails. Invariants:
//
//   - A step that has had no effect runs again only if no later step has had one.
//   - After UNCERTAIN from the coordinator no further step of the turn runs, because the transaction could follow it.

// mayCombine reports whether a command is cheap, and has the same reply in a workspace, which knows neither sessions nor
// the versions of its writes.
func mayCombine(cmd *command.Parsed) bool {
	namesVersion := func(arg []byte) bool {
		return command.IsOption(arg, "withversion") || command.IsOption(arg, "ifversion")
	}
	if cmd.Spec.Name == "set" && slices.ContainsFunc(cmd.Args[3:], namesVersion) {
		return false
	}
	return !strings.HasPrefix(cmd.Spec.Name, "raftkv.") && !limits.Long(*cmd)
}

func (t *transaction) mayCombine() bool {
	return !slices.ContainsFunc(t.queue, func(q *queued) bool { return !mayCombine(&q.Parsed) })
}

func (t *turn) mayCombine(step int) bool {
	if tx := t.steps[step].tx; tx != nil {
		return tx.mayCombine()
	}
	return mayCombine(&t.sequence.commands[step])
}

// sharePlain runs plain commands across groups. They need no parts, so they can be written blindly and fetched together.
func (t *turn) sharePlain(end int) {
	commands := make([]command.Parsed, 0, end-t.next)
	for i := t.next; i < end; i++ {
		if t.steps[i].usesData() {
			commands = append(commands, t.sequence.commands[i])
		}
	}
	replies, failed := t.tryAcross(t.conn.transactionOf(commands...), len(commands))
	t.sequence.plainFailed = failed
	t.setReplies(replies, len(replies) == 0)
}

// shareAcross runs steps at the coordinator.
func (t *turn) shareAcross(end int) {
	c := t.conn
	tx := &transaction{db: c.db, parts: t.partsUpTo(end)}
	for _, part := range tx.parts {
		tx.queue = append(tx.queue, part.queue...)
	}
	results, failed := t.tryAcross(tx, len(tx.parts))
	t.sequence.partsFailed = failed
	for i, part := range tx.parts[:min(len(results), len(tx.parts))] {
		if keys := part.allKeys(); results[i].Kind != kv.Error && len(keys) > 0 { // the steps count errors
			c.server.RecordReply(c.groupOf(keys[0]), part.mayWrite(), &results[i], t.start)
		}
	}
	t.setResults(results)
}

// tryAcross makes one attempt of a transaction of n steps, and returns the results of a prefix of the turn's next steps.
func (t *turn) tryAcross(tx *transaction, n int) (results []kv.Reply, failed bool) {
	tx.pipelined = true
	all := t.conn.executeAcross(tx, tx.allKeys())
	if all.Kind == kv.Error && kv.ReplyError(all.Str).Uncertain() {
		return slices.Repeat([]kv.Reply{all}, t.prefix(len(t.steps), func(int) bool { return true }).steps), true
	}
	return all.Elems[:min(len(all.Elems), n)], all.Kind == kv.Error
}

// shareInGroup runs steps in one workspace and one log entry. A step that fits the log locks no keys, as it would not there: it must
// neither wait for another client's script, nor hold up other writes after a conflict.
func (t *turn) shareInGroup(slot uint16, end int) {
	c, parts := t.conn, t.partsUpTo(end)
	runs, retries := make([]txn.Job, len(parts)), true
	var keys, last [][]byte
	full := false // a part's reply has got no credit, so it and all later ones are undone
	for i, part := range parts {
		runs[i] = func(on *txn.Workspace) (kv.Reply, error) {
			if full {
				return kv.Reply{}, errNoCredit
			}
			r, err := c.executeInWorkspace(on, part)
			size := replySize(&r)
			full = err == nil && !c.trySpare(size)
			if full {
				return kv.Reply{}, errNoCredit
			}
			t.sequence.sharedBytes += size
			return r, err
		}
		if part.fitsLog {
			retries = false
		} else if own := part.allKeys(); !slices.EqualFunc(own, last, slices.Equal) {
			keys, last = append(keys, own...), own
		}
	}
	if c.fenced != nil && c.fenceEarlierWrites(parts[0].allKeys()) != "" { // all parts have the same group
		t.setResults(nil)
		return
	}
	t.setResults(c.server.txns.WritePipeline(slot, keys, runs, retries))
}

// partsUpTo returns a transaction for each of the next steps that uses data.
func (t *turn) partsUpTo(end int) []*transaction {
	parts := make([]*transaction, 0, end-t.next)
	for i := t.next; i < end; i++ {
		if s := &t.steps[i]; s.tx != nil {
			parts = append(parts, s.tx)
		} else if s.run != nil {
			part := t.conn.transactionOf(t.sequence.commands[i])
			part.fitsLog, parts = true, append(parts, part)
		}
	}
	return parts
}

// setResults is setReplies for the results of parts. It drops the last ones if they may succeed without sharing.
func (t *turn) setResults(results []kv.Reply) {
	final := 0
	for i, end := 0, t.next; i < len(results); i++ {
		end = t.skip(end, 1)
		s, r := &t.steps[end-1], &results[i]
		err := kv.ReplyError(r.Str)
		mayRunAlone := err == routing.ErrUndelivered || err == errNoCredit || t.conn.needsCoordinator(r)
		if r.Kind != kv.Error || err.Uncertain() || s.isJob() && !mayRunAlone {
			final = i + 1
		}
		if s.tx == nil && len(r.Elems) > 0 {
			*r = r.Elems[0]
		} else if !s.mayWrite() {
			*r = makeDefinite(*r, kv.ErrNoLeader)
		}
	}
	t.setReplies(results[:final], final == 0 || final < len(results))
	t.sequence.recorded = t.sequence.shared
	t.sequence.window = max(2*final, longSegment) // sending or locking parts that will not run is wasted work
}

// storeReplies gives the next steps that use data their replies.
func (t *turn) storeReplies(replies []kv.Reply) {
	q, end := &t.sequence, t.next
	for _, r := range replies {
		end = t.skip(end, 1)
		switch s := &t.steps[end-1]; {
		case s.isJob():
			s.tx.result = r
		case s.read:
			s.run.reads, s.run.replies = append(s.run.reads, q.commands[end-1]), append(s.run.replies, r)
		default:
			s.run.proposal.Replies = append(s.run.proposal.Replies, r)
		}
	}
	q.begun = end
}

// setReplies is storeReplies for a shared transaction. If the step behind it was declined, sharing pauses for a number of steps
// that doubles with each attempt in vain.
func (t *turn) setReplies(replies []kv.Reply, declined bool) {
	t.storeReplies(replies)
	q := &t.sequence
	q.shared = q.begun
	if len(replies) > maxSegments {
		q.backoff = 0
	}
	if declined {
		q.backoff = max(2*q.backoff, 1)
		q.resume = t.skip(q.begun, q.backoff)
	}
}

// withInterruptedParts extends the coordinator's reply to the last part that was killed or has timed out, which the
// client's node would otherwise start anew. The parts that it adds have had no effect, and get errors.
func (t *transaction) withInterruptedParts(all kv.Reply) kv.Reply {
	if t.interrupted() == "" || all.Kind == kv.Error && kv.ReplyError(all.Str).Uncertain() {
		return all
	}
	results, failure := all.Elems, errGroupUnavailable.Reply()
	if n := len(results); n > 0 && routing.IsUndelivered(&results[n-1]) {
		results = results[:n-1]
	}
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
