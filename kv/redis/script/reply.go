package script

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"raftkv/kv"
)

const (
	// maxDepth bounds tables within tables in a reply.
	maxDepth = 1000
	// maxReply bounds the bytes of a reply; each value counts as some. The same table may
	// be in it many times.
	maxReply   = 64 << 20
	valueBytes = 64
	// hashEntryBytes is what an element of a table takes in addition if it is not in the array.
	hashEntryBytes = 128
)

// sizeOf estimates the memory of the Lua value for a reply. A string counts each time that it occurs.
func sizeOf(r *kv.Reply) int {
	size := valueBytes + len(r.Str) + hashEntryBytes*max(len(r.Elems)-arrayLimit, 0)
	for i := range r.Elems {
		size += sizeOf(&r.Elems[i])
	}
	return size
}

// value converts a reply to the Lua value that redis.call returns.
func (m *machine) value(l *lua.LState, r kv.Reply) lua.LValue {
	switch r.Kind {
	case kv.Int:
		return lua.LNumber(r.Int)
	case kv.Bulk:
		return lua.LString(r.Str)
	case kv.Simple:
		return field(l, "ok", lua.LString(r.Str))
	case kv.Error:
		return errorTable(l, string(r.Str))
	case kv.Nil, kv.NilArray:
		if m.resp == 3 {
			return lua.LNil
		}
		return lua.LFalse
	case kv.Array:
		return m.values(l, r.Elems)
	}
	if m.resp == 2 {
		return m.value2(l, r)
	}
	switch r.Kind {
	case kv.Bool:
		return lua.LBool(r.Int != 0)
	case kv.Double:
		f, _ := strconv.ParseFloat(string(r.Str), 64)
		return field(l, "double", lua.LNumber(f))
	case kv.Verbatim:
		text := field(l, "string", lua.LString(r.Str))
		text.RawSetString("format", lua.LString("txt"))
		return field(l, "verbatim_string", text)
	case kv.Set:
		set := l.NewTable()
		for _, e := range r.Elems {
			set.RawSet(m.value(l, e), lua.LTrue)
		}
		return field(l, "set", set)
	case kv.Pairs:
		return m.twoByTwo(l, r.Elems)
	}
	pairs := l.NewTable() // of a map
	for i := 0; i+1 < len(r.Elems); i += 2 {
		pairs.RawSet(m.value(l, r.Elems[i]), m.value(l, r.Elems[i+1]))
	}
	return field(l, "map", pairs)
}

// value2 is value for the kinds that version 2 of the protocol does not have.
func (m *machine) value2(l *lua.LState, r kv.Reply) lua.LValue {
	switch r.Kind {
	case kv.Bool:
		return lua.LNumber(r.Int)
	case kv.Double, kv.Verbatim:
		return lua.LString(r.Str)
	case kv.Keyed:
		return m.twoByTwo(l, r.Elems)
	}
	return m.values(l, r.Elems)
}

func (m *machine) twoByTwo(l *lua.LState, replies []kv.Reply) *lua.LTable {
	all := l.CreateTable(len(replies)/2, 0)
	for i := 0; i+1 < len(replies); i += 2 {
		all.RawSetInt(i/2+1, m.values(l, replies[i:i+2]))
	}
	return all
}

func (m *machine) values(l *lua.LState, replies []kv.Reply) *lua.LTable {
	t := l.CreateTable(min(len(replies), arrayLimit), 0)
	for i, r := range replies {
		t.RawSetInt(i+1, m.value(l, r))
	}
	return t
}

func field(l *lua.LState, name string, v lua.LValue) *lua.LTable {
	t := l.CreateTable(0, 1) // NewTable allocates room for 64 values
	t.RawSetString(name, v)
	return t
}

// reply converts a script's return value to a reply. If it cannot, the reply is an error and refused is set.
func (m *machine) reply(v lua.LValue) (r kv.Reply, refused bool) {
	c := &converter{m: m}
	r = c.reply(v, 0)
	if c.over {
		return kv.ErrorReply(fmt.Sprintf("ERR the script's reply is too long: the limit is %d bytes", maxReply)), true
	}
	return r, false
}

type converter struct {
	m     *machine
	bytes int  // so far
	over  bool // the reply is too long or the run has ended, so the rest is skipped
}

// take counts bytes before they are copied, and reports whether they may be.
func (c *converter) take(bytes int) bool {
	c.bytes += bytes
	select {
	case <-c.m.run.Done():
		c.over = true
	default:
		c.over = c.over || c.bytes > maxReply
	}
	return !c.over
}

func (c *converter) text(s lua.LString) string {
	if !c.take(len(s)) {
		return ""
	}
	return string(s)
}

func (c *converter) reply(v lua.LValue, depth int) kv.Reply {
	if !c.take(valueBytes) {
		return kv.Reply{}
	}
	switch v := v.(type) {
	case lua.LString:
		return kv.BulkString(c.text(v))
	case lua.LNumber:
		return kv.IntReply(integer(float64(v)))
	case lua.LBool:
		switch {
		case c.m.resp == 3:
			return kv.Reply{Kind: kv.Bool, Int: kv.BoolInt(bool(v)).Int}
		case bool(v):
			return kv.IntReply(1)
		}
	case *lua.LTable:
		if depth > maxDepth {
			return kv.ErrorReply("ERR reached lua stack limit")
		}
		return c.table(c.m.unwrapReadOnly(v), depth)
	}
	return kv.Reply{}
}

// integer cuts a number to an integer, as C does on the machines that Redis runs on most.
func integer(f float64) int64 {
	if !(math.Abs(f) < 1<<63) {
		return math.MinInt64
	}
	return int64(f)
}

// unsigned is integer for what C keeps without a sign.
func unsigned(f float64) uint64 {
	switch {
	case f >= 1<<64:
		return 0
	case f >= 1<<63:
		return uint64(f)
	}
	return uint64(integer(f))
}

func (c *converter) table(t *lua.LTable, depth int) kv.Reply {
	if text, ok := t.RawGetString("err").(lua.LString); ok {
		return kv.ErrorReply(line(c.text(text)))
	}
	if text, ok := t.RawGetString("ok").(lua.LString); ok {
		return kv.SimpleReply(line(c.text(text)))
	}
	if f, ok := t.RawGetString("double").(lua.LNumber); ok {
		return kv.Reply{Kind: kv.Double, Str: []byte(shortest(float64(f)))}
	}
	if inner, ok := t.RawGetString("map").(*lua.LTable); ok {
		out := kv.Reply{Kind: kv.Map, Elems: []kv.Reply{}}
		for key, value := inner.Next(lua.LNil); key != lua.LNil && !c.over; key, value = inner.Next(key) {
			out.Elems = append(out.Elems, c.reply(key, depth+1), c.reply(value, depth+1))
		}
		return out
	}
	if inner, ok := t.RawGetString("set").(*lua.LTable); ok {
		out := kv.Reply{Kind: kv.Set, Elems: []kv.Reply{}}
		for key, _ := inner.Next(lua.LNil); key != lua.LNil && !c.over; key, _ = inner.Next(key) {
			out.Elems = append(out.Elems, c.reply(key, depth+1))
		}
		return out
	}
	if text, ok := t.RawGetString("big_number").(lua.LString); ok {
		return kv.Reply{Kind: kv.BigNumber, Str: []byte(line(c.text(text)))}
	}
	if inner, ok := t.RawGetString("verbatim_string").(*lua.LTable); ok {
		if text, ok := inner.RawGetString("string").(lua.LString); ok {
			return kv.Reply{Kind: kv.Verbatim, Str: []byte(c.text(text))}
		}
	}
	out := kv.ArrayReply()
	for i := 1; ; i++ {
		v := element(t, i)
		if v == lua.LNil || c.over {
			return out
		}
		out.Elems = append(out.Elems, c.reply(v, depth+1))
	}
}

// line replaces line breaks, which would end a simple string in RESP.
func line(text string) string { return strings.NewReplacer("\r", " ", "\n", " ").Replace(text) }

// raised makes the reply for a script that ended by an error.
func (m *machine) raised(err error) kv.Reply {
	var value lua.LValue = lua.LString(err.Error())
	if bad, ok := errors.AsType[*lua.ApiError](err); ok && bad.Object != nil {
		value = bad.Object
	}
	if text, ok := value.(lua.LString); ok {
		value = quoteFunction(text)
	}
	text := ""
	if t, ok := value.(*lua.LTable); ok {
		if text, ok = textOf(t.RawGetString("err")); !ok {
			text = "ERR unknown error"
		}
	} else if text, ok = textOf(value); ok {
		text = "ERR " + text
	} else {
		text = "ERR " + value.String()
	}
	if source, number, ok := strings.Cut(strings.TrimSuffix(m.at, ":"), ":"); ok {
		text += " script: " + m.script.SHA + ", on @" + source + ":" + number + "."
	}
	return kv.ErrorReply(line(text))
}
