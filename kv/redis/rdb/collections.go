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

// Payload is the DUMP serialization of a collection.
type Payload struct {
	Bytes []byte
	// Level selects the behaviour of a feature level, including its bugs.
	Level int
	// Allow is called before each allocation that the size of Bytes does not bound. Nil allows all.
	Allow func(bytes int) bool
}

// ErrStopped: Allow or the function that takes the elements has returned false.
var ErrStopped = errors.New("decoding of the RDB value was canceled by the caller")

// Each passes the elements to fn, which may keep them, and returns the kind of the collection; "": the payload holds
// none. Damage may be found after some elements. Errors are ErrStopped and those of Restore.
func (p Payload) Each(fn func(Element) bool) (kind string, err error) {
	payload := p.Bytes
	if len(payload) < trailerSize+1 {
		return "", nil // Restore says what is wrong
	}
	body := payload[:len(payload)-8]
	if binary.LittleEndian.Uint64(payload[len(body):]) != checksum(body) {
		return "", ErrTrailer
	}
	if payload[0] == typeString {
		return "", nil
	}
	f := &file{in: bufio.NewReaderSize(bytes.NewReader(body[1:len(body)-2]), 512), mostRepeated: agreed.MaxSources, level: p.Level, allow: p.Allow}
	f.valkey = binary.LittleEndian.Uint16(body[len(body)-2:]) >= firstValkey
	empty := true
	f.take = func(e Element) bool {
		empty = false
		return fn(e)
	}
	kind, known := f.elements(payload[0])
	switch {
	case !known && payload[0] > lastType:
		return "", ErrFormat
	case !known:
		return "", fmt.Errorf("cannot read a value of RDB type %d: %w", payload[0], ErrType)
	case errors.Is(f.err, ErrStopped):
		return "", ErrStopped
	case f.err != nil || empty:
		return "", errors.Join(ErrFormat, f.err)
	}
	return kind, nil
}

// RestoreElements is Payload.Each for callers that want all elements at once, without a bound on their memory.
func RestoreElements(payload []byte, level int) (kind string, elements []Element, err error) {
	kind, err = Payload{Bytes: payload, Level: level}.Each(func(e Element) bool {
		elements = append(elements, e)
		return true
	})
	if err != nil {
		return "", nil, err
	}
	return kind, elements, nil
}

// emit passes an element on, unless reading has failed.
func (f *file) emit(e Element) {
	if f.err == nil && !f.take(e) {
		f.err = ErrStopped
	}
}

// reserve asks whether some memory may be taken.
func (f *file) reserve(bytes int) bool {
	if f.err == nil && f.allow != nil && !f.allow(bytes) {
		f.err = ErrStopped
	}
	return f.err == nil
}

// elements reads and emits a collection in any encoding. For any other type it reads nothing and returns false.
func (f *file) elements(kind byte) (name string, known bool) {
	if isStream(kind) && f.level >= agreed.StreamsLevel && (!f.valkey || kind < valkeyHash) {
		f.stream(kind)
		return "stream", true
	}
	switch kind {
	case typeList:
		return f.each("list", func() Element { return Element{Name: f.string()} }), true
	case typeSet:
		return f.each("set", func() Element { return Element{Name: f.string()} }), true
	case typeHash:
		return f.each("hash", func() Element { return Element{Name: f.string(), Value: f.string()} }), true
	case typeSortedSet:
		return f.each("zset", func() Element {
			e := Element{Name: f.string(), Score: math.Float64frombits(binary.LittleEndian.Uint64(f.bytes(8)))}
			if math.IsNaN(e.Score) {
				f.fail("a score that is not a number")
			}
			return e
		}), true
	case 3:
		return f.each("zset", func() Element { return Element{Name: f.string(), Score: f.score()} }), true
	case 9:
		if f.level < agreed.BoundsLevel {
			return "", false
		}
		f.zipmap(f.string())
		return "hash", true
	case 10:
		return f.paired("list", f.ziplist()), true
	case 11:
		f.intset(f.string())
		return "set", true
	case 12:
		return f.paired("zset", f.ziplist()), true
	case 13:
		return f.paired("hash", f.ziplist()), true
	case 14:
		f.times(func() { f.paired("list", f.ziplist()) })
		return "list", true
	case 16:
		return f.paired("hash", f.listpack()), true
	case 17:
		return f.paired("zset", f.listpack()), true
	case 18:
		f.times(func() {
			if plain := f.length() == 1; plain {
				f.emit(Element{Name: f.string()})
			} else {
				f.paired("list", f.listpack())
			}
		})
		return "list", true
	case 20:
		return f.paired("set", f.listpack()), true
	}
	return "hash", f.timedFields(kind)
}

// each reads a count, emits that many elements, and returns kind.
func (f *file) each(kind string, read func() Element) string {
	f.times(func() { f.emit(read()) })
	return kind
}

// score reads a length-prefixed decimal number.
func (f *file) score() float64 {
	switch n := f.byte(); n {
	case 253:
		f.fail("a score that is not a number")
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
		f.fail("invalid score %.20q", text)
	}
	return x
}

// paired emits the elements of a packed list, in which the parts of each element are consecutive, and returns kind.
func (f *file) paired(kind string, list *packed) string {
	for list.more() {
		e := Element{Name: list.next()}
		switch kind {
		case "hash":
			e.Value = list.next()
		case "zset":
			e.Score = f.number(list.next())
		}
		f.emit(e)
	}
	return kind
}
