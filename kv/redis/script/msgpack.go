package script

import (
	"encoding/binary"
	"math"

	lua "github.com/yuin/gopher-lua"
)

// msgpackDepth is the depth from which on tables are packed as nil, as in lua-cmsgpack.
const msgpackDepth = 16

// addMsgpack makes the library cmsgpack, as lua-cmsgpack 0.4 is in Redis.
func (m *machine) addMsgpack() {
	lib := m.add("cmsgpack", map[string]lua.LGFunction{
		"pack": func(l *lua.LState) int {
			if l.GetTop() == 0 {
				l.ArgError(0, "MessagePack pack needs input.")
			}
			var out []byte
			for i := 1; i <= l.GetTop(); i++ {
				out = m.pack(l, out, l.Get(i), 0)
			}
			return results(l, lua.LString(out))
		},
		"unpack":       func(l *lua.LState) int { return unpack(l, 0, 0) },
		"unpack_one":   func(l *lua.LState) int { return unpack(l, 1, optInt(l, 2, 0)) },
		"unpack_limit": func(l *lua.LState) int { return unpack(l, checkInt(l, 2), optInt(l, 3, 0)) },
	})
	lib.RawSetString("_NAME", lua.LString("cmsgpack"))
	lib.RawSetString("_VERSION", lua.LString("lua-cmsgpack 0.4.0"))
}

func (m *machine) pack(l *lua.LState, out []byte, v lua.LValue, depth int) []byte {
	checkCanceled(l)
	checkSize(l, len(out))
	switch v := v.(type) {
	case lua.LString:
		switch n := len(v); {
		case n < 32:
			out = append(out, 0xa0|byte(n))
		case n < 1<<8:
			out = append(out, 0xd9, byte(n))
		case n < 1<<16:
			out = binary.BigEndian.AppendUint16(append(out, 0xda), uint16(n))
		default:
			out = binary.BigEndian.AppendUint32(append(out, 0xdb), uint32(n))
		}
		return append(out, v...)
	case lua.LBool:
		if v {
			return append(out, 0xc3)
		}
		return append(out, 0xc2)
	case lua.LNumber:
		return packNumber(out, float64(v))
	case *lua.LTable:
		if depth < msgpackDepth {
			return m.packTable(l, out, m.unwrapReadOnly(v), depth)
		}
	}
	return append(out, 0xc0)
}

func packNumber(out []byte, f float64) []byte {
	if f != math.Trunc(f) || math.Abs(f) >= 1<<63 {
		if float64(float32(f)) == f {
			return binary.BigEndian.AppendUint32(append(out, 0xca), math.Float32bits(float32(f)))
		}
		return binary.BigEndian.AppendUint64(append(out, 0xcb), math.Float64bits(f))
	}
	switch n := int64(f); {
	case n >= -32 && n < 1<<7:
		return append(out, byte(n))
	case n >= 0 && n < 1<<8:
		return append(out, 0xcc, byte(n))
	case n >= 0 && n < 1<<16:
		return binary.BigEndian.AppendUint16(append(out, 0xcd), uint16(n))
	case n >= 0 && n < 1<<32:
		return binary.BigEndian.AppendUint32(append(out, 0xce), uint32(n))
	case n >= 0:
		return binary.BigEndian.AppendUint64(append(out, 0xcf), uint64(n))
	case n >= math.MinInt8:
		return append(out, 0xd0, byte(n))
	case n >= math.MinInt16:
		return binary.BigEndian.AppendUint16(append(out, 0xd1), uint16(n))
	case n >= math.MinInt32:
		return binary.BigEndian.AppendUint32(append(out, 0xd2), uint32(n))
	default:
		return binary.BigEndian.AppendUint64(append(out, 0xd3), uint64(n))
	}
}

// packTable packs an array if the keys are 1 to their number, else a map.
func (m *machine) packTable(l *lua.LState, out []byte, t *lua.LTable, depth int) []byte {
	items, highest, array := 0, lua.LNumber(0), true
	t.ForEach(func(key, _ lua.LValue) {
		n, ok := key.(lua.LNumber)
		array = array && ok && n >= 1 && float64(n) == math.Floor(float64(n))
		highest = max(highest, n)
		items++
	})
	if array && int(highest) == items {
		out = packLength(out, items, 0x90, 0xdc)
		for i := 1; i <= items; i++ {
			out = m.pack(l, out, element(t, i), depth+1)
		}
		return out
	}
	out = packLength(out, items, 0x80, 0xde)
	eachPair(t, func(key, value lua.LValue) {
		out = m.pack(l, m.pack(l, out, key, depth+1), value, depth+1)
	})
	return out
}

// packLength writes how many items follow: fix marks a few, long up to 65535, and long+1
// more.
func packLength(out []byte, n int, fix, long byte) []byte {
	switch {
	case n < 16:
		return append(out, fix|byte(n))
	case n < 1<<16:
		return binary.BigEndian.AppendUint16(append(out, long), uint16(n))
	}
	return binary.BigEndian.AppendUint32(append(out, long+1), uint32(n))
}

// unpack returns up to limit values from offset on; before them, unless both are 0, stands
// the next offset, -1 at the end.
func unpack(l *lua.LState, limit, offset int) int {
	text := checkText(l, 1)
	all := limit == 0 && offset == 0
	switch {
	case limit < 0 || offset < 0:
		l.RaiseError("Invalid request to unpack with offset of %d and limit of %d.", offset, len(text))
	case offset > len(text):
		l.RaiseError("Start offset %d greater than input length %d.", offset, len(text))
	}
	u := &unpacker{l: l, run: runOf(l), rest: []byte(text[offset:])}
	first, n := l.GetTop()+1, 0
	for ; len(u.rest) > 0 && (all || n < limit); n++ {
		l.Push(u.value(0))
	}
	if !all {
		next := len(text) - len(u.rest)
		if len(u.rest) == 0 {
			next = -1
		}
		l.Insert(lua.LNumber(next), first)
		n++
	}
	return n
}

type unpacker struct {
	l    *lua.LState
	run  *run
	rest []byte
}

func (u *unpacker) take(n int) []byte {
	if n > len(u.rest) {
		u.l.RaiseError("Missing bytes in input.")
	}
	taken := u.rest[:n]
	u.rest = u.rest[n:]
	return taken
}

// number reads an unsigned number of so many bytes.
func (u *unpacker) number(bytes int) (n uint64) {
	for _, b := range u.take(bytes) {
		n = n<<8 | uint64(b)
	}
	return n
}

func (u *unpacker) value(depth int) lua.LValue {
	if depth > maxDepth {
		u.l.RaiseError("Bad data format in input.")
	}
	checkCanceled(u.l)
	switch b := u.take(1)[0]; {
	case b < 0x80:
		return lua.LNumber(b)
	case b >= 0xe0:
		return lua.LNumber(int8(b))
	case b >= 0xa0 && b < 0xc0:
		return lua.LString(u.take(int(b & 0x1f)))
	case b >= 0x90 && b < 0xa0:
		return u.array(int(b&0xf), depth)
	case b < 0x90:
		return u.table(int(b&0xf), depth)
	case b == 0xc0:
		return lua.LNil
	case b == 0xc2, b == 0xc3:
		return lua.LBool(b == 0xc3)
	case b == 0xca:
		return lua.LNumber(math.Float32frombits(uint32(u.number(4))))
	case b == 0xcb:
		return lua.LNumber(math.Float64frombits(u.number(8)))
	case b >= 0xcc && b <= 0xcf:
		return lua.LNumber(u.number(1 << (b - 0xcc)))
	case b >= 0xd0 && b <= 0xd3:
		bytes := 1 << (b - 0xd0)
		unused := 64 - 8*bytes
		return lua.LNumber(int64(u.number(bytes)<<unused) >> unused)
	case b >= 0xd9 && b <= 0xdb:
		return lua.LString(u.take(int(u.number(1 << (b - 0xd9)))))
	case b == 0xdc, b == 0xdd:
		return u.array(int(u.number(2<<(b-0xdc))), depth)
	case b == 0xde, b == 0xdf:
		return u.table(int(u.number(2<<(b-0xde))), depth)
	}
	u.l.RaiseError("Bad data format in input.")
	return nil
}

// smallTable bounds the room that is allocated for an announced length.
const smallTable = 32

func (u *unpacker) array(n, depth int) lua.LValue {
	out := u.l.CreateTable(min(n, smallTable), 0)
	u.run.hold(out)
	defer u.run.drop()
	for i := range n {
		out.RawSetInt(i+1, u.value(depth+1))
	}
	return out
}

func (u *unpacker) table(n, depth int) lua.LValue {
	out := u.l.CreateTable(0, min(n, smallTable))
	u.run.hold(out)
	defer u.run.drop()
	for range n {
		key := u.value(depth + 1)
		value := u.valueOf(key, depth+1)
		if f, ok := key.(lua.LNumber); key == lua.LNil || ok && math.IsNaN(float64(f)) {
			u.l.RaiseError("table index is nil or NaN")
		}
		out.RawSet(key, value)
	}
	return out
}

// valueOf reads the value of a key, which may be a large table itself.
func (u *unpacker) valueOf(key lua.LValue, depth int) lua.LValue {
	u.run.hold(key)
	defer u.run.drop()
	return u.value(depth)
}
