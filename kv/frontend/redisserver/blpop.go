package redisserver

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/blocking"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// This file is where BLPOP and the other blocking commands (BLMOVE, BZPOPMIN, XREAD BLOCK ...) wait.
//
//	serveBlocking  treats a pop that will find an element as a plain write (blpop_ready.go)
//	block          checks the command and computes its deadline
//	waitForReply   follows the slot's leader through failovers and migrations
//	waitLocal      joins the wait queues of package blocking, reads the keys (blpop_check.go) and sleeps
//	ServeQueue     sends the pops of a queue's first waiters once its key has elements (blpop_batch.go)
//
// Invariants:
//
//   - The state machine never blocks. In the log BLPOP is a non-blocking pop that returns an element or nil. Waiting is
//     local to a node, so after a failover the command simply waits again at the new leader.
//   - An element is popped only through the log, so at most one client gets it.
//   - A pop is not proposed for a client that is known to have disconnected, because the element would be lost.
//   - A command times out only after a linearizable read has found its keys empty.
//   - XREAD resolves "$" and "+" once. Later attempts, on any node, use the resolved IDs and so miss no entry.

// blockedCheckInterval is how often a blocked client is checked for a closed connection, revoked permissions and an
// unreachable leader.
const blockedCheckInterval = 3 * time.Second

// blockedCommand is a command that waits for an element. Other goroutines use only its channels.
type blockedCommand struct {
	unblocked chan unblockRequest
	done      chan struct{} // closed when the command stops waiting
	notified  chan struct{} // signalled when the connection has input, or pushes to send

	command.Parsed // after the first attempt, XREAD has IDs in place of $ and +

	raw      []byte    // args as a RESP array
	deadline time.Time // zero: none
	waited   bool      // the current attempt has reached the group and found nothing
	barrier  *blocking.StreamBarrier
	arrival  uint64 // its position in wait queues, also when it joins them again
}

// unblockRequest is a CLIENT UNBLOCK.
type unblockRequest struct {
	reply kv.Reply
	ended chan bool // capacity 1; false if the client gets an element instead
}

// waiter is a blocked command in this node's wait queues.
type waiter struct {
	blocking.Waiter
	command.Parsed

	conn   *conn
	raw    []byte
	author any
	across bool // see blpop_across.go
	fenced bool // no earlier write of its connection to its group is still UNCERTAIN

	// The owner that has claimed the waiter writes these. The client reads them after Leave.
	answered    time.Time     // see conn.answered
	failingFor  time.Duration // the total time of its failed rounds in the current outage
	failedAt    time.Time     // the end of the last of them
	txnFailed   bool          // in its last round, one of the groups of its transaction was unavailable
	poppedIn    uint32        // the group that has applied its own proposal, or 0
	unconfirmed bool
	unfenced    bool // see conn.unfenced
}

// remaining returns the time until the deadline, at least 1 ms to allow a last attempt, or 0 if there is no deadline.
func (b *blockedCommand) remaining() time.Duration {
	if b.deadline.IsZero() {
		return 0
	}
	return max(time.Until(b.deadline), time.Millisecond)
}

// foundNothing records a failed attempt. args, in which relative IDs are resolved, are used from now on.
func (b *blockedCommand) foundNothing(args [][]byte) {
	if b.waited = true; hasRelativeID(b.Parsed) {
		b.Parsed, b.raw = b.Spec.Parse(args), resp.AppendCommand(nil, args...)
		b.barrier.End()
	}
}

// hasRelativeID reports whether the command is an XREAD with "$" or "+", whose meaning depends on when it runs.
func hasRelativeID(cmd command.Parsed) bool {
	if cmd.Spec.Name != "xread" {
		return false
	}
	read, _ := command.ParseStreamRead(cmd.Args)
	return slices.ContainsFunc(read.IDs, func(id []byte) bool { return string(id) == "$" || string(id) == "+" })
}

// notify makes the waiting goroutine check its connection. It does nothing if b is nil.
func (b *blockedCommand) notify() {
	if b == nil {
		return
	}
	select {
	case b.notified <- struct{}{}:
	default:
	}
}

// noteArrival numbers a blocking command when it is first read: goroutines start, and pass the throttle, in any order.
func (c *conn) noteArrival(spec *command.Spec) {
	if !c.redispatch && spec.Blocks() {
		c.arrival = c.server.opts.Blocked.NextArrival()
	}
	c.redispatch = false
}

// serveBlocking serves BLPOP, XREADGROUP and the other blocking commands. It returns false if it would block.
func (c *conn) serveBlocking(cmd command.Parsed, raw []byte) bool {
	c.redispatch = !c.turn.addPop(cmd, raw) && !c.block(cmd, raw)
	return !c.redispatch
}

// block is serveBlocking for a command that may have to wait. On the event loop it returns false.
func (c *conn) block(cmd command.Parsed, raw []byte) bool {
	if c.streamStart.Ended() && hasRelativeID(cmd) { // before the event loop reads later commands of other clients
		c.streamStart = c.server.opts.Blocked.StreamBarriers.Begin(cmd.Sources(), yieldTimeout)
	}
	if c.inline {
		return false
	}
	defer c.streamStart.End()
	c.turn.settle()
	if c.gone { // a pop that has waited behind a large reply would lose its elements
		return true
	}
	timeout, err := command.BlockTimeout(cmd.Spec, cmd.Args)
	if err != "" {
		return c.refuse(cmd.Spec, err)
	}
	if err = c.checkSlots(cmd.Slot); err == "" {
		err = c.server.admitSoon(cmd)
	}
	if err == "" && cmd.Spec.Write() {
		err = c.fenceCoordinator()
	}
	if err != "" {
		return c.refuse(cmd.Spec, err)
	}
	b := &blockedCommand{
		unblocked: make(chan unblockRequest), done: make(chan struct{}), notified: make(chan struct{}, 1),
		Parsed: cmd, barrier: c.streamStart, arrival: c.arrival,
		raw: bytes.Clone(raw), // the input buffer may be reallocated while the command waits
	}
	if c.flush() != nil {
		return true
	}
	cmd = c.releaseInputWhileBlocked(cmd)
	b.Parsed = cmd
	if c.proxy != nil {
		timeout = cmp.Or(c.proxy.request.Timeout, timeout)
	}
	if timeout > 0 {
		b.deadline = time.Now().Add(timeout)
	}
	r := c.waitForReply(b)
	c.noteWrite(cmd.Spec.Write())
	c.countCommand(cmd, &r)
	c.selectReplyFault(b.Parsed, &r)
	c.reply(r)
	if c.proxy != nil && b.waited && routing.IsUndelivered(&r) {
		c.reply(kv.BulkString(string(b.raw)))
	}
	return true
}

// waitForReply waits at the node that serves the slot, locally or through a proxied request, and starts over when the
// slot or its leader moves. It gives up if no attempt reaches the group for routing.HandoverTimeout.
func (c *conn) waitForReply(b *blockedCommand) kv.Reply {
	c.blocked.Store(b)
	c.publishState()
	defer func() {
		close(b.done)
		c.blocked.Store(nil)
		c.publishState()
	}()
	start := time.Now()
	for failing := (time.Time{}); ; {
		var r kv.Reply
		b.waited = false
		if to := c.remoteGroup(b.Slot); to != nil && !c.divided(b.Slot) {
			r = c.blockRemote(to, b) // the remote node records the statistics
		} else if r = c.waitLocal(b); !routing.IsUndelivered(&r) {
			c.server.Stats.Count(b.Spec, stats.OutcomeOf(&r), time.Since(start))
		}
		switch {
		case !routing.IsUndelivered(&r) || c.proxy != nil:
			return r
		case c.closing || !c.flushAndCheckAlive():
			return kv.Reply{Kind: kv.NilArray}
		case c.server.ctx.Err() != nil:
			return kv.ErrClosing.Reply()
		case b.waited:
			failing = time.Time{}
		case failing.IsZero():
			failing = time.Now()
		case time.Since(failing) > routing.HandoverTimeout:
			return r
		default:
			timing.Pause(c.server.ctx, routing.PollInterval)
		}
	}
}

// flushAndCheckAlive sends pending pushes and reports whether the client is still connected.
func (c *conn) flushAndCheckAlive() bool {
	if c.inLoop() {
		c.putPushes()
	}
	c.readCloseNotify()
	if c.flush() != nil || c.left() {
		c.closing = true
		return false
	}
	return true
}

// waitLocal waits in this node's queues. It returns the command's reply, an error, or a nil array on timeout.
func (c *conn) waitLocal(b *blockedCommand) kv.Reply {
	w := c.newWaiter(b)
	if r := c.checkBeforeWaiting(w); r != nil {
		return *r
	}
	c.server.opts.Blocked.Join(&w.Waiter)
	r := c.sleep(w, b)
	if popped := w.Leave(); popped != nil {
		r = *popped
	}
	c.answered = w.answered
	if c.fenced != nil && w.poppedIn != 0 { // the pop has taken the path of the earlier writes
		c.fenced[w.poppedIn] = true
	}
	c.unfenced = c.unfenced || w.unfenced
	if r.Kind == kv.Error && kv.ReplyError(r.Str) == kv.ErrCrossSlot && !w.across && c.spansGroups() { // the cluster was divided meanwhile
		return routing.ErrUndelivered.Reply()
	}
	return r
}

func (c *conn) newWaiter(b *blockedCommand) *waiter {
	w := &waiter{Parsed: b.Parsed, conn: c, raw: b.raw, author: c.author(), answered: c.answered}
	w.across = c.divided(b.Slot) && c.spansGroups() && c.proxy == nil
	w.fenced = c.fenced == nil || c.server.hasTransactions() && c.fenced[c.groupOf(b.Key())]
	keys, sources := make([]string, len(b.Keys)), len(b.Sources())
	for i, key := range b.Keys {
		keys[i] = string(key)
	}
	w.Waiter = blocking.Waiter{
		WaitClass: waitClassOf(b.Parsed), Command: w, Arrival: b.arrival, From: keys[:sources], To: keys[sources:],
		Takes: mostElementsOf(b.Parsed), Bytes: len(b.raw),
	}
	return w
}

// sleep returns when the wait should end. A reply from the queue's owner takes precedence over its result.
func (c *conn) sleep(w *waiter, b *blockedCommand) kv.Reply {
	nothing, changed := kv.Reply{Kind: kv.NilArray}, c.node.Changed()
	var deadline <-chan time.Time
	if !b.deadline.IsZero() {
		deadline = time.After(b.remaining())
	}
	look := time.NewTicker(blockedCheckInterval)
	defer look.Stop()
	for due, expired, cutOff := true, false, false; c.flushAndCheckAlive(); c.server.resumption.Wait() {
		if err := cmp.Or(c.checkAuthenticated(), c.recheckAccess(b.Parsed)); err != "" {
			return err.Reply()
		}
		held := c.server.pause.Held(b.Spec)
		if due && held == nil {
			if r := c.checkKeys(w, b); r.Kind != kv.NilArray {
				if r.Kind == kv.Error && c.server.ctx.Err() != nil { // the shutdown has ended a wait
					break
				}
				return r
			}
			due = false
		}
		if expired && b.waited {
			break
		}
		var poll <-chan time.Time
		if w.ReadOnly && slices.ContainsFunc(w.From, w.isRemote) {
			poll = time.After(remotePollInterval)
		}
		select {
		case <-w.Done():
			c.server.resumption.Wait()
			return nothing
		case <-w.Woken():
			due = true
		case <-poll:
			due = true
		case <-deadline:
			due, expired = true, true
		case <-changed: // after a leader change, cluster-aware clients are redirected
			due, changed = true, c.node.Changed()
		case request := <-b.unblocked:
			request.ended <- w.Leave() == nil
			return request.reply
		case <-held:
		case <-b.notified:
		case <-look.C:
			err := c.unreachable(b)
			if err != "" && cutOff { // a single failure may be an election
				return err.Reply()
			}
			cutOff = err != ""
		case <-c.server.ctx.Done():
			return kv.ErrClosing.Reply()
		}
	}
	if c.server.ctx.Err() != nil { // shutting down: a proxied client continues to wait on another node
		return kv.ErrClosing.Reply()
	}
	return nothing
}

// unreachable returns an error if this node would not learn of a new element, and "" otherwise.
func (c *conn) unreachable(b *blockedCommand) kv.ReplyError {
	if c.divided(b.Slot) && c.spansGroups() {
		for _, key := range b.Sources() {
			if route := c.node.Route(shard.Slot(key)); !route.Leader && route.Remote == nil {
				return kv.ErrNoLeader
			}
		}
		return ""
	}
	route := c.node.Route(b.Slot)
	if route.Leader {
		return ""
	}
	g := c.replica(route, b.Slot)
	if g == nil || b.Spec.Write() {
		return c.router.Redirect(route, b.Slot)
	}
	if err := g.ReadIndex(c.server.ctx, group.Linearizable); err != nil {
		return routing.ErrorOf(err)
	}
	return ""
}

// waitClassOf returns the class of wait queue for a blocking command.
func waitClassOf(cmd command.Parsed) blocking.WaitClass {
	switch {
	case cmd.Spec.ReadsStreams():
		read, _ := command.ParseStreamRead(cmd.Args)
		return blocking.WaitClass{Kind: store.Stream, Group: string(read.Group), ReadOnly: !read.Grouped}
	case cmd.Spec.Group == "sorted-set":
		return blocking.WaitClass{Kind: store.SortedSet}
	}
	return blocking.WaitClass{Kind: store.List}
}

// mostElementsOf returns the most elements that a blocking pop takes from one key.
func mostElementsOf(cmd command.Parsed) int64 {
	n := int64(1)
	switch {
	case cmd.Spec.ReadsStreams():
		read, _ := command.ParseStreamRead(cmd.Args)
		n = cmp.Or(read.Count, math.MaxInt32)
	case cmd.Spec.CountAt > 0 && len(cmd.Args) > len(cmd.Keys)+4: // more than the name, timeout, number of keys, keys and direction
		n, _ = strconv.ParseInt(string(cmd.Args[len(cmd.Args)-1]), 10, 64)
	}
	return min(max(n, 1), math.MaxInt32)
}

// unblock serves CLIENT UNBLOCK for the client with the given ID.
func (s *Server) unblock(a [][]byte, id int64) kv.Reply {
	r := kv.Reply{Kind: kv.NilArray}
	if len(a) == 4 && command.Is(a[3], "error") {
		r = kv.ErrorReply("UNBLOCKED client unblocked via CLIENT UNBLOCK")
	}
	if c := s.client(uint64(id)); c != nil {
		if b := c.blocked.Load(); b != nil {
			request := unblockRequest{r, make(chan bool, 1)}
			select {
			case b.unblocked <- request:
				if <-request.ended {
					return kv.IntReply(1)
				}
			case <-b.done:
			}
		}
	}
	return kv.IntReply(0)
}
