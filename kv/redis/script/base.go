package script

import (
	"errors"
	"math"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// replaceBase makes the global functions those that Redis has: without files, aware of
// read-only tables, and with Lua's numbers where gopher-lua has its own.
func (m *machine) replaceBase() {
	for _, name := range []string{"dofile", "loadfile", "print", "module", "require", "getfenv", "setfenv", "_printregs", "_GOPHER_LUA_VERSION", "package"} {
		m.globals.RawSetString(name, lua.LNil)
	}
	m.state.SetFuncs(m.globals, map[string]lua.LGFunction{
		"assert":         assert,
		"collectgarbage": collectGarbage,
		"error":          raise,
		"gcinfo":         collectGarbage,
		"getmetatable":   m.getMetatable,
		"load":           load,
		"loadstring":     loadString,
		"next":           m.next,
		"pcall":          m.pcall,
		"rawget":         m.rawGet,
		"rawset":         m.rawSet,
		"setmetatable":   m.setMetatable,
		"tonumber":       toNumber,
		"tostring":       toString,
		"unpack":         unpackTable,
		"xpcall":         m.xpcall,
	})
	m.globals.RawSetString("pairs", m.state.NewFunction(m.pairs))
	m.globals.RawSetString("ipairs", m.state.NewClosure(ipairs, m.state.NewFunction(nextElement)))
	m.readIntegers(m.globals, 1, 1, "select")
}

func assert(l *lua.LState) int {
	if !lua.LVAsBool(l.CheckAny(1)) {
		l.RaiseError("%s", secondText(l, "assertion failed!"))
	}
	return l.GetTop()
}

// collectGarbage does nothing: Go's collector serves all.
func collectGarbage(l *lua.LState) int {
	return results(l, lua.LNumber(0))
}

func (m *machine) next(l *lua.LState) int {
	key, value := m.unwrapReadOnly(l.CheckTable(1)).Next(l.Get(2))
	if key == lua.LNil {
		return results(l, lua.LNil)
	}
	return results(l, key, value)
}

func (m *machine) pairs(l *lua.LState) int {
	t := l.CheckTable(1)
	return results(l, m.globals.RawGetString("next"), t, lua.LNil)
}

func (m *machine) rawGet(l *lua.LState) int {
	return results(l, m.unwrapReadOnly(l.CheckTable(1)).RawGet(l.CheckAny(2)))
}

func (m *machine) rawSet(l *lua.LState) int {
	t := l.CheckTable(1)
	m.writable(l, t)
	t.RawSet(l.CheckAny(2), l.CheckAny(3))
	return results(l, t)
}

func (m *machine) writable(l *lua.LState, t *lua.LTable) {
	if m.proxied[t] != nil {
		l.Error(lua.LString("Attempt to modify a readonly table"), 0)
	}
}

// getMetatable shows no metatable of what is read-only, which could be changed through it.
func (m *machine) getMetatable(l *lua.LState) int {
	v := l.CheckAny(1)
	if t, ok := v.(*lua.LTable); ok && m.proxied[t] == nil {
		if shown := l.GetMetaField(v, "__metatable"); shown != lua.LNil {
			return results(l, shown)
		}
		return results(l, l.GetMetatable(v))
	}
	return results(l, lua.LNil)
}

func (m *machine) setMetatable(l *lua.LState) int {
	t := l.CheckTable(1)
	m.writable(l, t)
	meta := l.Get(2)
	if meta.Type() != lua.LTTable && meta.Type() != lua.LTNil {
		l.ArgError(2, "nil or table expected")
	}
	if l.GetMetaField(t, "__metatable") != lua.LNil {
		l.RaiseError("cannot change a protected metatable")
	}
	l.SetMetatable(t, meta)
	return results(l, t)
}

func toString(l *lua.LState) int {
	v := l.CheckAny(1)
	if method := l.GetMetaField(v, "__tostring"); method != lua.LNil {
		return results(l, callForValue(l, method, v))
	}
	text, ok := textOf(v)
	if !ok {
		text = v.String()
	}
	return results(l, lua.LString(text))
}

func toNumber(l *lua.LState) int {
	v, base := l.CheckAny(1), optInt(l, 2, 10)
	if n, ok := v.(lua.LNumber); ok && base == 10 {
		return results(l, n)
	}
	text, ok := textOf(v)
	if base < 2 || base > 36 {
		l.ArgError(2, "base out of range")
	}
	parse := parseNumber
	if base != 10 {
		parse = func(text string) (float64, bool) { return parseUnsigned(text, base) }
	}
	n, parsed := parse(text)
	if !ok || !parsed {
		return results(l, lua.LNil)
	}
	return results(l, lua.LNumber(n))
}

// numeral returns what C reads of a text, without spaces around it.
func numeral(text string) string {
	text, _, _ = strings.Cut(text, "\x00")
	return strings.Trim(text, " \t\n\v\f\r")
}

// parseNumber reads a number as strtod does.
func parseNumber(text string) (float64, bool) {
	text = numeral(text)
	if strings.Contains(text, "_") {
		return 0, false
	}
	hex, isHex := strings.CutPrefix(strings.ToLower(strings.TrimLeft(text, "+-")), "0x")
	if isHex && !strings.Contains(hex, "p") {
		text += "p0" // which Go wants
	}
	f, err := strconv.ParseFloat(text, 64)
	return f, err == nil || math.IsInf(f, 0)
}

// parseUnsigned reads a number of another base than 10 as strtoul does: one below zero becomes a
// large one, and one that is too large the largest.
func parseUnsigned(text string, base int) (float64, bool) {
	text = numeral(text)
	digits, negative := strings.CutPrefix(text, "-")
	if !negative {
		digits = strings.TrimPrefix(digits, "+")
	}
	if base == 16 && len(digits) > 2 && strings.EqualFold(digits[:2], "0x") {
		digits = digits[2:]
	}
	n, err := strconv.ParseUint(digits, base, 64)
	if errors.Is(err, strconv.ErrRange) {
		return math.MaxUint64, true
	}
	if negative {
		n = -n
	}
	return float64(n), err == nil
}

func loadString(l *lua.LState) int {
	return loadText(l, checkText(l, 1), secondText(l, checkText(l, 1)))
}

func load(l *lua.LState) int {
	reader := l.CheckFunction(1)
	name := secondText(l, "=(load)")
	var b strings.Builder
	r := runOf(l)
	outer := r.buffered
	defer func() { r.buffered = outer }()
	for {
		r.buffered = outer + b.Cap()
		piece, ok := textOf(callForValue(l, reader))
		if !ok || piece == "" {
			return loadText(l, b.String(), name)
		}
		checkSize(l, b.Len()+len(piece))
		b.WriteString(piece)
	}
}

func loadText(l *lua.LState, text, name string) int {
	name, named := strings.CutPrefix(name, "=")
	if at, ok := strings.CutPrefix(name, "@"); ok && !named {
		name, named = at, true
	}
	if !named {
		first, _, more := strings.Cut(name, "\n")
		if more {
			first += "..."
		}
		name = `[string "` + first + `"]`
	}
	proto, err := compile(text, name)
	if err != nil {
		return results(l, lua.LNil, lua.LString(oneLine(err.Error())))
	}
	return results(l, l.NewFunctionFromProto(proto))
}
