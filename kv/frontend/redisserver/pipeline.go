package redisserver

import (
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/redis/command"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// This file lets the scripts and transactions of a pipeline share log entries. A transaction that goes into the log as
// it is joins the turn's proposal, like a plain write. Scripts and the other transactions become the turn's jobs, and
// consecutive jobs run in one workspace (txn.Runner.WritePipeline), or in one transaction across groups
// (pipeline_across.go). Invariants:
//
//   - A turn has pending jobs or pending proposals and reads, never both. So commands take effect in their order.
//   - The connection's state does not change while commands are pending, except for c.multi.
//   - Sharing is an optimization. A command that it does not suit, or whose shared attempt has definitely had no effect,
//     runs alone, after all commands before it and before all commands behind it.

// pipelinedJob is a script or transaction that waits in a turn.
type pipelinedJob struct {
	slot  uint16
	keys  [][]byte
	run   txn.Job         // in one group, or nil
	tx    *transaction    // the same job for the coordinator, or nil
	alone func() kv.Reply // executes the command without sharing, and returns the client's reply
	// finish turns the result of run, or UNCERTAIN, into the client's reply.
	finish func(kv.Reply) kv.Reply
	isExec bool // the client gets the whole reply of tx, and not that of its only command
}

// jobQueue holds the jobs of a turn that have not been answered.
type jobQueue struct {
	jobs    []pipelinedJob
	results []kv.Reply // of the first jobs, which have run
	across  bool       // they have run at the coordinator
	window  int        // the most jobs that the next entry is offered; 0: all

	failedAcross bool // a transaction across groups has failed as a whole
	gaveUp       bool // see givesUp
}

// givesUp reports whether retries end that may last until a time. Only one job of a turn waits so long in vain, because a
// pipeline may have thousands. The others get one try each.
func (q *jobQueue) givesUp(until time.Time) bool {
	if time.Now().After(until) {
		q.gaveUp = len(q.jobs) > 0
		return true
	}
	return q.gaveUp
}

// mayShareEntries reports whether scripts and transactions may wait in the turn. Tracking and MONITOR order their
// output by single commands.
func (c *conn) mayShareEntries() bool {
	return c.proxy == nil && c.tracked == nil && c.server.monitors.Load() == nil
}

// pipeline adds a script, MULTI or EXEC to the turn. It returns false if the command must take the usual path, which
// includes that it would block.
func (c *conn) pipeline(cmd command.Parsed) bool {
	if !c.mayShareEntries() {
		return false
	}
	switch cmd.Spec.Name {
	case "multi":
		c.answerInOrder(cmd, multi(c, nil))
	case "exec":
		if !c.yieldToStreamReaders(cmd) || !c.pipelineExec(cmd) {
			return false
		}
	case "eval", "evalsha":
		if c.inline || c.isAlone() || len(cmd.Keys) == 0 || !c.mayQueue(cmd.Slot) {
			return false
		}
		c.yieldToStreamReaders(cmd)
		c.pipelineScript(cmd)
	default:
		return false
	}
	c.inbox.Widen(maxTurnBytes)
	return true
}

// isAlone reports whether the current command is the only one of its turn that waits for a reply.
func (c *conn) isAlone() bool { return !c.turn.pending() && c.inbox.Len() == 0 }

// groupToShare returns the group of slot if this node can propose to it now, and nil otherwise.
func (c *conn) groupToShare(slot uint16) routing.Group {
	if route := c.node.Route(slot); route.Leader && !route.Moving && (slot < shard.Slots || c.node.Undivided()) {
		return route.Group
	}
	return nil
}

func (c *conn) answerInOrder(cmd command.Parsed, r kv.Reply) {
	c.turn.inOrder(func() { c.replyLocal(cmd, r, 0) })
}

// runAlone executes a command after all pending ones.
func (c *conn) runAlone(cmd command.Parsed, execute func() kv.Reply) {
	c.turn.settle()
	c.runLocal(cmd, execute)
}

func (c *conn) pipelineScript(cmd command.Parsed) {
	t, err := c.transactionOfScript(cmd)
	if err != "" {
		c.answerInOrder(cmd, err.Reply())
		return
	}
	finish := func(r kv.Reply) kv.Reply { return c.replyOf(t, r) }
	alone := func() kv.Reply { return finish(c.executeTransaction(t)) }
	if !t.mayWrite() {
		c.runAlone(cmd, alone)
		return
	}
	run := func(on *txn.Workspace) (kv.Reply, error) { return c.executeInWorkspace(on, t) }
	c.turn.addJob(cmd, pipelinedJob{slot: cmd.Slot, keys: cmd.Keys, run: run, tx: t, alone: alone, finish: finish})
}

// pipelineExec adds EXEC to the turn, or runs it alone. It returns false if it would block: the event loop can only add it
// to the turn's proposal.
func (c *conn) pipelineExec(cmd command.Parsed) bool {
	if c.inline && c.multi.bytes > maxTurnBytes {
		return false
	}
	db := c.db
	t, err := c.takeTransaction()
	if err != "" {
		c.answerInOrder(cmd, err.Reply())
		return true
	}
	keys := t.allKeys()
	slot, hasKeys := command.HomeOf(keys)
	shares := hasKeys && len(t.watches) == 0 && t.mayWrite()
	for _, q := range t.queue {
		shares = shares && q.isDataCommand()
		slot |= q.Slot & shard.Several // the patterns of SORT are not among the keys
	}
	var g routing.Group
	if shares {
		g = c.groupToShare(slot)
	}
	inLog := false
	if g != nil {
		_, inLog = c.fitsLog(routing.Route{Group: g, Leader: true}, t.queue)
		if inLog && c.turn.addTransaction(cmd, g, slot, keys[0], t) {
			return true
		}
	}
	if c.inline {
		c.multi, c.db = *t, db
		return false
	}
	finish := func(r kv.Reply) kv.Reply { return c.finishTransaction(t, r) }
	alone := func() kv.Reply { return finish(c.executeTransaction(t)) }
	j := pipelinedJob{slot: slot, keys: keys, alone: alone, finish: finish, isExec: true}
	if shares && c.sharesAcross() && !slices.ContainsFunc(t.queue, func(q *queued) bool { return !mayCombine(&q.Parsed) }) {
		j.tx = t
	}
	if g != nil {
		j.run = func(on *txn.Workspace) (kv.Reply, error) { return c.executeInWorkspace(on, t) }
	}
	if inLog || j.run == nil && j.tx == nil || c.isAlone() {
		c.runAlone(cmd, alone)
	} else {
		c.turn.addJob(cmd, j)
	}
	return true
}

// addTransaction adds a transaction to the turn's proposal for g. It returns false if that would block, or would not be
// cheap and safe.
func (t *turn) addTransaction(exec command.Parsed, g routing.Group, slot uint16, key []byte, tx *transaction) bool {
	c, r := t.conn, t.runFor(slot, g)
	if r == nil {
		return false
	}
	cost, fits := r.cost, len(r.reads) == 0 && len(r.proposal.Commands)+tx.bytes <= maxTurnBytes
	args := make([][][]byte, len(tx.queue))
	for i := 0; fits && i < len(args); i++ {
		q := tx.queue[i]
		if args[i], cost = q.Args, cost.With(g, q.Parsed, c.server.opts.MaxValue); !g.Serving() {
			cost = cost.WithForwardedRead(g, q.Parsed)
		}
		fits = !cost.ExceedsProposal() && tooEarly(g, q.Parsed, true) == "" && !c.server.txns.Locked(q.Parsed)
	}
	if !fits {
		if t.settled() {
			t.clear() // settle keeps a run without steps
		}
		return false
	}
	var watches []command.Watch
	if before, after := r.cost.Estimate.Usage, cost.Estimate.Usage; after != before && g.Level() >= agreed.BoundsLevel {
		watches = command.AppendNeeds(nil, key, after.Data-before.Data, after.Reply-before.Reply)
	}
	r.cost, r.proposal.Weight = cost, cost.Weight()
	at := len(r.proposal.Ends)
	r.proposal.Add(command.AppendExec(nil, watches, args))
	t.add(step{spec: exec.Spec, slot: slot, run: r, at: at, own: func() {
		reply := r.proposal.Replies[at]
		// On several slots it may be refused while later commands on one of them are executed.
		if (routing.Retryable(&reply) || c.needsCoordinator(&reply)) && (slot < shard.Slots || !t.steps[t.next].overtaken()) {
			reply = t.retry(reply, func() kv.Reply { return c.executeTransaction(tx) })
		} else {
			reply = c.asRetryable(reply)
			c.countExec(g, slot, tx.queue, &reply)
		}
		c.replyLocal(exec, c.finishTransaction(tx, reply), time.Since(t.start))
	}})
	return true
}

// addJob adds a job to the turn. It runs when its reply is due, together with the jobs behind it.
func (t *turn) addJob(cmd command.Parsed, j pipelinedJob) {
	if len(t.runs) > 0 {
		t.settle()
	}
	t.queue.jobs = append(t.queue.jobs, j)
	t.add(step{own: func() { t.conn.runLocal(cmd, t.conn.nextJobReply) }})
}

// settleJobs settles the turn if it has jobs. It never blocks the event loop, whose turns have none.
func (t *turn) settleJobs() {
	if len(t.queue.jobs) > 0 {
		t.settle()
	}
}

// nextJobReply removes the turn's first job and returns its reply.
func (c *conn) nextJobReply() kv.Reply {
	q := &c.turn.queue
	if len(q.results) == 0 {
		q.results, q.across = c.runSharedJobs(), false
	}
	if len(q.results) == 0 {
		q.results, q.across = c.runJobsAcross(), true
	}
	j := q.jobs[0]
	q.jobs = q.jobs[1:]
	if len(q.results) == 0 {
		r := j.alone()
		if q.window = 2; r.Kind == kv.Error { // while the group fails, a shared attempt would double each wait
			q.window = 1
		}
		return r
	}
	r := q.results[0]
	q.results[0], q.results = kv.Reply{}, q.results[1:]
	if q.across {
		return c.finishAcross(j, r)
	}
	if c.needsCoordinator(&r) { // it has used a key of another group, and no later job has run
		return j.alone()
	}
	return j.finish(r)
}

// runSharedJobs runs a prefix of the turn's jobs in one log entry, and returns their results. It may run none.
func (c *conn) runSharedJobs() []kv.Reply {
	q := &c.turn.queue
	slot, undivided := q.jobs[0].slot, c.node.Undivided()
	if undivided {
		slot |= shard.Several
	}
	var runs []txn.Job
	var keys [][]byte
	for i, j := range q.jobs {
		if i > 0 && i == q.window || j.run == nil || !undivided && j.slot != slot {
			break
		}
		if i == 0 || !slices.EqualFunc(j.keys, q.jobs[i-1].keys, slices.Equal) {
			keys = append(keys, j.keys...)
		}
		runs = append(runs, j.run)
	}
	if len(runs) < 2 || c.groupToShare(slot) == nil {
		return nil
	}
	results := c.server.txns.WritePipeline(slot, keys, runs)
	q.window = 2 * len(results) // locking the keys of jobs that will not run is wasted work
	return results
}
