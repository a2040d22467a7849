// Package inbox is a connection's input buffer (Redis's query buffer) and command parser. It knows RESP but no
// commands.
//
// It bounds read-ahead, per client and per server. At the bound the connection stops reading, and TCP applies
// backpressure to the client.
package inbox

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"sync/atomic"

	"raftkv/kv/platform/rawio"
	"raftkv/kv/redis/resp"
	"raftkv/shard/agreed"
)

const (
	// minBuffer is the buffer of an idle connection, and keepBuffer the largest that a connection
	// keeps after a large command.
	minBuffer  = 4 << 10
	keepBuffer = 64 << 10
	// firstChunk is small, because a read ahead for a blocked client mostly finds no input.
	firstChunk = 512
	// maxQuery bounds one command with all its arguments.
	maxQuery = 64 << 20
	// preallocFactor bounds the buffer for an announced command to this multiple of the bytes received, so a client
	// cannot allocate memory just by announcing a large length.
	preallocFactor = 32
	// TotalReadAheadFactor is the read-ahead limit of all clients together, as a multiple of one client's.
	TotalReadAheadFactor = 8
)

// Bounds of a command, and of what is sent beside it, before a client has logged in.
const (
	UnauthenticatedMaxArgs     = 10
	UnauthenticatedMaxArgBytes = 16 << 10 // bytes
	unauthenticatedReadAhead   = 64 << 10 // bytes
)

// Bounds are those of all clients of a server.
type Bounds struct {
	MaxValue int // bytes
	// MaxAhead is how many bytes of commands a client may send before it reads replies.
	MaxAhead int

	ahead atomic.Int64 // bytes that all have sent ahead
}

// Inbox is the input buffer of one connection. Only the owner of the connection's turn may use it. Slices that it
// returns are valid until the next call of ReadBuffer.
type Inbox struct {
	Unauthenticated bool // the client has not logged in: it may send little

	bounds  *Bounds
	buf     []byte // buf[from:] is unread
	from    int
	wanted  int           // see Widen
	partial resp.Progress // of the command at from, if it has not come as a whole

	// Input that was read ahead while the socket had no room for replies. Many clients write a whole pipeline before
	// they read the first reply, so without read-ahead both sides would deadlock. It is kept in chunks, because a
	// growing buffer would need several times the memory.
	ahead      [][]byte
	aheadBytes int
	claimed    int // bytes counted in Bounds.ahead: those of ahead, and of what has moved to buf
}

// New returns an empty inbox.
func New(b *Bounds) Inbox { return Inbox{bounds: b} }

// ErrHTTP says that the client speaks HTTP.
var ErrHTTP = errors.New("received an HTTP request on the Redis port")

// Len returns how many bytes are unread.
func (b *Inbox) Len() int { return len(b.buf) - b.from + b.aheadBytes }

// Position returns where the next command begins, for Back, and to tell how far a turn has come.
func (b *Inbox) Position() int { return b.from }

// Rewind makes the command at a position the next one again.
func (b *Inbox) Rewind(position int) { b.from = position }

// Ready tells whether the inbox begins with something that executes, be it an error. What was sent
// ahead follows on what the buffer holds.
func (b *Inbox) Ready() bool {
	if b.from < len(b.buf) && b.hasCommand() {
		return true
	}
	if b.claimed == 0 {
		return false
	}
	b.claim(b.aheadBytes)
	if b.claimed == 0 {
		return false
	}
	b.buf, b.from = slices.Clip(b.buf[b.from:]), 0 // it may still be referenced: the code below makes a copy
	for len(b.ahead) > 0 {
		b.buf = rawio.Append(b.buf, b.ahead[0])
		b.aheadBytes -= len(b.ahead[0])
		b.ahead[0] = nil
		if b.ahead = b.ahead[1:]; b.hasCommand() {
			return true
		}
	}
	return false
}

func (b *Inbox) hasCommand() bool {
	buf := b.buf[b.from:]
	if buf[0] == '*' {
		whole, err := b.partial.Complete(buf, b.limits())
		return whole || err != nil
	}
	var space [8][]byte
	_, _, err := resp.ParseInline(buf, space[:0])
	return !errors.Is(err, resp.ErrIncomplete)
}

// Next takes one command. It appends the arguments to space, and returns the command's bytes as RESP
// array, too. If there is no whole command, the error is resp.ErrIncomplete; after others nothing is
// understood any more.
func (b *Inbox) Next(space [][]byte) (args [][]byte, raw []byte, err error) {
	buf := b.buf[b.from:]
	if len(buf) == 0 {
		return nil, nil, resp.ErrIncomplete
	}
	if buf[0] != '*' {
		return b.nextInline(buf, space)
	}
	if b.partial.Started() || b.Unauthenticated {
		if whole, err := b.partial.Complete(buf, b.limits()); !whole {
			return nil, nil, b.incomplete(buf, cmp.Or(err, resp.ErrIncomplete))
		}
	}
	args, n, err := resp.ParseCommand(buf, space, b.maxArgument())
	if err != nil {
		return nil, nil, b.incomplete(buf, err)
	}
	b.partial = resp.Progress{}
	b.from += n
	return args, buf[:n:n], nil
}

// nextInline is Next for an inline command, as typed into telnet.
func (b *Inbox) nextInline(buf []byte, space [][]byte) (args [][]byte, raw []byte, err error) {
	args, n, err := resp.ParseInline(buf, space)
	if err != nil {
		return nil, nil, b.incomplete(buf, err)
	}
	b.from += n
	if len(args) > 0 && isHTTP(args[0]) {
		return nil, nil, ErrHTTP
	}
	return args, resp.AppendCommand(nil, args...), nil
}

// isHTTP tells whether a request of a browser has come, or an attack through one. Redis looks for
// the same words.
func isHTTP(name []byte) bool {
	return bytes.EqualFold(name, []byte("post")) || bytes.EqualFold(name, []byte("host:"))
}

// incomplete returns an error of buf, or another if a command does not end.
func (b *Inbox) incomplete(buf []byte, err error) error {
	if len(buf) > maxQuery && errors.Is(err, resp.ErrIncomplete) {
		return resp.ProtocolError("too big command")
	}
	return err
}

// maxArgument bounds one argument. Somewhat too long values get a clear error of
// their own; much longer ones are not even read.
func (b *Inbox) maxArgument() int {
	if b.Unauthenticated {
		return UnauthenticatedMaxArgBytes
	}
	return max(4*b.bounds.MaxValue, 16<<20)
}

// limits bound the command that the client sends next.
func (b *Inbox) limits() resp.Limits {
	if b.Unauthenticated {
		return resp.Limits{Args: UnauthenticatedMaxArgs, Bulk: UnauthenticatedMaxArgBytes, Unauthenticated: true}
	}
	return resp.Limits{Args: agreed.MaxArgs, Bulk: b.maxArgument()}
}

// ReadBuffer returns space for the next read; call CommitRead afterwards. It may move or reallocate the buffer, which
// invalidates all slices returned earlier.
func (b *Inbox) ReadBuffer() []byte {
	unread := b.buf[b.from:]
	announced := 0
	if b.partial.Started() {
		announced = min(b.partial.MinLen(unread, b.limits()), preallocFactor*len(unread))
	}
	if len(b.buf) == cap(b.buf) { // the socket may hold more
		announced = max(announced, b.wanted-1)
	}
	b.wanted = 0
	b.Shrink()
	switch {
	case b.buf == nil:
		b.buf = make([]byte, 0, minBuffer)
	case announced > cap(b.buf), len(unread) == cap(b.buf), len(b.buf) == cap(b.buf) && len(unread) > cap(b.buf)/2:
		grown := rawio.Append(newBuffer(max(announced, 2*cap(b.buf)-1)), unread)
		freeBuffer(b.buf)
		b.buf = grown
	default:
		n := copy(b.buf[:cap(b.buf)], unread)
		b.buf = b.buf[:n]
	}
	b.from = 0
	return b.buf[len(b.buf):cap(b.buf)]
}

// Shrink frees a large buffer that has no unread input, and reports whether it did. Like ReadBuffer, it invalidates all slices
// returned earlier.
func (b *Inbox) Shrink() bool {
	if b.from < len(b.buf) || cap(b.buf) <= keepBuffer {
		return false
	}
	freeBuffer(b.buf)
	b.buf, b.from = nil, 0
	return true
}

// Widen makes the next ReadBuffer n bytes large if the last read has filled the buffer. It is for commands that gain
// much from being executed together.
func (b *Inbox) Widen(n int) { b.wanted = max(b.wanted, n) }

// CommitRead records that n bytes were read into ReadBuffer, and reports whether that filled it.
func (b *Inbox) CommitRead(n int) (full bool) {
	full = n == cap(b.buf)-len(b.buf)
	b.buf = b.buf[:len(b.buf)+n]
	return full
}

// ReadAheadBuffer returns space to read into while replies are pending; call CommitReadAhead afterwards. At the
// read-ahead limit it returns nothing, which applies backpressure.
func (b *Inbox) ReadAheadBuffer() []byte {
	most := int64(b.bounds.MaxAhead)
	if b.Unauthenticated {
		most = min(most, unauthenticatedReadAhead)
	}
	left := min(most-int64(b.claimed), TotalReadAheadFactor*most-b.bounds.ahead.Load())
	if left <= 0 {
		return nil
	}
	switch n := len(b.ahead); {
	case n == 0:
		b.ahead = append(b.ahead, make([]byte, 0, firstChunk))
	case len(b.ahead[n-1]) == cap(b.ahead[n-1]):
		b.ahead = append(b.ahead, make([]byte, 0, keepBuffer<<min(n-1, 2))) // up to what a turn takes
	}
	last := b.ahead[len(b.ahead)-1]
	room := last[len(last):cap(last)]
	return room[:min(int64(len(room)), left)]
}

// CommitReadAhead records that n bytes were read into ReadAheadBuffer.
func (b *Inbox) CommitReadAhead(n int) {
	last := &b.ahead[len(b.ahead)-1]
	*last = (*last)[:len(*last)+n]
	b.aheadBytes += n
	b.claim(b.claimed + n)
}

// claim sets this client's share of the server's read-ahead total to n bytes.
func (b *Inbox) claim(n int) {
	b.bounds.ahead.Add(int64(n - b.claimed))
	b.claimed = n
}

// Close releases the client's share of the read-ahead total.
func (b *Inbox) Close() { b.claim(0) }
