package redisserver

import (
	"errors"
	"os"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/resp"
)

// This file writes replies and applies backpressure to clients that read slowly. The output buffer is flushed at
// FlushBytes, and the flush blocks the connection's goroutine, so no further command runs until the client reads.
// Meanwhile input is read ahead up to a limit (package inbox), because a client may be blocked in its own write. A
// client that makes no progress for WriteTimeout is disconnected, or sooner if others wait for its memory (package budget).

// FlushBytes is the size of buffered replies at which they are written before the turn ends.
const FlushBytes = 256 << 10

// readAheadAfter is how long a write may block before a connection without an event loop starts to read ahead.
const readAheadAfter = 20 * time.Millisecond

// backgroundReader reads a client's input while a write to that client is blocked.
type backgroundReader struct {
	timer *time.Timer // starts the reader
	done  chan struct{}
	stop  chan struct{} // ends its wait for credit
}

// wideBuffers are output buffers above budget.Free. A connection has one only until its contents are sent.
var wideBuffers = sync.Pool{New: func() any { return new(make([]byte, 0, FlushBytes+FlushBytes/4)) }}

// growOutput makes room for about n more bytes.
func (c *conn) growOutput(n int) {
	if len(c.out)+n > budget.Free && cap(c.out) < FlushBytes {
		c.out = append((*wideBuffers.Get().(*[]byte))[:0], c.out...)
	}
}

// flush writes the output buffer. A client that does not read for WriteTimeout is disconnected.
func (c *conn) flush() error {
	if c.holding && !c.midReply {
		defer c.releasePushes()
	}
	defer c.releaseReplies()
	return c.flushOutput()
}

// flushOutput is flush that keeps the hold on pushes and the credit.
func (c *conn) flushOutput() error {
	for c.sendUntilDelay() {
		c.pauseForDelay()
	}
	return c.writeOutput()
}

// writeOutput is flush without regard to pushes and delays.
func (c *conn) writeOutput() error {
	if len(c.out) == 0 {
		return nil
	}
	if !c.inline {
		c.server.resumption.Wait()
	}
	// Setting a deadline costs as much as a small command, so it is renewed only when half of it has passed.
	timeout := c.server.opts.WriteTimeout
	if now := time.Now(); c.writeUntil.Sub(now) < timeout/2 {
		c.writeUntil = now.Add(timeout)
		c.nc.SetWriteDeadline(c.writeUntil)
	}
	c.Unsent.Store(int64(len(c.out)))
	c.memory.Raise(budget.Replies, int64(cap(c.out)))
	c.stallUnlessOwed()
	n, err := c.write()
	c.memory.Resume()
	c.Unsent.Store(0)
	c.sent(n)
	if err != nil {
		c.gone, c.closing = true, true
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.server.Stats.SlowReaders.Add(1)
	}
	return err
}

// sent resets the output buffer after its last n bytes were written.
func (c *conn) sent(n int) {
	c.server.Stats.BytesOut.Add(uint64(n))
	c.out = c.out[:0]
	if cap(c.out) <= 2*budget.Free || c.midReply {
		return
	}
	if cap(c.out) >= FlushBytes && cap(c.out) <= 2*FlushBytes {
		wideBuffers.Put(new(c.out))
	}
	c.out = nil
}

// stream writes a large reply in parts, so that the output buffer stays near FlushBytes. The reply itself costs little
// memory: it mostly refers to values in the state, possibly to the same one many times.
func (c *conn) stream(r *kv.Reply) {
	var worker timing.Yielder
	if !c.inLoop() {
		c.holdPushes() // no push may come between its parts
	}
	c.midReply = true
	c.growOutput(FlushBytes)
	c.memory.Raise(budget.Replies, replySize(r))
	c.streamPart(r, &worker)
	c.midReply = false
}

// streamPart is stream for a part of the reply.
func (c *conn) streamPart(r *kv.Reply, worker *timing.Yielder) {
	switch {
	case c.gone:
	case len(r.Elems) > 0:
		c.out = resp.AppendHead(c.out, r, c.protocol)
		for i := range r.Elems {
			c.out = resp.AppendBefore(c.out, r, i, c.protocol)
			c.streamPart(&r.Elems[i], worker)
		}
	case r.Kind == kv.Bulk:
		c.out = resp.AppendBulkHead(c.out, len(r.Str))
		for rest := r.Str; len(rest) > 0 && !c.gone; {
			n := min(len(rest), FlushBytes)
			c.flushIfFull(n)
			worker.Yield()
			c.out, rest = append(c.out, rest[:n]...), rest[n:]
		}
		c.out = append(c.out, "\r\n"...)
	default:
		c.flushIfFull(len(r.Str))
		c.out = resp.AppendReply(c.out, r, c.protocol)
	}
}

// flushIfFull flushes the output buffer if adding bytes would exceed FlushBytes.
func (c *conn) flushIfFull(bytes int) {
	if len(c.out)+bytes > FlushBytes {
		c.flush() //nolint:errcheck // the next one finds the same
	}
}

// encodedSize returns a lower bound of a reply's bytes. A reply of more than FlushBytes is streamed, and is not measured further.
func encodedSize(r *kv.Reply) int {
	if len(r.Elems) == 0 {
		return len(r.Str)
	}
	return FlushBytes - bytesLeft(r, FlushBytes)
}

// bytesLeft subtracts the approximate size of a reply from bytes. It stops early once the result is negative.
func bytesLeft(r *kv.Reply, bytes int) int {
	bytes -= len(r.Str) + 4*len(r.Elems) // the shortest element has 4 bytes
	for i := 0; i < len(r.Elems) && bytes >= 0; i++ {
		bytes = bytesLeft(&r.Elems[i], bytes)
	}
	return bytes
}

// noteReadAhead records n bytes that were read while replies are pending.
func (c *conn) noteReadAhead(n int) {
	if n == 0 {
		return
	}
	c.inbox.CommitReadAhead(n)
	c.memory.Progress()
	c.server.Stats.BytesIn.Add(uint64(n))
	c.renewWriteDeadline() // a client that is still sending will read later
}

func (c *conn) renewWriteDeadline() {
	c.writeUntil = time.Now().Add(c.server.opts.WriteTimeout)
	c.nc.SetWriteDeadline(c.writeUntil)
}

// writeWithReadAhead writes the output buffer, and reads ahead in the background if the write blocks.
func (c *conn) writeWithReadAhead() (int, error) {
	b := &c.beside
	if b.timer == nil {
		b.done, b.stop = make(chan struct{}), make(chan struct{})
		b.timer = time.AfterFunc(readAheadAfter, func() {
			c.readAheadInBackground(b.stop)
			b.done <- struct{}{}
		})
	} else {
		b.timer.Reset(readAheadAfter)
	}
	c.pushes.writing.Lock() // pushes must not come between the parts of a reply
	n, err := c.nc.Write(c.out)
	c.pushes.writing.Unlock()
	if !b.timer.Stop() {
		c.nc.SetReadDeadline(time.Unix(1, 0))
		select {
		case b.stop <- struct{}{}:
			<-b.done
		case <-b.done:
		}
		c.setReadDeadline(time.Time{})
	}
	return n, err
}

// readAheadInBackground reads until a read deadline interrupts it or the read-ahead limit is reached. It waits for
// credit until it receives from stop, and not at all if that is nil.
func (c *conn) readAheadInBackground(stop <-chan struct{}) {
	defer c.endReadAhead()
	granted := make(chan struct{}, 1)
	for {
		room := c.readAheadBuffer(func() { granted <- struct{}{} })
		if c.aheadRequest != nil && stop != nil {
			select {
			case <-granted:
				continue
			case <-stop:
			}
		}
		if len(room) == 0 {
			return
		}
		n, err := c.nc.Read(room)
		c.noteReadAhead(n)
		if err != nil {
			return
		}
	}
}
