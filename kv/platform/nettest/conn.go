package nettest

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// bufferSize is how many unread bytes one direction of a connection holds before Write blocks.
const bufferSize = 256 << 10

// conn is one end of a connection of Memory. It waits only on condition variables, because a goroutine that waits for a
// mutex stops virtual time.
type conn struct {
	local, remote netip.AddrPort
	in, out       *stream
}

var _ net.Conn = (*conn)(nil)

// stream is one direction of a connection.
type stream struct {
	mu      sync.Mutex
	changed sync.Cond
	unread  bytes.Buffer

	reader, writer endpoint
	writing        bool // a Write is in progress; others wait, so that their bytes do not interleave
	finished       bool // the reader gets io.EOF after the unread bytes
	reset          bool // a Write has met the closed reader; as in TCP, only later ones fail
}

// endpoint is the reading or the writing end of a stream.
type endpoint struct {
	closed   bool
	deadline time.Time
}

func newConns(from, to netip.AddrPort) (dialed, accepted *conn) {
	up, down := new(stream), new(stream)
	up.changed.L, down.changed.L = &up.mu, &down.mu
	return &conn{local: from, remote: to, in: down, out: up}, &conn{local: to, remote: from, in: up, out: down}
}

// update changes the stream and wakes its blocked calls.
func (s *stream) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	s.changed.Broadcast()
}

// await blocks until ready returns true, or e is closed or past its deadline. The caller holds s.mu.
func (s *stream) await(e *endpoint, ready func() bool) error {
	for {
		switch {
		case e.closed:
			return net.ErrClosed
		case !e.deadline.IsZero() && time.Until(e.deadline) <= 0:
			return os.ErrDeadlineExceeded
		case ready():
			return nil
		case e.deadline.IsZero():
			s.changed.Wait()
		default:
			timer := time.AfterFunc(time.Until(e.deadline), func() { s.update(func() {}) })
			s.changed.Wait()
			timer.Stop()
		}
	}
}

func (c *conn) Read(p []byte) (int, error) {
	s := c.in
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.await(&s.reader, func() bool { return s.unread.Len() > 0 || s.finished || len(p) == 0 }); err != nil {
		return 0, opError("read", c.remote, err)
	}
	if s.unread.Len() == 0 && len(p) > 0 {
		return 0, io.EOF
	}
	s.changed.Broadcast()
	return s.unread.Read(p)
}

func (c *conn) Write(p []byte) (int, error) {
	n, err := c.out.write(p)
	if err != nil {
		return n, opError("write", c.remote, err)
	}
	return n, nil
}

func (s *stream) write(p []byte) (n int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.await(&s.writer, func() bool { return !s.writing }); err != nil {
		return 0, err
	}
	s.writing = true
	defer func() { s.writing = false }()
	defer s.changed.Broadcast()
	for n < len(p) {
		if err := s.await(&s.writer, func() bool { return s.unread.Len() < bufferSize || s.reader.closed || s.finished }); err != nil {
			return n, err
		}
		room := bufferSize - s.unread.Len()
		if s.finished || s.reset || room == 0 {
			return n, os.NewSyscallError("write", syscall.EPIPE)
		}
		part := p[n:min(len(p), n+room)]
		s.unread.Write(part)
		n += len(part)
		s.reset = s.reader.closed
		s.changed.Broadcast()
	}
	return n, nil
}

// CloseWrite ends the sending direction, as that of net.TCPConn does.
func (c *conn) CloseWrite() error {
	c.out.update(func() { c.out.finished = true })
	return nil
}

func (c *conn) Close() error {
	c.in.update(func() { c.in.reader.closed = true })
	c.out.update(func() { c.out.writer.closed, c.out.finished = true, true })
	return nil
}

// Left reports whether the peer has stopped sending or this end is closed. rawio.PeerClosed calls it.
func (c *conn) Left() bool {
	c.in.mu.Lock()
	defer c.in.mu.Unlock()
	return c.in.finished || c.in.reader.closed
}

func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.local) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.remote) }

func (c *conn) SetDeadline(t time.Time) error {
	c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.update(func() { c.in.reader.deadline = t })
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.update(func() { c.out.writer.deadline = t })
	return nil
}
