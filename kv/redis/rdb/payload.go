// Package rdb reads and writes what DUMP and RESTORE carry, byte by byte as redis-server does.
// It is a value as it stands in Redis's RDB files, with a trailer:
//
//	bytes      what
//	1          the type; 0 is a string
//	...        the string
//	2          version of the format, little endian
//	8          CRC-64 of all before it, little endian
//
// A string begins with its length or the way it is encoded, in the first two bits:
//
//	00llllll                    a length, behind which the bytes follow
//	01llllll llllllll           likewise
//	10000000 and 4 bytes        likewise, big endian
//	10000001 and 8 bytes        likewise, big endian
//	11000000 and 1 byte         the number, as text; little endian
//	11000001 and 2 bytes        likewise
//	11000010 and 4 bytes        likewise
//	11000011                    two lengths, compressed and not, and LZF of the first one
package rdb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc64"
	"math"
	"strconv"
)

// Errors of Restore.
var (
	ErrTrailer = errors.New("the DUMP payload has a missing or wrong checksum")
	ErrFormat  = errors.New("invalid DUMP payload")
	ErrType    = errors.New("unsupported Redis data type")
	ErrTooLong = errors.New("a string in the RDB data exceeds the size limit")
)

// Overhead is how much longer than its value a payload can be, in bytes.
const Overhead = 1 + 5 + trailerSize

const (
	typeString  = 0
	lastType    = 25 // of Redis 8
	trailerSize = 2 + 8

	// version is that of Redis 7.0, so that it and all later ones take the payload.
	version = 10
)

// table is that of the polynomial that Redis chose.
var table = crc64.MakeTable(0x95ac9329ac4bc9b5)

// checksum returns the CRC-64 that starts at 0 and is not inverted, unlike Go's.
func checksum(b []byte) uint64 { return ^crc64.Update(math.MaxUint64, table, b) }

// Dump returns the payload of a string.
func Dump(value []byte) []byte { return withTrailer(appendEncoded([]byte{typeString}, value)) }

// withTrailer appends the trailer.
func withTrailer(out []byte) []byte {
	out = binary.LittleEndian.AppendUint16(out, version)
	return binary.LittleEndian.AppendUint64(out, checksum(out))
}

// First bytes of strings that are encoded.
const (
	encoded    = 0xc0
	int8Value  = encoded
	int16Value = encoded + 1
	int32Value = encoded + 2
	lzfValue   = encoded + 3
)

func appendEncoded(dst, value []byte) []byte {
	if n, ok := number(value); ok {
		switch {
		case int64(int8(n)) == n:
			return append(dst, int8Value, byte(n))
		case int64(int16(n)) == n:
			return binary.LittleEndian.AppendUint16(append(dst, int16Value), uint16(n))
		default:
			return binary.LittleEndian.AppendUint32(append(dst, int32Value), uint32(n))
		}
	}
	if len(value) > 20 {
		if short := compress(value, len(value)-4); short != nil {
			dst = appendLength(append(dst, lzfValue), len(short))
			return append(appendLength(dst, len(value)), short...)
		}
	}
	return append(appendLength(dst, len(value)), value...)
}

// number reports whether a value is the text of a number of 32 bits, and no other text of it.
func number(value []byte) (int64, bool) {
	if len(value) == 0 || len(value) > len("-2147483648") {
		return 0, false
	}
	n, err := strconv.ParseInt(string(value), 10, 32)
	return n, err == nil && strconv.FormatInt(n, 10) == string(value)
}

func appendLength(dst []byte, n int) []byte {
	switch {
	case n < 1<<6:
		return append(dst, byte(n))
	case n < 1<<14:
		return append(dst, 0x40|byte(n>>8), byte(n))
	case n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(dst, 0x80), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(dst, 0x81), uint64(n))
}

// Restore returns the string of at most limit bytes that a payload holds. It may point into the
// payload. Errors are those above, wrapped or not.
//
// Payloads of all versions are taken: strings have not changed since the first.
func Restore(payload []byte, limit int) ([]byte, error) {
	if len(payload) < trailerSize {
		return nil, ErrTrailer
	}
	body := payload[:len(payload)-8]
	if binary.LittleEndian.Uint64(payload[len(body):]) != checksum(body) {
		return nil, ErrTrailer
	}
	r := reader{body[:len(body)-2]}
	kind, ok := r.take(1)
	switch {
	case !ok || kind[0] > lastType:
		return nil, ErrFormat
	case kind[0] != typeString:
		return nil, fmt.Errorf("cannot read a value of RDB type %d: %w", kind[0], ErrType)
	}
	return r.value(limit) // Redis does not mind what follows either
}

// reader is what is left of a payload.
type reader struct{ rest []byte }

func (r *reader) take(n int) ([]byte, bool) {
	if n < 0 || n > len(r.rest) {
		return nil, false
	}
	out := r.rest[:n:n]
	r.rest = r.rest[n:]
	return out, true
}

func (r *reader) value(limit int) ([]byte, error) {
	if len(r.rest) > 0 && r.rest[0] >= encoded {
		return r.encodedValue(limit)
	}
	n, ok := r.length()
	if ok && n > limit {
		return nil, ErrTooLong
	}
	value, whole := r.take(n)
	if !ok || !whole {
		return nil, ErrFormat
	}
	return value, nil
}

// length reads a length that fits an int.
func (r *reader) length() (int, bool) {
	first, ok := r.take(1)
	if !ok {
		return 0, false
	}
	switch b := first[0]; {
	case b < 0x40:
		return int(b), true
	case b < 0x80:
		next, ok := r.take(1)
		if !ok {
			return 0, false
		}
		return int(b&0x3f)<<8 | int(next[0]), true
	case b == 0x80:
		next, ok := r.take(4)
		if !ok {
			return 0, false
		}
		return int(binary.BigEndian.Uint32(next)), true
	case b == 0x81:
		next, ok := r.take(8)
		if !ok {
			return 0, false
		}
		n := binary.BigEndian.Uint64(next)
		return int(n), n <= math.MaxInt
	}
	return 0, false
}

func (r *reader) encodedValue(limit int) ([]byte, error) {
	first, _ := r.take(1)
	if first[0] == lzfValue {
		return r.compressed(limit)
	}
	var n int64
	switch first[0] {
	case int8Value:
		b, ok := r.take(1)
		if !ok {
			return nil, ErrFormat
		}
		n = int64(int8(b[0]))
	case int16Value:
		b, ok := r.take(2)
		if !ok {
			return nil, ErrFormat
		}
		n = int64(int16(binary.LittleEndian.Uint16(b)))
	case int32Value:
		b, ok := r.take(4)
		if !ok {
			return nil, ErrFormat
		}
		n = int64(int32(binary.LittleEndian.Uint32(b)))
	default:
		return nil, ErrFormat
	}
	return strconv.AppendInt(nil, n, 10), nil
}

func (r *reader) compressed(limit int) ([]byte, error) {
	short, ok1 := r.length()
	full, ok2 := r.length()
	b, ok3 := r.take(short)
	switch {
	case !ok1 || !ok2 || !ok3:
		return nil, ErrFormat
	case full > limit:
		return nil, ErrTooLong
	}
	value := decompress(b, full)
	if value == nil {
		return nil, ErrFormat
	}
	return value, nil
}
