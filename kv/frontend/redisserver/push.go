package redisserver

import (
	"sync"
	"time"
)

// DefaultMaxPushes is the default of Options.MaxPushes. It is Redis's, and holds four values of the default size limit.
const DefaultMaxPushes = 32 << 20

// pushes buffers a client's out-of-band messages: pub/sub, invalidations and MONITOR output.
type pushes struct {
	mu      sync.Mutex
	waiting []byte
	sending bool       // a goroutine sends them
	held    bool       // no send may start until the replies are flushed
	writing sync.Mutex // held while pushes or replies are written
}

// Push queues complete RESP messages for the client. It never blocks, so a publisher gets no backpressure; instead a
// client with more than MaxPushes bytes queued is disconnected. It is safe for concurrent use.
func (c *conn) Push(replies []byte) {
	p := &c.pushes
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waiting) > c.server.opts.MaxPushes { // a single message may be larger
		c.server.Stats.SlowReaders.Add(1)
		c.nc.Close()
		return
	}
	p.waiting = append(p.waiting, replies...)
	if !c.wakeToPush() && !p.sending && !p.held {
		p.sending = true
		c.server.wait.Go(c.sendPushes)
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

func (c *conn) takePushes() []byte {
	c.pushes.mu.Lock()
	defer c.pushes.mu.Unlock()
	out := c.pushes.waiting
	c.pushes.waiting = nil
	return out
}

// putPushes moves the queued pushes to the output buffer, ahead of the next replies.
func (c *conn) putPushes() {
	if c.inLoop() {
		if c.loop.pushed() {
			c.out = append(c.out, c.takePushes()...)
		}
		return
	}
	c.pushes.writing.Lock()
	defer c.pushes.writing.Unlock()
	c.out = append(c.out, c.takePushes()...)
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
	out := p.waiting
	p.waiting = nil
	p.mu.Unlock()
	c.nc.SetWriteDeadline(time.Now().Add(c.server.opts.WriteTimeout))
	n, err := c.nc.Write(out)
	c.server.Stats.BytesOut.Add(uint64(n))
	if err != nil {
		c.nc.Close()
	}
	return true
}
