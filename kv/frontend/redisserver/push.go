package redisserver

import (
	"bufio"
	"sync"
	"time"

	"raftkv/kv/frontend/budget"
)

// pushChunk is the most bytes of pushes that a connection copies at a time. The messages themselves are shared by their receivers.
const pushChunk = budget.Free

// pushes queues a client's out-of-band messages: pub/sub, invalidations and MONITOR output.
type pushes struct {
	mu      sync.Mutex
	waiting []*budget.Message
	closed  bool       // no more are queued
	sending bool       // a goroutine sends them
	held    bool       // no send may start until the replies are flushed
	writing sync.Mutex // held while pushes or replies are written
}

// Push queues a message for the client, or closes a client that is too far behind. It never blocks, and is safe for concurrent use.
func (c *conn) Push(m *budget.Message) {
	p := &c.pushes
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return
	}
	if !c.memory.Enqueue(m) {
		p.closed = true
		c.server.Stats.SlowReaders.Add(1)
		c.Expel()
		return
	}
	p.waiting = append(p.waiting, m)
	if !c.wakeToPush() && !p.sending && !p.held {
		p.sending = true
		c.server.wait.Go(c.sendPushes)
	}
}

// closePushes drops the queued pushes, and all later ones.
func (c *conn) closePushes() {
	p := &c.pushes
	p.mu.Lock()
	defer p.mu.Unlock()
	c.eachPush(p.waiting, func([]byte) {})
	p.waiting, p.closed = nil, true
}

// eachPush calls send for messages that were taken from the queue, and releases each of them afterwards.
func (c *conn) eachPush(messages []*budget.Message, send func([]byte)) {
	for i, m := range messages {
		send(m.Bytes)
		c.memory.Dequeue(m)
		messages[i] = nil
	}
}

// holdPushes keeps pushes back until the next flush.
func (c *conn) holdPushes() {
	c.pushes.mu.Lock()
	defer c.pushes.mu.Unlock()
	c.pushes.held, c.holding = true, true
}

func (c *conn) releasePushes() {
	p := &c.pushes
	p.mu.Lock()
	defer p.mu.Unlock()
	p.held, c.holding = false, false
	if len(p.waiting) > 0 && !p.sending && !c.wakeToPush() {
		p.sending = true
		c.server.wait.Go(c.sendPushes)
	}
}

func (c *conn) takePushes() []*budget.Message {
	if !c.inLoop() { // those that are being sent come first
		c.pushes.writing.Lock()
		defer c.pushes.writing.Unlock()
	}
	c.pushes.mu.Lock()
	defer c.pushes.mu.Unlock()
	out := c.pushes.waiting
	c.pushes.waiting = nil
	return out
}

// hasManyPushes reports whether putPushes would write to the socket, which the event loop cannot do.
func (c *conn) hasManyPushes() bool { return c.memory.Held(budget.Pushes) > pushChunk }

// putPushes moves the queued pushes to the output, ahead of the next replies. Off the event loop it writes full chunks.
func (c *conn) putPushes() {
	if c.inLoop() && !c.loop.pushed() {
		return
	}
	streams := !c.inline && c.hasManyPushes()
	if streams && !c.inLoop() {
		c.holdPushes()
	}
	c.eachPush(c.takePushes(), func(rest []byte) {
		for streams && len(c.out)+len(rest) > pushChunk && !c.gone {
			n := max(pushChunk-len(c.out), 0)
			c.out, rest = append(c.out, rest[:n]...), rest[n:]
			c.flushOutput() //nolint:errcheck // it sets gone
		}
		if !c.gone {
			c.out = append(c.out, rest...)
		}
	})
}

// sendPushes writes pushes concurrently with the connection's goroutine. Both write only complete messages.
func (c *conn) sendPushes() {
	for more := true; more; more = c.sendPendingPushes() {
		c.server.resumption.Wait()
	}
}

// sendPendingPushes writes the queued pushes. It returns false if there are none or they are held.
func (c *conn) sendPendingPushes() bool {
	p := &c.pushes
	p.writing.Lock()
	defer p.writing.Unlock()
	p.mu.Lock()
	if p.held || len(p.waiting) == 0 {
		p.sending = false
		p.mu.Unlock()
		return false
	}
	messages := p.waiting
	p.waiting = nil
	p.mu.Unlock()
	out := bufio.NewWriterSize(pushWriter{c}, int(min(c.memory.Held(budget.Pushes), pushChunk)))
	c.eachPush(messages, func(b []byte) { _, _ = out.Write(b) }) // Flush reports an error
	if out.Flush() != nil {
		c.nc.Close()
	}
	return true
}

// pushWriter writes to a connection without an event loop. Each part that the client takes counts as progress.
type pushWriter struct{ conn *conn }

func (w pushWriter) Write(b []byte) (written int, err error) {
	c := w.conn
	for written < len(b) && err == nil {
		c.nc.SetWriteDeadline(time.Now().Add(c.server.opts.WriteTimeout))
		c.stallUnlessOwed()
		var n int
		n, err = c.nc.Write(b[written:min(len(b), written+FlushBytes)])
		c.memory.Resume()
		c.server.Stats.BytesOut.Add(uint64(n)) //nolint:gosec // a length
		written += n
	}
	return written, err
}
