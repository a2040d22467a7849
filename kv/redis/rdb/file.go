package rdb

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"math"
	"strconv"

	"raftkv/shard/agreed"
)

// Magic strings of RDB files. The version fills the rest of the first nine bytes.
const (
	magicRedis  = "REDIS"
	magicValkey = "VALKEY" // from Valkey 9 on, whose types above 21 are others than Redis's
	headerBytes = 9
)

// The newest fully supported versions: those of Redis 8.8 and Valkey 9.0. Newer files may contain data that cannot be
// skipped.
const (
	lastRedis  = 14
	lastValkey = 80
)

// IsFile reports whether start is the beginning of an RDB file. Nine bytes are enough.
func IsFile(start []byte) bool {
	return bytes.HasPrefix(start, []byte(magicRedis)) || bytes.HasPrefix(start, []byte(magicValkey))
}

// maxString bounds strings of files, as Redis does.
const maxString = 512 << 20

// ErrDamaged reports a corrupt file.
var ErrDamaged = errors.New("the RDB file is damaged")

// Entry is a key of a file.
type Entry struct {
	Database int
	Key      []byte
	Type     string    // "string", "list" and so on
	Value    []byte    // of a string
	Elements []Element // of a list, a hash, a set, a sorted set ("zset") or a stream
	ExpireAt int64     // ms since 1970; 0: never
}

// Opcodes of the records that are not keys.
const (
	opKeyMeta    = 243 // Redis's: what modules keep beside the next key
	opSlotImport = 243 // Valkey's: slots that are on their way to the node
	opSlotInfo   = 244
	opFunction   = 245
	opModule     = 247
	opIdle       = 248
	opFrequency  = 249
	opAux        = 250
	opResize     = 251
	opExpireMS   = 252
	opExpire     = 253
	opDatabase   = 254
	opEnd        = 255
)

// ReadFile calls fn for each key of an RDB file, in order. A nil error means that the file was complete. Functions and
// module metadata are skipped, and reported to other. If in is a *bufio.Reader, it is left at the first byte after the
// checksum: an append-only file continues there.
func ReadFile(in io.Reader, fn func(Entry) error, other func(what string)) error {
	buffered, ok := in.(*bufio.Reader)
	if !ok {
		buffered = bufio.NewReaderSize(in, 1<<20)
	}
	f := &file{in: buffered, sum: math.MaxUint64, level: agreed.NewestLevel}
	err := f.read(fn, other)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w: unexpected end of file after byte %d", ErrDamaged, f.at)
	}
	return err
}

// file is a reader of an RDB file. Its first error is sticky, and later reads return zero values.
type file struct {
	in  *bufio.Reader
	sum uint64 // inverted, as package crc64 wants it
	at  int64
	err error

	// A short payload can have a long name of a field stand for that of many entries. 0: no bound.
	repeated, mostRepeated int // bytes

	take   func(Element) bool
	allow  func(bytes int) bool // see Payload
	widest int                  // the most parts of a stream's entry for which memory was allowed

	level  int // see Payload
	valkey bool
	newer  int // the version, if not all of it is known; else 0
}

func (f *file) read(fn func(Entry) error, other func(string)) error {
	start := f.bytes(headerBytes)
	if f.err != nil {
		return f.err
	}
	digits, last := bytes.TrimPrefix(start, []byte(magicRedis)), lastRedis
	if f.valkey = bytes.HasPrefix(start, []byte(magicValkey)); f.valkey {
		digits, last = start[len(magicValkey):], lastValkey
	}
	version, err := strconv.Atoi(string(digits))
	if err != nil {
		return fmt.Errorf("%w: invalid header %q", ErrDamaged, start)
	}
	if version > last {
		f.newer = version
	}
	var e Entry
	f.take = func(x Element) bool {
		e.Elements = append(e.Elements, x)
		return true
	}
	for {
		op := f.byte()
		switch op {
		case opAux:
			f.string()
			f.string()
		case opResize:
			f.length()
			f.length()
		case opSlotInfo:
			f.length()
			f.length()
			f.length()
		case opKeyMeta:
			f.skipMetadata(other)
		case opIdle:
			f.length()
		case opFrequency:
			f.byte()
		case opFunction:
			f.string()
			other("functions")
		case opModule:
			f.length()
			for range 2 {
				f.length()
			}
			f.skipModule()
			other("data of a module")
		case opDatabase:
			e.Database = int(min(f.length(), math.MaxInt32))
		case opExpire:
			e.ExpireAt = max(1000*int64(binary.LittleEndian.Uint32(f.bytes(4))), 1)
		case opExpireMS:
			if at := f.time(); at != -1 { // which stands for none
				e.ExpireAt = max(at, 1)
			}
		case opEnd:
			return f.end(version)
		default:
			e.Key = f.string()
			var known bool
			if e.Type, known = f.elements(op); !known {
				e.Type, e.Value = f.value(op)
			}
			if f.err != nil {
				return f.err
			}
			if err := fn(e); err != nil {
				return err
			}
			e = Entry{Database: e.Database}
		}
		if f.err != nil {
			return f.err
		}
	}
}

// end compares the checksum, if there is one.
func (f *file) end(version int) error {
	if f.err != nil || version < 5 {
		return f.err
	}
	sum := ^f.sum
	if want := binary.LittleEndian.Uint64(f.bytes(8)); f.err == nil && want != 0 && want != sum {
		return fmt.Errorf("%w: wrong checksum", ErrDamaged)
	}
	return f.err
}

func (f *file) fail(format string, args ...any) {
	if f.err == nil {
		f.err = fmt.Errorf("%w: %s at byte %d", ErrDamaged, fmt.Sprintf(format, args...), f.at)
	}
}

// unknown fails because of data that cannot be skipped. In a fully supported version that means corruption.
func (f *file) unknown(format string, args ...any) {
	if f.newer == 0 {
		f.fail(format, args...)
	} else if f.err == nil {
		f.err = fmt.Errorf("RDB version %d is not fully supported: cannot decode %s near byte %d",
			f.newer, fmt.Sprintf(format, args...), f.at)
	}
}

func (f *file) byte() byte { return f.bytes(1)[0] }

// bytes returns the next n bytes, or n zeros after an error. It allocates as the data arrives, so that a corrupt length
// cannot exhaust memory.
func (f *file) bytes(n int) []byte {
	const step = 1 << 20
	if f.err != nil {
		return make([]byte, min(n, 16))
	}
	out := make([]byte, 0, min(n, step))
	for len(out) < n && f.err == nil {
		from := len(out)
		out = append(out, make([]byte, min(n-from, step))...)
		_, f.err = io.ReadFull(f.in, out[from:])
	}
	f.sum = crc64.Update(f.sum, table, out)
	f.at += int64(len(out))
	if f.err != nil {
		return make([]byte, min(n, 16))
	}
	return out
}

// lengthOf reads a length that begins with first.
func (f *file) lengthOf(first byte) uint64 {
	switch {
	case first < 0x40:
		return uint64(first)
	case first < 0x80:
		return uint64(first&0x3f)<<8 | uint64(f.byte())
	case first == 0x80:
		return uint64(binary.BigEndian.Uint32(f.bytes(4)))
	case first == 0x81:
		return binary.BigEndian.Uint64(f.bytes(8))
	}
	f.fail("invalid length prefix %#x", first)
	return 0
}

func (f *file) length() uint64 { return f.lengthOf(f.byte()) }

func (f *file) string() []byte {
	switch first := f.byte(); first {
	case int8Value:
		return strconv.AppendInt(nil, int64(int8(f.byte())), 10)
	case int16Value:
		return strconv.AppendInt(nil, int64(int16(binary.LittleEndian.Uint16(f.bytes(2)))), 10)
	case int32Value:
		return strconv.AppendInt(nil, int64(int32(binary.LittleEndian.Uint32(f.bytes(4)))), 10)
	case lzfValue:
		short, full := f.length(), f.length()
		if short > maxString || full > maxString {
			f.fail("invalid string length %d", full)
			return nil
		}
		compressed := f.bytes(int(short))
		if !f.reserve(int(full)) {
			return nil
		}
		value := decompress(compressed, int(full))
		if value == nil {
			f.fail("invalid compressed string")
		}
		return value
	default:
		n := f.lengthOf(first)
		if n > maxString {
			f.fail("invalid string length %d", n)
			return nil
		}
		return f.bytes(int(n))
	}
}
