package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/shard/agreed"
)

// A raft entry of a group, byte by byte:
//
//	0      format version, 1 to 3
//	1      kind
//	2..9   the group's time, ms since the Unix epoch, big endian
//	10..25 from version 2 and feature level 8 on: the limits on data and on replies, in bytes, 8 bytes each
//	26..33 from version 3 and feature level 9 on: the time from which times to live count, if it is after the group's time
//	then   commands as RESP arrays, just as clients sent them
//
// So the log stays readable: any tool that knows RESP can show its commands.
const (
	entryVersion = 1
	entryHeader  = 10

	limitedVersion = 2
	limitedHeader  = entryHeader + 16

	latestVersion = 3
	// MaxHeader is the length of the header of version 3.
	MaxHeader = limitedHeader + 8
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
	Payload []byte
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
	if e.Limit == (execute.Usage{}) && !late {
		return dst
	}
	dst[at] = limitedVersion
	dst = binary.BigEndian.AppendUint64(dst, uint64(e.Limit.Data))  //nolint:gosec // not negative
	dst = binary.BigEndian.AppendUint64(dst, uint64(e.Limit.Reply)) //nolint:gosec // not negative
	if !late {
		return dst
	}
	dst[at] = latestVersion
	return binary.BigEndian.AppendUint64(dst, uint64(e.Latest)) //nolint:gosec // not negative
}

// headerLengths has the length of the header of each version.
var headerLengths = [...]int{entryVersion: entryHeader, limitedVersion: limitedHeader, latestVersion: MaxHeader}

// DecodeEntry splits data into header and payload. It fails with ErrVersion or
// ErrMalformed.
func DecodeEntry(data []byte) (Entry, error) {
	if len(data) == 0 {
		return Entry{}, fmt.Errorf("%w: it is empty", ErrMalformed)
	}
	version := data[0]
	if version < entryVersion || version > latestVersion {
		return Entry{}, fmt.Errorf("%w %d; this program knows %d: upgrade raftkv on this node", ErrVersion, version, latestVersion)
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
