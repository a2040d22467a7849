package script

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	lua "github.com/yuin/gopher-lua"

	"raftkv/kv"
)

// machine is a pooled Lua state with its libraries. It runs one script at a time. Globals and libraries are read-only
// for scripts, so no script can affect the next.
type machine struct {
	state        *lua.LState
	globals      *lua.LTable                 // the real globals
	globalsProxy *lua.LTable                 // the read-only proxy of globals that scripts see
	proxied      map[*lua.LTable]*lua.LTable // the real table of each read-only proxy
	handler      *lua.LFunction
	random       *rand.PCG     // behind math.random
	threads      []*lua.LState // for protected calls

	// Of the run:
	run       *run
	host      Host
	script    *Script
	resp      int    // version of the protocol by which replies become values
	at        string // where the error was raised, "source:line:"
	json      jsonOptions
	nested    int  // see nest
	protected int  // how many of threads are in use
	broken    bool // it cannot be used again
}

// Bounds of what a script may hold on its stacks.
const (
	maxCalls  = 16 << 10
	maxValues = 256 << 10
)

var machines = sync.Pool{New: func() any { return newMachine() }}

func newMachine() *machine {
	m := &machine{proxied: make(map[*lua.LTable]*lua.LTable)}
	l := lua.NewState(lua.Options{
		SkipOpenLibs: true, MinimizeStackMemory: true, CallStackSize: maxCalls,
		RegistrySize: 1 << 10, RegistryMaxSize: maxValues, RegistryGrowStep: 4 << 10,
	})
	m.state, m.globals = l, l.G.Global
	for _, open := range []lua.LGFunction{lua.OpenBase, lua.OpenString, lua.OpenMath, lua.OpenCoroutine} {
		l.Push(l.NewFunction(open))
		l.Call(0, 0)
	}
	m.replaceBase()
	m.replaceStrings()
	m.replaceTables()
	m.replaceCoroutines()
	m.replaceMath()
	m.addRedis()
	m.add("os", map[string]lua.LGFunction{"clock": clock})
	m.add("bit", bitFunctions)
	m.add("struct", structFunctions)
	m.addJSON()
	m.addMsgpack()
	m.protect()
	m.handler = l.NewFunction(m.recordErrorPosition)
	return m
}

// recordErrorPosition is the handler for uncaught errors. It runs where the error was raised.
func (m *machine) recordErrorPosition(l *lua.LState) int {
	for level := 1; ; level++ {
		m.at = l.Where(level)
		if !strings.HasPrefix(m.at, "[G]") { // a function of Go's
			return 1
		}
	}
}

// add makes a library.
func (m *machine) add(name string, functions map[string]lua.LGFunction) *lua.LTable {
	lib := m.state.SetFuncs(m.state.NewTable(), functions)
	m.globals.RawSetString(name, lib)
	return lib
}

// results pushes the return values of a function written in Go, and returns their number, as gopher-lua expects.
func results(l *lua.LState, values ...lua.LValue) int {
	for _, v := range values {
		l.Push(v)
	}
	return len(values)
}

// callForValue calls a Lua function, unprotected, and returns its first result.
func callForValue(l *lua.LState, function lua.LValue, args ...lua.LValue) lua.LValue {
	l.Push(function)
	l.Call(results(l, args...), 1)
	value := l.Get(-1)
	l.Pop(1)
	return value
}

// protect makes all libraries and the globals read-only.
func (m *machine) protect() {
	l := m.state
	for _, name := range []string{"string", "table", "math", "coroutine", "os", "redis", "bit", "struct", "cjson", "cmsgpack"} {
		lib := m.globals.RawGetString(name).(*lua.LTable)
		shown := m.readOnly(lib)
		m.globals.RawSetString(name, shown)
		if name == "string" {
			methods := l.NewTable()
			methods.RawSetString("__index", lib)
			methods.RawSetString("__metatable", lua.LNil)
			m.addArithmetic(methods)
			l.SetMetatable(lua.LString(""), methods)
		}
	}
	m.globals.RawSetString("server", m.globals.RawGetString("redis")) // Valkey's name
	missing := l.NewTable()
	missing.RawSetString("__index", l.NewFunction(func(l *lua.LState) int {
		l.RaiseError("Script attempted to access nonexistent global variable '%s'", l.Get(2).String())
		return 0
	}))
	l.SetMetatable(m.globals, missing)
	m.globalsProxy = m.readOnly(m.globals)
	m.globals.RawSetString("_G", m.globalsProxy)
	l.G.Global = m.globalsProxy
}

// readOnly returns a read-only proxy of t.
func (m *machine) readOnly(t *lua.LTable) *lua.LTable {
	l := m.state
	shown, meta := l.NewTable(), l.NewTable()
	meta.RawSetString("__index", t)
	meta.RawSetString("__newindex", l.NewFunction(refuseChange))
	l.SetMetatable(shown, meta)
	m.proxied[shown] = t
	return shown
}

func refuseChange(l *lua.LState) int {
	l.RaiseError("Attempt to modify a readonly table")
	return 0
}

// unwrapReadOnly returns the real table if t is a read-only proxy, and otherwise t.
func (m *machine) unwrapReadOnly(t *lua.LTable) *lua.LTable {
	if behind := m.proxied[t]; behind != nil {
		return behind
	}
	return t
}

// abort ends the run with an error that the script cannot catch.
func (m *machine) abort(l *lua.LState, err error) {
	m.run.cancel(err)
	l.RaiseError("%s", err.Error())
}

// execute runs a script; see Run.
func (m *machine) execute(on *run, s *Script, keys, args [][]byte, host Host) (Result, error) {
	m.run, m.host, m.script, m.resp, m.at, m.json = on, host, s, 2, "", defaultJSON
	on.executing.Lock()
	on.machine = m
	defer func() {
		on.machine = nil
		on.executing.Unlock()
	}()
	m.random.Seed(rand.Uint64(), rand.Uint64()) // the last script may have chosen the seed
	l := m.state
	l.Env, l.G.Global = m.globalsProxy, m.globalsProxy
	m.globals.RawSetString("KEYS", list(l, keys))
	m.globals.RawSetString("ARGV", list(l, args))
	l.SetContext(on)
	l.Push(l.NewFunctionFromProto(s.proto))
	err := m.start()
	result := Result{Raised: true}
	if err != nil {
		result.Reply = m.raised(err)
	} else {
		result.Reply, result.Raised = m.reply(l.Get(-1))
	}
	if !m.broken {
		l.SetTop(0)
	}
	if on.Err() != nil {
		return Result{}, context.Cause(on)
	}
	return result, nil
}

// start calls the function that was pushed.
func (m *machine) start() (err error) {
	defer func() {
		if r := recover(); r != nil { // no room was left for the handler
			m.broken = true
			err = fmt.Errorf("%v", r)
			if bad, ok := r.(*lua.ApiError); ok {
				err = bad
			}
		}
	}()
	return m.state.PCall(0, 1, m.handler)
}

func list(l *lua.LState, texts [][]byte) *lua.LTable {
	t := l.CreateTable(len(texts), 0)
	for i, text := range texts {
		t.RawSetInt(i+1, lua.LString(text))
	}
	return t
}

// Result is the outcome of a script.
type Result struct {
	Reply kv.Reply
	// Raised says that the script ended by an error, instead of returning one, or that its reply
	// is refused.
	Raised bool
}

// Host is a script's interface to the server. It is called from one goroutine.
type Host interface {
	// Call executes the command of a redis.call. A Go error ends the run, and Run returns it; errors that the script
	// may handle are error replies. The caller converts the reply to the script's protocol version.
	Call(args [][]byte) (kv.Reply, error)
	// UsedKeys returns the number of distinct keys that the script has used so far.
	UsedKeys() int
	// Allows reports whether the script's user may run a command, and whether the command exists.
	Allows(args [][]byte) (allowed, known bool)
	// Log takes a line of redis.log, whose levels are 0 (debug) to 3 (warning).
	Log(level int, text string)
}

// Run executes a script. An error means that it did not finish, and is the host's error, ErrTime, ErrMemory, or the
// cause of ctx.
func Run(ctx context.Context, s *Script, keys, args [][]byte, host Host) (Result, error) {
	r := begin(ctx)
	defer r.stop()
	return r.execute(s, keys, args, host)
}

// execute runs a script on a pooled machine.
func (r *run) execute(s *Script, keys, args [][]byte, host Host) (Result, error) {
	m := machines.Get().(*machine)
	result, err := m.execute(r, s, keys, args, host)
	if err == nil && !m.broken { // else its stacks may hold what was left undone
		m.run, m.host, m.script = nil, nil, nil
		m.threads = slices.Delete(m.threads, min(len(m.threads), maxIdleThreads), len(m.threads))
		machines.Put(m)
	}
	return result, err
}
