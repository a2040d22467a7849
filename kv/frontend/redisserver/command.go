package redisserver

import (
	"context"
	"errors"
	"slices"

	"raftkv/kv"
	"raftkv/kv/frontend/acl"
	"raftkv/kv/frontend/inbox"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/group"
)

// The path of a command from the client's bytes to the reply. The last two steps are in replies.go.
//
//	execute       parses the commands of a turn (a pipeline batch), one after the other
//	dispatch      looks a command up, locates its keys once (command.Parsed) and checks permissions. Commands inside
//	              MULTI, and those that the connection answers itself, leave the path here (transaction.go, handlers.go)
//	dispatchData  checks sizes (admit.go), and asks groupFor for the group that serves the slot
//	write         adds the command to the turn's proposal for that group
//	read          adds it to the turn's reads from that group, which share a read index (reads.go)
//	settle        proposes the writes, runs the reads and waits for both; order.go has the exception
//	answer        collects the results in command order
//	reply         appends them to the output buffer, which output.go sends
//
// That is all for a connection with its own goroutine. An event loop takes the same path with many connections at a
// time, and does the work of settle for all of them together: pass.end proposes, and readers.serve reads.
//
// The event loop must not block. Where a comment says "false if it would block", the function has had no effect, and
// the command is dispatched again on a goroutine (see conn.inline).

// execute runs the complete commands in the input buffer, up to the limits of a turn. The limits provide backpressure:
// further input stays in the socket. It returns errMustWait, or a resp.ProtocolError after which the connection must be
// closed.
func (c *conn) execute() error {
	start := c.inbox.Position()
	for n := 0; n < maxTurnCommands && c.inbox.Position()-start < maxTurnBytes && !c.closing; n++ {
		before := c.inbox.Position()
		args, raw, err := c.inbox.Next(c.turn.space())
		if err != nil {
			return c.parseError(err)
		}
		c.args = slices.Clip(args) // the next command follows in the same array
		c.turn.taken(args)
		if len(args) == 0 {
			continue
		}
		if !c.dispatch(raw) {
			c.inbox.Rewind(before)
			return errMustWait
		}
		c.noteDispatched()
	}
	return nil
}

// noteDispatched follows each command that dispatch has taken.
func (c *conn) noteDispatched() {
	if c.tracked != nil {
		c.tracked.resetCaching(c)
	}
	c.server.Stats.Commands.Add(1)
	if c.server.monitors.Load() != nil {
		c.reportToMonitors(c.args)
	}
}

// parseError filters an error of the parser: it returns nil for incomplete input and for HTTP requests.
func (c *conn) parseError(err error) error {
	switch {
	case errors.Is(err, resp.ErrIncomplete):
		return nil
	case errors.Is(err, inbox.ErrHTTP): // a browser, or a cross-protocol attack; Redis closes too
		c.server.opts.Logger.Warn("an HTTP request came to the Redis port; the connection is closed", "topic", "server", "client", c.nc.RemoteAddr().String())
		c.closing = true
		return nil
	}
	return err
}

// dispatch executes or queues the command in c.args, whose encoding is raw. It returns false if it would block.
func (c *conn) dispatch(raw []byte) bool {
	args := c.args
	spec := command.Lookup(args[0])
	if spec == nil {
		return c.refuse(nil, command.UnknownCommand(args))
	}
	if c.LastCommand.Load() != &spec.Name { // an atomic store is a memory barrier, so avoid it if possible
		c.LastCommand.Store(&spec.Name)
	}
	if c.sentinelOnly && !slices.Contains(sentinelCommands, spec.Name) {
		return c.refuse(nil, command.UnknownCommand(args))
	}
	if err := c.checkAuthenticated(); err != "" && !spec.Anybody() && !c.runsWithStaleUsers(spec) {
		return c.refuseUnauthenticated(spec, err)
	}
	if err := spec.Check(args); err != nil {
		return c.turn.settled() && c.refuse(spec, c.arityError(spec, err))
	}
	c.noteArrival(spec)
	if err := c.awaitAdmission(spec, args); err != "" {
		return c.refuse(spec, err)
	}
	if !c.server.levelAwaited.Load() && !c.awaitLevel() {
		return false
	}
	spec, args, raw, bad := c.rewriteForDatabase(c.db, spec, args, raw)
	if bad != "" && bad != errReservedPrefix && c.multi.active && (spec == moveKey || spec == copyKey) && c.anyKeys() {
		return c.enqueue(spec.Parse(args), bad) // as in Redis, a wrong database does not abort the transaction
	}
	if bad != "" {
		return c.refuse(spec, bad)
	}
	cmd := spec.Parse(args)
	switch err, ok := c.checkAllowed(cmd); {
	case !ok:
		return false
	case err != "":
		return c.refuse(spec, err)
	}
	if len(spec.Subcommands) > 0 && len(args) > 1 {
		c.LastCommand.Store(&spec.Held(args[1]).Name)
	}
	if held := c.multi.holds(spec); c.server.pause.Holds(held) {
		if !c.turn.settled() || c.inline {
			return false
		}
		if c.flush() != nil {
			return true
		}
		if !c.awaitUnpause(held) {
			return c.refuse(spec, errPaused)
		}
	}
	if c.faultsActive() {
		return c.dispatchWithFaults(cmd, raw)
	}
	return c.route(cmd, raw)
}

// awaitUnpause waits for the end of CLIENT PAUSE. It returns false if the request of a single command has ended first.
func (c *conn) awaitUnpause(held *command.Spec) bool {
	if c.single == nil {
		c.server.pause.Wait(c.server.ctx, held)
		return true
	}
	ctx, cancel := context.WithCancel(c.single.ctx)
	defer cancel()
	defer context.AfterFunc(c.server.ctx, cancel)()
	c.server.pause.Wait(ctx, held)
	return ctx.Err() == nil
}

// route passes a permitted command to the transaction, the connection or a group. It returns false if it would block.
func (c *conn) route(cmd command.Parsed, raw []byte) bool {
	if c.unfenced && c.inline {
		return false
	}
	spec, args := cmd.Spec, cmd.Args
	c.noteCommand(&cmd)
	switch {
	case c.multi.active && !controlsTransaction(spec):
		return c.enqueue(cmd, "")
	case !spec.IsData(args):
		return c.local(cmd)
	}
	if spec.Waits(args) {
		return c.serveBlocking(cmd, raw)
	}
	return c.yieldToWaiters(cmd) && c.dispatchData(cmd, raw)
}

// checkAllowed returns an error if the ACL or subscriber mode forbids the command. ok is false if it would block.
func (c *conn) checkAllowed(cmd command.Parsed) (err kv.ReplyError, ok bool) {
	if !cmd.Spec.Anybody() && !c.user.IsDefault() {
		if reason, _ := acl.Denies(c.user, cmd); reason != "" {
			if !c.turn.settled() { // the command will be dispatched again, and must be logged only once
				return "", false
			}
			return c.denied(cmd), true
		}
	}
	return c.checkSubscribedMode(cmd.Spec), true
}

// dispatchData passes a data command to the group that serves its slot. It returns false if it would block.
func (c *conn) dispatchData(cmd command.Parsed, raw []byte) bool {
	if err := c.checkSlots(cmd.Slot); err != "" {
		return c.refuse(cmd.Spec, err)
	}
	err := c.server.admit(cmd)
	if err == kv.ErrOutOfMemory {
		if c.inline {
			return false
		}
		c.turn.settle() // pending commands may free memory
		err = c.server.admitSoon(cmd)
	}
	if err != "" {
		return c.refuse(cmd.Spec, err)
	}
	if c.single != nil {
		c.runAlone(cmd, func() kv.Reply { return c.executeAtLeader(cmd) })
		return true
	}
	if c.divided(cmd.Slot) || c.isOnceAcross(cmd) {
		return c.dispatchAcross(cmd)
	}
	write := cmd.Spec.Write()
	if !write && c.inline && limits.Long(cmd) {
		return false
	}
	if write && c.turn.hasJobs && limits.Long(cmd) { // its cost depends on their writes
		c.turn.settle()
		c.catchUp(c.groupToShare(cmd.Slot))
	}
	g, err, ok := c.groupFor(cmd)
	switch {
	case !ok:
		return false
	case err == routing.ErrUndelivered && c.proxy == nil:
		ok = c.turn.addProxied(cmd, raw)
	case err == kv.ErrCrossSlot && c.spansGroups(): // the cluster was divided meanwhile
		return c.dispatchAcross(cmd)
	case err != "":
		return c.refuse(cmd.Spec, err)
	case !write:
		ok = c.turn.read(g, cmd, raw)
	case !c.awaitEstimable(g, cmd):
		return false
	case limits.Long(cmd) && (limits.Cost{}).With(g, cmd, c.server.opts.MaxValue).RewriteBytes > limits.MaxRewriteBytes:
		return c.writeAside(cmd)
	default:
		ok = c.turn.write(g, cmd, c.withSessionOwner(g, cmd, raw))
	}
	return ok
}

// resolve is Router.Resolve, except that a connection waits only once for the first shard map. On a node that cannot join its
// cluster, every command of a pipeline would otherwise add a timeout.
func (c *conn) resolve(slot uint16) routing.Route {
	if c.mapOverdue {
		if route := c.node.Route(slot); route.NotBegun {
			return route
		}
	}
	route := c.router.Resolve(slot)
	c.mapOverdue = route.NotBegun
	return route
}

// groupFor returns the local group that serves a command's slot, or a redirect. It waits while the slot migrates, and a
// write waits for the key locks of scripts. ok is false if it would block.
func (c *conn) groupFor(cmd command.Parsed) (g routing.Group, err kv.ReplyError, ok bool) {
	write, slot := cmd.Spec.Write(), cmd.Slot
	elsewhere := func(r routing.Route) bool { return !r.Leader && (write || c.replica(r, slot) == nil) }
	route := c.node.Route(slot)
	if route.Moving || elsewhere(route) {
		if c.inline {
			return nil, "", false
		}
		if route.Remote != nil {
			return nil, routing.ErrUndelivered, true
		}
		if route.Moving {
			c.turn.settle() // do not delay the earlier commands
		}
		route = c.resolve(slot)
		if elsewhere(route) {
			return nil, c.router.Redirect(route, slot), true
		}
	}
	if err := tooEarly(route.Group, cmd, write); err != "" {
		return nil, err, true
	}
	if write && c.server.txns.Locked(cmd) {
		if c.inline {
			return nil, "", false
		}
		c.turn.settle()
		err = c.server.txns.WaitForLocks(cmd.TouchedKeys())
	}
	return route.Group, err, true
}

// write adds a command to the turn's proposal for g. It returns false if it would block.
func (t *turn) write(g routing.Group, cmd command.Parsed, raw []byte) bool {
	r := t.runFor(cmd.Slot, g)
	if r == nil {
		return false
	}
	most := t.conn.server.opts.MaxValue
	cost := r.cost.With(g, cmd, most)
	full := (len(r.proposal.Commands)+len(raw) > maxTurnBytes || cost.ExceedsProposal()) && len(r.proposal.Ends) > 0
	if full || t.mustReadFirst(r) || t.conn.wouldLose(cmd.Spec) || !r.trySpareFor(cost) {
		if !t.settled() {
			return false
		}
		t.clear() // settle keeps a run without steps
		cost = limits.Cost{}.With(g, cmd, most)
		if t.conn.inline && !t.conn.tryCredit(estimateOf(cost)) {
			return false
		}
		if !t.conn.awaitCredit(estimateOf(cost)) || t.conn.wouldLose(cmd.Spec) {
			return t.conn.refuse(cmd.Spec, errNoCredit)
		}
		r = t.runOf(g, nil)
	}
	r.cost, r.proposal.Weight = cost, cost.Weight()
	t.add(step{spec: cmd.Spec, slot: cmd.Slot, run: r, at: len(r.proposal.Ends)})
	r.proposal.Add(raw)
	r.proposal.Author = t.conn.author()
	t.conn.inbox.Widen(writeBufferBytes)
	return true
}

// read adds a read-only command to the turn. It returns false if it would block.
func (t *turn) read(g routing.Group, cmd command.Parsed, raw []byte) bool {
	r := t.runForRead(cmd.Slot, g)
	if r == nil {
		return false
	}
	if t.followsWrites(r) { // it follows the writes into the log, unless that costs too much
		cost := r.cost.With(g, cmd, t.conn.server.opts.MaxValue)
		small := len(r.proposal.Commands)+len(raw) <= maxTurnBytes // the leader may refuse a larger proposal for lack of memory
		cheap := !limits.Long(cmd) && cost.ForwardedReplyBytes <= limits.MaxForwardedReplyBytes && cost.Weight() <= group.MaxEntryWeight
		switch {
		case small && cheap && r.trySpareFor(cost):
			r.cost, r.proposal.Weight = cost, cost.Weight()
		case t.settled():
			r = t.runOf(g, nil)
		default:
			return false
		}
	}
	keep := t.conn.trackReads(cmd)
	if t.followsWrites(r) {
		t.add(step{spec: cmd.Spec, slot: cmd.Slot, run: r, at: len(r.proposal.Ends), keep: keep})
		r.proposal.Add(raw)
		return true
	}
	t.add(step{spec: cmd.Spec, slot: cmd.Slot, run: r, read: true, at: len(r.reads), keep: keep})
	r.reads = append(r.reads, cmd)
	return true
}

// trySpareFor gets the credit for the replies of the run's proposal with a higher cost, if the budget has room for them.
func (r *run) trySpareFor(cost limits.Cost) bool {
	return r.conn.trySpare(estimateOf(cost) - estimateOf(r.cost))
}

// mustReadFirst reports whether a write could overtake the run's reads. A turn with jobs keeps the order of all steps.
func (t *turn) mustReadFirst(r *run) bool { return len(r.reads) > 0 && !t.hasJobs }

// followsWrites reports whether the next read of the run would share an entry with writes. Behind a job its cost is not known yet,
// so executeSegment decides.
func (t *turn) followsWrites(r *run) bool { return len(r.proposal.Ends) > 0 && !t.hasJobs }

// settle executes the pending reads and writes, and appends their replies in order.
func (t *turn) settle() {
	if !t.pending() {
		return
	}
	if t.conn.gone {
		t.clear()
		return
	}
	if t.hasJobs || t.conn.unfenced || len(t.runs) > 1 && t.conn.proxy == nil && t.conn.spansGroups() {
		t.beginSequence()
		t.answer()
		return
	}
	var proxied []chan struct{}
	for _, r := range t.runs {
		if r.remote != nil {
			proxied = append(proxied, t.sendProxied(r))
		} else if len(r.proposal.Ends) > 0 {
			r.group.Propose(r.proposal)
		}
	}
	for _, r := range t.runs {
		if len(r.reads) > 0 {
			r.execute(t.conn)
		}
	}
	for _, r := range t.runs {
		if r.remote == nil && len(r.proposal.Ends) > 0 {
			r.proposal.Wait()
		}
	}
	for _, done := range proxied {
		<-done
	}
	for _, r := range t.runs {
		if r.remote != nil {
			r.holdProxied(r.proposal.Replies)
		}
	}
	t.answer()
}
