package redisserver

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/forward"
)

// Forwarding of blocking commands, such as BLPOP. On a node without a replica, the command blocks at the group's
// leader. With fencing, the leader pops an element only after this node has confirmed that the client is still
// connected. So:
//
//   - nothing is popped for a client that had disconnected, or whose node hangs or is partitioned away;
//   - a command that was never confirmed has popped nothing, and is retried if its response is lost.
//
// For example, if the leader crashes while BLPOP waits, the command moves to the next leader and the client sees no
// error. Only a crash between the confirmation and the response results in UNCERTAIN.
//
// A client that blocks at a node without a replica also needs a connection to the leader. A node sets up 16 of those at a time, in three
// round trips each, and that wait adds to the command's timeout. Other commands dial separately.

const (
	// forwardedPollInterval is how often a forwarded command repeats CLIENT UNBLOCK, and without fencing checks its connection.
	forwardedPollInterval = 100 * time.Millisecond
	// minRemoteWait is how long a request must have been pending to count as having blocked at the leader.
	minRemoteWait = 250 * time.Millisecond
)

// forwardedWaiters are this node's clients that are blocked on other nodes. The zero value is ready.
type forwardedWaiters struct {
	mu   sync.Mutex
	byID map[uint64]*forwardedWaiter // by proxiedRequest.Waiter
}

type forwardedWaiter struct {
	conn      *conn // its socket stays open while it is listed
	confirmed bool
}

// add registers a client and returns its ID.
func (f *forwardedWaiters) add(c *conn) uint64 {
	id := rand.Uint64()>>1 | 1<<62 // above the IDs of the leader's own connections
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.byID == nil {
		f.byID = make(map[uint64]*forwardedWaiter)
	}
	f.byID[id] = &forwardedWaiter{conn: c}
	return id
}

// remove unregisters a client, so that later confirmations fail, and reports whether it was ever confirmed.
func (f *forwardedWaiters) remove(id uint64) (confirmed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	confirmed = f.byID[id].confirmed
	delete(f.byID, id)
	return confirmed
}

// isConfirmed reports whether the leader may have popped for a client.
func (f *forwardedWaiters) isConfirmed(id uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.byID[id] != nil && f.byID[id].confirmed
}

// ServeWaiting handles routing.Fence.Confirm from a leader: it responds with 1 if the client is still connected.
func (s *Server) ServeWaiting(request []byte) ([]byte, error) {
	if len(request) != 8 {
		return nil, fmt.Errorf("malformed client status request: got %d bytes, expected 8", len(request))
	}
	s.forwarded.mu.Lock()
	defer s.forwarded.mu.Unlock()
	w := s.forwarded.byID[binary.BigEndian.Uint64(request)]
	if w == nil || w.conn.left() || s.ctx.Err() != nil {
		return []byte{0}, nil
	}
	w.confirmed = true
	return []byte{1}, nil
}

// blockRemote runs a blocking command on the leader for as long as the client stays connected. The reply
// routing.ErrUndelivered asks the caller to retry.
func (c *conn) blockRemote(to routing.RemoteGroup, b *blockedCommand) kv.Reply {
	e := c.newProxiedRequest(c.db)
	e.Waiter, e.Timeout, e.Resolve = c.server.forwarded.add(c), b.remaining(), hasRelativeID(b.Parsed)
	fenced, sent := to.Fenced(), time.Now()
	answer, unblocked, err := c.awaitAnswer(to, e, b)
	confirmed := c.server.forwarded.remove(e.Waiter)
	b.waited = err != routing.ErrUndelivered && time.Since(sent) > minRemoteWait

	r := err.Reply()
	if err == "" {
		r = b.decodeRemoteReply(answer)
	}
	switch harmless := !b.Spec.Write() || fenced && !confirmed; {
	case r.Kind != kv.Error:
	case kv.ReplyError(r.Str) == kv.ErrClosing: // continue on the next leader
		r = routing.ErrUndelivered.Reply()
	case harmless && err == routing.ErrLeaderUnresponsive:
		r = kv.ErrNoLeader.Reply()
	case harmless:
		r = makeDefinite(r, routing.ErrUndelivered)
	}
	if routing.IsUndelivered(&r) && unblocked != nil {
		return *unblocked
	}
	return r
}

// decodeRemoteReply returns the reply in the leader's response, and records the command for the retry, if there is one.
func (b *blockedCommand) decodeRemoteReply(answer []byte) kv.Reply {
	var r, next kv.Reply
	rest, ok := forward.ReadReply(answer, &r)
	if !ok {
		return errUndecodable.Reply()
	}
	if _, ok = forward.ReadReply(rest, &next); ok {
		args, _, err := resp.ParseCommand(next.Str, nil, len(next.Str))
		if err != nil || len(args) != len(b.Args) {
			return errUndecodable.Reply()
		}
		b.foundNothing(args)
	} else if !hasRelativeID(b.Parsed) {
		b.waited = false // a slow refusal does not count as blocking
	}
	return r
}

// awaitAnswer forwards the request and watches the client's connection until the request ends. unblocked is the reply
// that a CLIENT UNBLOCK has asked for meanwhile, or nil.
func (c *conn) awaitAnswer(to routing.RemoteGroup, e proxiedRequest, b *blockedCommand) (answer []byte, unblocked *kv.Reply, err kv.ReplyError) {
	ctx, cancel := context.WithCancel(c.server.requests)
	defer cancel()
	// A shutdown waits only for an element that may be on its way. It confirms no further ones.
	defer context.AfterFunc(c.server.ctx, func() {
		if !c.server.forwarded.isConfirmed(e.Waiter) {
			cancel()
		}
	})()
	done := make(chan struct{})
	go func() {
		defer close(done)
		answer, err = e.forward(ctx, to, b.raw)
	}()
	look := time.NewTicker(forwardedPollInterval)
	defer look.Stop()
	if to.Fenced() { // the leader asks before it pops
		look.Reset(blockedCheckInterval)
	}
	for ; c.flushAndCheckAlive(); c.server.resumption.Wait() {
		if unblocked != nil { // it is repeated, because it may arrive before the command
			reason := "timeout"
			if unblocked.Kind == kv.Error {
				reason = "error"
			}
			proxiedRequest{User: e.User}.send(ctx, to, resp.AppendCommand(nil, "client", "unblock", strconv.FormatUint(e.Waiter, 10), reason), 1)
		}
		select {
		case <-done:
			return answer, unblocked, err
		case request := <-b.unblocked:
			unblocked = &request.reply
			request.ended <- true
			look.Reset(forwardedPollInterval)
		case <-b.notified:
		case <-look.C:
		}
	}
	cancel()
	<-done
	return answer, unblocked, err
}
