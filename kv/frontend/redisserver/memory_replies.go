package redisserver

import (
	"context"
	"slices"
	"strings"

	"raftkv/kv"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// A reply has credit from before it is computed until it has been sent. How its size becomes known depends on the command:
//
//	a read of a local replica   is tried with a small limit, which it checks before it allocates; beyond that it runs in build
//	a write through the log     has an estimate (limits.Cost)
//	a write in a workspace      is undone if its reply gets no credit, and runs again with it (executeTransaction)
//	a proxied read              gets it from the leader (memory_proxy.go)
//	any other read              is dropped if its reply gets no credit, and runs again (readWithCredit)
//
// Invariants:
//
//   - A command waits for credit only while it has had no effect, so errNoCredit is definite.
//   - The reply of a write is never dropped. If it is larger than its credit, it is counted all the same. A client that is owed such a
//     reply is not closed early.
//   - Nothing is popped for a client that has left during a wait.

const errNoCredit kv.ReplyError = "BUSY other clients hold the memory for replies (flag --client-memory); nothing was done, try again"

const (
	// maxEstimate bounds the credit for an estimate, which for streams and ranges may be far too high.
	maxEstimate = group.MaxEntryWeight
	// bytesPerKey is about the memory of a key and a short value in a workspace, or in a listing.
	bytesPerKey = 256
)

func (c *conn) replyKind() budget.Kind {
	if c.proxy != nil {
		return budget.Forwarded
	}
	return budget.Replies
}

func replySize(r *kv.Reply) int64 {
	if len(r.Elems) == 0 { // this much is inlined
		return int64(len(r.Str))
	}
	return int64(execute.ReplySize(r))
}

func estimateOf(cost limits.Cost) int64 {
	return min(cost.Estimate.Reply+int64(cost.ForwardedReplyBytes), maxEstimate)
}

// pendingReplies returns the memory of the replies that have been computed or proposed, and are not in the output yet.
func (c *conn) pendingReplies() (bytes int64) {
	for _, r := range c.turn.runs {
		bytes += r.batch.replyBytes + estimateOf(r.cost)
	}
	if c.proxy != nil {
		bytes += int64(len(c.proxy.replies))
	}
	return bytes + c.turn.sequence.sharedBytes
}

// trySpare gets credit for more bytes of replies, if the budget has room for them. A pipeline that gets none goes on in smaller steps.
func (c *conn) trySpare(more int64) bool {
	need := c.pendingReplies() + more
	return more <= 0 || c.memory.Covers(c.replyKind(), need) || c.memory.TrySpare(c.replyKind(), need+budget.Free) // not for each read anew
}

// tryCredit gets credit for more bytes of replies, if awaitCredit would not have to wait.
func (c *conn) tryCredit(more int64) bool {
	return more <= 0 || c.memory.Try(c.replyKind(), c.pendingReplies()+more)
}

// awaitCredit gets credit for more bytes of replies. If it returns false, the command must be refused with errNoCredit.
func (c *conn) awaitCredit(more int64) bool {
	return c.tryCredit(more) || c.queueForCredit(more, false)
}

// wouldLose reports whether a command may take elements for a client that has left during a wait. Other commands run, because the
// client may have closed only its sending side.
func (c *conn) wouldLose(spec *command.Spec) bool {
	takes := func(part string) bool { return strings.Contains(spec.Name, part) }
	return c.departed && (spec.Scripts() || takes("pop") || takes("getdel") || takes("xreadgroup"))
}

func (c *conn) transactionWouldLose(t *transaction) bool {
	return c.departed && slices.ContainsFunc(t.queue, func(q *queued) bool { return c.wouldLose(q.Spec) })
}

// queueForCredit waits for credit, and if builds is set for a turn to build. It first sends the earlier replies, to free theirs.
func (c *conn) queueForCredit(more int64, builds bool) bool {
	if c.memory.Held(c.replyKind()) > 0 || len(c.out) > 0 && c.server.opts.Memory.Contended(c.replyKind()) {
		c.flush() //nolint:errcheck // it sets gone
	}
	if c.gone || c.proxy.exceedsCredit(more) {
		return false
	}
	wait := creditWait{c.server.ctx, c.server.opts.WriteTimeout, c.sendsOwnPushes()} // by then a client that does not read has been closed
	switch {
	case c.single != nil:
		wait.ctx = c.single.ctx
	case c.proxy != nil:
		wait.ctx = c.proxy.ctx
	}
	if c.blocked.Load() != nil { // BUSY does not end a blocked read
		wait.timeout = 0
	}
	await := func(request func(budget.Kind, int64, func()) *budget.Request) bool {
		granted, waited := c.await(wait, func(wake func()) *budget.Request { return request(c.replyKind(), c.pendingReplies()+more, wake) })
		c.departed = c.departed || waited && c.single == nil && c.left()
		return granted
	}
	if (!builds || wait.pushes) && !await(c.memory.Request) {
		return false
	}
	wait.pushes = false // a builder must not block
	return !builds || await(c.memory.RequestBuild)
}

// releaseReplies returns the credit for the replies that have been sent.
func (c *conn) releaseReplies() {
	if kind := c.replyKind(); c.memory.Held(kind) > 0 && !c.midReply {
		c.memory.Set(kind, min(c.memory.Held(kind), c.pendingReplies()))
	}
}

// noteWrite records a write before it has an effect. Its reply may queue behind a large one.
func (c *conn) noteWrite(isWrite bool) {
	if isWrite && !c.owesWriteReply.Load() {
		c.owesWriteReply.Store(true)
	}
}

// stallUnlessOwed notes that the node waits for the client to read.
func (c *conn) stallUnlessOwed() {
	if !c.owesWriteReply.Load() {
		c.memory.Stall()
	}
}

// build runs a read whose reply has at least so many bytes, and returns false if it gets no credit. read must not block. It returns the
// size of its reply, unless it has added that to pendingReplies.
func (c *conn) build(least int64, read func() (bytes int64)) bool {
	if !c.queueForCredit(least, true) {
		return false
	}
	c.server.building.Wait()
	bytes := read()
	c.memory.EndBuild(c.replyKind(), c.pendingReplies()+bytes)
	return true
}

// viewWithCredit is routing.ViewSlotAfterReadIndex for a read of any size.
func (c *conn) viewWithCredit(ctx context.Context, g routing.Group, slot uint16, read func(*execute.Ctx) kv.Reply) kv.Reply {
	large := &buildingGroup{Group: g, conn: c}
	var r kv.Reply
	err := routing.ViewSlotAfterReadIndex(ctx, g, slot, func(x *execute.Ctx) {
		x.Limit.Reply = budget.Free
		r = read(x)
		if size := replySize(&r); x.Refusal != "" || !c.trySpare(size) {
			r, large.least = kv.Reply{}, max(size, min(x.Used.Reply, maxEstimate))
		}
	})
	if err == "" && large.least > 0 {
		large.reply = &r
		err = routing.ViewSlotAfterReadIndex(ctx, large, slot, func(x *execute.Ctx) { r = read(x) })
	}
	switch {
	case large.refused:
		return errNoCredit.Reply()
	case err != "":
		return err.Reply()
	}
	return r
}

// buildingGroup runs each view in conn.build, so that a read holds nothing while it waits for the locks of a transaction.
type buildingGroup struct {
	routing.Group
	conn    *conn
	least   int64
	reply   *kv.Reply
	refused bool
}

func (g *buildingGroup) ViewIgnoringLocks(fn func(*store.Store)) {
	g.refused = !g.conn.build(g.least, func() int64 {
		g.Group.ViewIgnoringLocks(fn)
		return replySize(g.reply)
	})
}

// readOne executes one read linearizably, outside a batch.
func (c *conn) readOne(ctx context.Context, g routing.Group, cmd command.Parsed) kv.Reply {
	if limits.Long(cmd) {
		return c.readWithCredit(2*storedBytes(g, cmd.Keys), func() kv.Reply { return c.server.txns.ReadLong(ctx, g, cmd) })
	}
	if err := g.ReadIndex(ctx, group.Linearizable); err != nil {
		return routing.ErrorOf(err).Reply()
	}
	r := c.viewWithCredit(ctx, g, cmd.Slot, func(x *execute.Ctx) kv.Reply { return execute.Run(x, cmd.Spec, cmd.Args) })
	routing.CountRead(g, cmd.Slot, &r)
	return r
}

// readWithCredit runs a command without effects, which is expected to need so many bytes.
func (c *conn) readWithCredit(expected int64, read func() kv.Reply) kv.Reply {
	if !c.awaitCredit(expected) {
		return errNoCredit.Reply()
	}
	r := read()
	size := replySize(&r)
	if size <= 2*expected || c.tryCredit(size) {
		return r
	}
	if !c.awaitCredit(size) {
		return errNoCredit.Reply()
	}
	return read()
}

// executeTransaction runs the transaction's data commands atomically, on this node or at the slot's leader. It returns
// an array of their replies, a nil array if a watched key has changed, or an error.
func (c *conn) executeTransaction(t *transaction) kv.Reply {
	expected := c.expectedBytes(t)
	if !t.mayWrite() {
		return c.readWithCredit(expected, func() kv.Reply { return c.routeTransaction(t) })
	}
	if !c.awaitCredit(expected) || c.transactionWouldLose(t) {
		return errNoCredit.Reply()
	}
	c.noteWrite(true)
	t.mayAwaitCredit, t.lackedCredit = true, 0
	r := c.routeTransaction(t)
	t.mayAwaitCredit = false
	undone := t.lackedCredit > 0 && r.Kind == kv.Error && kv.ReplyError(r.Str) == errNoCredit
	if undone && c.awaitCredit(t.lackedCredit) && !c.transactionWouldLose(t) {
		return c.routeTransaction(t)
	}
	return r
}

// expectedBytes estimates the memory that a transaction takes while it runs.
func (c *conn) expectedBytes(t *transaction) (bytes int64) {
	var cost limits.Cost
	for _, q := range t.queue {
		bytes += int64(len(q.Keys)) * bytesPerKey
		if !execute.Amplifies(q.Spec) || len(q.Keys) == 0 {
			continue
		}
		if g := c.node.Route(shard.First(q.Slot)).Group; g != nil {
			cost = cost.With(g, q.Parsed, c.server.opts.MaxValue)
		}
	}
	return bytes + min(2*cost.Estimate.Reply, maxEstimate) // a workspace copies the elements
}

// storedBytes returns the memory of the values of a command's keys, which a long read copies.
func storedBytes(g routing.Group, keys [][]byte) (bytes int64) {
	g.ViewIgnoringLocks(func(st *store.Store) {
		x := execute.Ctx{Store: st}
		for _, key := range keys {
			if it, found := st.Get(key); found {
				bytes += x.MemoryUsage(key, it)
			}
		}
	})
	return min(bytes, maxEstimate)
}
