package redisserver

import (
	"errors"
	"io"
	"math"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"raftkv/kv/platform/rawio"
)

// looped is what a connection has that is served by a loop.
type looped struct {
	loop      *loop
	socket    *rawio.Socket
	written   func() // a proposal has come back
	state     atomic.Int32
	hasPushes atomic.Bool
	ended     atomic.Bool // the other side sends no more, or all is broken
	over      atomic.Bool // the connection has ended
	more      bool        // the socket may hold more than was read
	came      time.Time   // when it last joined readers
	answered  time.Time   // when readers last answered it

	handshaking atomic.Bool
}

// States of a connection. Whoever makes an idle one busy runs its turn, and nobody else
// touches it until it is idle again.
const (
	idle int32 = iota
	busy
	again // busy, and something has come meanwhile
)

// maxInline is how many turns a connection has before others come.
const maxInline = 8

// wake makes the caller the one who runs c's turn, or tells that one that something has
// come.
func (c *conn) wake() bool {
	for {
		if c.loop.state.CompareAndSwap(idle, busy) {
			return true
		}
		if c.loop.state.CompareAndSwap(busy, again) || c.loop.state.Load() == again {
			c.blocked.Load().notify()
			return false
		}
	}
}

// rest ends the caller's time with c. False: something has come, and it goes on.
func (c *conn) rest() bool {
	if !c.loop.state.CompareAndSwap(busy, idle) {
		c.loop.state.Store(busy)
		c.loop.more = true
		return false
	}
	if c.server.ctx.Err() != nil {
		c.leave() // it may have been called while c was busy
	}
	return true
}

// leave closes c if nobody runs its turn; else that one closes it if the server is closing.
// False: no loop serves c.
func (c *conn) leave() bool {
	if c.loop.loop == nil {
		return false
	}
	if c.loop.state.CompareAndSwap(idle, busy) {
		c.end()
	}
	return true
}

// trimIfIdle is trim for another goroutine. A connection without a loop trims itself: see readOrTrim.
func (c *conn) trimIfIdle() {
	if !c.inLoop() || !c.loop.state.CompareAndSwap(idle, busy) {
		return
	}
	c.trim()
	if !c.rest() {
		c.goOn(func() bool { return true })
	}
}

// inLoop tells whether whoever runs the turn sends the pushes, too.
func (c *conn) inLoop() bool { return c.loop.loop != nil }

// served tells whether a command of the client is being executed, or answered.
func (c *conn) served() bool {
	if c.loop.loop == nil {
		return !c.reading.Load()
	}
	return c.loop.state.Load() != idle
}

// end closes the connection. Only who runs the turn may call it.
func (c *conn) end() {
	c.loop.loop.forget(c)
	c.loop.over.Store(true)
	c.server.subscribing.remove(c, math.MaxUint64)
	if secure := c.loop.socket.TLS; secure != nil {
		secure.CloseNotify()
	}
	c.server.forget(c)
	c.loop.socket.Release()
	c.server.wait.Done()
}

// advance runs turns as far as that is possible without waiting. When it returns, c is
// somebody else's.
func (c *conn) advance(p *pass) {
	for range maxInline {
		if c.server.ctx.Err() != nil {
			c.end()
			return
		}
		if !c.inbox.Ready() {
			if !c.admitInput() {
				c.goOn(c.awaitInputCredit)
				return
			}
			if !c.loop.more && !c.loop.ended.Load() && c.rest() {
				return
			}
			c.noteSubscribing() // the loop does not hear of what is read here
			if err := c.receive(); err != nil {
				c.end()
				return
			}
		}
		if c.hasManyPushes() {
			c.noteSubscribing()
			c.goOn(c.runTurn)
			return
		}
		c.begin(p.now)
		err := c.execute()
		switch {
		case err != nil && c.turn.pending(), errors.Is(err, errMustWait):
			c.noteSubscribing()
			c.goOn(c.finishTurn)
			return
		case err != nil:
			c.violated(err)
		case c.turn.pending():
			p.add(c)
			return
		}
		if !c.deliver() {
			return
		}
	}
	c.goOn(func() bool { return true })
}

// receive reads what is in the socket, as far as the buffer has room.
func (c *conn) receive() error {
	return c.received(c.readSocket(c.inbox.ReadBuffer()))
}

// readSocket reads plaintext without blocking. more says that input may be left although room was not filled.
func (c *conn) readSocket(room []byte) (n int, more bool, errno unix.Errno) {
	if secure := c.loop.socket.TLS; secure != nil {
		return secure.Receive(room)
	}
	n, errno = rawio.Receive(c.loop.socket.FD, room)
	return n, false, errno
}

// received takes what was read from the socket into the inbox.
func (c *conn) received(n int, more bool, errno unix.Errno) error {
	c.loop.more = c.inbox.CommitRead(n) || more
	c.server.Stats.BytesIn.Add(uint64(n))
	switch {
	case errno == unix.EAGAIN:
		if c.loop.ended.Swap(false) && c.left() { // the end is behind unread input, and causes no second event
			c.loop.ended.Store(true)
		}
		return nil
	case errno != 0:
		return os.NewSyscallError("read", errno)
	case n == 0:
		return io.EOF
	}
	return nil
}

// pushed tells whether the connection has got pushes, which whoever runs its turn sends.
func (l *looped) pushed() bool { return l.hasPushes.Load() && l.hasPushes.Swap(false) }

// wakeToPush has pushes sent by whoever runs the turn, or a goroutine. False: no loop serves
// the connection.
func (c *conn) wakeToPush() bool {
	if c.loop.loop == nil {
		return false
	}
	c.loop.hasPushes.Store(true)
	if c.wake() {
		c.goOn(func() bool {
			c.begin(time.Now())
			return c.flush() == nil && !c.ending()
		})
	}
	return true
}

// write writes the output, and waits until all of it has gone.
func (c *conn) write() (int, error) {
	if c.loop.socket == nil {
		return c.writeWithReadAhead()
	}
	defer c.endReadAhead()
	if secure := c.loop.socket.TLS; secure != nil {
		return secure.WriteWhile(c.out, c.receiveAhead)
	}
	return c.loop.socket.WriteWhile(c.out, c.receiveAhead)
}

// readAvailable reads ahead the input that has arrived.
func (c *conn) readAvailable() {
	if c.loop.socket == nil {
		c.readBriefly()
	} else {
		c.receiveAhead()
		c.endReadAhead()
	}
}

// receiveAhead keeps what is in the socket while the replies wait.
func (c *conn) receiveAhead() {
	for {
		room := c.readAheadBuffer(c.loop.socket.Stir)
		if len(room) == 0 {
			c.loop.more = true
			return
		}
		n, more, errno := c.readSocket(room)
		c.noteReadAhead(n)
		if errno == unix.EAGAIN {
			c.loop.more = c.loop.more || more
			return
		}
		if errno != 0 || n == 0 {
			c.loop.ended.Store(true)
			return
		}
	}
}

// deliver sends the replies. False: c is somebody else's now, or has ended.
func (c *conn) deliver() bool { return c.delivered(rawio.Send(c.loop.socket.FD, c.encodedOutput())) }

// encodedOutput returns the replies, or their first part, as they go to the socket.
func (c *conn) encodedOutput() []byte {
	if secure := c.loop.socket.TLS; secure != nil {
		return secure.Encrypt(c.out)
	}
	return c.out
}

// delivered is deliver after so much has been sent.
func (c *conn) delivered(n int, errno unix.Errno) bool {
	if secure := c.loop.socket.TLS; secure != nil {
		n = secure.Sent(n)
	}
	if errno == unix.EAGAIN || errno == 0 && n < len(c.out) {
		c.server.Stats.BytesOut.Add(uint64(n))
		c.out = c.out[:copy(c.out, c.out[n:])]
		c.goOn(func() bool { return c.flush() == nil && !c.ending() })
		return false
	}
	c.sent(n)
	c.releaseReplies()
	if errno != 0 || c.ending() {
		c.end()
		return false
	}
	return true
}

// goOn has a goroutine do what may have to wait; then it goes on without waiting,
// unless that has returned false.
func (c *conn) goOn(work func() bool) {
	c.server.pool.Go(func() {
		c.server.handoff.Wait()
		c.inline = false
		ok := work()
		c.inline = true
		if !ok {
			c.end()
			return
		}
		p := &pass{loop: c.loop.loop}
		p.begin()
		c.advance(p)
		p.end()
	})
}

// readCloseNotify lets left see a TLS client that has closed during this turn. Python's asyncio closes its socket only later.
func (c *conn) readCloseNotify() {
	if c.inLoop() && c.loop.socket.TLS != nil && (c.loop.more || c.loop.state.Load() == again) {
		c.readAvailable()
	}
}

// left tells whether the client has closed its side of the connection.
func (c *conn) left() bool {
	if c.loop.socket != nil {
		return rawio.HungUp(c.loop.socket.FD)
	}
	return rawio.PeerClosed(c.nc)
}
