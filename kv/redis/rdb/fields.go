package rdb

import (
	"encoding/binary"
	"strconv"

	"raftkv/shard/agreed"
)

// Types of hashes whose fields have deadlines, in ms since 1970. Redis's begin with the earliest one, 8 bytes.
const (
	// Each field stands behind its deadline: a length that counts from 1 for the earliest, 0 for none.
	timedHash = 24
	// A listpack has the field, its value and its deadline, 0 for none.
	timedListpack = 25
	// Release candidates of Redis 7.4 wrote those two without the earliest deadline, and with absolute ones.
	earlyTimedHash     = 22
	earlyTimedListpack = 23
	// Each field has its deadline behind its value: 8 bytes, -1 for none.
	valkeyHash = 22

	// timedVersion is that of Redis 7.4, the first that reads timedHash.
	timedVersion = 12
	// firstValkey is the first version whose types are Valkey's own.
	firstValkey = 80
)

// LatestDeadline is the last one that Redis gives a field.
const LatestDeadline = 1<<46 - 1

// dumpTimed returns the payload of a hash of which a field has a deadline.
func dumpTimed(fields []Element) []byte {
	earliest := int64(0)
	for _, e := range fields {
		if e.ExpireAt != 0 && (earliest == 0 || e.ExpireAt < earliest) {
			earliest = e.ExpireAt
		}
	}
	out := appendLength(binary.LittleEndian.AppendUint64([]byte{timedHash}, uint64(earliest)), len(fields))
	for _, e := range fields {
		out = appendLength(out, int(max(e.ExpireAt-earliest+1, 0)))
		out = appendEncoded(appendEncoded(out, e.Name), e.Value)
	}
	out = binary.LittleEndian.AppendUint16(out, timedVersion)
	return binary.LittleEndian.AppendUint64(out, checksum(out))
}

// timedFields emits a hash whose fields have deadlines. False: it is another type, and nothing was read.
func (f *file) timedFields(kind byte) (known bool) {
	early := !f.valkey && f.level >= agreed.BoundsLevel
	switch {
	case f.level < agreed.StreamsLevel:
		return false
	case f.valkey && kind == valkeyHash:
		f.times(func() { f.emitField(f.string(), f.string(), max(f.time(), 0)) })
	case !f.valkey && kind == timedHash:
		f.timedPairs(f.time())
	case early && kind == earlyTimedHash:
		f.timedPairs(1)
	case !f.valkey && kind == timedListpack:
		f.time()
		f.triples(f.listpack())
	case early && kind == earlyTimedListpack:
		f.triples(f.listpack())
	default:
		return false
	}
	return true
}

func (f *file) emitField(name, value []byte, at int64) {
	if at < 0 {
		f.fail("a hash field's expiry time is before 1970")
	}
	f.emit(Element{Name: name, Value: value, ExpireAt: min(at, LatestDeadline)}) // Valkey takes later ones than the year 4199
}

func (f *file) timedPairs(earliest int64) {
	f.times(func() {
		at := int64(0)
		if behind := f.length(); behind != 0 {
			at = earliest + int64(behind) - 1
		}
		f.emitField(f.string(), f.string(), at)
	})
}

func (f *file) triples(list *packed) {
	for list.more() {
		name, value := list.next(), list.next()
		at, err := strconv.ParseInt(string(list.next()), 10, 64)
		if err != nil {
			f.fail("a hash field's expiry time is missing")
		}
		f.emitField(name, value, at)
	}
}
