package guest

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"

	"raftkv/kv/verify/sim/protocol"
)

var (
	listeners = make(map[string]*listener)
	conns     = make(map[uint32]*conn)
)

// Network is the simulated network. It implements transport.Network. Addresses have the form IP:PORT.
type Network struct{}

// Listen opens a port.
func (Network) Listen(addr string) (net.Listener, error) {
	local, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: err}
	}
	mu.Lock()
	defer mu.Unlock()
	if listeners[addr] != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Addr: net.TCPAddrFromAddrPort(local), Err: syscall.EADDRINUSE}
	}
	l := &listener{addr: local}
	l.changed.L = &mu
	listeners[addr] = l
	send(protocol.Listen, 0, []byte(addr))
	return l, nil
}

// Dial connects to an address.
func (Network) Dial(ctx context.Context, addr string) (net.Conn, error) {
	remote, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	mu.Lock()
	defer mu.Unlock()
	c := newConn(newID(), remote)
	c.local, c.remote = c.remote, c.local
	send(protocol.Dial, c.id, []byte(addr))
	defer context.AfterFunc(ctx, c.wake)()
	for !c.connected && c.err == nil && ctx.Err() == nil {
		c.changed.Wait()
	}
	if c.connected {
		return c, nil
	}
	if err = c.err; err == nil {
		err = ctx.Err()
	}
	c.close()
	return nil, c.opError("dial", err)
}

// dispatchSocket must be called with mu held.
func dispatchSocket(kind protocol.Kind, id uint32, data []byte) {
	if kind == protocol.Accepted {
		l := listeners[string(data)]
		if l == nil {
			send(protocol.Close, id, nil)
			return
		}
		l.backlog = append(l.backlog, newConn(id, l.addr))
		l.changed.Signal()
		return
	}
	c := conns[id]
	if c == nil {
		return
	}
	switch kind {
	case protocol.Data:
		c.received.Write(data)
	case protocol.Connected:
		c.connected = true
	case protocol.Refused:
		c.err = syscall.ECONNREFUSED
	case protocol.Reset:
		c.err = syscall.ECONNRESET
	case protocol.Close:
		c.eof = true
	}
	c.changed.Broadcast()
}

type listener struct {
	addr    netip.AddrPort
	changed sync.Cond
	backlog []*conn
	closed  bool
}

func (l *listener) Accept() (net.Conn, error) {
	mu.Lock()
	defer mu.Unlock()
	for len(l.backlog) == 0 && !l.closed {
		l.changed.Wait()
	}
	if l.closed {
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.Addr(), Err: net.ErrClosed}
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

func (l *listener) Close() error {
	mu.Lock()
	defer mu.Unlock()
	if l.closed {
		return net.ErrClosed
	}
	l.closed = true
	delete(listeners, l.addr.String())
	send(protocol.Unlisten, 0, []byte(l.addr.String()))
	for _, c := range l.backlog {
		c.close()
	}
	l.changed.Broadcast()
	return nil
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.addr) }

// conn is one end of a connection. Writes never block.
type conn struct {
	id            uint32
	local, remote netip.AddrPort
	changed       sync.Cond
	received      bytes.Buffer
	connected     bool
	eof           bool  // the peer has closed
	err           error // refused or reset
	closed        bool

	readDeadline, writeDeadline time.Time
	timer                       *time.Timer // wakes readers at timerAt
	timerAt                     time.Time
}

// newConn returns the end at a port. It must be called with mu held.
func newConn(id uint32, port netip.AddrPort) *conn {
	c := &conn{id: id, local: port, remote: netip.AddrPortFrom(port.Addr(), uint16(32768+id%32768))}
	c.changed.L = &mu
	conns[id] = c
	return c
}

func (c *conn) wake() {
	mu.Lock()
	defer mu.Unlock()
	c.timerAt = time.Time{}
	c.changed.Broadcast()
}

func (c *conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

func passed(deadline time.Time) bool { return !deadline.IsZero() && time.Until(deadline) <= 0 }

func (c *conn) Read(p []byte) (int, error) {
	defer preempt()
	mu.Lock()
	defer mu.Unlock()
	for {
		switch {
		case c.closed:
			return 0, c.opError("read", net.ErrClosed)
		case passed(c.readDeadline):
			return 0, c.opError("read", os.ErrDeadlineExceeded)
		case c.received.Len() > 0 || len(p) == 0:
			return c.received.Read(p)
		case c.eof:
			return 0, io.EOF
		case c.err != nil:
			return 0, c.opError("read", c.err)
		}
		c.armTimer()
		c.changed.Wait()
	}
}

// armTimer makes sure that a blocked reader wakes no later than its deadline. A timer that fires earlier is kept, because
// deadlines move far more often than they pass.
func (c *conn) armTimer() {
	if c.readDeadline.IsZero() || !c.timerAt.IsZero() && !c.timerAt.After(c.readDeadline) {
		return
	}
	if c.timerAt = c.readDeadline; c.timer == nil {
		c.timer = time.AfterFunc(time.Until(c.timerAt), c.wake)
		return
	}
	c.timer.Reset(time.Until(c.timerAt))
}

func (c *conn) Write(p []byte) (int, error) {
	preempt()
	mu.Lock()
	defer mu.Unlock()
	switch {
	case c.closed:
		return 0, c.opError("write", net.ErrClosed)
	case passed(c.writeDeadline):
		return 0, c.opError("write", os.ErrDeadlineExceeded)
	case c.err != nil:
		return 0, c.opError("write", syscall.EPIPE)
	case len(p) > 0:
		send(protocol.Data, c.id, p)
	}
	return len(p), nil
}

// Left reports whether the peer has closed the connection, even if unread data remains. See rawio.PeerClosed.
func (c *conn) Left() bool {
	mu.Lock()
	defer mu.Unlock()
	return c.closed || c.eof || c.err != nil
}

func (c *conn) Close() error {
	mu.Lock()
	defer mu.Unlock()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	c.close()
	return nil
}

// close must be called with mu held.
func (c *conn) close() {
	c.closed = true
	delete(conns, c.id)
	send(protocol.Close, c.id, nil)
	if c.timer != nil {
		c.timer.Stop()
	}
	c.changed.Broadcast()
}

func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.local) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

func (c *conn) SetDeadline(t time.Time) error {
	_ = c.SetWriteDeadline(t)
	return c.SetReadDeadline(t)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	mu.Lock()
	defer mu.Unlock()
	c.readDeadline = t
	c.changed.Broadcast()
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	mu.Lock()
	defer mu.Unlock()
	c.writeDeadline = t
	return nil
}
