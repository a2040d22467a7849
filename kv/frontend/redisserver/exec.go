package redisserver

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/script"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// This file executes EXEC; transaction.go queues the commands and serves WATCH.
//
// A transaction's data commands take effect atomically, in at most one log entry. WATCH is optimistic concurrency
// control: the entry carries the mod revisions of the watched keys, and every replica validates them when it applies
// the entry (kv/replication/fsm/optimistic_validation.go). Transactions with scripts or expensive commands first run in
// a workspace (package txn), and their effects are validated in the same way.
//
// Commands that the connection answers itself, such as PUBLISH, run after the data commands, and only if those were
// executed.

// execAborted precedes the reason why a transaction was not executed.
const execAborted kv.ReplyError = "EXECABORT Transaction discarded because of: "

// exec serves EXEC.
func exec(c *conn, _ [][]byte) kv.Reply {
	t, err := c.takeTransaction()
	if err != "" {
		return err.Reply()
	}
	return c.finishTransaction(t, c.executeTransaction(t))
}

// takeTransaction ends the connection's transaction, and returns it or the reason why EXEC refuses it.
func (c *conn) takeTransaction() (*transaction, kv.ReplyError) {
	if !c.multi.active {
		return nil, "ERR EXEC without MULTI"
	}
	t := c.multi
	c.multi, c.db = transaction{}, t.db
	if t.broken {
		return nil, "EXECABORT Transaction discarded because of previous errors."
	}
	if err := t.checkGuarded(); err != "" {
		return nil, err
	}
	for _, q := range t.queue { // the user may have lost rights since
		if err := c.denied(q.Parsed); err != "" {
			return nil, execAborted + err
		}
	}
	if slices.ContainsFunc(t.queue, func(q *queued) bool { return q.db > 0 }) && !c.anyKeys() {
		return nil, "EXECABORT Transaction discarded because of: the cluster was split into several groups, and now has only database 0"
	}
	return &t, ""
}

// finishTransaction takes the result of a transaction's data commands, runs its other commands, and returns the reply
// to EXEC.
func (c *conn) finishTransaction(t *transaction, all kv.Reply) kv.Reply {
	c.server.showCalls(t, &all)
	if all.Kind != kv.Array {
		return all
	}
	if len(all.Elems) != len(t.dataCommands()) {
		err := fmt.Errorf("internal error: got %d replies for a transaction of %d commands", len(all.Elems), len(t.dataCommands()))
		return kv.Uncertain(err).Reply()
	}
	c.countTransaction(t, &all)
	replies := all.Elems
	out := kv.Reply{Kind: kv.Array, Elems: make([]kv.Reply, 0, len(t.queue))}
	made := limits.NewReplyMemory() // for the commands that the connection answers itself
	for _, q := range t.queue {
		if !q.isDataCommand() {
			r := kv.ErrorReply("ERR the replies of the transaction take too much memory; this command was not executed")
			if q.failure != "" {
				r = q.failure.Reply()
			} else if made.Bytes <= limits.MaxReplyMemory {
				r = c.answer(q.Spec, q.Args)
				made.Add(&r)
				c.countCommand(q.Parsed, &r)
			}
			out.Elems = append(out.Elems, r)
			continue
		}
		c.publishAll(q.published)
		out.Elems = append(out.Elems, replies[0])
		replies = replies[1:]
	}
	c.countQueued(t.queue, out.Elems)
	return out
}

// isDataCommand reports whether the slot's group executes the command, rather than the connection.
func (q *queued) isDataCommand() bool {
	return q.failure == "" && (q.Spec.OnStore || q.Spec.Name == command.Once || q.Spec.Scripts())
}

// allKeys returns all keys that the transaction names, including the watched ones.
func (t *transaction) allKeys() (keys [][]byte) {
	if len(t.watches) == 0 && len(t.queue) == 1 {
		return slices.Clip(t.queue[0].Keys)
	}
	for _, w := range t.watches {
		keys = append(keys, w.Key)
	}
	for _, q := range t.queue {
		keys = append(keys, q.Keys...)
	}
	return keys
}

// routeTransaction is executeTransaction once there is credit (memory_replies.go).
func (c *conn) routeTransaction(t *transaction) kv.Reply {
	keys := t.allKeys()
	slot, any := command.HomeOf(keys)
	if !any {
		r, wants := c.executeWithoutKeys(t)
		if wants == nil {
			return r
		}
		slot, keys = wants.slot, wants.keys
	}
	if err := c.checkSlots(slot); err != "" {
		return err.Reply()
	}
	if c.divided(slot) {
		if !c.spansGroups() || !c.inOneGroup(keys) {
			return c.executeAcross(t, keys)
		}
		slot = shard.First(slot)
	}
	r := c.executeInGroup(t, slot, keys)
	if c.needsCoordinator(&r) {
		return c.executeAcross(t, keys)
	}
	return r
}

// executeInGroup is executeTransaction in the group of slot. It fails with kv.ErrCrossSlot if a key is in another one.
func (c *conn) executeInGroup(t *transaction, slot uint16, keys [][]byte) kv.Reply {
	if t.mayWrite() {
		if err := c.fenceEarlierWrites(keys); err != "" {
			return err.Reply()
		}
	}
	r := c.localOrRemote(slot, func() kv.Reply { return c.executeLocal(t, slot, keys) },
		func(to routing.RemoteGroup) kv.Reply { return c.execRemote(to, t) })
	if !t.mayWrite() { // it may have shared an entry with writes
		r = makeDefinite(r, kv.ErrNoLeader)
	}
	return r
}

func (t *transaction) mayWrite() bool {
	if t.script != nil {
		return !t.script.readOnly
	}
	return slices.ContainsFunc(t.queue, func(q *queued) bool { return mayWrite(q.Spec) })
}

// interrupted returns the error of a command that must not run again, or "".
func (t *transaction) interrupted() kv.ReplyError {
	for _, q := range t.queue {
		if q.interrupted != "" {
			return q.interrupted
		}
	}
	return ""
}

// dataCommands returns the queued commands that a group executes. The caller must not modify the slice.
func (t *transaction) dataCommands() []*queued {
	isLocal := func(q *queued) bool { return !q.isDataCommand() }
	if !slices.ContainsFunc(t.queue, isLocal) {
		return t.queue
	}
	return slices.DeleteFunc(slices.Clone(t.queue), isLocal)
}

// executeLocal runs the transaction through this node's replica. One that only reads needs no entry, unless it keeps
// conflicting.
func (c *conn) executeLocal(t *transaction, slot uint16, keys [][]byte) kv.Reply {
	if len(t.missing) > 0 {
		if r := c.stillMissing(slot, t.missing); r.Kind != kv.Simple {
			return r
		}
	}
	job := func(on *txn.Workspace) (kv.Reply, error) { return c.executeInWorkspace(on, t) }
	if !t.mayWrite() {
		if replica := c.replica(c.router.Resolve(slot), slot); replica != nil {
			return c.server.txns.Read(replica, slot, job)
		}
		r := c.router.UntilServed(slot, func(g routing.Group) kv.Reply { return c.server.txns.Read(g, slot, job) })
		if r.Kind != kv.Error || kv.ReplyError(r.Str) != txn.ErrTooManyConflicts {
			return r
		}
	}
	queue, route := t.dataCommands(), c.router.Resolve(slot)
	if !route.Leader {
		return c.router.Redirect(route, slot).Reply()
	}
	if t.behindJobs {
		c.catchUp(route.Group)
	}
	c.awaitAllEstimable(route.Group, queue)
	cost, inLog := c.fitsLog(route.Group, queue)
	if !inLog {
		r := c.server.txns.Write(slot, keys, c.fenceJob(slot, job))
		c.answered = time.Now()
		return r
	}
	watches, args := t.watches, make([][][]byte, len(queue))
	for i, q := range queue {
		args[i] = q.Args
	}
	// The state machine refuses the whole transaction unless the entry has room for it.
	if need := cost.Estimate.Usage; need != (execute.Usage{}) && route.Group.Level() >= agreed.BoundsLevel {
		watches = command.AppendNeeds(slices.Clip(watches), keys[0], need.Data, need.Reply)
	}
	if err := limits.CheckLoggedArgs(route.Group.Level(), watches, args); err != "" {
		return err.Reply()
	}
	return c.proposeTransaction(t, slot, keys, command.AppendExec(nil, watches, args), cost.Weight())
}

// fitsLog is txn.Runner.FitsLog for queued data commands.
func (c *conn) fitsLog(g routing.Group, queue []*queued) (limits.Cost, bool) {
	commands := slices.Grow(make([]command.Parsed, 0, 4), len(queue)) // few stay on the stack
	for _, q := range queue {
		commands = append(commands, q.Parsed)
	}
	return c.server.txns.FitsLog(g, commands)
}

// proposeTransaction proposes the encoded transaction and waits for its reply.
func (c *conn) proposeTransaction(t *transaction, slot uint16, keys [][]byte, raw []byte, weight int64) kv.Reply {
	onData := t.dataCommands()
	if err := c.server.txns.WaitForLocks(keys); err != "" {
		return err.Reply()
	}
	return c.router.UntilServed(slot, func(g routing.Group) kv.Reply {
		if t.abandoned != nil {
			if t.abandoned() {
				return kv.Reply{Kind: kv.NilArray}
			}
			g = routing.WithFence(g, func() bool { return !t.abandoned() }) // the proposal may wait in a queue
		}
		for _, q := range onData { // some may have been queued as reads while another node led
			if err := tooEarly(g, q.Parsed, true); err != "" {
				return (execAborted + err).Reply()
			}
		}
		r := routing.Propose(g, c.author(), weight, raw) // versions differ between groups: a watched slot that moved aborts
		if home, _ := command.HomeOf(keys); r.Kind == kv.Error && kv.ReplyError(r.Str) == kv.ErrUnserved && c.divided(home) {
			return kv.ErrCrossSlot.Reply() // another slot than the first may have moved
		}
		c.countExec(g, slot, onData, &r)
		return r
	})
}

// countExec records the reply to a proposed transaction, and each executed command in the slot statistics.
func (c *conn) countExec(g routing.Group, slot uint16, commands []*queued, r *kv.Reply) {
	if r.Kind != kv.Error { // EXEC itself counts errors
		c.server.RecordReply(g.ID(), true, r, c.turn.start)
	}
	if r.Kind != kv.Array || len(r.Elems) != len(commands) {
		return
	}
	var raw []byte
	for i, q := range commands {
		if !q.Spec.Write() {
			routing.CountRead(g, slot, &r.Elems[i])
			continue
		}
		raw = resp.AppendCommand(raw[:0], q.Args...)
		routing.CountWrite(g, slot, len(raw), &r.Elems[i])
	}
}

// errLongTransaction aborts a transaction that runs too long in a workspace.
var errLongTransaction = kv.ReplyError(fmt.Sprintf("ERR the transaction ran for longer than %g seconds and was ended; nothing of it was done", script.MaxTime.Seconds()))

// executeWithoutKeys runs a transaction that declares no keys. If it uses a key after all, it has had no effect, and
// the caller must run it again on the returned slot.
func (c *conn) executeWithoutKeys(t *transaction) (r kv.Reply, _ *undeclaredKeysError) {
	var err error
	timing.RunLong(c.server.opts.Hurry, func() { r, err = c.executeInWorkspace(nil, t) })
	if wants, ok := errors.AsType[undeclaredKeysError](err); ok {
		return r, &wants
	}
	if err != nil {
		r = routing.ErrorOf(err).Reply()
	}
	return r, nil
}

// executeInWorkspace runs the commands of a transaction in a workspace. It returns a nil array if a watched key has
// changed.
func (c *conn) executeInWorkspace(on *txn.Workspace, t *transaction) (kv.Reply, error) {
	commands := t.dataCommands()
	if slices.ContainsFunc(commands, func(q *queued) bool { return q.interrupted == errLongTransaction }) {
		on.MarkInterrupted()
		return kv.Reply{}, errLongTransaction
	}
	for _, w := range t.watches {
		if same, err := on.Unchanged(w); err != nil || !same {
			return kv.Reply{Kind: kv.NilArray}, err
		}
	}
	out, start := kv.Reply{Kind: kv.Array}, time.Now()
	replies, most := limits.NewReplyMemory(), limits.MaxReplyMemory
	yield := c.turn.worker.Yield
	if on != nil {
		most, yield = min(most, int(on.Limits().Reply)), on.Yield
	}
	for _, q := range commands {
		if t.script == nil || on.SpansGroups() { // the watchdog makes long scripts yield, and a batch of short ones holds its keys
			yield()
		}
		if time.Since(start) > script.MaxTime+time.Duration(on.UsedKeys())*script.TimePerKey {
			q.interrupted = errLongTransaction
			on.MarkInterrupted()
			return kv.Reply{}, errLongTransaction
		}
		if err := on.CheckDeadline(); err != nil {
			return kv.Reply{}, err
		}
		r, err := c.executeQueued(on, q, t.script, len(commands) == 1)
		if err != nil {
			return kv.Reply{}, err
		}
		if t.script == nil || on.SpansGroups() { // a script's own limit on memory bounds its reply
			replies.Add(&r)
		}
		if replies.Bytes > most {
			return kv.Reply{}, limits.ErrLargeReplies(most)
		}
		out.Elems = append(out.Elems, r)
	}
	if t.mayAwaitCredit && !c.tryCredit(replySize(&out)) {
		t.lackedCredit = replySize(&out)
		return kv.Reply{}, errNoCredit
	}
	return out, nil
}

// executeQueued runs one command of a transaction. The command's own error becomes its reply and does not roll back the
// others. A returned error aborts the whole transaction. alone says that there is no other command. call is nil
// unless the command is a script that has been parsed.
func (c *conn) executeQueued(on *txn.Workspace, q *queued, call *scriptCall, alone bool) (kv.Reply, error) {
	switch {
	case alone && on.SpansGroups() && q.Spec.Name == "flushall":
		return on.FlushAll(q.Args)
	case alone && on.SpansGroups() && q.Inner != nil:
		return on.ExecuteOnce(q.Spec.Parse(c.withUser(q.Args)))
	case txn.IsKeyspaceCommand(q.Spec):
		return onAllKeys(on, q.db, q.Spec, q.Args)
	case !q.Spec.Scripts():
		return on.Execute(q.Parsed)
	case call == nil:
		var bad kv.ReplyError
		call, bad = c.scriptCall(q.db, q.Parsed)
		if bad != "" {
			return bad.Reply(), nil
		}
	}
	call.queued = q
	r, failed, err := on.Attempt(call.run)
	if on != nil && !failed && (call.usesReserve || alone && err == nil && call.role == worker) { // this node has admitted other commands
		on.MarkWorker()
	}
	if on != nil && alone && call.script.Flags.AllowOOM {
		on.MarkEssential()
	}
	if failed {
		q.published = nil
		c.server.noteRefusal(call.script.SHA, &r)
	}
	return r, err
}
