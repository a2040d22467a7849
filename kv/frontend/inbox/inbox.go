// Package inbox is a connection's input buffer (Redis's query buffer) and command parser. It knows RESP but no
// commands.
//
// It bounds read-ahead for each client, and tells how much memory the next read needs, so that the connection can get credit for it
// (package budget). While the connection does not read, TCP applies backpressure to the client.
package inbox

import (
	"bytes"
	"cmp"
	"errors"
	"math/bits"
	"slices"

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
	// maxOvershoot bounds what a read into a large buffer takes beyond a large command, so that TrimBetweenCommands can succeed.
	maxOvershoot = 16 << 10
)

// Bounds of a command, and of what is sent beside it, before a client has logged in.
const (
	UnauthenticatedMaxArgs     = 10
	UnauthenticatedMaxArgBytes = 16 << 10 // bytes
	unauthenticatedReadAhead   = 16 << 10 // bytes; it must need no credit
)

// Bounds are those of all clients of a server.
type Bounds struct {
	MaxValue int // bytes
	// MaxAhead is how many bytes of commands a client may send before it reads replies.
	MaxAhead int
}

// Inbox is the input buffer of one connection. Only the owner of the connection's turn may use it. Slices that it
// returns are valid until the next call of ReadBuffer.
type Inbox struct {
	Unauthenticated bool // the client has not logged in: it may send little

	bounds  *Bounds
	buf     []byte // buf[from:] is unread
	from    int
	wanted  int           // see Widen
	narrow  bool          // see Narrow
	room    int           // the length of the last ReadBuffer
	partial resp.Progress // of the command at from, if it has not come as a whole

	// Input that was read ahead while the socket had no room for replies. Many clients write a whole pipeline before
	// they read the first reply, so without read-ahead both sides would deadlock. It is kept in chunks, because a
	// growing buffer would need several times the memory.
	ahead      [][]byte
	aheadBytes int
	claimed    int // bytes that count toward MaxAhead: those of ahead, and of what has moved to buf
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
	b.claimed = b.aheadBytes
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
	unread, least := b.buf[b.from:], b.minLen()
	size := b.nextSize(min(least, preallocFactor*len(unread)))
	b.Shrink()
	if size > cap(b.buf) {
		grown := rawio.Append(newBuffer(size), unread)
		freeBuffer(b.buf)
		b.buf = grown
	} else if b.from > 0 {
		b.buf = b.buf[:copy(b.buf[:cap(b.buf)], unread)]
	}
	b.room = cap(b.buf) - len(b.buf)
	if b.narrow {
		b.room = min(b.room, max(least-len(b.buf), 0)+maxOvershoot)
	}
	b.from, b.wanted, b.narrow = 0, 0, false
	return b.buf[len(b.buf) : len(b.buf)+b.room]
}

// minLen returns the least size of the command that has partly arrived, or 0.
func (b *Inbox) minLen() int {
	if !b.partial.Started() {
		return 0
	}
	return b.partial.MinLen(b.buf[b.from:], b.limits())
}

// nextSize returns the size of the buffer for the next read, with room for a command of so many bytes.
func (b *Inbox) nextSize(command int) int {
	unread, size := len(b.buf)-b.from, cap(b.buf)
	filled := len(b.buf) == size // the socket may hold more
	if filled {
		command = max(command, b.wanted-1)
	}
	switch {
	case size == 0 || unread == 0 && size > keepBuffer:
		return minBuffer
	case command > size, filled && unread > size/2:
		return 1 << bits.Len(uint(max(command, 2*size-1))) //nolint:gosec // positive
	}
	return size
}

// Need returns the memory that the inbox takes once ReadBuffer has room for the whole command that has begun to arrive.
func (b *Inbox) Need() int { return b.nextSize(b.minLen()) + b.aheadBytes }

// Size returns the memory of the buffer, without what was read ahead.
func (b *Inbox) Size() int { return cap(b.buf) }

// Grown reports whether the buffer is larger than that of a new connection.
func (b *Inbox) Grown() bool { return cap(b.buf) > minBuffer }

// Trim moves the unread input to a buffer of its size. Slices that were returned earlier stay valid, but positions do not.
func (b *Inbox) Trim() {
	unread := b.buf[b.from:]
	b.buf, b.from, b.wanted = nil, 0, 0
	if len(unread) > 0 {
		b.buf = append(make([]byte, 0, max(len(unread), minBuffer)), unread...)
	}
}

// TrimBetweenCommands is Trim if a command has been taken since the last read, and little input is left. It reports whether it did.
func (b *Inbox) TrimBetweenCommands() bool {
	if b.from == 0 || len(b.buf)-b.from > maxOvershoot {
		return false
	}
	b.Trim()
	return true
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

// Narrow undoes Widen, and makes the next read end soon after the current command.
func (b *Inbox) Narrow() { b.wanted, b.narrow = 0, true }

// CommitRead records that n bytes were read into ReadBuffer, and reports whether that filled it.
func (b *Inbox) CommitRead(n int) (full bool) {
	full = n == b.room
	b.buf = b.buf[:len(b.buf)+n]
	return full
}

// aheadLeft returns how many more bytes may be read ahead.
func (b *Inbox) aheadLeft() int {
	if b.Unauthenticated {
		return min(b.bounds.MaxAhead, unauthenticatedReadAhead) - b.claimed
	}
	return b.bounds.MaxAhead - b.claimed
}

// nextChunk returns the size of the chunk that ReadAheadBuffer must add, or 0. Chunks grow up to what a turn takes.
func (b *Inbox) nextChunk() int {
	switch n := len(b.ahead); {
	case b.aheadLeft() <= 0:
	case n == 0:
		return firstChunk
	case len(b.ahead[n-1]) == cap(b.ahead[n-1]):
		return min(max(4*cap(b.ahead[n-1]), minBuffer), 4*keepBuffer)
	}
	return 0
}

// NeedAhead returns the memory that the input read ahead takes after the next ReadAheadBuffer.
func (b *Inbox) NeedAhead() int {
	need := b.aheadBytes + b.nextChunk()
	if n := len(b.ahead); n > 0 {
		need += cap(b.ahead[n-1]) - len(b.ahead[n-1])
	}
	return need
}

// ReadAheadBuffer returns space to read into while replies are pending; call CommitReadAhead afterwards. At the
// read-ahead limit it returns nothing, which applies backpressure.
func (b *Inbox) ReadAheadBuffer() []byte {
	left := b.aheadLeft()
	if left <= 0 {
		return nil
	}
	if size := b.nextChunk(); size > 0 {
		b.ahead = append(b.ahead, make([]byte, 0, size))
	}
	last := b.ahead[len(b.ahead)-1]
	room := last[len(last):cap(last)]
	return room[:min(len(room), left)]
}

// CommitReadAhead records that n bytes were read into ReadAheadBuffer.
func (b *Inbox) CommitReadAhead(n int) {
	last := &b.ahead[len(b.ahead)-1]
	*last = (*last)[:len(*last)+n]
	b.aheadBytes += n
	b.claimed += n
}
