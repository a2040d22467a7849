package redisserver

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/acl"
	"raftkv/kv/frontend/blocking"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/group"
	"raftkv/kv/security/access"
	"raftkv/shard"
)

// This file runs on the owner of a wait queue (package blocking), and sends the pops of its first waiters. Invariants:
//
//   - The pops of a batch enter the log in the order of the queue, each under the rights and the fence of its connection.
//   - Only a pop that needs an unavailable group is passed. Its claim still reserves an element.
//   - A pop is sent again only after nil or a definite error. UNCERTAIN ends its wait.
//   - The clients' goroutines run meanwhile. So the owner uses only the constant and atomic fields of a conn, and its socket and
//     the command's arguments only while the waiter is claimed.

// ServeQueue implements blocking.Command.
func (w *waiter) ServeQueue(round *blocking.Round) {
	s := w.conn.server
	if s.pause.Holds(w.Spec) {
		round.PollAfter(remotePollInterval)
		return
	}
	if w.isRemote(round.Key) {
		defer round.PollAfter(remotePollInterval)
	}
	b := popBatch{server: s, round: round, began: time.Now()}
	own, err := w.confirmedSupply(round.Key)
	if err != "" {
		own = blocking.Supply{Elements: math.MaxInt64} // the error concerns all waiters
	}
	count := func(key string) blocking.Supply { return supplyIn(s.replicaOf(key), w.WaitClass, key) }
	for _, claimed := range round.Claim(own, count) {
		next := claimed.Command.(*waiter)
		if w.acceptsHint() && !next.Spec.Moves() { // the head may have skipped the read index
			break
		}
		next.forgetEndedOutage(round)
		b.waiters = append(b.waiters, next)
	}
	b.refuse(func(*waiter) kv.ReplyError { return err })
	if b.gaveUp {
		b.outage = err
	}
	for len(b.waiters) > 0 {
		b.waiters = b.send()
	}
	if b.outage != "" { // the later waiters would otherwise fail one batch after the other, long after their timeouts
		for _, claimed := range round.ClaimAll() {
			round.Finish(claimed, b.outage.Reply())
		}
	}
	if b.retries {
		timing.Pause(s.ctx, routing.PollInterval)
	}
	for _, failed := range b.failing {
		failed.failedAt = time.Now()
		failed.failingFor += failed.failedAt.Sub(b.began)
	}
}

// forgetEndedOutage keeps separate outages from adding up. A round that has read the key as empty proves that the key's own outage has
// ended. It proves nothing about the other groups of a transaction, whose waiter would then reserve each new element for ever.
func (w *waiter) forgetEndedOutage(round *blocking.Round) {
	if !w.txnFailed && round.FoundEmptySince(w.failedAt) {
		w.failingFor = 0
	}
	w.txnFailed = false
}

// replicaOf returns this node's replica of a key's group, or nil.
func (f *endpoint) replicaOf(key string) routing.Group {
	return f.node.Route(shard.Slot([]byte(key))).Group
}

// supplyIn counts the elements that a replica, which may be nil, has for a class of waiters.
func supplyIn(g routing.Group, class blocking.WaitClass, key string) (supply blocking.Supply) {
	if g != nil {
		g.ViewIgnoringLocks(func(st *store.Store) {
			x, key := &execute.Ctx{Store: st}, []byte(key)
			supply.Elements = countElements(x, class, key)
			if it, found := st.Get(key); found && supply.Elements > 1 {
				supply.BytesEach = x.MemoryUsage(key, it) / int64(max(x.Len(key, class.Kind), 1))
			}
		})
	}
	return supply
}

// countElements returns the number of elements that pops of a class would find. A consumer group that does not exist has
// unlimited ones, so that all its waiters get their error.
func countElements(x *execute.Ctx, class blocking.WaitClass, key []byte) int64 {
	if class.Kind != store.Stream {
		return int64(x.Len(key, class.Kind))
	}
	if n, found := x.Undelivered(key, []byte(class.Group)); found {
		return int64(n)
	}
	return math.MaxInt64
}

// acceptsHint reports whether Group.InSync may replace the read index. A move that arrives late loses no element.
func (w *waiter) acceptsHint() bool { return w.Spec.Moves() && !w.across }

// confirmedSupply counts the elements of the queue's own key, after a read index if pops need one.
func (w *waiter) confirmedSupply(key string) (blocking.Supply, kv.ReplyError) {
	if w.isRemote(key) {
		counts, err := w.batchConn().countAcross(w.WaitClass, [][]byte{[]byte(key)})
		if err == routing.ErrUndelivered { // as a reply it would make each client start over
			err = errGroupUnavailable
		}
		if err != "" {
			return blocking.Supply{}, err
		}
		return blocking.Supply{Elements: max(counts[0], 0)}, ""
	}
	g := w.conn.replicaOf(key)
	if g == nil { // the head gets its redirect, or tries again
		return blocking.Supply{Elements: 1}, ""
	}
	supply := supplyIn(g, w.WaitClass, key)
	locks := g.Locks()
	// Behind the locks there may be an acknowledged push, or the pops of the last round.
	if locks.Has(shard.Slot([]byte(key))) && (supply.Elements == 0 || w.across) {
		locks.WaitBriefly(w.conn.server.ctx)
		w.conn.server.opts.Blocked.Throttle.Wait()
		supply = supplyIn(g, w.WaitClass, key)
	}
	if supply.Elements == 0 || g.Serving() || w.acceptsHint() && g.InSync() {
		return supply, ""
	}
	// A follower that is cut off may show an element that is gone. Its pop would arrive late, and lose a newer one.
	err := routing.WithoutFence(g).ReadIndex(w.conn.server.ctx, group.Linearizable)
	w.conn.server.opts.Blocked.Throttle.Wait()
	if err != nil {
		return supply, routing.ErrorOf(err)
	}
	return supplyIn(g, w.WaitClass, key), ""
}

// popBatch has the claimed waiters of a round whose pops are yet to be sent.
type popBatch struct {
	server  *Server
	round   *blocking.Round
	began   time.Time
	waiters []*waiter
	retries bool          // a waiter keeps its position after an error
	failing []*waiter     // those of them for which the round counts toward routing.HandoverTimeout
	gaveUp  bool          // a waiter has reached that timeout
	outage  kv.ReplyError // its error, if that concerns the queue's own key and no later pop has passed
}

// refuse removes the waiters for which check returns an error. If such a waiter keeps its position, the later ones must not pass it.
func (b *popBatch) refuse(check func(*waiter) kv.ReplyError) {
	held := false
	b.waiters = slices.DeleteFunc(b.waiters, func(w *waiter) bool {
		err := check(w)
		if err != "" && !b.setResult(w, err.Reply()) {
			held = true
		}
		return err != "" || held
	})
}

// setResult reports whether the result of a pop ends the wait. Errors of a handover do so only after routing.HandoverTimeout, and
// BUSY never does for a blocked client, which has a timeout of its own.
func (b *popBatch) setResult(w *waiter, r kv.Reply) (final bool) {
	if r.Kind == kv.Nil || r.Kind == kv.NilArray {
		w.failingFor = 0
		return false
	}
	busy := r.Kind == kv.Error && kv.ReplyError(r.Str).Code() == kv.ErrBusy.Code()
	switch {
	case b.server.ctx.Err() != nil:
	case busy && (w.Blocked() || kv.ReplyError(r.Str) == errNoCredit):
		b.retries = true
		return false
	case (busy || isUnavailable(&r)) && w.failingFor+time.Since(b.began) < routing.HandoverTimeout:
		b.retries, b.failing = true, append(b.failing, w)
		return false
	}
	b.gaveUp = b.gaveUp || isUnavailable(&r)
	b.round.Finish(&w.Waiter, r)
	return true
}

// isUnavailable reports whether r is a definite error that an election or the end of a handover may cure.
func isUnavailable(r *kv.Reply) bool {
	return routing.Retryable(r) || r.Kind == kv.Error && kv.ReplyError(r.Str) == errGroupUnavailable
}

// send sends the pops of the first waiters that take the same path. The others stay for the next round, unless it returns them.
func (b *popBatch) send() []*waiter {
	later := b.keepSamePath()
	memory := b.server.opts.Memory.Open(nil)
	defer memory.Close()
	later = slices.Concat(b.reserveReplies(memory), later)
	var keys [][]byte
	for _, w := range b.waiters {
		keys = append(keys, w.Keys...)
	}
	locked := b.server.txns.WaitForLocks(keys)
	b.refuse(func(*waiter) kv.ReplyError { return locked })
	var confirmations sync.WaitGroup
	for _, w := range b.waiters {
		if w.conn.proxy != nil {
			confirmations.Go(func() { w.unconfirmed = !w.conn.confirmProxied() })
		}
	}
	confirmations.Wait()
	b.refuse((*waiter).checkClient)
	later = slices.Concat(b.keepSamePath(), later) // the first waiter may have changed
	switch {
	case len(b.waiters) == 0:
	case b.waiters[0].across:
		return b.sendAcross(later)
	default:
		b.propose()
	}
	return nil
}

// reserveReplies gets the credit for the large replies of the first pops, and returns the waiters beyond them. It waits only briefly,
// because a claimed waiter cannot time out.
func (b *popBatch) reserveReplies(memory *budget.Account) (later []*waiter) {
	var bytes int64
	for i, w := range b.waiters {
		g := w.conn.replicaOf(w.From[0])
		if w.Takes == 1 || g == nil {
			continue
		}
		need := estimateOf(limits.Cost{}.With(g, w.Parsed, b.server.opts.MaxValue))
		if need <= budget.Free {
			continue
		}
		if i > 0 && !memory.TrySpare(budget.Replies, bytes+need) {
			b.waiters, later = b.waiters[:i], b.waiters[i:]
			break
		}
		bytes += need
		ctx, cancel := context.WithTimeout(b.server.ctx, time.Second)
		granted := memory.Acquire(ctx, budget.Replies, bytes)
		cancel()
		if !granted {
			b.refuse(func(*waiter) kv.ReplyError { return errNoCredit })
			break
		}
	}
	return later
}

// keepSamePath ends the batch before the first pop that cannot take the path of the first one, and returns the rest.
func (b *popBatch) keepSamePath() (later []*waiter) {
	end := slices.IndexFunc(b.waiters, func(w *waiter) bool {
		if b.waiters[0].across {
			return !w.mayJoinTransaction()
		}
		return w.across
	})
	if end > 0 {
		b.waiters, later = b.waiters[:end], b.waiters[end:]
	}
	return later
}

// confirmProxied asks the node of a proxied client whether it is still connected. Other clients need no confirmation.
func (c *conn) confirmProxied() bool {
	p := c.proxy
	return p == nil || p.fence == nil || p.fence.Confirm(p.ctx, p.request.Waiter)
}

// checkClient returns an error if the client has disconnected, or has lost the right to its command.
func (w *waiter) checkClient() kv.ReplyError {
	if w.unconfirmed || w.conn.left() {
		return routing.ErrUndelivered
	}
	return w.conn.recheckAccess(w.Parsed)
}

// recheckAccess returns an error if the user has lost the right to run a command while it waited. It is safe for concurrent use.
func (c *conn) recheckAccess(cmd command.Parsed) kv.ReplyError {
	user := c.User()
	if user == nil {
		return errNoUser
	}
	user, err := c.server.opts.Access.Revalidate(user)
	switch {
	case errors.Is(err, access.ErrUsersStale):
		return kv.Down(err)
	case err != nil:
		c.expired.Store(true)
		return errNoUser
	}
	if reason, object := acl.Denies(user, cmd); reason != "" {
		return c.server.acl.Denied(user, acl.TopLevel, reason, object, c.Remote.String())
	}
	return ""
}

// propose sends pops on one group. Each has a proposal of its own, whose connection and fence are checked once more when it leaves
// this node. The proposals are queued together, so no push comes between them.
func (b *popBatch) propose() {
	var g routing.Group
	b.refuse(func(w *waiter) kv.ReplyError {
		route := w.conn.node.Route(w.Slot)
		switch {
		case route.Moving || route.Leader && g != nil && g.ID() != route.Group.ID():
			return kv.ErrUnserved
		case !route.Leader || w.conn.divided(w.Slot):
			return w.conn.router.Redirect(route, w.Slot)
		}
		g = routing.WithoutFence(route.Group)
		return tooEarly(g, w.Parsed, true)
	})
	if len(b.waiters) == 0 {
		return
	}
	proposals := make([]*group.Proposal, len(b.waiters))
	for i, w := range b.waiters {
		p := group.NewProposal()
		p.Author, p.Valid, p.Answered = w.author, w.conn.mayStillPop, w.answered
		p.Weight = limits.Cost{}.With(g, w.Parsed, b.server.opts.MaxValue).Weight()
		p.Add(w.raw)
		proposals[i] = p
	}
	g.Propose(proposals...)
	for i, w := range b.waiters {
		p := proposals[i]
		p.Wait()
		b.server.opts.Blocked.Throttle.Wait()
		w.answered = p.Answered
		routing.CountWrite(g, w.Slot, len(w.raw), &p.Replies[0])
		r := p.Replies[0]
		w.conn.memory.Raise(w.conn.replyKind(), replySize(&r))
		final := b.setResult(w, r)
		if r.Kind != kv.Error {
			b.outage, w.poppedIn = "", g.ID()
		} else if final && kv.ReplyError(r.Str) == kv.ErrLocked { // only a divided cluster has locks, so the pop has one slot
			b.outage = kv.ErrLocked
		}
	}
}

// mayStillPop is the group.Proposal.Valid of a blocking pop.
func (c *conn) mayStillPop() bool {
	return !c.left() && (c.proxy == nil || c.proxy.fence == nil || c.proxy.fence.Valid())
}
