package script

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/memory"
)

// funcHost calls a function for every command.
type funcHost struct {
	local
	call func() kv.Reply
}

func (h *funcHost) Call([][]byte) (kv.Reply, error) { return h.call(), nil }

func compiled(t *testing.T, text string) *Script {
	t.Helper()
	s, bad := Compile(text)
	if bad != "" {
		t.Fatal(bad)
	}
	return s
}

// awaitTimer lets the timers of all runs see the heap as it is now. It needs virtual time.
func awaitTimer() {
	runtime.GC()
	time.Sleep(2 * timeSlice)
	synctest.Wait()
}

func TestOthersMemoryEndsNoScript(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var others [][]byte
		host := &funcHost{call: func() kv.Reply {
			awaitTimer()
			others = append(others, make([]byte, MaxMemory+(32<<20)))
			awaitTimer()
			return kv.BulkReply(make([]byte, 2*largeCopy))
		}}
		s := compiled(t, "local own = string.rep('x', 2e7) return #redis.call('get') + #redis.call('get') + #own")
		if _, err := Run(t.Context(), s, nil, nil, host); err != nil {
			t.Error(err)
		}
		runtime.KeepAlive(others)
	})
}

// Each script is within its limit, and waits for a command while the next one grows.
func TestLargestScriptEndsWhenAllHoldTooMuch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// Virtual time would stand still while a script waits for a channel from outside the bubble.
		defer func(slots chan struct{}) { longRunSlots = slots }(longRunSlots)
		longRunSlots = make(chan struct{}, 10)
		const large = "local t = {} for i = 1, 10 do t[i] = string.rep('x', 2e7) end "
		texts := slices.Concat([]string{"local t = string.rep('x', 2e7) "}, slices.Repeat([]string{large}, 5))
		errs, proceed := make([]error, len(texts)), make(chan struct{})
		var scripts sync.WaitGroup
		for i, text := range texts {
			s := compiled(t, "redis.call('ping') "+text+"redis.call('get')")
			began := false
			own := &funcHost{call: func() kv.Reply {
				if began {
					<-proceed
					return kv.OK
				}
				began = true
				time.Sleep(timeSlice * 3 / 2) // for the timer's first look at the heap
				return kv.OK
			}}
			scripts.Go(func() { _, errs[i] = Run(t.Context(), s, nil, nil, own) })
			awaitTimer()
			awaitTimer()
		}
		close(proceed)
		scripts.Wait()
		ended := len(slices.DeleteFunc(slices.Clone(errs), func(err error) bool { return !errors.Is(err, ErrMemory) }))
		if errs[0] != nil || ended < 2 || ended > 3 {
			t.Errorf("the scripts ended with %v", errs)
		}
		if measured.total != 0 || len(measured.of) != 0 {
			t.Errorf("%d bytes of %d scripts are still counted", measured.total, len(measured.of))
		}
	})
}

// The estimate must not miss any way to hold memory, and depends on the layouts of gopher-lua and of Go's maps.
func TestFootprintFollowsTheHeap(t *testing.T) {
	each := func(n, statement string) string {
		return "local t = {} for i = 1, " + n + " do " + statement + " end redis.call('ping')"
	}
	const big = "string.rep('x', 1e5 + i)"
	for name, text := range map[string]string{
		"numbers":            each("3e5", "t[i] = i + 0.5"),
		"short strings":      each("1e5", "t[i] = 'key:' .. i"),
		"one short string":   each("5e5", "t[i] = 'the same string'"),
		"long strings":       each("100", "t[i] = "+big),
		"one long string":    "local s = string.rep('x', 1e7) " + each("100", "t[i] = s"),
		"string keys":        each("5e4", "t['key:' .. i] = true"),
		"deleted keys":       each("5e4", "t['key:' .. i] = true t['key:' .. i] = nil"),
		"other keys":         each("5e4", "t[i + 0.5] = true"),
		"empty tables":       each("1e5", "t[i] = {}"),
		"constructed tables": each("1e4", "t[i] = {a = 1, b = 2}"),
		"assigned fields":    each("5e3", "t[i] = {} t[i].a = 1"),
		"linked tables":      each("1e5", "t = {t}"),
		"metatables":         each("100", "t[i] = setmetatable({}, {"+big+"})"),
		"closures":           each("1e5", "t[i] = function() return i end"),
		"new coroutines":     each("100", "local s = "+big+" t[i] = coroutine.wrap(function() return s end)"),
		"paused coroutines":  each("100", "t[i] = coroutine.wrap(function() local s = "+big+" coroutine.yield() end) t[i]()"),
		"lost coroutines": each("100",
			"coroutine.wrap(function() local s, n = "+big+", 1 t[i] = function() return n end coroutine.yield() end)()"),
		"compiled code": each("2e3", "t[i] = loadstring('return ' .. i)"),
		"iterators":     each("100", "t[i] = string.gmatch("+big+", 'x')"),
		"substrings":    each("100", "local s = "+big+" t[i] = {s:sub(1, 2e4), s:match('x'), s:match('(x)'), (struct.unpack('c1', s))}"),
		"pcall":         "pcall(function() " + each("100", "t[i] = "+big) + " end)",
		"gsub": "local s = string.rep('x', 1e6) " +
			"string.gsub('0123456789', '.', function(c) if c == '9' then redis.call('ping') end return s end)",
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, s := newMachine(), compiled(t, text)
				runtime.GC()
				runtime.GC() // the second one empties the pools
				before, heap, estimate := memory.InUse(), 0, 0
				host := &funcHost{call: func() kv.Reply {
					runtime.GC()
					heap, estimate = int(memory.InUse()-before), m.footprint(MaxMemory)
					return kv.OK
				}}
				on := begin(t.Context())
				defer on.stop()
				if result, err := m.execute(on, s, nil, nil, host); err != nil || result.Raised {
					t.Fatal(result, err)
				}
				t.Logf("the estimate is %d%% of %d KiB", 100*estimate/heap, heap>>10)
				if estimate < heap*2/3 || estimate > heap*3/2 {
					t.Error("the estimate is too far from the heap")
				}
			})
		})
	}
}

// A decoder's result grows to hundreds of times its input before Lua can reach it.
func TestUnfinishedResultsCount(t *testing.T) {
	for text, input := range map[string]string{
		"cjson.decode(ARGV[1])":    "[" + strings.Repeat(`{"a":1},`, 10_000) + "1]",
		"cmsgpack.unpack(ARGV[1])": "\xdc\x27\x10" + strings.Repeat("\x81\xa1a\x01", 10_000),
	} {
		on := begin(t.Context())
		on.timer.Stop()
		largest := 0
		on.Context = pollHook{on.Context, func() {
			if len(on.held) > 0 {
				largest = max(largest, on.machine.footprint(MaxMemory))
			}
		}}
		_, err := on.execute(compiled(t, text), nil, [][]byte{[]byte(input)}, newLocal())
		on.stop()
		if err != nil || largest < 4<<20 {
			t.Errorf("%s: at most %d bytes were counted; %v", text, largest, err)
		}
	}
}

// pollHook calls a function wherever a script may be measured.
type pollHook struct {
	context.Context
	polled func()
}

func (h pollHook) Done() <-chan struct{} {
	h.polled()
	return h.Context.Done()
}

// Machines are pooled, and the unused slots of their stacks count.
func TestEarlierScriptsDoNotCount(t *testing.T) {
	const large = "local a, b, c, d, e, f, g, h, s = 1, 2, 3, 4, 5, 6, 7, 8, string.rep('x', 1e7) "
	for _, text := range []string{
		large + "return #s",
		large + "error('x')",
		"local function f() " + large + "return math.abs(1) end f() return 1",
		"pcall(function() " + large + "return math.abs(1) end)",
		"pcall(function() " + large + "error('x') end)",
		"pcall(function() " + large + "return function() return s end end)",
	} {
		m, estimate := newMachine(), 0
		host := &funcHost{call: func() kv.Reply {
			estimate = m.footprint(MaxMemory)
			return kv.OK
		}}
		for _, text := range []string{text, "redis.call('ping')"} {
			on := begin(t.Context())
			_, err := m.execute(on, compiled(t, text), nil, nil, host)
			on.stop()
			if err != nil {
				t.Fatal(err)
			}
		}
		if estimate > 1<<20 {
			t.Errorf("%d bytes count after %s", estimate, text)
		}
	}
}
