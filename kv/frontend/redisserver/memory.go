package redisserver

import (
	"context"
	"errors"
	"os"
	"time"

	"raftkv/kv/frontend/budget"
	"raftkv/kv/redis/command"
)

// A connection gets credit from the node's budget (package budget) for what it holds beyond budget.Free. This file has the wait and
// the input; memory_replies.go has the replies, and push.go the messages. Invariants:
//
//   - Input gets its credit before it is read, so the wait is backpressure on the socket and has no timeout.
//   - A connection never waits on the event loop.
//   - A command that may block for ever holds no credit.
//   - A client that has not logged in gets no credit, because it could make all others wait. It is closed if it needs some.

const (
	// trimIdleTime is how long a connection is idle before it gives its buffers back.
	trimIdleTime = time.Second
	// idleOutputBytes and idleSteps are the most output buffer and pipeline that an idle connection keeps memory for.
	idleOutputBytes = 4 << 10
	idleSteps       = 16
	// maxReadAheadWait replaces the write timeout while a connection waits for the credit to read ahead.
	maxReadAheadWait = 10 * time.Minute
	// pushInterval is how often a connection sends its pushes while it waits for credit.
	pushInterval = 20 * time.Millisecond
)

// sendsOwnPushes reports whether messages for the client wait while the connection does.
func (c *conn) sendsOwnPushes() bool {
	return c.inLoop() && (c.tracked != nil || c.monitors || c.hears.Any())
}

// creditWait describes a wait for credit. It ends early with ctx or the server, and after the timeout unless that is 0.
type creditWait struct {
	ctx     context.Context
	timeout time.Duration
	pushes  bool // they are sent meanwhile, which may block
}

// await submits a request for credit, and waits until it is granted. waited is false if that happened at once.
func (c *conn) await(w creditWait, submit func(wake func()) *budget.Request) (granted, waited bool) {
	woken := make(chan struct{})
	request := submit(func() { close(woken) })
	if request == nil {
		return true, false
	}
	var late, push <-chan time.Time
	if w.timeout > 0 {
		late = time.After(w.timeout)
	}
	if w.pushes {
		push = time.Tick(pushInterval)
	}
	for waiting := true; waiting; {
		waiting = false
		select {
		case <-push:
			c.putPushes()
			waiting = c.flushOutput() == nil
		case <-woken:
		case <-late:
		case <-w.ctx.Done():
		case <-c.server.ctx.Done():
		}
	}
	return request.End(), true
}

// inputCredit returns the credit for a MULTI queue and so many bytes of the inbox. Parsed commands take more than their bytes.
func (c *conn) inputCredit(inbox int) int64 {
	bytes := 0
	if inbox > budget.Free {
		bytes = inbox + 2*min(inbox, maxTurnBytes)
	}
	if c.multi.active {
		bytes += 2 * c.multi.bytes
	}
	return int64(bytes)
}

// admitInput precedes a wait for input. It frees what the last commands needed, and gets the credit for the next read. It returns
// false if that would block.
func (c *conn) admitInput() bool {
	holds := c.memory.Held(budget.Input) > 0
	// A client that sends large commands without a pause must queue up again.
	yields := holds && (c.inbox.Unauthenticated || c.server.opts.Memory.Contended(budget.Input))
	if c.inbox.Shrink() || yields && c.inbox.TrimBetweenCommands() {
		c.args, c.turn.arena = nil, nil // both point into the buffer, the arena also beyond its length
	}
	c.releaseReplies()
	if c.inbox.Len() == 0 && c.owesWriteReply.Load() {
		c.owesWriteReply.Store(false)
	}
	if !c.bulky.Load() && (c.inbox.Grown() || cap(c.out) > idleOutputBytes || cap(c.turn.steps) > idleSteps) {
		c.bulky.Store(true)
	}
	if c.inbox.Unauthenticated { // writes before a RESET may have widened it
		c.inbox.Narrow()
	}
	need := c.inputCredit(c.inbox.Need())
	if need <= budget.Free && !holds {
		return true
	}
	if need > budget.Free && c.inbox.Unauthenticated {
		return false
	}
	if !c.memory.TrySpare(budget.Input, need) {
		c.inbox.Narrow()
		need = c.inputCredit(c.inbox.Need())
	}
	if !c.memory.Try(budget.Input, need) {
		c.memory.Set(budget.Input, min(c.memory.Held(budget.Input), c.inputCredit(c.inbox.Size())))
		return false
	}
	c.memory.Set(budget.Input, need)
	if c.inbox.Len() > 0 || c.multi.active {
		c.memory.Stall() // the socket has all replies, and no unread input for which a close would discard them
	}
	return true
}

// awaitInputCredit gets the credit that admitInput has lacked. It returns false if the connection is to be closed.
func (c *conn) awaitInputCredit() bool {
	if c.inbox.Unauthenticated {
		return false
	}
	c.memory.Resume()
	granted, _ := c.await(creditWait{c.server.ctx, 0, c.sendsOwnPushes()}, func(wake func()) *budget.Request {
		return c.memory.Request(budget.Input, c.inputCredit(c.inbox.Need()), wake)
	})
	return granted
}

// readAheadBuffer returns space to read into while replies are pending. If there is none for lack of credit, it calls wake when there
// is. The caller must call endReadAhead.
func (c *conn) readAheadBuffer(wake func()) []byte {
	need := c.inputCredit(c.inbox.Size()) + int64(c.inbox.NeedAhead())
	if !c.memory.Covers(budget.Input, need) {
		if c.aheadRequest != nil || c.blocked.Load() != nil {
			return nil
		}
		c.aheadRequest = c.memory.Request(budget.Input, need, wake)
		if c.aheadRequest != nil { // the client may be blocked in its own write, which is not its fault
			c.memory.Resume()
			c.nc.SetWriteDeadline(time.Now().Add(maxReadAheadWait))
			return nil
		}
	}
	if c.aheadRequest != nil {
		c.endReadAhead()
		c.stallUnlessOwed()
	}
	return c.inbox.ReadAheadBuffer()
}

func (c *conn) endReadAhead() {
	if c.aheadRequest != nil {
		c.aheadRequest.End()
		c.aheadRequest = nil
		c.renewWriteDeadline()
	}
}

// releaseInputWhileBlocked frees a large input buffer before a wait that may last for ever, and returns cmd without references to it.
// Earlier slices of the buffer stay valid.
func (c *conn) releaseInputWhileBlocked(cmd command.Parsed) command.Parsed {
	if c.memory.Held(budget.Input) == 0 {
		return cmd
	}
	c.args, c.turn.arena = cloned(c.args), nil
	c.inbox.Trim()
	c.memory.Set(budget.Input, 0)
	return cmd.Spec.Parse(cloned(cmd.Args))
}

// trim gives back the buffers of an idle connection.
func (c *conn) trim() {
	c.bulky.Store(false)
	if c.inbox.Len() > 0 {
		return
	}
	c.inbox.Trim()
	c.args, c.out, c.turn = nil, nil, turn{conn: c}
	c.memory.Set(budget.Input, c.inputCredit(0))
}

// readOrTrim reads input for a connection without an event loop. If it has large buffers and stays idle, it gives them back and
// returns nothing.
func (c *conn) readOrTrim(room []byte) (int, error) {
	if !c.bulky.Load() || c.inbox.Len() > 0 {
		return c.nc.Read(room)
	}
	c.setReadDeadline(time.Now().Add(trimIdleTime))
	n, err := c.nc.Read(room)
	c.setReadDeadline(time.Time{})
	if n == 0 && errors.Is(err, os.ErrDeadlineExceeded) && c.server.ctx.Err() == nil {
		c.trim()
		return 0, nil
	}
	return n, err
}

// setReadDeadline does not undo the deadline by which Server.Close ends a read.
func (c *conn) setReadDeadline(t time.Time) {
	c.nc.SetReadDeadline(t)
	if c.server.ctx.Err() != nil {
		c.nc.SetReadDeadline(time.Unix(1, 0))
	}
}

// awaitSubscribersRoom slows a publisher down to its receivers, while unread messages exceed their share of the budget.
func (c *conn) awaitSubscribersRoom() {
	if c.outpaces {
		c.outpaces = false
		c.await(creditWait{c.server.ctx, c.server.opts.WriteTimeout, c.sendsOwnPushes()}, c.memory.RequestPublish)
	}
}
