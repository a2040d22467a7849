package store

import (
	"encoding/binary"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"raftkv/kv/platform/rawio"
)

// A record is one key with its value, packed into one immutable string without
// pointers inside:
//
//	0   version, 8 bytes
//	8   index of the last change, 8 bytes
//	16  expiry in ms since the Unix epoch, 0 for never, 8 bytes
//	24  length of the key, 4 bytes
//	28  length of the value, 28 bits, and its Kind, 4 bits
//	32  key, value
//	    the record's digest, 8 bytes, behind a value of digestKept bytes or more
//
// Keys whose hashes collide share one tree entry, a chain: their records one
// behind the other.
const recordHeader = 32

type record string

// digestKept is the length of values from which on it costs more to reckon the digest again,
// when the record goes, than to keep it.
const digestKept = 512

func recordLen(key, value []byte) int { return sizeOf(len(key), len(value)) }

func sizeOf(key, value int) int {
	if value >= digestKept {
		return recordHeader + key + value + 8
	}
	return recordHeader + key + value
}

// Bits of the length of a value.
const lengthBits = 28

func newRecord(key, value []byte, expireAt int64, changed, version uint64) record {
	return encode(make([]byte, recordLen(key, value)), key, value, String, expireAt, changed, version)
}

// encode writes a record into b, which has its length and becomes the record.
func encode(b, key, value []byte, kind Kind, expireAt int64, changed, version uint64) record {
	binary.LittleEndian.PutUint64(b, version)
	binary.LittleEndian.PutUint64(b[8:], changed)
	binary.LittleEndian.PutUint64(b[16:], uint64(expireAt))
	binary.LittleEndian.PutUint32(b[24:], uint32(len(key)))
	binary.LittleEndian.PutUint32(b[28:], uint32(len(value))|uint32(kind)<<lengthBits)
	copy(b[recordHeader:], key)
	rawio.Copy(b[recordHeader+len(key):], value)
	if end := recordHeader + len(key) + len(value); end < len(b) {
		binary.LittleEndian.PutUint64(b[end:], xxhash.Sum64(b[digestFrom:end]))
	}
	return record(unsafe.String(&b[0], len(b))) // b is never written again
}

func (r record) uint64(at int) uint64 {
	return binary.LittleEndian.Uint64(unsafe.Slice(unsafe.StringData(string(r)), len(r))[at:])
}

func (r record) uint32(at int) int {
	return int(binary.LittleEndian.Uint32(unsafe.Slice(unsafe.StringData(string(r)), len(r))[at:]))
}

func (r record) version() uint64 { return r.uint64(0) }
func (r record) changed() uint64 { return r.uint64(8) }
func (r record) expireAt() int64 { return int64(r.uint64(16)) }
func (r record) kind() Kind      { return Kind(r.uint32(28) >> lengthBits) }
func (r record) valueLen() int   { return r.uint32(28) & (1<<lengthBits - 1) }
func (r record) size() int       { return sizeOf(r.uint32(24), r.valueLen()) }
func (r record) end() int        { return recordHeader + r.uint32(24) + r.valueLen() } // of the value
func (r record) key() string     { return string(r[recordHeader : recordHeader+r.uint32(24)]) }
func (r record) value() string {
	from := recordHeader + r.uint32(24)
	return string(r[from : from+r.valueLen()])
}

func (r record) hasKey(key []byte) bool {
	return r.key() == string(key)
}

// digest is a hash of what clients have written. The index of the last change is the group's
// own, and programs of before there were versions reckon the same digest.
func (r record) digest() uint64 {
	end := r.end()
	if end < len(r) {
		return r.uint64(end)
	}
	return xxhash.Sum64String(string(r[digestFrom:end]))
}

// digestFrom is where begins what is in the digest.
const digestFrom = 16

// item shows the record to callers. Its value points into the record.
func (r record) item() Item {
	return Item{Value: bytesOf(r.value()), Kind: r.kind(), ExpireAt: r.expireAt(), Changed: r.changed(), Version: r.version()}
}

// bytesOf shows s as bytes, which must not be written.
func bytesOf(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// chain is one or more records of equal hash. Almost always it is one.
type chain string

// each yields the records of the chain.
func (c chain) each(yield func(record) bool) {
	for len(c) > 0 {
		r := record(c)
		r = r[:r.size()]
		if !yield(r) {
			return
		}
		c = c[len(r):]
	}
}

// find returns the record of key, or "".
func (c chain) find(key []byte) record {
	for len(c) > 0 {
		r := record(c)
		r = r[:r.size()]
		if r.hasKey(key) {
			return r
		}
		c = c[len(r):]
	}
	return ""
}

// without returns the chain less the record of key.
func (c chain) without(key []byte) chain {
	var out chain
	for r := range c.each {
		if !r.hasKey(key) {
			out += chain(r)
		}
	}
	return out
}

// changedAt tells whether any record of the chain was changed at index.
func (c chain) changedAt(index uint64) bool {
	for r := range c.each {
		if r.changed() == index {
			return true
		}
	}
	return false
}

// expiresAt tells whether any record of the chain has this deadline.
func (c chain) expiresAt(at int64) bool {
	for r := range c.each {
		if r.expireAt() == at {
			return true
		}
	}
	return false
}
