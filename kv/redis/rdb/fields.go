package rdb

import (
	"encoding/binary"
	"strconv"
)

// Types of hashes whose fields have deadlines, in ms since 1970. Redis's begin with the earliest one, 8 bytes.
const (
	// Each field stands behind its deadline: a length that counts from 1 for the earliest, 0 for none.
	timedHash = 24
	// A listpack has the field, its value and its deadline, 0 for none.
	timedListpack = 25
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

// timedFields reads a hash whose fields have deadlines. False: it is another type, and nothing was read.
func (f *file) timedFields(kind byte) (out []Element, known bool) {
	time := func() int64 { return int64(binary.LittleEndian.Uint64(f.bytes(8))) }
	switch {
	case f.levelSix:
		return nil, false
	case f.valkey && kind == valkeyHash:
		out = f.each(func() Element { return Element{Name: f.string(), Value: f.string(), ExpireAt: max(time(), 0)} })
	case !f.valkey && kind == timedHash:
		earliest := time()
		out = f.each(func() (e Element) {
			if behind := f.length(); behind != 0 {
				e.ExpireAt = earliest + int64(behind) - 1
			}
			e.Name, e.Value = f.string(), f.string()
			return e
		})
	case !f.valkey && kind == timedListpack:
		time()
		out = f.triples(f.listpack(f.string()))
	default:
		return nil, false
	}
	for i := range out {
		if out[i].ExpireAt < 0 {
			f.fail("a deadline before 1970")
		}
		out[i].ExpireAt = min(out[i].ExpireAt, LatestDeadline) // Valkey takes later ones than the year 4199
	}
	return out, true
}

func (f *file) triples(list [][]byte) (out []Element) {
	for ; len(list) >= 3; list = list[3:] {
		at, err := strconv.ParseInt(string(list[2]), 10, 64)
		if err != nil {
			break
		}
		out = append(out, Element{Name: list[0], Value: list[1], ExpireAt: at})
	}
	if len(list) > 0 {
		f.fail("a field without its deadline")
	}
	return out
}
