package script

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// structFunctions are those of Roberto Ierusalimschy's library struct 0.3, as on 64-bit
// machines with the lowest byte first.
var structFunctions = map[string]lua.LGFunction{"pack": structPack, "unpack": structUnpack, "size": structSize}

// layout reads a format, option by option.
type layout struct {
	l      *lua.LState
	format string
	big    bool
	align  int
}

func newLayout(l *lua.LState) *layout { return &layout{l: l, format: checkText(l, 1), align: 1} }

// next returns the next option, its size, and how many bytes before it align it at pos.
func (f *layout) next(pos int) (option byte, size, padding int) {
	option, f.format = f.format[0], f.format[1:]
	switch option {
	case 'b', 'B', 'x':
		size = 1
	case 'h', 'H':
		size = 2
	case 'l', 'L', 'T', 'd':
		size = 8
	case 'f':
		size = 4
	case 'c':
		return option, f.number(1), 0
	case 'i', 'I':
		if size = f.number(4); size > 32 {
			f.l.RaiseError("integral size %d is larger than limit of 32", size)
		}
	case 's', ' ':
	case '>', '<':
		f.big = option == '>'
	case '!':
		if f.align = f.number(8); f.align < 1 || f.align&(f.align-1) != 0 {
			f.l.RaiseError("alignment %d is not a power of 2", f.align)
		}
	default:
		f.l.ArgError(1, "invalid format option '"+string(option)+"'")
	}
	if size > 0 {
		to := min(size, f.align)
		padding = (to - pos&(to-1)) & (to - 1)
	}
	return option, size, padding
}

func (f *layout) number(otherwise int) int {
	if f.format == "" || f.format[0] < '0' || f.format[0] > '9' {
		return otherwise
	}
	n := 0
	for f.format != "" && '0' <= f.format[0] && f.format[0] <= '9' {
		if n = n*10 + int(f.format[0]-'0'); n > math.MaxInt32 {
			f.l.RaiseError("integral size overflow")
		}
		f.format = f.format[1:]
	}
	return n
}

func structPack(l *lua.LState) int {
	f, argument := newLayout(l), 1
	var out []byte
	for f.format != "" {
		option, size, padding := f.next(len(out))
		out = append(out, make([]byte, padding)...)
		switch option {
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			argument++
			out = f.appendInteger(out, float64(checkNumber(l, argument)), size)
		case 'f':
			argument++
			out = f.appendBytes(out, uint64(math.Float32bits(float32(checkNumber(l, argument)))), 4)
		case 'd':
			argument++
			out = f.appendBytes(out, math.Float64bits(float64(checkNumber(l, argument))), 8)
		case 'x':
			out = append(out, 0)
		case 'c', 's':
			argument++
			text := checkText(l, argument)
			if size == 0 {
				size = len(text)
			}
			if size > len(text) {
				l.ArgError(argument, "string too short")
			}
			out = append(out, text[:size]...)
			if option == 's' {
				out = append(out, 0)
			}
		}
		checkSize(l, len(out))
	}
	return results(l, lua.LString(out))
}

func (f *layout) appendInteger(out []byte, n float64, size int) []byte {
	return f.appendBytes(out, unsigned(n), size)
}

// appendBytes writes the lowest bytes of a value; there are no more than eight.
func (f *layout) appendBytes(out []byte, value uint64, size int) []byte {
	from := len(out)
	for range size {
		out = append(out, byte(value))
		value >>= 8
	}
	if f.big {
		slices.Reverse(out[from:])
	}
	return out
}

func structUnpack(l *lua.LState) int {
	f, data, pos := newLayout(l), checkText(l, 2), optInt(l, 3, 1)-1
	if pos < 0 {
		l.ArgError(3, "offset must be 1 or greater")
	}
	var out []lua.LValue
	for f.format != "" {
		option, size, padding := f.next(pos)
		pos += padding
		if option == 'c' && size == 0 {
			last, ok := lua.LNumber(0), false
			if len(out) > 0 {
				last, ok = out[len(out)-1].(lua.LNumber)
			}
			if !ok {
				l.RaiseError("format 'c0' needs a previous size")
			}
			out, size = out[:len(out)-1], int(integer(float64(last)))
		}
		if size < 0 || size > len(data) || pos > len(data)-size {
			l.ArgError(2, "data string too short")
		}
		item := data[pos : pos+size]
		switch option {
		case 'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I':
			out = append(out, lua.LNumber(f.integer(item, option >= 'a')))
		case 'f':
			out = append(out, lua.LNumber(math.Float32frombits(uint32(f.bytes(item)))))
		case 'd':
			out = append(out, lua.LNumber(math.Float64frombits(f.bytes(item))))
		case 'c':
			out = append(out, detach(item, data))
		case 's':
			text, _, found := strings.Cut(data[pos:], "\x00")
			if !found {
				l.RaiseError("unfinished string in data")
			}
			out, size = append(out, detach(text, data)), len(text)+1
		}
		pos += size
	}
	for _, v := range out {
		l.Push(v)
	}
	l.Push(lua.LNumber(pos + 1))
	return len(out) + 1
}

// bytes reads the lowest eight bytes of an item.
func (f *layout) bytes(item string) uint64 {
	var b [32]byte
	copy(b[:], item)
	if f.big {
		slices.Reverse(b[:len(item)])
	}
	return binary.LittleEndian.Uint64(b[:])
}

func (f *layout) integer(item string, signed bool) float64 {
	value := f.bytes(item)
	if !signed {
		return float64(value)
	}
	if n := len(item); n < 8 && n > 0 {
		return float64(int64(value<<(64-8*n)) >> (64 - 8*n))
	}
	return float64(int64(value))
}

func structSize(l *lua.LState) int {
	f, pos := newLayout(l), 0
	for f.format != "" {
		option, size, padding := f.next(pos)
		switch {
		case option == 's':
			l.ArgError(1, "option 's' has no fixed size")
		case option == 'c' && size == 0:
			l.ArgError(1, "option 'c0' has no fixed size")
		}
		pos += padding + size
	}
	return results(l, lua.LNumber(pos))
}
