package rdb

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"

	"raftkv/shard/agreed"
)

// Element is one of a list, a hash, a set or a sorted set, or a part of a stream.
type Element struct {
	Name  []byte // or the field, or the member
	Value []byte // of a field
	Score float64
	// ExpireAt is the deadline of a field, in ms since 1970; 0: none.
	ExpireAt int64
}

// Types of collections as DUMP writes them here. All releases of Redis read these.
const (
	typeList      = 1
	typeSet       = 2
	typeHash      = 4
	typeSortedSet = 5
)

// DumpElements returns the payload of a collection; kind is "list", "set", "hash", "zset" or "stream".
func DumpElements(kind string, elements []Element) []byte {
	if kind == "stream" {
		return withTrailer(appendStream([]byte{stream2}, elements))
	}
	out := appendLength([]byte{map[string]byte{"list": typeList, "set": typeSet, "hash": typeHash, "zset": typeSortedSet}[kind]}, len(elements))
	for _, e := range elements {
		if e.ExpireAt != 0 {
			return dumpTimed(elements)
		}
		out = appendEncoded(out, e.Name)
		switch kind {
		case "hash":
			out = appendEncoded(out, e.Value)
		case "zset":
			out = binary.LittleEndian.AppendUint64(out, math.Float64bits(e.Score))
		}
	}
	return withTrailer(out)
}

// RestoreElements returns the collection that a payload holds, and of which kind it is; "": it holds none. Errors are
// those of Restore. Without streams it does what feature level 6 does, faults included.
func RestoreElements(payload []byte, streams bool) (kind string, elements []Element, err error) {
	if len(payload) < trailerSize+1 {
		return "", nil, nil // Restore says what is wrong
	}
	body := payload[:len(payload)-8]
	if binary.LittleEndian.Uint64(payload[len(body):]) != checksum(body) {
		return "", nil, ErrTrailer
	}
	if payload[0] == typeString {
		return "", nil, nil
	}
	f := &file{in: bufio.NewReaderSize(bytes.NewReader(body[1:len(body)-2]), 512), mostRepeated: agreed.MaxSources, levelSix: !streams}
	f.valkey = binary.LittleEndian.Uint16(body[len(body)-2:]) >= firstValkey
	kind, elements, known := f.elements(payload[0])
	switch {
	case !known && payload[0] > lastType:
		return "", nil, ErrFormat
	case !known:
		return "", nil, fmt.Errorf("type %d: %w", payload[0], ErrType)
	case f.err != nil || len(elements) == 0:
		return "", nil, errors.Join(ErrFormat, f.err)
	}
	return kind, elements, nil
}

// elements reads a collection of any representation. False: it is another type, and nothing was read.
func (f *file) elements(kind byte) (name string, out []Element, known bool) {
	if isStream(kind) && !f.levelSix && (!f.valkey || kind < valkeyHash) {
		return "stream", f.stream(kind), true
	}
	switch kind {
	case typeList:
		return "list", f.each(func() Element { return Element{Name: f.string()} }), true
	case typeSet:
		return "set", f.each(func() Element { return Element{Name: f.string()} }), true
	case typeHash:
		return "hash", f.each(func() Element { return Element{Name: f.string(), Value: f.string()} }), true
	case typeSortedSet:
		return "zset", f.each(func() Element {
			e := Element{Name: f.string(), Score: math.Float64frombits(binary.LittleEndian.Uint64(f.bytes(8)))}
			if math.IsNaN(e.Score) {
				f.fail("a score that is no number")
			}
			return e
		}), true
	case 3:
		return "zset", f.each(func() Element { return Element{Name: f.string(), Score: f.score()} }), true
	case 10:
		return "list", f.paired(f.ziplist(f.string()), "list"), true
	case 11:
		return "set", f.intset(f.string()), true
	case 12:
		return "zset", f.paired(f.ziplist(f.string()), "zset"), true
	case 13:
		return "hash", f.paired(f.ziplist(f.string()), "hash"), true
	case 14:
		for n := f.length(); n > 0 && f.err == nil; n-- {
			out = append(out, f.paired(f.ziplist(f.string()), "list")...)
		}
		return "list", out, true
	case 16:
		return "hash", f.paired(f.listpack(f.string()), "hash"), true
	case 17:
		return "zset", f.paired(f.listpack(f.string()), "zset"), true
	case 18:
		for n := f.length(); n > 0 && f.err == nil; n-- {
			if plain := f.length() == 1; plain {
				out = append(out, Element{Name: f.string()})
			} else {
				out = append(out, f.paired(f.listpack(f.string()), "list")...)
			}
		}
		return "list", out, true
	case 20:
		return "set", f.paired(f.listpack(f.string()), "set"), true
	}
	out, known = f.timedFields(kind)
	return "hash", out, known
}

func (f *file) each(read func() Element) (out []Element) {
	for n := f.length(); n > 0 && f.err == nil; n-- {
		out = append(out, read())
	}
	return out
}

// score reads a number as text, behind its length.
func (f *file) score() float64 {
	switch n := f.byte(); n {
	case 253:
		f.fail("a score that is no number")
		return 0
	case 254:
		return math.Inf(1)
	case 255:
		return math.Inf(-1)
	default:
		return f.number(f.bytes(int(n)))
	}
}

func (f *file) number(text []byte) float64 {
	x, err := strconv.ParseFloat(string(text), 64)
	if err != nil || math.IsNaN(x) {
		f.fail("a score of %.20q", text)
	}
	return x
}

// paired makes elements of what a packed collection lists one behind the other.
func (f *file) paired(list [][]byte, kind string) (out []Element) {
	pairs := kind == "hash" || kind == "zset"
	if pairs && len(list)%2 != 0 {
		f.fail("half an element")
		return nil
	}
	for i := 0; i < len(list); i++ {
		e := Element{Name: list[i]}
		if pairs {
			i++
			if e.Value = list[i]; kind == "zset" {
				e.Score, e.Value = f.number(list[i]), nil
			}
		}
		out = append(out, e)
	}
	return out
}

func (f *file) intset(b []byte) (out []Element) {
	if len(b) < 8 {
		f.fail("a set of numbers")
		return nil
	}
	width, n := int(binary.LittleEndian.Uint32(b)), int(binary.LittleEndian.Uint32(b[4:]))
	if b = b[8:]; width != 2 && width != 4 && width != 8 || len(b) != width*n {
		f.fail("a set of numbers")
		return nil
	}
	for ; len(b) > 0; b = b[width:] {
		out = append(out, Element{Name: integer(b[:width])})
	}
	return out
}

// integer writes a signed little-endian number of some bytes as text.
func integer(b []byte) []byte {
	n := int64(0)
	for i, x := range b {
		n |= int64(x) << (8 * i)
	}
	shift := 64 - 8*len(b)
	return strconv.AppendInt(nil, n<<shift>>shift, 10)
}

// listpack lists the entries of one: each is encoded, and followed by its length for who reads backwards.
func (f *file) listpack(b []byte) (out [][]byte) {
	const head = 6
	r := reader{b[min(head, len(b)):]}
	for f.err == nil {
		before := len(r.rest)
		first, ok := r.take(1)
		if !ok {
			break
		}
		c := first[0]
		var entry []byte
		switch {
		case c == 0xff:
			return out
		case c < 0x80:
			entry = strconv.AppendInt(nil, int64(c), 10)
		case c < 0xc0:
			entry, ok = r.take(int(c & 0x3f))
		case c < 0xe0:
			var low []byte
			if low, ok = r.take(1); ok {
				n := int64(c&0x1f)<<8 | int64(low[0])
				entry = strconv.AppendInt(nil, n<<51>>51, 10)
			}
		case c < 0xf0:
			var low []byte
			if low, ok = r.take(1); ok {
				entry, ok = r.take(int(c&0x0f)<<8 | int(low[0]))
			}
		case c == 0xf0:
			var length []byte
			if length, ok = r.take(4); ok {
				entry, ok = r.take(int(binary.LittleEndian.Uint32(length)))
			}
		case c <= 0xf4:
			var number []byte
			if number, ok = r.take([]int{2, 3, 4, 8}[c-0xf1]); ok {
				entry = integer(number)
			}
		default:
			ok = false
		}
		if ok {
			size := before - len(r.rest)
			back := backLength(size)
			if f.levelSix && (size == 1<<14-1 || size == 1<<21-1 || size == 1<<28-1) {
				back--
			}
			_, ok = r.take(back)
		}
		if !ok {
			break
		}
		out = append(out, entry)
	}
	f.fail("a packed list")
	return nil
}

// backLength returns how many bytes tell the size of an entry behind it. Redis takes one more than it needs for the
// greatest size of each length but the first.
func backLength(size int) int {
	n := 1
	for _, from := range [...]int{1 << 7, 1<<14 - 1, 1<<21 - 1, 1<<28 - 1} {
		if size >= from {
			n++
		}
	}
	return n
}

// ziplist lists the entries of one: each stands behind the length of the one before, and is encoded.
func (f *file) ziplist(b []byte) (out [][]byte) {
	const head = 10
	r := reader{b[min(head, len(b)):]}
	for f.err == nil {
		first, ok := r.take(1)
		if ok && first[0] == 0xff {
			return out
		}
		if ok && first[0] == 0xfe {
			_, ok = r.take(4)
		}
		if ok {
			first, ok = r.take(1)
		}
		if !ok {
			break
		}
		c := first[0]
		var entry []byte
		switch {
		case c < 0x40:
			entry, ok = r.take(int(c))
		case c < 0x80:
			var low []byte
			if low, ok = r.take(1); ok {
				entry, ok = r.take(int(c&0x3f)<<8 | int(low[0]))
			}
		case c < 0xc0:
			var length []byte
			if length, ok = r.take(4); ok {
				entry, ok = r.take(int(binary.BigEndian.Uint32(length)))
			}
		case c > 0xf0 && c < 0xfe:
			entry = strconv.AppendInt(nil, int64(c&0x0f)-1, 10)
		default:
			width := map[byte]int{0xc0: 2, 0xd0: 4, 0xe0: 8, 0xf0: 3, 0xfe: 1}[c]
			if ok = width > 0; ok {
				var number []byte
				if number, ok = r.take(width); ok {
					entry = integer(number)
				}
			}
		}
		if !ok {
			break
		}
		out = append(out, entry)
	}
	f.fail("a packed list")
	return nil
}
