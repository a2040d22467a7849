package rawio

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Socket is a connection whose file descriptor Go's runtime does not watch: whoever has it does, by
// a Poller. One goroutine at a time may read and write; the other methods may be called
// from any.
type Socket struct {
	local, remote net.Addr
	FD            int  // until Release
	TLS           *TLS // nil: the connection is not encrypted
	// stirred has a value when the kernel may have room again, or something has come.
	stirred chan struct{}

	mu       sync.Mutex
	closed   bool
	deadline time.Time     // of writes
	patience time.Duration // how long it was when it was set
}

var _ net.Conn = (*Socket)(nil)

// TakeOver makes a socket of nc, which is closed. It fails if nc has no file
// descriptor, and leaves nc as it was. A connection of a TLSListener goes on as Socket.TLS.
func TakeOver(nc net.Conn) (*Socket, error) {
	s := &Socket{local: nc.LocalAddr(), remote: nc.RemoteAddr(), stirred: make(chan struct{}, 1)}
	var err error
	if secure, ok := nc.(*tls.Conn); ok {
		if below, ok := secure.NetConn().(*replaceableConn); ok {
			if s.FD, err = Detach(below.Conn); err == nil {
				s.TLS = &TLS{conn: secure, records: recordConn{Socket: s}}
				below.Conn = &s.TLS.records
			}
			return s, err
		}
	}
	s.FD, err = Detach(nc)
	return s, err
}

// Write writes all of b, and waits for room until the deadline.
func (s *Socket) Write(b []byte) (int, error) { return s.WriteWhile(b, func() {}) }

// WriteWhile is Write that calls meanwhile before each wait. Whatever happens to the socket
// ends a wait. The deadline concerns who takes nothing: others get as long again.
func (s *Socket) WriteWhile(b []byte, meanwhile func()) (sent int, err error) {
	for untaken := 0; ; {
		n, errno := Send(s.FD, b[sent:])
		sent += n
		switch errno {
		case 0:
			return sent, nil
		case unix.EAGAIN:
			if n > 0 || untaken == 0 {
				s.extend(untaken > 0)
				untaken = UnackedBytes(s.FD)
			}
			meanwhile()
			err := s.wait()
			if left := UnackedBytes(s.FD); err != nil && left < untaken && s.extend(true) {
				err, untaken = nil, left
			}
			if err != nil {
				return sent, err
			}
		default:
			return sent, os.NewSyscallError("write", errno)
		}
	}
}

// wait waits until the kernel may take more, or something has come.
func (s *Socket) wait() error {
	s.mu.Lock()
	deadline := s.deadline
	s.mu.Unlock()
	var late <-chan time.Time
	if !deadline.IsZero() {
		timer := time.NewTimer(time.Until(deadline))
		defer timer.Stop()
		late = timer.C
	}
	select {
	case <-s.stirred:
		return nil
	case <-late:
		return os.ErrDeadlineExceeded
	}
}

// extend moves the deadline if the other side reads.
func (s *Socket) extend(reads bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if reads = reads && s.patience > 0; reads {
		s.deadline = time.Now().Add(s.patience)
	}
	return reads
}

// Stir notes that something has happened.
func (s *Socket) Stir() {
	select {
	case s.stirred <- struct{}{}:
	default:
	}
}

// Read is here for net.Conn alone: pollers tell when there is something to receive.
func (s *Socket) Read([]byte) (int, error) { return 0, errors.ErrUnsupported }

// Close ends the connection for both sides. The descriptor stays until Release: whoever
// runs a turn may be using it.
func (s *Socket) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return net.ErrClosed
	}
	return unix.Shutdown(s.FD, unix.SHUT_RDWR)
}

// Release gives the descriptor back. Who runs the turn calls it, as the last thing.
func (s *Socket) Release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.closed = true
		unix.Close(s.FD)
	}
}

func (s *Socket) LocalAddr() net.Addr             { return s.local }
func (s *Socket) RemoteAddr() net.Addr            { return s.remote }
func (s *Socket) SetDeadline(time.Time) error     { return errors.ErrUnsupported }
func (s *Socket) SetReadDeadline(time.Time) error { return errors.ErrUnsupported }

// SetWriteDeadline sets until when Write waits for room.
func (s *Socket) SetWriteDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deadline, s.patience = t, time.Until(t)
	return nil
}
