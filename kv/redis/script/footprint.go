package script

import (
	"math/bits"
	"reflect"
	"strings"
	"unsafe"

	lua "github.com/yuin/gopher-lua"
)

// Go does not count memory by goroutine, and gopher-lua has no allocator to ask. So a script's footprint is estimated by a walk of
// the values that it can reach. The walk sees everything only while two rules hold:
//
//   - A string shares memory only with one of less than twice its length; see detach.
//   - A library function that builds a large value in Go tells the run; see run.hold and run.buffered.

// Bytes that values take beside their contents. TestFootprintFollowsTheHeap compares them with the heap.
const (
	slotBytes     = 16 // a lua.LValue
	stringBytes   = 24 // the header, and rounding
	numberBytes   = 16 // a number keeps the block alive that it shares with temporary ones
	tableBytes    = 96
	functionBytes = 64
	upvalueBytes  = 56
	protoBytes    = 1024
	threadBytes   = 20 << 10
	frameBytes    = 32  // for each value on a thread's stack
	smallMapBytes = 336 // up to 8 entries
	leastMapBytes = 2400
	mapEntryBytes = 60
)

const (
	// sharedString is the length from which a string always counts once. Remembering all shorter ones would take as much memory as they do.
	sharedString = 256
	// maxWalkDepth bounds the recursion of the walk, since a script can link tables to any depth.
	maxWalkDepth = 100
)

// gopher-lua exports neither capacities, nor the keys that a table keeps after their deletion, nor the stack of a thread.
var (
	arrayOf   = privateField[lua.LTable, []lua.LValue]("array")
	keysOf    = privateField[lua.LTable, []lua.LValue]("keys")
	stringsOf = privateField[lua.LTable, map[string]lua.LValue]("strdict")
	othersOf  = privateField[lua.LTable, map[lua.LValue]lua.LValue]("dict")
	nextOf    = privateField[lua.Upvalue, *lua.Upvalue]("next")
)

// privateField returns a getter for a field of S. It panics if a new release of the library has changed the field.
func privateField[S, F any](name string) func(*S) F {
	field, ok := reflect.TypeFor[S]().FieldByName(name)
	if !ok || field.Type != reflect.TypeFor[F]() {
		panic("script: gopher-lua has changed the field " + name)
	}
	offset := field.Offset
	return func(s *S) F { return *(*F)(unsafe.Add(unsafe.Pointer(s), offset)) } //nolint:gosec // the type was checked
}

// stackOf returns all slots of a thread's stack, and how many are in use. The others keep their old values alive too.
func stackOf(l *lua.LState) (slots []lua.LValue, top int) {
	registry := reflect.ValueOf(l).Elem().FieldByName("reg").Elem()
	array := registry.FieldByName("array")
	return unsafe.Slice((*lua.LValue)(array.UnsafePointer()), array.Len()), int(registry.FieldByName("top").Int()) //nolint:gosec // a copy
}

// threadOf returns the thread that an upvalue keeps alive, even after it was closed, or nil.
func threadOf(u *lua.Upvalue) *lua.LState {
	registry := reflect.ValueOf(u).Elem().Field(upvalueRegistry)
	if registry.IsNil() {
		return nil
	}
	return (*lua.LState)(registry.Elem().FieldByName("handler").Elem().UnsafePointer())
}

var upvalueRegistry = func() int {
	field, _ := reflect.TypeFor[lua.Upvalue]().FieldByName("reg")
	return field.Index[0]
}()

// hasDirectory reports whether a map has room for more than 8 entries. gopher-lua makes room for 32 when a field is assigned to an empty
// table, but not in a constructor, so tables of the same length differ threefold. The layout is that of internal/runtime/maps.Map.
func hasDirectory(m map[string]lua.LValue) bool {
	type header struct {
		_      uint64
		_, _   uintptr
		dirLen int
	}
	return (*header)(reflect.ValueOf(m).UnsafePointer()).dirLen > 0
}

// footprint estimates the bytes that the running script holds. It stops counting above limit. The script must not run meanwhile.
func (m *machine) footprint(limit int) int {
	w := &walker{left: limit - m.run.buffered, seen: make(map[unsafe.Pointer]struct{})}
	w.later = append(w.later, m.state, m.globals.RawGetString("KEYS"), m.globals.RawGetString("ARGV"))
	w.later = append(w.later, m.run.held...)
	for _, thread := range m.threads {
		w.later = append(w.later, thread)
	}
	for shown, lib := range m.proxied { // the libraries belong to the machine
		w.first(unsafe.Pointer(shown)) //nolint:gosec // only compared
		w.first(unsafe.Pointer(lib))   //nolint:gosec // only compared
	}
	for len(w.later) > 0 && w.left >= 0 {
		v := w.later[len(w.later)-1]
		w.later = w.later[:len(w.later)-1]
		w.value(v, 0)
	}
	return limit - w.left
}

type walker struct {
	left   int // bytes; the walk ends when this is negative
	seen   map[unsafe.Pointer]struct{}
	recent [256]*byte   // short strings, by a hash of their address
	later  []lua.LValue // values that are still to be counted
}

// first reports whether the walk meets an object for the first time.
func (w *walker) first(p unsafe.Pointer) bool {
	before := len(w.seen)
	w.seen[p] = struct{}{}
	return p != nil && len(w.seen) > before
}

//nolint:gosec // the pointers are only compared
func (w *walker) value(v lua.LValue, depth int) {
	if depth > maxWalkDepth {
		w.later = append(w.later, v)
		return
	}
	switch v := v.(type) {
	case lua.LNumber:
		w.left -= numberBytes
	case lua.LString:
		w.text(string(v))
	case *lua.LTable:
		if w.first(unsafe.Pointer(v)) {
			w.table(v, depth+1)
		}
	case *lua.LFunction:
		if w.first(unsafe.Pointer(v)) {
			w.function(v, depth+1)
		}
	case *lua.LState:
		if w.first(unsafe.Pointer(v)) {
			w.thread(v, depth+1)
		}
	}
}

func (w *walker) values(values []lua.LValue, depth int) {
	w.left -= slotBytes * cap(values)
	for i := 0; i < len(values) && w.left >= 0; i++ {
		w.value(values[i], depth)
	}
}

//nolint:gosec // the pointers are only compared
func (w *walker) text(s string) {
	data := unsafe.StringData(s)
	if len(s) >= sharedString {
		if !w.first(unsafe.Pointer(data)) {
			return
		}
	} else {
		recent := &w.recent[uintptr(unsafe.Pointer(data))/8%uintptr(len(w.recent))]
		if *recent == data {
			return
		}
		*recent = data
	}
	w.left -= stringBytes + len(s)
}

func (w *walker) table(t *lua.LTable, depth int) {
	keys, byString, byOther := keysOf(t), stringsOf(t), othersOf(t)
	w.left -= tableBytes
	if keys != nil {
		w.left -= mapBytesFor(len(keys)) // the index of each key
	}
	if byOther != nil {
		w.left -= mapBytesFor(len(byOther))
	}
	if byString != nil && hasDirectory(byString) {
		w.left -= max(mapBytesFor(len(byString)), leastMapBytes)
	} else if byString != nil {
		w.left -= smallMapBytes
	}
	w.value(t.Metatable, depth)
	w.values(arrayOf(t), depth)
	w.values(keys, depth)
	for _, v := range byString {
		w.value(v, depth)
	}
	for _, v := range byOther {
		w.value(v, depth)
	}
}

func mapBytesFor(entries int) int { return max(entries*mapEntryBytes, smallMapBytes) }

//nolint:gosec // the pointers are only compared
func (w *walker) function(f *lua.LFunction, depth int) {
	w.left -= functionBytes
	w.value(f.Env, depth)
	w.proto(f.Proto)
	for _, u := range f.Upvalues {
		for ; w.first(unsafe.Pointer(u)); u = nextOf(u) {
			w.left -= upvalueBytes
			w.value(u.Value(), depth)
			w.value(threadOf(u), depth)
		}
	}
}

// proto counts compiled code, of which loadstring makes any amount.
func (w *walker) proto(p *lua.FunctionProto) {
	if !w.first(unsafe.Pointer(p)) { //nolint:gosec // only compared
		return
	}
	w.left -= protoBytes + 4*cap(p.Code) + 8*cap(p.DbgSourcePositions) + 48*(len(p.DbgLocals)+len(p.DbgCalls)) + slotBytes*len(p.Constants)
	w.text(p.SourceName)
	w.values(p.Constants, 0)
	for _, inner := range p.FunctionPrototypes {
		w.proto(inner)
	}
}

func (w *walker) thread(l *lua.LState, depth int) {
	slots, top := stackOf(l)
	w.left -= threadBytes + frameBytes*top
	w.values(slots, depth)
	w.value(l.Env, depth)
	// The function of a coroutine is only in its first frame.
	if frame, ok := l.GetStack(-1); ok {
		function, _ := l.GetInfo("f", frame, lua.LNil) // it fails only for unknown letters
		w.value(function, depth)
	}
}

// detach returns part, which is a substring of whole, as a value that keeps less than twice its length alive, or a short string. Copying
// only when the length passes a power of two keeps a loop linear that takes one token after the other from a string.
func detach(part, whole string) lua.LString {
	if len(whole) > 64 && bits.Len(uint(len(part))) < bits.Len(uint(len(whole))) {
		part = strings.Clone(part)
	}
	return lua.LString(part)
}
