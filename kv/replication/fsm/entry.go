package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/shard/agreed"
)

// A raft entry of a group, byte by byte:
//
//	0      format version, 1 to 4
//	1      kind
//	2..9   the group's time, ms since the Unix epoch, big endian
//	10..25 from version 2 and feature level 8 on: the limits on data and on replies, in bytes, 8 bytes each
//	26..33 from version 3 and feature level 9 on: the time from which times to live count, if it is after the group's time
//	34..41 from version 4 and feature level 9 on: the term in which the leader has built the entry
//	42..45 likewise: the length of the tags, which follow (tag.go)
//	then   commands as RESP arrays, just as clients sent them
//
// So the log stays readable: any tool that knows RESP can show its commands.
const (
	entryVersion = 1
	entryHeader  = 10

	limitedVersion = 2
	limitedHeader  = entryHeader + 16

	latestVersion = 3
	latestHeader  = limitedHeader + 8

	termVersion = 4
	// MaxHeader is the length of the header of version 4, without its tags.
	MaxHeader = latestHeader + 8 + 4
)

// EntryKind says what an entry is for.
type EntryKind uint8

// The kinds of entries.
const (
	// Commands carries clients' commands.
	Commands EntryKind = 1
	// Barrier carries nothing. A new leader proposes one: once it is applied,
	// all that earlier terms committed is applied too.
	Barrier EntryKind = 2
	// Tick carries nothing but the clock: it lets keys and sessions expire.
	Tick EntryKind = 3
	// Admin carries the group's own commands (see admin.go): who owns which
	// slot, where nodes listen. Clients cannot propose them.
	Admin EntryKind = 4
	// Raise raises the group's feature level (see level.go). Programs of before there
	// were levels stop at it, as they should.
	Raise EntryKind = 5
	// TwoPhase carries one command of two-phase commit (twophase.go), from feature level 8 on. Clients cannot propose it.
	TwoPhase EntryKind = 6
)

func (k EntryKind) String() string {
	switch k {
	case Commands:
		return "commands"
	case Barrier:
		return "barrier"
	case Tick:
		return "tick"
	case Admin:
		return "admin"
	case Raise:
		return "feature level"
	case TwoPhase:
		return "two-phase commit"
	}
	return fmt.Sprintf("kind %d", uint8(k))
}

// Errors of decoding an entry.
var (
	// ErrVersion: the entry was written by a newer program. A replica must stop
	// before it applies anything, because it would diverge.
	ErrVersion = errors.New("entry has an unknown format version")
	// ErrMalformed: the entry does not decode. Every replica sees the same
	// bytes and answers the same error, so the state stays equal.
	ErrMalformed = errors.New("malformed entry")
)

// Entry is a decoded raft entry. Payload points into the entry's bytes.
type Entry struct {
	Kind    EntryKind
	Clock   int64         // the group's time in ms
	Latest  int64         // in ms; times to live count from it if it is after Clock: see group/latest.go
	Limit   execute.Usage // of its commands, see budget; zero: the defaults
	Term    uint64        // in which the leader has built it; 0: it counts in any term
	Tags    []byte        // encoded; only with a Term
	Payload []byte
	Refused bool // see DecodeLog
}

// AppendHeader begins an entry: the payload is to be appended behind it.
func AppendHeader(dst []byte, kind EntryKind, clock int64) []byte {
	dst = append(dst, entryVersion, byte(kind))
	return binary.BigEndian.AppendUint64(dst, uint64(clock))
}

// AppendHeader appends the entry's header, in the lowest version that holds its fields.
func (e *Entry) AppendHeader(dst []byte) []byte {
	at, late := len(dst), e.Latest > e.Clock
	dst = AppendHeader(dst, e.Kind, e.Clock)
	if e.Limit == (execute.Usage{}) && !late && e.Term == 0 {
		return dst
	}
	dst[at] = limitedVersion
	dst = binary.BigEndian.AppendUint64(dst, uint64(e.Limit.Data))  //nolint:gosec // not negative
	dst = binary.BigEndian.AppendUint64(dst, uint64(e.Limit.Reply)) //nolint:gosec // not negative
	if !late && e.Term == 0 {
		return dst
	}
	dst[at] = latestVersion
	dst = binary.BigEndian.AppendUint64(dst, uint64(max(e.Latest, 0)))
	if e.Term == 0 {
		return dst
	}
	dst[at] = termVersion
	dst = binary.BigEndian.AppendUint64(dst, e.Term)
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(e.Tags))), e.Tags...) //nolint:gosec // an entry has at most 64 MiB
}

// WithTerm returns a copy of an entry's data with another Entry.Term, or data itself if its version has none.
func WithTerm(data []byte, term uint64) []byte {
	if len(data) < MaxHeader || data[0] != termVersion {
		return data
	}
	data = slices.Clone(data)
	binary.BigEndian.PutUint64(data[latestHeader:], term)
	return data
}

// headerLengths has the length of the header of each version.
var headerLengths = [...]int{entryVersion: entryHeader, limitedVersion: limitedHeader, latestVersion: latestHeader, termVersion: MaxHeader}

// DecodeLog returns what replicas execute of a log entry. All code that draws conclusions from commands in a log must use it.
//
// Raft gives an entry the term in which it arrives. A leader may stall after it has built one, and be deposed and elected again. Its
// followers have then seen a later term, and retried their requests (expect.go). So an entry of another term than its own is refused
// as a whole: it becomes a Barrier.
func DecodeLog(log *raft.Log) (Entry, error) {
	e, err := DecodeEntry(log.Data)
	if e.Term != 0 && e.Term != log.Term {
		return Entry{Kind: Barrier, Clock: e.Clock, Refused: true}, nil
	}
	return e, err
}

// DecodeEntry splits data into header and payload. It fails with ErrVersion or
// ErrMalformed.
func DecodeEntry(data []byte) (Entry, error) {
	if len(data) == 0 {
		return Entry{}, fmt.Errorf("%w: it is empty", ErrMalformed)
	}
	version := data[0]
	if version < entryVersion || version > termVersion {
		return Entry{}, fmt.Errorf("%w %d; this program knows %d: upgrade raftkv on this node", ErrVersion, version, termVersion)
	}
	header := headerLengths[version]
	if len(data) < header {
		return Entry{}, fmt.Errorf("%w: %d bytes are no header", ErrMalformed, len(data))
	}
	e := Entry{Kind: EntryKind(data[1]), Clock: int64(binary.BigEndian.Uint64(data[2:entryHeader])), Payload: data[header:]}
	number := func(at int) int64 { return int64(min(binary.BigEndian.Uint64(data[at:]), math.MaxInt64/2)) } //nolint:gosec // it fits
	if version >= limitedVersion {
		e.Limit = execute.Usage{Data: number(entryHeader), Reply: number(entryHeader + 8)}
	}
	if version >= latestVersion {
		e.Latest = number(limitedHeader)
	}
	if version >= termVersion {
		size := binary.BigEndian.Uint32(data[latestHeader+8:])
		if uint64(size) > uint64(len(e.Payload)) {
			return Entry{}, fmt.Errorf("%w: its tags of %d bytes are truncated", ErrMalformed, size)
		}
		e.Term, e.Tags, e.Payload = binary.BigEndian.Uint64(data[latestHeader:]), e.Payload[:size], e.Payload[size:]
	}
	if e.Kind < Commands || e.Kind > TwoPhase {
		// A kind that only a newer program knows would be skipped here and
		// applied there: as bad as an unknown version.
		return Entry{}, fmt.Errorf("%w: %s", ErrVersion, e.Kind)
	}
	return e, nil
}

// EachCommand calls fn for every command of a payload, in order. The slice of
// arguments is used again for the next one. A malformed rest ends with
// ErrMalformed, after the commands before it.
func EachCommand(payload []byte, fn func(args [][]byte)) error {
	var space [16][]byte
	args := space[:0]
	for len(payload) > 0 {
		var err error
		if args, payload, err = nextCommand(payload, args, agreed.MaxLoggedArgs); err != nil {
			return err
		}
		if len(args) > 0 {
			fn(args)
		}
	}
	return nil
}

// nextCommand returns a payload's first command, in space, and what follows it.
func nextCommand(payload []byte, space [][]byte, maxArgs int) (args [][]byte, rest []byte, err error) {
	args, n, err := resp.ParseLongCommand(payload, space, math.MaxInt32, maxArgs)
	if err != nil {
		return args, payload, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return args, payload[n:], nil
}
