package redisserver

import (
	"maps"
	"sync"
	"time"

	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/platform/timing"
)

// Redis executes commands in the order in which they reach its sockets. Libraries rely on that: they send SUBSCRIBE on
// one connection and, without waiting for the reply, publish on another. Here connections run concurrently, so a
// PUBLISH first lets the event loops read pending input, and then waits for the connections that may be subscribing.

// subscribePause is the polling interval of that wait.
const subscribePause = 50 * time.Microsecond

// subscribing is the set of connections that were busy when a SUBSCRIBE may have arrived on them.
type subscribing struct {
	mu    sync.Mutex
	last  uint64
	conns map[*conn]uint64 // by the value of last when they were added
}

// maySubscribe reports whether the connection's current or last command subscribes, or is one that libraries send
// before subscribing. PUBLISH does not wait for other commands, which may need a disk write.
func (c *conn) maySubscribe() bool {
	last := c.LastCommand.Load()
	if last == nil {
		return !c.loop.handshaking.Load() // a handshake waits for the client
	}
	switch *last {
	case "auth", "client", "hello", "info", "ping", "select":
		return true
	}
	return pubsub.Subscribes(*last)
}

// noteSubscribing is called where input of a connection is executed outside of a pass of its loop.
func (c *conn) noteSubscribing() {
	if !c.maySubscribe() {
		return
	}
	s := &c.server.subscribing
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.loop.over.Load() {
		return
	}
	if s.conns == nil {
		s.conns = make(map[*conn]uint64)
	}
	s.last++
	s.conns[c] = s.last
}

// remove forgets a connection, unless it was noted again after upTo.
func (s *subscribing) remove(c *conn, upTo uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.conns[c] <= upTo {
		delete(s.conns, c)
	}
}

// awaitSubscribers waits, for a bounded time, for the subscriptions that reached this node before c's turn.
func (c *conn) awaitSubscribers() {
	if c.turn.awaited || !c.inLoop() {
		return
	}
	c.turn.awaited = true
	for _, l := range c.server.loops {
		l.serve()
	}
	s := &c.server.subscribing
	s.mu.Lock()
	others := maps.Clone(s.conns)
	s.mu.Unlock()
	until := time.Now().Add(c.server.opts.SubscribeWait)
	for other, noted := range others {
		for other != c && other.served() && !other.loop.over.Load() && other.maySubscribe() && time.Now().Before(until) {
			timing.Pause(c.server.ctx, subscribePause)
		}
		s.remove(other, noted)
	}
}
