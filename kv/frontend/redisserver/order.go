package redisserver

import (
	"cmp"
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/group"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// This file schedules a turn that has jobs (pipeline.go), or several groups at the standalone port. Its steps take effect in their
// order, so it executes them as their replies become due. executeNext chooses the path, as in the table of
// docs/internals/commands.md. Invariants:
//
//   - No step begins before all earlier ones have their final replies, unless it shares their segment or transaction.
//   - Sharing a transaction is an optimization. A step whose shared attempt has definitely had no effect runs without it.
//
// While group 0 is unavailable, a pipeline cannot share a transaction across groups. The node then waits at each switch between groups,
// which is much slower. Below agreed.PipelineOrderLevel the order has one exception: while a write waits for a moving slot, later commands
// on other slots of its group may overtake it.
//
// Some commands always run by themselves: long ones, which process whole values as DUMP does (limits.Long), commands with sessions or
// versions, an EXEC after WATCH, and jobs under MONITOR or client tracking. After a definite failure the next command runs by itself, and
// then sharing is tried again, with exponential backoff.

const (
	// maxSegments is the most segments that are executed one after the other. A transaction across groups costs about as much.
	// A segment is a sequence of plain commands on one group, or of jobs on one slot.
	maxSegments = 3
	// longSegment is the number of jobs on one slot that are worth an entry of their own.
	longSegment = 16
	// firstWindow is the most parts that the first transaction across groups of a turn is offered.
	firstWindow = 128
)

// sequence is the scheduler's state of a turn. Its positions are indexes of steps.
type sequence struct {
	commands []command.Parsed // of each step but those with own; nil: the turn's runs are not scheduled here
	begun    int              // the steps before this one have been executed, or are the reads of the current segment
	shared   int              // the end of the last shared transaction, which has counted its steps as load
	recorded int              // the same for a transaction that has also recorded their replies
	window   int              // the most parts that the next transaction is offered; 0: not known
	resume   int              // the steps before this one share no transaction
	backoff  int              // the number of such steps after the last failure

	sharedBytes int64 // of the replies of the last shared transaction

	copies                   bool // readInPlace has failed
	plainFailed, partsFailed bool // such a transaction across groups has failed as a whole
	gaveUp                   bool // see givesUp
}

// givesUp reports whether retries end that may last until a time. Only one job of a turn waits so long in vain, because a
// pipeline may have thousands. The others get one try each.
func (t *turn) givesUp(until time.Time) bool {
	if time.Now().After(until) {
		t.sequence.gaveUp = t.hasJobs
		return true
	}
	return t.sequence.gaveUp
}

// beginSequence takes the commands out of the turn's runs, which get them back segment by segment.
func (t *turn) beginSequence() {
	if len(t.runs) == 0 {
		return
	}
	t.sequence.commands = make([]command.Parsed, len(t.steps))
	for i := range t.steps {
		switch s := &t.steps[i]; {
		case s.read:
			t.sequence.commands[i] = s.run.reads[s.at]
		case s.own == nil:
			t.sequence.commands[i] = s.spec.Parse(s.args(nil))
		}
	}
	for _, r := range t.runs {
		clear(r.reads)
		r.reads = r.reads[:0]
	}
}

// executeNext begins the step that is to be answered next, and as many later ones as may go with it.
func (t *turn) executeNext() {
	c, q, s := t.conn, &t.sequence, &t.steps[t.next]
	q.sharedBytes = 0
	if c.unfenced && s.mayWrite() {
		if err := c.fenceCoordinator(); err != "" {
			t.storeReplies([]kv.Reply{err.Reply()})
			return
		}
	}
	if t.next >= q.resume && !c.unfenced && c.author() == nil { // the effects of a transaction have no author
		t.share()
	}
	switch {
	case q.begun > t.next:
	case s.isJob():
		s.tx.result, q.begun = c.executeTransaction(s.tx), t.next+1
		if s.tx.result.Kind == kv.Error { // while the group fails, a shared attempt would double each wait
			q.resume = max(q.resume, t.skip(t.next, 2))
		}
	default:
		t.executeSegment()
	}
	c.takeInvalidations()
}

// share executes some of the next steps together if that costs less than their segments do.
func (t *turn) share() {
	c, q := t.conn, &t.sequence
	plain := t.prefix(len(t.steps), func(i int) bool { return t.steps[i].tx == nil && t.steps[i].slot < shard.Slots && t.mayCombine(i) })
	if plain.segments > 1 && t.readInPlace(plain.end) {
		return
	}
	slot := t.steps[t.next].slot
	if c.node.Undivided() {
		slot |= shard.Several
	}
	var inSlot, across prefix
	if window := cmp.Or(q.window, firstWindow); plain.end < len(t.steps) && plain.steps < window && t.steps[t.next].mayWrite() {
		mixes := !c.notifiesKeyEvents() // the effects of a command have other events than the command
		joins := func(i int) bool { return (mixes || t.steps[i].isJob()) && t.mayCombine(i) && t.lockedKeys(i) == nil }
		inSlot = t.prefixInSlot(slot, joins)
		if c.sharesAcross() && !q.partsFailed && inSlot.steps < longSegment {
			across = t.prefix(t.prefix(window, joins).lastWrite, joins)
		}
	}
	switch {
	case across.segments > maxSegments && across.severalSlots && across.end > plain.end:
		c.server.Stats.Paths.ShareAcross.Add(1)
		t.shareAcross(across.end)
	case inSlot.steps > 1:
		c.server.Stats.Paths.ShareInGroup.Add(1)
		t.shareInGroup(slot, inSlot.end)
	case plain.segments > maxSegments && !q.plainFailed && c.spansGroups():
		c.server.Stats.Paths.SharePlain.Add(1)
		t.sharePlain(plain.end)
	}
}

// prefix describes some of the next steps. It counts only those that use data.
type prefix struct {
	end          int // index of the step behind them
	steps        int
	lastWrite    int // number of the steps up to the last that may write
	segments     int // exact up to maxSegments
	severalSlots bool
}

// prefix returns the longest prefix of up to limit steps whose indexes are accepted.
func (t *turn) prefix(limit int, accept func(i int) bool) (p prefix) {
	var first *step // of the last segment
	for i := t.next; i < len(t.steps) && p.steps < limit; i++ {
		s := &t.steps[i]
		if !s.usesData() {
			continue
		}
		if !accept(i) {
			break
		}
		p.end, p.steps = i+1, p.steps+1
		p.severalSlots = p.severalSlots || s.slot >= shard.Slots || s.slot != t.steps[t.next].slot
		if s.mayWrite() {
			p.lastWrite = p.steps
		}
		switch {
		case p.segments > maxSegments:
		case s.isJob() && t.conn.divided(s.slot):
			p.segments, first = p.segments+1, s
			if s.mayWrite() && t.conn.spansGroups() && !t.conn.inOneGroup(s.tx.allKeys()) {
				p.segments += maxSegments - 1
			}
		case first == nil || s.run != first.run || first.read && !s.read || s.isJob() && s.slot != first.slot && !t.conn.node.Undivided():
			p.segments, first = p.segments+1, s
		}
	}
	return p
}

// prefixInSlot returns the steps that should share a workspace of one slot, or of an undivided cluster. Plain commands cost
// less in the log, so they join only if they alternate with jobs. Reads of collections need the backpressure of reads.go.
func (t *turn) prefixInSlot(slot uint16, joins func(i int) bool) prefix {
	c, limit := t.conn, cmp.Or(t.sequence.window, len(t.steps))
	if g := c.groupToShare(slot); g == nil || g.Level() < agreed.BoundsLevel || !t.hasJobs {
		return prefix{}
	}
	inSlot := func(i int) bool { return slot >= shard.Slots || t.steps[i].slot == slot }
	mixes := func(i int) bool {
		s := &t.steps[i]
		return inSlot(i) && (s.isJob() || joins(i) && (s.mayWrite() || !execute.Amplifies(s.spec)))
	}
	mixed := t.prefix(t.prefix(limit, mixes).lastWrite, mixes)
	if mixed.segments > maxSegments {
		return mixed
	}
	return t.prefix(limit, func(i int) bool { return inSlot(i) && t.steps[i].isJob() })
}

// skip returns the index behind n steps that use data, from index i on.
func (t *turn) skip(i, n int) int {
	for ; i < len(t.steps) && n > 0; i++ {
		if t.steps[i].usesData() {
			n--
		}
	}
	return i
}

// readInPlace executes the next steps, up to end, if they all read local replicas. It returns false if that has failed.
func (t *turn) readInPlace(end int) bool {
	q := &t.sequence
	if q.copies || slices.ContainsFunc(t.steps[t.next:end], func(s step) bool { return s.run != nil && !s.read }) {
		return false
	}
	t.addReads(end)
	if readAcross(t.conn.server.ctx, t); t.hasAllReads() {
		q.begun = end
		return true
	}
	for _, r := range t.runs {
		r.reads = slices.Delete(r.reads, len(r.replies), len(r.reads))
	}
	q.copies = true
	return false
}

// executeSegment executes the next steps of one group. Reads at its start run when they are answered: see reads.go.
func (t *turn) executeSegment() {
	q, r := &t.sequence, t.steps[t.next].run
	if t.steps[t.next].read {
		q.begun = t.prefix(len(t.steps), func(i int) bool { return t.steps[i].run == r && t.steps[i].read }).end
		t.addReads(q.begun)
		return
	}
	err := t.conn.server.txns.WaitForLocks(t.lockedKeys(t.next))
	if err != "" {
		t.storeReplies([]kv.Reply{err.Reply()})
		return
	}
	part, end := t.nextProposal(r)
	if len(part.Ends) == 0 {
		t.setReplies([]kv.Reply{t.conn.executeTransaction(t.steps[t.next].tx)}, false)
		return
	}
	if r.remote != nil {
		t.callProxied(r, part, t.steps[t.next:end])
		r.holdProxied(part.Replies)
	} else {
		r.group.Propose(part)
		part.Wait()
	}
	t.storeReplies(part.Replies)
}

// lockedKeys returns the keys of a plain write or cheap EXEC if a retrying script holds one of them, and nil otherwise. The check at
// parsing is not enough, because a turn may take more entries than the script has tries.
func (t *turn) lockedKeys(i int) [][]byte {
	switch s, txns := &t.steps[i], t.conn.server.txns; {
	case s.isJob():
	case s.tx != nil:
		if slices.ContainsFunc(s.tx.queue, func(q *queued) bool { return txns.Locked(q.Parsed) }) {
			return s.tx.allKeys()
		}
	case s.spec.Write() && txns.Locked(t.sequence.commands[i]):
		return t.sequence.commands[i].TouchedKeys()
	}
	return nil
}

// nextProposal returns a proposal of the next steps of a run, and the index behind them. In a turn with jobs it estimates their cost
// anew, because only now does the state have the writes of these jobs. The proposal is empty if the first step is an EXEC that no
// longer fits the log.
func (t *turn) nextProposal(r *run) (part *group.Proposal, end int) {
	part = group.NewProposal()
	part.Weight, part.Author = r.proposal.Weight, r.proposal.Author
	cost, caughtUp := limits.Cost{}, false
	severalSlots := false // such a command may run again across groups, and step.overtaken would not see a read beside it
	return part, t.prefix(len(t.steps), func(i int) bool {
		s, cmd := &t.steps[i], t.sequence.commands[i]
		severalSlots = severalSlots || s.slot >= shard.Slots
		if s.run != r || s.read && (severalSlots || limits.Long(cmd)) || i > t.next && t.lockedKeys(i) != nil {
			return false
		}
		if t.conn.unfenced && s.mayWrite() { // the segment has begun with a read
			return false
		}
		before, behindJobs := cost, s.tx != nil && s.tx.behindJobs
		if t.hasJobs && r.remote == nil {
			if !caughtUp && (behindJobs || s.tx == nil && limits.DependsOnState(r.group, cmd)) {
				t.conn.catchUp(r.group)
				caughtUp = true
			}
			if behindJobs {
				t.conn.awaitAllEstimable(r.group, s.tx.queue)
				if _, fits := t.conn.fitsLog(r.group, s.tx.queue); !fits {
					return false
				}
			}
			if s.tx == nil {
				t.conn.awaitEstimable(r.group, cmd)
				cost = cost.With(r.group, cmd, t.conn.server.opts.MaxValue)
			} else {
				for _, q := range s.tx.queue {
					cost = cost.With(r.group, q.Parsed, t.conn.server.opts.MaxValue)
				}
			}
			if i > t.next && (cost.ExceedsProposal() || !t.conn.trySpare(estimateOf(cost))) {
				return false
			}
			part.Weight = cost.Weight()
		}
		var raw []byte
		switch {
		case s.read:
			raw = resp.AppendCommand(nil, cmd.Args...)
		case behindJobs:
			raw = s.tx.encode(r.group, s.tx.allKeys()[0], before, cost)
		default:
			raw = s.raw()
		}
		if i > t.next && r.remote == nil && len(part.Commands)+len(raw) > maxTurnBytes {
			return false
		}
		part.Add(raw)
		return true
	}).end
}

// addReads gives the next steps, up to end, back to their runs. All of them that use data must be reads.
func (t *turn) addReads(end int) {
	for i := t.next; i < end; i++ {
		if r := t.steps[i].run; r != nil {
			r.reads = append(r.reads, t.sequence.commands[i])
		}
	}
}
