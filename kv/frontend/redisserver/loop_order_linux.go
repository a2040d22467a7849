package redisserver

import (
	"maps"
	"sync"
	"time"

	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/platform/timing"
)

// Redis executes commands in the order in which they reach its sockets. Libraries rely on that: they send SUBSCRIBE
// on one connection, do not wait for the reply, and publish on another one. Here connections run beside each other,
// so a PUBLISH first lets the loops read what has come, and then waits for the connections that may be subscribing.

// subscribePause is how often it looks whether they have.
const subscribePause = 50 * time.Microsecond

// subscribing are the connections that were busy when a SUBSCRIBE may have come on them.
type subscribing struct {
	mu    sync.Mutex
	last  uint64
	conns map[*conn]uint64 // by the value of last when they were added
}

// maySubscribe tells whether the command that the connection executes, or has just answered, subscribes or is one that
// libraries send before that. Behind others a PUBLISH does not wait: they may take a write to a disk.
func (c *conn) maySubscribe() bool {
	last := c.LastCommand.Load()
	if last == nil {
		return true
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

// awaitSubscribers returns when the subscriptions are in effect that have reached this node before the turn of c.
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
