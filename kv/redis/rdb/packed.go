package rdb

import (
	"encoding/binary"
	"strconv"

	"raftkv/shard/agreed"
)

// Redis packs small collections, and the nodes of large ones, into one string. These are read one entry at a time: an
// entry may take two bytes there, and much more in a slice.

// packed is the unread rest of a listpack or a ziplist.
type packed struct {
	reader
	file  *file
	entry func(p *packed) ([]byte, bool)
}

const packedEnd = 0xff

// listpack reads a listpack: each encoded entry is followed by its length.
func (f *file) listpack() *packed { return f.packed(6, (*packed).listpackEntry) }

// ziplist reads a ziplist: each encoded entry is preceded by the length of the previous one.
func (f *file) ziplist() *packed { return f.packed(10, (*packed).ziplistEntry) }

func (f *file) packed(head int, entry func(*packed) ([]byte, bool)) *packed {
	b := f.string()
	return &packed{reader{b[min(head, len(b)):]}, f, entry}
}

// more reports whether next is to be called.
func (p *packed) more() bool {
	return p.file.err == nil && (len(p.rest) == 0 || p.rest[0] != packedEnd)
}

// next returns the next entry. If there is none, reading fails.
func (p *packed) next() []byte {
	if p.more() {
		if entry, ok := p.entry(p); ok {
			return entry
		}
	}
	p.file.fail("invalid listpack or ziplist")
	return nil
}

func (p *packed) listpackEntry() (entry []byte, ok bool) {
	before := len(p.rest)
	b, ok := p.take(1)
	if !ok {
		return nil, false
	}
	switch c := b[0]; {
	case c < 0x80:
		entry = strconv.AppendInt(nil, int64(c), 10)
	case c < 0xc0:
		entry, ok = p.take(int(c & 0x3f))
	case c < 0xe0:
		if b, ok = p.take(1); ok {
			n := int64(c&0x1f)<<8 | int64(b[0])
			entry = strconv.AppendInt(nil, n<<51>>51, 10)
		}
	case c < 0xf0:
		if b, ok = p.take(1); ok {
			entry, ok = p.take(int(c&0x0f)<<8 | int(b[0]))
		}
	case c == 0xf0:
		if b, ok = p.take(4); ok {
			entry, ok = p.take(int(binary.LittleEndian.Uint32(b)))
		}
	case c <= 0xf4:
		if b, ok = p.take([]int{2, 3, 4, 8}[c-0xf1]); ok {
			entry = integer(b)
		}
	default:
		return nil, false
	}
	if ok {
		_, ok = p.take(p.backLength(before - len(p.rest)))
	}
	return entry, ok
}

// backLength returns the length of the size field after the entry that was just read. Three sizes have two encodings:
// with a leading zero byte, and since Redis 8.8 and Valkey 9.1 without. Level 6 knows the short one, level 7 the long
// one.
func (p *packed) backLength(size int) int {
	long := backLength(size)
	if size != 1<<14-1 && size != 1<<21-1 && size != 1<<28-1 {
		return long
	}
	if level := p.file.level; level < agreed.StreamsLevel || level >= agreed.BoundsLevel && len(p.rest) > 0 && p.rest[0] != 0 {
		return long - 1
	}
	return long
}

// backLength returns the length of the size field that Redis 7 writes after an entry. For the greatest size of each
// length but the first, that is one byte more than needed.
func backLength(size int) int {
	n := 1
	for _, from := range [...]int{1 << 7, 1<<14 - 1, 1<<21 - 1, 1<<28 - 1} {
		if size >= from {
			n++
		}
	}
	return n
}

func (p *packed) ziplistEntry() (entry []byte, ok bool) {
	b, ok := p.take(1)
	if ok && b[0] == 0xfe {
		_, ok = p.take(4)
	}
	if ok {
		b, ok = p.take(1)
	}
	if !ok {
		return nil, false
	}
	switch c := b[0]; {
	case c < 0x40:
		return p.take(int(c))
	case c < 0x80:
		if b, ok = p.take(1); ok {
			return p.take(int(c&0x3f)<<8 | int(b[0]))
		}
	case c < 0xc0:
		if b, ok = p.take(4); ok {
			return p.take(int(binary.BigEndian.Uint32(b)))
		}
	case c > 0xf0 && c < 0xfe:
		return strconv.AppendInt(nil, int64(c&0x0f)-1, 10), true
	case ziplistWidths[c] > 0:
		if b, ok = p.take(ziplistWidths[c]); ok {
			return integer(b), true
		}
	}
	return nil, false
}

// ziplistWidths are the lengths of numbers, by the byte that encodes them.
var ziplistWidths = [256]int{0xc0: 2, 0xd0: 4, 0xe0: 8, 0xf0: 3, 0xfe: 1}

// zipmap emits the fields of a small hash of Redis 2.4. After a count, each has the length of its name, the name, the
// length of its value, a byte with the number of unused bytes, the value, and those bytes.
func (f *file) zipmap(b []byte) {
	r, ok := reader{b}, true
	take := func(n int) []byte {
		part, whole := r.take(n)
		if ok = ok && whole; !ok {
			return make([]byte, 4)
		}
		return part
	}
	length := func() int {
		if n := take(1)[0]; n < 254 {
			return int(n)
		}
		return int(binary.LittleEndian.Uint32(take(4)))
	}
	for take(1); f.err == nil && (len(r.rest) == 0 || r.rest[0] != packedEnd); {
		name := take(length())
		size, unused := length(), take(1)[0]
		value := take(size)
		if take(int(unused)); !ok {
			f.fail("invalid zipmap")
		}
		f.emit(Element{Name: name, Value: value})
	}
}

// intset emits a set of numbers.
func (f *file) intset(b []byte) {
	if len(b) < 8 {
		f.fail("invalid intset")
		return
	}
	width, n := int(binary.LittleEndian.Uint32(b)), int(binary.LittleEndian.Uint32(b[4:]))
	if b = b[8:]; width != 2 && width != 4 && width != 8 || len(b) != width*n {
		f.fail("invalid intset")
	}
	for ; len(b) > 0 && f.err == nil; b = b[width:] {
		f.emit(Element{Name: integer(b[:width])})
	}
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
