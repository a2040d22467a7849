package redisserver

import (
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/replication/group"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// This file adds scripts, transactions and commands on several groups to a turn. A transaction that goes into the log as it is
// joins the turn's proposal, like a plain write. The others are jobs: they need a workspace, and order.go schedules them.
// Invariants:
//
//   - The connection's state does not change while commands are pending, except for c.multi.
//   - A turn on the event loop has no jobs.
//   - At the Redis port of a divided cluster a turn has either jobs or runs, so that its groups can work side by side.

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
		t, err := c.transactionOfScript(cmd)
		if err != "" {
			c.answerInOrder(cmd, err.Reply())
			break
		}
		c.addJob(cmd, cmd.Slot, t, t.mayWrite())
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

func (c *conn) answerInOrder(cmd command.Parsed, r kv.Reply) {
	c.turn.inOrder(func() { c.replyLocal(cmd, r, 0) })
}

// runAlone executes a command after all pending ones.
func (c *conn) runAlone(cmd command.Parsed, run func() kv.Reply) {
	c.turn.settle()
	c.runLocal(cmd, run)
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
	if g != nil && c.awaitAllEstimable(g, t.queue) {
		_, t.fitsLog = c.fitsLog(g, t.queue)
		t.behindJobs = t.fitsLog && c.turn.hasJobs &&
			slices.ContainsFunc(t.queue, func(q *queued) bool { return limits.DependsOnState(g, q.Parsed) })
		if t.fitsLog && c.turn.addTransaction(cmd, g, slot, keys[0], t) {
			return true
		}
	}
	if c.inline {
		c.multi, c.db = *t, db
		return false
	}
	c.addJob(cmd, slot, t, !t.fitsLog && !c.isAlone() && (g != nil || shares && c.sharesAcross() && t.mayCombine()))
	return true
}

// addTransaction adds a transaction to the turn's proposal for g. It returns false if that would block, or would not be
// cheap and safe.
func (t *turn) addTransaction(exec command.Parsed, g routing.Group, slot uint16, key []byte, tx *transaction) bool {
	c, r := t.conn, t.runFor(slot, g)
	if r == nil {
		return false
	}
	cost, fits := r.cost, !t.mustReadFirst(r) && len(r.proposal.Commands)+tx.bytes <= maxTurnBytes
	if tx.behindJobs && !t.hasJobs { // runFor has executed them, so nextProposal would not correct the estimate
		fits = false
	}
	for i := 0; fits && i < len(tx.queue); i++ {
		q := tx.queue[i]
		cost = cost.With(g, q.Parsed, c.server.opts.MaxValue)
		fits = !cost.ExceedsProposal() && tooEarly(g, q.Parsed, true) == "" && !c.server.txns.Locked(q.Parsed)
	}
	if !fits || c.transactionWouldLose(tx) || !r.trySpareFor(cost) {
		if t.settled() {
			t.clear() // settle keeps a run without steps
		}
		return false
	}
	at := len(r.proposal.Ends)
	r.proposal.Add(tx.encode(g, key, r.cost, cost))
	r.cost, r.proposal.Weight = cost, cost.Weight()
	t.add(step{spec: exec.Spec, slot: slot, run: r, at: at, tx: tx, own: func() {
		reply := r.proposal.Replies[at]
		switch refused := routing.Retryable(&reply) || c.needsCoordinator(&reply); {
		case t.next < t.sequence.shared: // the reply is final, and has been counted
		// On several slots it may be refused while later commands on one of them are executed.
		case refused && (slot < shard.Slots || !t.steps[t.next].overtaken()):
			reply = t.retry(reply, func() kv.Reply { return c.executeTransaction(tx) })
		default:
			reply = c.asRetryable(reply)
			c.countExec(g, slot, tx.queue, &reply)
		}
		c.replyLocal(exec, c.finishTransaction(tx, reply), time.Since(t.start))
	}})
	return true
}

// encode returns the log's command for a transaction without watches. before and after are the costs of its proposal without and with
// it. The state machine refuses the whole transaction unless the entry has room for the difference.
func (t *transaction) encode(g routing.Group, key []byte, before, after limits.Cost) []byte {
	args := make([][][]byte, len(t.queue))
	for i, q := range t.queue {
		args[i] = q.Args
	}
	var watches []command.Watch
	if from, to := before.Estimate.Usage, after.Estimate.Usage; to != from && g.Level() >= agreed.BoundsLevel {
		watches = command.AppendNeeds(nil, key, to.Data-from.Data, to.Reply-from.Reply)
	}
	return command.AppendExec(nil, watches, args)
}

// addJob adds the transaction of a command to the turn, which runs it when its reply is due. Unless it shares, it runs now.
func (c *conn) addJob(cmd command.Parsed, slot uint16, tx *transaction, shares bool) {
	t := &c.turn
	if !shares {
		c.runAlone(cmd, func() kv.Reply { return c.replyOf(tx, c.executeTransaction(tx)) })
		return
	}
	if len(t.runs) > 0 && !c.anyKeys() {
		t.settle()
	}
	t.hasJobs = true
	t.add(step{slot: slot, tx: tx, own: func() { c.runLocal(cmd, t.nextJobReply) }})
}

// catchUp lets a follower apply the writes of the client's jobs before an estimate of costs. Their replies may arrive earlier.
func (c *conn) catchUp(g routing.Group) {
	if g != nil && !g.Serving() {
		g.ReadIndex(c.server.ctx, group.Linearizable) //nolint:errcheck // the proposal reports a failure of the group
	}
}

// awaitEstimable waits for a prepared transaction on which the cost of a command depends. It returns false if it would block.
func (c *conn) awaitEstimable(g routing.Group, cmd command.Parsed) bool {
	locks := limits.Hidden(g, cmd)
	if locks != nil && c.inline {
		return false
	}
	locks.WaitBriefly(c.server.ctx) // locks that stay refuse the command itself
	return true
}

// awaitAllEstimable is awaitEstimable for the commands of a transaction.
func (c *conn) awaitAllEstimable(g routing.Group, queue []*queued) bool {
	for _, q := range queue {
		if limits.Hidden(g, q.Parsed) != nil { // one wait is enough: the client cannot have seen a later transaction
			return c.awaitEstimable(g, q.Parsed)
		}
	}
	return true
}

// nextJobReply returns the reply of the next step, which is a job.
func (t *turn) nextJobReply() kv.Reply {
	if t.next >= t.sequence.begun {
		t.executeNext()
	}
	tx := t.steps[t.next].tx
	defer func() { tx.result = kv.Reply{} }() // a turn may have many large replies
	return t.conn.replyOf(tx, tx.result)
}
