package redisserver

import (
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
)

// This file holds replies back for the fault delay-reply, as a slow network would: the connection goes on reading and
// executing commands, so the delays of a pipeline overlap. Invariants:
//
//   - Replies keep their order. The output is each delay's earlier bytes, then conn.out.
//   - flush waits for all delays, so none is left when a connection returns to the event loop or closes.

const (
	// delayPollInterval is how often a connection with delayed replies looks for input, and for the end of the fault.
	delayPollInterval = 5 * time.Millisecond
	// maxDelayedBytes bounds the memory of a connection's delayed replies. Beyond it, commands wait.
	maxDelayedBytes = 16 * FlushBytes
)

// delayedReplies is the output of a connection up to its last delayed reply.
type delayedReplies struct {
	queue []replyDelay
	bytes int
}

// replyDelay is a pause in the output.
type replyDelay struct {
	earlier []byte // the output between the previous pause and this one
	hit     *faultinject.Hit
}

// delayOverhead is about the memory of a replyDelay and its hit.
const delayOverhead = 128

// delayNextReply holds the next reply back until hit's delay is over.
func (c *conn) delayNextReply(hit *faultinject.Hit) {
	if !c.inLoop() {
		c.holdPushes() // an invalidation must not overtake the value
	}
	d := &c.delayed
	d.queue, d.bytes = append(d.queue, replyDelay{c.out, hit}), d.bytes+cap(c.out)+delayOverhead
	c.out = nil
	for d.bytes > maxDelayedBytes && c.sendUntilDelay() {
		c.pauseForDelay()
	}
}

// sendUntilDelay writes the output up to the first delay that is not over. If there is none, it returns false and leaves
// all output in c.out.
func (c *conn) sendUntilDelay() bool {
	d := &c.delayed
	if len(d.queue) == 0 {
		return false
	}
	var due []byte
	for len(d.queue) > 0 {
		first := &d.queue[0]
		due, d.bytes = append(due, first.earlier...), d.bytes-cap(first.earlier)
		if first.earlier = nil; first.hit.DelayLeft() > 0 && c.server.ctx.Err() == nil {
			later := c.out
			c.out = due
			c.writeOutput() //nolint:errcheck // it marks the connection as closing
			c.out = later
			return true
		}
		d.queue, d.bytes = d.queue[1:], d.bytes-delayOverhead
	}
	c.out, d.queue = append(due, c.out...), nil
	return false
}

func (c *conn) pauseForDelay() {
	timing.Pause(c.server.ctx, min(c.delayed.queue[0].hit.DelayLeft(), delayPollInterval))
}

// awaitInputWhileDelayed returns true when a command can be executed while replies are delayed, and false when the turn
// should end.
func (c *conn) awaitInputWhileDelayed() bool {
	for len(c.delayed.queue) > 0 && !c.ending() && c.sendUntilDelay() {
		if !c.inbox.Ready() {
			c.readAvailable()
		}
		if c.inbox.Ready() {
			return true
		}
		c.pauseForDelay()
	}
	return false
}

// readBriefly is readAvailable for a connection without an event loop, whose reads block.
func (c *conn) readBriefly() {
	c.nc.SetReadDeadline(time.Now().Add(time.Millisecond))
	c.readAheadInBackground(nil)
	c.nc.SetReadDeadline(time.Time{}) // if Close has set one meanwhile, the turn ends the connection
}
