package redisserver

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/blocking"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// This file is where BLPOP and the other blocking commands (BLMOVE, BZPOPMIN, XREAD BLOCK ...) wait.
//
//	serveBlocking  treats a pop that will find an element as a plain write (blpop_ready.go)
//	block          checks the command and computes its deadline
//	waitForReply   follows the slot's leader through failovers and migrations
//	waitLocal      sleeps in the wait queues of package blocking until a key is written
//	tryPop         proposes the command once the local state has an element; tryStreamRead serves XREAD
//
// Invariants:
//
//   - The state machine never blocks. In the log BLPOP is a non-blocking pop that returns an element or nil. Waiting is
//     local to a node, so after a failover the command simply waits again at the new leader.
//   - An element is popped only through the log, so at most one client gets it.
//   - A pop is not proposed for a client that is known to have disconnected, because the element would be lost.
//   - XREAD resolves "$" and "+" once. Later attempts, on any node, use the resolved IDs and so miss no entry.

// blockedCheckInterval is how often a blocked client is checked for a closed connection, revoked permissions and an
// unreachable leader.
const blockedCheckInterval = 3 * time.Second

// blockedCommand is a command that waits for an element. Other goroutines use only its channels.
type blockedCommand struct {
	unblocked chan kv.Reply // from CLIENT UNBLOCK; not received if the client already has an element
	done      chan struct{} // closed when the command stops waiting
	notified  chan struct{} // signalled when the connection has input, or pushes to send

	command.Parsed // after the first attempt, XREAD has IDs in place of $ and +

	raw      []byte    // args as a RESP array
	deadline time.Time // zero: none
	waited   bool      // the current attempt has reached the group and found nothing
	barrier  *blocking.StreamBarrier
	streams  []byte // what the streams were like before the last attempt: see mayFindElements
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

// serveBlocking serves BLPOP, XREADGROUP and the other blocking commands. It returns false if it would block.
func (c *conn) serveBlocking(cmd command.Parsed, raw []byte) bool {
	return c.turn.addPop(cmd, raw) || c.block(cmd, raw)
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
	if c.mustDrop() {
		return true
	}
	timeout, err := command.BlockTimeout(cmd.Spec, cmd.Args)
	if err != "" {
		return c.refuse(cmd.Spec, err)
	}
	if err = c.checkSlots(cmd.Slot); err == "" {
		err = c.server.admitSoon(cmd)
	}
	if err != "" {
		return c.refuse(cmd.Spec, err)
	}
	b := &blockedCommand{
		unblocked: make(chan kv.Reply), done: make(chan struct{}), notified: make(chan struct{}, 1),
		Parsed: cmd, barrier: c.streamStart,
		raw: bytes.Clone(raw), // the input buffer may be reallocated while the command waits
	}
	if c.flush() != nil {
		return true
	}
	if c.proxy != nil {
		timeout = cmp.Or(c.proxy.request.Timeout, timeout)
	}
	if timeout > 0 {
		b.deadline = time.Now().Add(timeout)
	}
	r := c.waitForReply(b)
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
		case c.closing:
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
	if c.loop.pushed() {
		c.out = append(c.out, c.takePushes()...)
	}
	if c.flush() != nil || c.left() {
		c.closing = true
		return false
	}
	return true
}

// waitLocal blocks on this node's replica, and attempts the command at every wake-up. It returns the command's reply,
// an error, or a nil array on timeout.
func (c *conn) waitLocal(b *blockedCommand) kv.Reply {
	changed := c.node.Changed() // after a leader change, cluster-aware clients are redirected
	sources := b.Sources()
	w := c.server.opts.Blocked.Join(waitClassOf(b.Parsed), sources, b.Keys[len(sources):]...)
	if hasCount(b.Parsed) {
		n, _ := strconv.ParseInt(string(b.Args[len(b.Args)-1]), 10, 32) // it saturates; the first attempt refuses an invalid count
		w.SetCount(max(1, int(n)))
	}
	defer w.Leave()
	var over <-chan time.Time
	if !b.deadline.IsZero() {
		timer := time.NewTimer(b.remaining())
		defer timer.Stop()
		over = timer.C
	}
	look := time.NewTicker(blockedCheckInterval)
	defer look.Stop()
	for due, last, cutOff := false, false, false; c.flushAndCheckAlive(); {
		if err := c.recheckAccess(b.Parsed); err != "" {
			return err.Reply()
		}
		held := c.server.pause.Held(b.Spec)
		if due && held == nil {
			var r kv.Reply
			switch {
			case c.divided(b.Slot) && c.spansGroups():
				r = c.tryAcross(w, b)
			case w.ReadOnly:
				r = c.tryStreamRead(b)
			default:
				r = c.tryPop(w, b)
			}
			if b.Slot >= shard.Slots && c.needsCoordinator(&r) { // the cluster was divided meanwhile
				r = c.tryAcross(w, b)
			}
			if r.Kind != kv.NilArray && r.Kind != kv.Nil || c.closing {
				return r
			}
			if c.proxy != nil && c.proxy.request.Resolve {
				return routing.ErrUndelivered.Reply()
			}
			if b.waited, due = true, false; !last {
				w.KeepWaiting()
			}
		}
		if last {
			break
		}
		var poll <-chan time.Time
		if c.needsPolling(b) {
			poll = time.After(remotePollInterval)
		}
		select {
		case <-w.Woken():
			due = true
		case <-poll:
			due = true
		case <-over: // make a last attempt: the waiter may never have been woken
			due, last = true, true
		case <-changed:
			changed = c.node.Changed()
			w.Wake()
		case r := <-b.unblocked:
			return r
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
	return kv.Reply{Kind: kv.NilArray}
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

// recheckAccess returns an error if the user has lost the right to run the command while it waited.
func (c *conn) recheckAccess(cmd command.Parsed) kv.ReplyError {
	if err := c.checkAuthenticated(); err != "" {
		return err
	}
	return c.denied(cmd)
}

// tryStreamRead makes one attempt of XREAD. Only the first attempt needs a read index: entries that appear later were
// added while the client waited, so returning them is linearizable.
func (c *conn) tryStreamRead(b *blockedCommand) kv.Reply {
	spec, slot, first := b.Spec, b.Slot, !b.waited
	return c.lookFrom(slot, func(g routing.Group) kv.Reply {
		if first {
			if err := g.ReadIndex(c.server.ctx, group.Linearizable); err != nil {
				return routing.ErrorOf(err).Reply()
			}
		}
		r, next := kv.ErrUnserved.Reply(), b.Args
		if err := routing.ViewUnlocked(c.server.ctx, g, locksSlot(slot), func(st *store.Store) {
			if x := (&execute.Ctx{Store: st, Limit: g.Limits()}); g.Serves(slot) {
				r, next = execute.Run(x, spec, b.Args), x.ResolveStreamIDs(b.Args)
			}
		}); err != "" {
			return err.Reply()
		}
		if !first && r.Kind == kv.Error && kv.ReplyError(r.Str) == execute.ErrWrongType { // it may become a stream again
			r = kv.Reply{Kind: kv.NilArray}
		}
		if r.Kind == kv.NilArray {
			b.foundNothing(next)
		} else {
			routing.CountRead(g, slot, &r)
		}
		return r
	})
}

func locksSlot(slot uint16) func(*fsm.Locks) bool {
	return func(l *fsm.Locks) bool { return l.Has(slot) }
}

// availability describes the elements that the local state has for a blocking pop.
type availability struct {
	key     []byte   // the key to pop from
	count   int      // how many such commands could be served
	execute bool     // the command must be proposed, even if only to get its error
	reply   kv.Reply // the reply if execute is false
}

// checkAvailability inspects the local state. On the first attempt any existing key causes execution, so that a wrong
// type is reported; without such a key the command runs locally, so that bad arguments are reported.
func checkAvailability(st *store.Store, kind store.Kind, cmd command.Parsed, first bool) availability {
	x, o := &execute.Ctx{Store: st}, availability{reply: kv.Reply{Kind: kv.NilArray}}
	if kind == store.Stream {
		o.key, o.count = x.Undelivered(cmd.Args)
		o.execute = o.count > 0 || first // the first attempt registers the consumer in its group
		return o
	}
	for _, o.key = range cmd.Sources() {
		o.count = x.Len(o.key, kind)
		_, there := st.Get(o.key)
		if o.execute = o.execute || o.count > 0 || there && first; o.count > 0 {
			return o
		}
	}
	if first && !o.execute { // no source key exists, so this writes nothing
		o.reply = execute.Run(x, cmd.Spec, cmd.Args)
	}
	return o
}

// tryPop makes one attempt of a blocking pop: it proposes the command if the local state has an element. Every step may
// block, so the connection is checked once more when the proposal leaves this node (Proposal.Valid).
func (c *conn) tryPop(w *blocking.Waiter, b *blockedCommand) kv.Reply {
	cmd, slot, raw, first := b.Parsed, b.Slot, b.raw, !b.waited
	if err := c.server.txns.WaitForLocks(cmd.Keys); err != "" {
		return err.Reply()
	}
	ctx, cancel := context.WithTimeout(c.server.ctx, yieldTimeout)
	defer cancel()
	return c.router.UntilServed(slot, func(g routing.Group) kv.Reply {
		if err := tooEarly(g, cmd, true); err != "" {
			return err.Reply()
		}
		var o availability
		var position blocking.Position
		look := func(st *store.Store) {
			o = checkAvailability(st, w.Kind, cmd, first)
			if o.execute {
				position = w.Position(o.key)
			}
		}
		// Two cases need a read index. On the first attempt, the local state may lack an element that was pushed before
		// the command. And a partitioned follower may show an element that is gone: its proposal would arrive late and
		// pop a newer one.
		if g.View(look); first && !o.execute || o.execute && !g.Serving() {
			if err := g.ReadIndex(c.server.ctx, group.Linearizable); err != nil {
				return routing.ErrorOf(err).Reply()
			}
			if err := routing.ViewUnlocked(c.server.ctx, g, locksSlot(slot), look); err != "" {
				return err.Reply()
			}
		}
		if c.closing = c.closing || c.left(); c.closing {
			return kv.Reply{Kind: kv.NilArray}
		}
		if p := c.proxy; o.execute && p != nil && p.fence != nil && !p.fence.Confirm(p.ctx, p.request.Waiter) {
			return routing.ErrUndelivered.Reply()
		}
		for o.execute && w.WaitForEarlier(ctx, position) { // the write that the check saw has already woken the earlier waiters
			g.View(look)
		}
		if !o.execute {
			return o.reply
		}
		p := group.NewProposal()
		p.Author, p.Valid, p.Answered = c.author(), c.isConnected, c.answered
		p.Add(raw)
		g.Propose(p)
		w.WakeNext(o.key, o.count, position) // later waiters propose after this one
		p.Wait()
		r := p.Replies[0]
		if c.answered = p.Answered; r.Kind == kv.Error {
			w.PopFailed()
		}
		routing.CountWrite(g, slot, len(raw), &r)
		return r
	})
}

// unblock serves CLIENT UNBLOCK for the client with the given ID.
func (s *Server) unblock(a [][]byte, id int64) kv.Reply {
	r := kv.Reply{Kind: kv.NilArray}
	if len(a) == 4 && command.Is(a[3], "error") {
		r = kv.ErrorReply("UNBLOCKED client unblocked via CLIENT UNBLOCK")
	}
	if c := s.client(uint64(id)); c != nil {
		if b := c.blocked.Load(); b != nil {
			select {
			case b.unblocked <- r:
				return kv.IntReply(1)
			case <-b.done:
			}
		}
	}
	return kv.IntReply(0)
}
