package redisserver

import (
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// At the standalone port commands, transactions and scripts may use keys of any groups. This file takes them to where
// they run. A command or a script is treated as a transaction of one command.
//
//	keys of one group      one log entry of that group, as for one slot (exec.go)
//	reads of several       this node, without a log entry (txn.Runner.ReadAcross)
//	all others             the coordinator, through a proxied request if it is another node (txn.Coordinator)
//
// A script that uses an undeclared key of another group ends with kv.ErrCrossSlot and no effect, and starts over here.

// spansGroups reports whether the client may use keys of several groups together.
func (c *conn) spansGroups() bool {
	return c.standalone && c.server.hasTransactions()
}

func (s *Server) hasTransactions() bool { return s.hasLevel(agreed.TransactionsLevel) }

// hasLevel reports whether the cluster has reached a feature level.
func (s *Server) hasLevel(wanted int) bool {
	if s.opts.Cluster == nil {
		return false
	}
	level, _ := s.opts.Cluster.FeatureLevel()
	return level >= wanted
}

// awaitLevel holds the first commands of a starting node until it knows the feature level, which decides the keys and
// databases that they may use. Group 0 is small, so its replay is short. It returns false if it would block.
func (c *conn) awaitLevel() bool {
	s := c.server
	for until := time.Now().Add(routing.HandoverTimeout); s.opts.Cluster != nil && time.Now().Before(until) && s.ctx.Err() == nil; {
		if level, known := s.opts.Cluster.FeatureLevel(); known || level >= agreed.TransactionsLevel {
			break
		}
		if s.opts.Cluster.LocalReplica(shard.Controller) == nil { // the node has not joined, and serves no keys yet
			return true
		}
		if c.inline {
			return false
		}
		timing.Pause(s.ctx, routing.PollInterval)
	}
	s.levelAwaited.Store(true)
	return true
}

// anyKeys reports whether the client may use any keys together, and all databases.
func (c *conn) anyKeys() bool { return c.node.Undivided() || c.spansGroups() }

// errCrossSlotUpgrade is kv.ErrCrossSlot at the standalone port, whose clients do not expect it.
const errCrossSlotUpgrade = kv.ErrCrossSlot + ". Keys of several groups need feature level 8: end the upgrade " +
	"(raftkv upgrade --finish), or give them a common {tag}"

// checkSlots refuses keys of several slots, as named by command.HomeOf, unless the client may use them together.
func (c *conn) checkSlots(slot uint16) kv.ReplyError {
	switch {
	case slot < shard.Slots || c.anyKeys():
		return ""
	case c.standalone && c.proxy == nil:
		return errCrossSlotUpgrade
	}
	return kv.ErrCrossSlot
}

// divided reports whether keys with this slot, as named by command.HomeOf, may be in several groups.
func (c *conn) divided(slot uint16) bool { return slot >= shard.Slots && !c.node.Undivided() }

func (c *conn) groupOf(key []byte) uint32 { return c.server.opts.Cluster.Owner(shard.Slot(key)) }

// inOneGroup reports whether the shard map gives all keys to the same group.
func (c *conn) inOneGroup(keys [][]byte) bool {
	return len(keys) > 0 && !slices.ContainsFunc(keys, func(key []byte) bool { return c.groupOf(key) != c.groupOf(keys[0]) })
}

// needsCoordinator reports whether an attempt in one group has had no effect, and executeAcross may succeed.
func (c *conn) needsCoordinator(r *kv.Reply) bool {
	if r.Kind != kv.Error || c.proxy != nil || !c.spansGroups() {
		return false
	}
	err := kv.ReplyError(r.Str)
	return err.Code() == kv.ErrCrossSlot.Code() || err == txn.ErrTooManyConflicts && !c.node.Undivided()
}

// asRetryable replaces the CROSSSLOT of a command that cannot run again, because a later one of its pipeline has run.
func (c *conn) asRetryable(r kv.Reply) kv.Reply {
	if c.needsCoordinator(&r) && kv.ReplyError(r.Str).Code() == kv.ErrCrossSlot.Code() {
		return errGroupUnavailable.Reply()
	}
	return r
}

// dispatchAcross executes a data command whose keys are in several slots of a divided cluster. Other commands of the
// pipeline must not pass it, so it runs alone or as one of the turn's jobs. It returns false if it would block.
func (c *conn) dispatchAcross(cmd command.Parsed) bool {
	if c.inline {
		return false
	}
	// A read needs no coordinator, so it only follows other jobs.
	if (c.turn.hasJobs || cmd.Spec.Write() && !c.isAlone()) && c.mayShareEntries() && c.sharesAcross() && mayCombine(&cmd) {
		c.addJob(cmd, cmd.Slot, c.transactionOf(cmd), true)
		c.inbox.Widen(maxTurnBytes)
	} else {
		c.runAlone(cmd, func() kv.Reply { return c.executeAlone(cmd) })
	}
	return true
}

// executeAlone executes a data command on keys of any groups.
func (c *conn) executeAlone(cmd command.Parsed) kv.Reply {
	t := c.transactionOf(cmd)
	if cmd.Inner == nil {
		return c.replyOf(t, c.executeTransaction(t))
	}
	if err := c.fenceCoordinator(); err != "" {
		return err.Reply()
	}
	c.noteWrite(true)
	// The group of a session answers a repetition, and refuses a new command on other slots.
	askSession := func() kv.Reply {
		return c.localOrProxied(cmd.Slot, cmd.Args, func() kv.Reply {
			return c.router.UntilServed(cmd.Slot, func(g routing.Group) kv.Reply {
				return routing.Write(g, cmd.Slot, c.withSessionOwner(g, cmd, resp.AppendCommand(nil, cmd.Args...)))
			})
		})
	}
	if r := askSession(); !c.needsCoordinator(&r) {
		return r
	}
	all := c.executeAcross(t, cmd.TouchedKeys())
	if all.Kind == kv.Error && kv.ReplyError(all.Str) == fsm.ErrSessionUsed {
		return askSession()
	}
	return c.replyOf(t, all)
}

// isOnceAcross reports whether a client's RAFTKV.ONCE has keys outside the slot of its session, and needs a transaction.
func (c *conn) isOnceAcross(cmd command.Parsed) bool {
	return cmd.Inner != nil && cmd.Inner.Slot != cmd.Slot && c.proxy == nil && !c.node.Undivided() && c.spansGroups()
}

// transactionOf returns a transaction of commands that the client did not enclose in MULTI.
func (c *conn) transactionOf(commands ...command.Parsed) *transaction {
	t, all := &transaction{db: c.db, queue: make([]*queued, len(commands))}, make([]queued, len(commands))
	for i, cmd := range commands {
		all[i], t.queue[i] = queued{Parsed: cmd, db: c.db}, &all[i]
	}
	return t
}

// replyOf returns the reply to EXEC, or to the first command of a transaction from transactionOf.
func (c *conn) replyOf(t *transaction, all kv.Reply) kv.Reply {
	if t.active {
		return c.finishTransaction(t, all)
	}
	c.server.showCalls(t, &all)
	if all.Kind != kv.Array || len(all.Elems) == 0 {
		if t.script != nil {
			c.server.noteRefusal(t.script.script.SHA, &all)
		}
		return withoutExecAbort(all)
	}
	if t.script != nil { // the caller counts other commands
		c.countTransaction(t, &all)
	}
	c.publishAll(t.queue[0].published)
	return all.Elems[0]
}

func withoutExecAbort(r kv.Reply) kv.Reply {
	if n := len(execAborted); r.Kind == kv.Error && len(r.Str) > n && kv.ReplyError(r.Str[:n]) == execAborted {
		r.Str = r.Str[n:]
	}
	return r
}

// executeAcross is executeTransaction for keys of any groups. keys are those that it is known to use.
func (c *conn) executeAcross(t *transaction, keys [][]byte) kv.Reply {
	if c.proxy != nil { // the sender decides where it runs
		return kv.ErrCrossSlot.Reply()
	}
	if r := c.checkMissing(t); r.Kind != kv.Array {
		return r
	}
	start, writes := time.Now(), t.mayWrite()
	r, deliver := txn.ErrTooManyConflicts.Reply(), c.untilDelivered
	if t.pipelined {
		deliver = func(try func() kv.Reply) kv.Reply { return try() }
	}
	if !writes {
		read := c.server.txns.ReadAcross
		if t.readsOnlyValues() {
			read = c.server.txns.ReadValuesAcross
		}
		r = deliver(func() kv.Reply { return read(keys, c.jobOf(t, false)) })
	}
	if r.Kind == kv.Error && kv.ReplyError(r.Str) == txn.ErrTooManyConflicts {
		used := keys
		if slices.ContainsFunc(t.queue, mayUseOtherKeys) {
			used = nil
		}
		if err := c.fenceEarlierWrites(used); err != "" {
			return err.Reply()
		}
		r = deliver(func() kv.Reply { return c.coordinate(t, keys) })
	}
	if !writes {
		r = makeDefinite(r, kv.ErrNoLeader)
	}
	if r.Kind != kv.Error && len(keys) > 0 && !t.pipelined { // the caller counts errors, and the steps of a turn
		c.server.RecordReply(c.groupOf(keys[0]), writes, &r, start)
	}
	return r
}

// mayUseOtherKeys reports whether a command may use keys that it does not name.
func mayUseOtherKeys(q *queued) bool { return q.Spec.Scripts() || len(q.Spec.Patterns(q.Args)) > 0 }

// readsOnlyValues reports whether the transaction qualifies for txn.Runner.ReadValuesAcross.
func (t *transaction) readsOnlyValues() bool {
	return len(t.watches) == 0 && len(t.queue) == 1 && (t.queue[0].Spec.Name == "mget" || t.queue[0].Spec.Name == "exists")
}

// errGroupUnavailable is the client's error after untilDelivered has given up.
const errGroupUnavailable kv.ReplyError = "CLUSTERDOWN group 0 or the group of one of the keys has no leader now, or a slot is moving;" +
	" nothing was done, try again"

// untilDelivered retries routing.ErrUndelivered for up to routing.HandoverTimeout.
func (c *conn) untilDelivered(try func() kv.Reply) kv.Reply {
	for until := time.Now().Add(routing.HandoverTimeout); ; timing.Pause(c.server.ctx, routing.PollInterval) {
		if !c.server.hasTransactions() {
			return errCrossSlotUpgrade.Reply()
		}
		r := try()
		if !routing.IsUndelivered(&r) {
			return r
		}
		if c.turn.givesUp(until) || c.server.ctx.Err() != nil {
			return errGroupUnavailable.Reply()
		}
	}
}

// jobOf returns the job that runs a transaction's data commands in a workspace. For oneGroup see txn.Workspace.MarkOneGroup.
func (c *conn) jobOf(t *transaction, oneGroup bool) txn.Job {
	queue := t.dataCommands()
	if t.flush != nil {
		return func(on *txn.Workspace) (kv.Reply, error) {
			r, err := on.Flush(queue[0].Args[0], *t.flush)
			return kv.ArrayReply(r), err
		}
	}
	if t.pipelined {
		commands := make([]command.Parsed, len(queue))
		for i, q := range queue {
			commands[i] = q.Parsed
		}
		return func(on *txn.Workspace) (kv.Reply, error) { return on.ExecutePipeline(commands) }
	}
	worker, writes := !slices.ContainsFunc(queue, mayAddData), t.mayWrite()
	return func(on *txn.Workspace) (kv.Reply, error) {
		if len(queue) != 1 || !queue[0].Spec.Scripts() { // as in one group, watchers see only the outcome of a script
			on.LogCommands()
		}
		if oneGroup && t.interrupted() == "" {
			on.MarkOneGroup()
		}
		if !writes {
			on.MarkReadOnly()
		}
		if worker { // a group sees only the push of LMOVE or the SET of RENAME, and would refuse it at full memory
			on.MarkWorker()
		}
		if err := on.FetchWatched(t.watches); err != nil {
			return kv.Reply{}, err
		}
		return c.executeInWorkspace(on, t)
	}
}

// mayAddData reports whether a group would refuse the command at full memory, or needs to see its effects to decide that.
func mayAddData(q *queued) bool {
	cmd := q.Unwrap()
	return !cmd.Spec.Moves() && (cmd.Spec.Scripts() || cmd.Spec.Meant(cmd.Args).DenyOOM())
}

func (c *conn) isCoordinator() bool {
	g := c.server.opts.Cluster.LocalReplica(shard.Controller)
	return g != nil && g.Serving()
}

// coordinate makes one attempt to run a transaction at the coordinator.
func (c *conn) coordinate(t *transaction, keys [][]byte) kv.Reply {
	if t.abandoned != nil && t.abandoned() {
		return kv.Reply{Kind: kv.NilArray}
	}
	if c.isCoordinator() {
		return c.coordinateHere(t, keys, func() bool { return t.abandoned == nil || !t.abandoned() })
	}
	if err := t.interrupted(); err != "" { // the other node would start it anew
		return err.Reply()
	}
	r := c.execRemote(c.server.opts.Cluster.Remote(shard.Controller), t)
	if r.Kind == kv.Error && kv.ReplyError(r.Str).Uncertain() {
		c.unfenced = true
	}
	return r
}

// coordinateHere runs a transaction at this node's coordinator. For parts the reply is an array of their replies.
func (c *conn) coordinateHere(t *transaction, keys [][]byte, valid func() bool) kv.Reply {
	r := txn.Request{Keys: keys, Blind: t.isBlind(), Valid: valid, Tag: c.tagOf(t)}
	if t.parts == nil {
		r.Jobs = []txn.Job{c.jobOf(t, false)}
	}
	for _, part := range t.parts {
		r.Jobs = append(r.Jobs, c.jobOf(part, c.inOneGroup(part.allKeys())))
	}
	return t.coordinatedReply(c.server.coordinator.WritePipeline(r))
}

// coordinatedReply turns the result of txn.Coordinator.WritePipeline into that of coordinateHere.
func (t *transaction) coordinatedReply(all kv.Reply) kv.Reply {
	switch {
	case t.parts != nil:
		return t.withInterruptedParts(all)
	case all.Kind == kv.Error:
		return all
	}
	return all.Elems[0]
}

// isBlind reports whether the transaction has only blind writes: see txn.IsBlind.
func (t *transaction) isBlind() bool {
	return len(t.watches) == 0 && !slices.ContainsFunc(t.dataCommands(), func(q *queued) bool { return !txn.IsBlind(q.Parsed) })
}

// askByGroup calls ask with the indexes of the keys of each group, and a slot of that group. If ask fails with
// kv.ErrCrossSlot because a slot has moved, it is called for each slot instead. askByGroup returns the first reply that is
// no array, or else an array.
func (c *conn) askByGroup(keys [][]byte, ask func(slot uint16, indexes []int) kv.Reply) kv.Reply {
	all := make([]int, len(keys))
	for i := range all {
		all[i] = i
	}
	slotOf := func(i int) uint16 { return shard.Slot(keys[i]) }
	for _, inGroup := range groupBy(all, func(i int) uint32 { return c.groupOf(keys[i]) }) {
		r := ask(slotOf(inGroup[0]), inGroup)
		if c.needsCoordinator(&r) {
			for _, inSlot := range groupBy(inGroup, slotOf) {
				if r = ask(slotOf(inSlot[0]), inSlot); r.Kind != kv.Array {
					break
				}
			}
		}
		if r.Kind != kv.Array {
			return r
		}
	}
	return kv.ArrayReply()
}

// groupBy partitions indexes by their classes, in the order of first occurrence.
func groupBy[Class comparable](indexes []int, classOf func(int) Class) (parts [][]int) {
	positions := make(map[Class]int)
	for _, i := range indexes {
		class := classOf(i)
		if _, seen := positions[class]; !seen {
			positions[class], parts = len(parts), append(parts, nil)
		}
		parts[positions[class]] = append(parts[positions[class]], i)
	}
	return parts
}

// checkMissing is stillMissing for keys of any groups: each is checked by the node that has answered its WATCH. The reply
// is an array if no key has existed since.
func (c *conn) checkMissing(t *transaction) kv.Reply {
	keys := make([][]byte, len(t.missing))
	for i, m := range t.missing {
		keys[i] = m.Key
	}
	return c.askByGroup(keys, func(slot uint16, indexes []int) kv.Reply {
		part := new(transaction)
		for _, i := range indexes { // a missing key has the mark 0
			part.watches, part.missing = append(part.watches, command.Watch{Key: keys[i]}), append(part.missing, t.missing[i])
		}
		return c.executeInGroup(part, slot, part.allKeys())
	})
}

// marksAcross is marks for keys of several slots. WATCH need not read them at one moment.
func (c *conn) marksAcross(args [][]byte) kv.Reply {
	keys := args[1:]
	if c.proxy != nil { // the sender has divided the keys
		return c.marksInGroup(shard.Slot(keys[0]), args)
	}
	out := kv.Reply{Kind: kv.Array, Elems: make([]kv.Reply, len(keys))}
	r := c.askByGroup(keys, func(slot uint16, indexes []int) kv.Reply {
		part := [][]byte{args[0]}
		for _, i := range indexes {
			part = append(part, keys[i])
		}
		marks := c.marksInGroup(slot, part)
		if marks.Kind == kv.Array && len(marks.Elems) != len(indexes) {
			return kv.ErrorReply("ERR another node's reply to WATCH does not match the number of keys")
		}
		for n, mark := range marks.Elems {
			out.Elems[indexes[n]] = mark
		}
		return marks
	})
	if r.Kind != kv.Array {
		return r
	}
	return out
}

// Coordinator returns this node's coordinator of transactions across groups.
func (s *Server) Coordinator() *txn.Coordinator { return s.coordinator }
