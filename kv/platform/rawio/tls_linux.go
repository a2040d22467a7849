package rawio

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

const (
	// maxRecord bounds a TLS record with its header and padding (RFC 5246, 6.2.3).
	maxRecord = 5 + 16<<10 + 2<<10
	// maxControlBytes bounds the unsent responses to key updates, which a client could request without ever reading.
	maxControlBytes = 64 << 10
	// maxEncrypted bounds the plaintext that is encrypted ahead of the socket. It is one record, so a new buffer need not grow.
	maxEncrypted = 16 << 10
)

// errWouldBlock is a timeout, the only kind of error after which crypto/tls goes on reading. It keeps a partial record meanwhile.
var errWouldBlock = os.ErrDeadlineExceeded

var outputBuffers = sync.Pool{New: func() any { return new([]byte) }}

// TLS runs crypto/tls on a Socket. One goroutine at a time may use it. Invariants:
//
//   - Only HandshakeContext and WriteWhile block.
//   - crypto/tls cannot resume a write, so it writes to a buffer, which is sent in order.
//   - Plaintext counts as sent when that buffer is empty. Until then the caller passes it again, as with SSL_write.
//   - crypto/tls buffers input, of which epoll knows nothing. Receive reports if any may be left.
type TLS struct {
	conn    *tls.Conn
	records recordConn

	readErr      error // final
	writeErr     error // final
	encrypted    int   // bytes of plaintext in records.out
	controlBytes int   // bytes in records.out that reading has caused
}

// recordConn is the connection below crypto/tls.
type recordConn struct {
	*Socket
	blocking bool    // during the handshake
	budget   int     // bytes that may still be read, so that records without data cannot occupy the event loop
	drained  bool    // the last read has emptied the socket
	hasData  bool    // Receive has plaintext, so it need not confirm that by another system call
	out      *[]byte // unsent records, or nil
}

func (r *recordConn) Read(b []byte) (int, error) {
	for r.blocking || r.budget > 0 && (!r.drained || !r.hasData) {
		n, errno := Receive(r.FD, b)
		switch {
		case errno == unix.EAGAIN && r.blocking:
			<-r.stirred
		case errno == unix.EAGAIN:
			return 0, errWouldBlock
		case errno != 0:
			return 0, os.NewSyscallError("read", errno)
		case n == 0:
			return 0, io.EOF
		default:
			r.budget, r.drained = r.budget-n, n < len(b)
			return n, nil
		}
	}
	return 0, errWouldBlock
}

func (r *recordConn) Write(b []byte) (int, error) {
	if r.blocking {
		return r.Socket.Write(b)
	}
	if r.out == nil {
		r.out, _ = outputBuffers.Get().(*[]byte)
	}
	*r.out = append(*r.out, b...)
	return len(b), nil
}

func (r *recordConn) unsent() []byte {
	if r.out == nil {
		return nil
	}
	return *r.out
}

// HandshakeContext completes the handshake. A Poller must be watching the socket.
func (t *TLS) HandshakeContext(ctx context.Context) error {
	t.records.blocking = true
	defer func() { t.records.blocking = false }()
	return t.conn.HandshakeContext(ctx)
}

// Receive is the function Receive for plaintext. A failure counts as the end of the input. If more is set, the caller must call
// again without waiting for an event.
func (t *TLS) Receive(b []byte) (n int, more bool, errno unix.Errno) {
	if t.readErr != nil {
		return 0, true, 0
	}
	r, before := &t.records, len(t.records.unsent())
	r.budget, r.drained = len(b)+2*maxRecord, false
	for n < len(b) && t.readErr == nil {
		r.hasData = n > 0
		got, err := t.conn.Read(b[n:])
		n += got
		if errors.Is(err, errWouldBlock) {
			break
		}
		t.readErr = err
	}
	t.controlBytes += len(r.unsent()) - before
	if t.controlBytes > maxControlBytes {
		t.readErr = unix.ENOBUFS
	}
	if t.readErr == nil {
		if n == 0 {
			errno = unix.EAGAIN
		}
		return n, n == len(b) || r.budget <= 0, errno
	}
	if errors.Is(t.readErr, io.EOF) || errors.Is(t.readErr, io.ErrUnexpectedEOF) {
		_ = unix.Shutdown(r.FD, unix.SHUT_RD) // so that HungUp reports a close_notify like a FIN
	} else {
		t.abort()
	}
	return n, true, 0
}

// abort closes a connection that can carry no more replies, so that a blocked command takes no element for it.
func (t *TLS) abort() {
	if t.encrypted == 0 { // otherwise WriteWhile may be in the middle of the buffer
		t.sendAlert()
	}
	t.records.Close()
}

// sendAlert sends the unsent records as far as the socket has room.
func (t *TLS) sendAlert() {
	n, _ := Send(t.records.FD, t.records.unsent())
	t.Sent(n)
}

// Encrypt returns the bytes to send for a prefix of b. b must begin with the plaintext that Sent has not yet reported.
func (t *TLS) Encrypt(b []byte) []byte {
	if len(b) > 0 && t.encrypted == 0 && t.writeErr == nil {
		t.encrypted, t.writeErr = t.conn.Write(b[:min(len(b), maxEncrypted)])
	}
	return t.records.unsent()
}

// Sent notes that n bytes from Encrypt were sent, and returns the length of the plaintext that is now complete.
func (t *TLS) Sent(n int) (plain int) {
	if out := t.records.out; out != nil {
		*out = (*out)[:copy(*out, (*out)[n:])]
		if len(*out) > 0 {
			return 0
		}
		if t.encrypted < maxEncrypted { // otherwise the next record is likely to follow
			t.records.out = nil
			outputBuffers.Put(out)
		}
	}
	plain, t.encrypted, t.controlBytes = t.encrypted, 0, 0
	return plain
}

// WriteWhile is Socket.WriteWhile for plaintext. meanwhile may call Receive.
func (t *TLS) WriteWhile(b []byte, meanwhile func()) (sent int, err error) {
	for sent < len(b) && t.writeErr == nil {
		t.records.extend(sent > 0)
		n, err := t.records.WriteWhile(t.Encrypt(b[sent:]), meanwhile)
		sent, t.writeErr = sent+t.Sent(n), cmp.Or(t.writeErr, err)
	}
	return sent, t.writeErr
}

// CloseNotify tells the peer that the output is complete, if it is.
func (t *TLS) CloseNotify() {
	if t.encrypted == 0 && t.conn.CloseWrite() == nil {
		t.sendAlert()
	}
}
