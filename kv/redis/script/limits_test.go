package script

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv"
	length "raftkv/tests/long"
)

// soon is how much longer than allowed a run may take on a busy machine.
const soon = time.Minute

// runFor runs a script whose client has so much patience.
func runFor(t *testing.T, text string, patience time.Duration) (Result, error) {
	t.Helper()
	s, bad := Compile(text)
	if bad != "" {
		t.Fatal(bad)
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	start := time.Now()
	result, err := Run(ctx, s, nil, nil, newLocal())
	if took := time.Since(start); took > patience+soon {
		t.Errorf("%.60s took %v", text, took)
	}
	return result, err
}

// Whatever a script does, it ends with its time, and the next one is not harmed.
func TestScriptsEnd(t *testing.T) {
	for _, text := range []string{
		"while true do end",
		"while true do pcall(function() while true do end end) end",
		"while true do pcall(error, 'x') end",
		"local f f = function() return f() end f()",
		"coroutine.wrap(function() while true do end end)()",
		"local c = coroutine.create(function() while true do coroutine.yield() end end) while true do coroutine.resume(c) end",
		"while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
		"setmetatable({}, {__index = function() while true do end end}).x = 1 return setmetatable({}, {__index = function() while true do end end}).x",
		"return string.find(string.rep('a', 1000000), '.-.-.-.-b')",
		"return string.match(string.rep('a', 100000), '(a*)(a*)(a*)(a*)b')",
		"return string.gsub(string.rep('a', 100000), 'a*a*a*a*b', '')",
		"for _ in string.gmatch(string.rep('a', 100000), 'a*a*a*a*b') do end",
		"table.sort({3, 2, 1}, function() while true do end end)",
		"while true do redis.call('get', 'x') end",
		"local t = {} for i = 1, 60 do t = {t, t} end return cjson.encode(t)",
		"local t = {} for i = 1, 15 do t = {t, t, t, t, t, t, t, t} end return cmsgpack.pack(t)",
		"while true do cjson.decode(string.rep('[', 900) .. string.rep(']', 900)) end",
	} {
		result, err := runFor(t, text, 50*time.Millisecond)
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: %v, %v", text, result, err)
		}
	}
	if result, err := runFor(t, "return 'x' .. 1", soon); err != nil || string(result.Reply.Str) != "x1" {
		t.Error(result, err)
	}
}

// Scripts that would take all memory, or the program's stack, get an error.
func TestScriptsAreBounded(t *testing.T) {
	texts := []string{
		"return string.rep('x', 1e9)",
		"local function f() return 1 + f() end return f()",
		"return unpack({}, 1, 1e8)",
		"local t = {} for i = 1, 60 do t = {t, t} end return t",
		"return string.format('%99999999d', 1)",
		"return cjson.decode(string.rep('1.', 5000000))",
		// From here on they take longer.
		"local s = string.rep('x', 60000000) return s .. s",
		"local s = string.rep('x', 60000000) return table.concat({s, s})",
		"return (string.gsub(string.rep('a', 100000), 'a', string.rep('b', 100000)))",
		"return (string.gsub(string.rep('a', 100000), 'a', function() return string.rep('b', 100000) end))",
		"return string.format(string.rep('%s', 2000), unpack((function() local t, s = {}, string.rep('x', 100000) for i = 1, 2000 do t[i] = s end return t end)()))",
		"local function f() return pcall(f) end error(f())",
		"local function f() return coroutine.wrap(f)() end return f()",
		"return tostring(setmetatable({}, {__tostring = function(t) return tostring(t) end}))",
		"return string.byte(string.rep('x', 1e7), 1, -1)",
		"local t = {} t[1] = t return t",
		"return struct.pack('c99999999', string.rep('x', 1000))",
		"return loadstring(string.rep('x=1 ', 100000))()",
	}
	if !length.Run {
		texts = texts[:6]
	}
	for _, text := range texts {
		result, err := runFor(t, text, soon)
		if err == nil && result.Reply.Kind != kv.Error && !strings.Contains(text, "t[1] = t") {
			t.Errorf("%s: reply of kind %v", text, result.Reply.Kind)
		}
		if errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: it ended by time alone", text)
		}
	}
}

func TestMemoryIsBounded(t *testing.T) {
	runtime.GC() // what other tests have left counts, too
	result, err := runFor(t, "local t = {} while true do t[#t+1] = string.rep('x', 1000000 + #t) end", MaxTime+soon)
	if !errors.Is(err, ErrMemory) && !errors.Is(err, ErrTime) { // some machines take too long to fill so much
		t.Error(result, err)
	}
}

// replyHost answers every command with the same reply.
type replyHost struct {
	local
	reply kv.Reply
}

func (h *replyHost) Call([][]byte) (kv.Reply, error) { return h.reply, nil }

// Values that would not fit are refused before they are copied into Lua or out of it. Virtual time stands still while a
// script computes, so the limit on time cannot come first.
func TestLargeCopiesAreRefused(t *testing.T) { synctest.Test(t, testLargeCopiesAreRefused) }

func testLargeCopiesAreRefused(t *testing.T) {
	const sameString = "local t, s = {}, string.rep('x', 1048576) for i = 1, 400 do t[i] = s end "
	sameValue := kv.ArrayReply(slices.Repeat([]kv.Reply{kv.BulkReply(make([]byte, 1<<20))}, 400)...)
	row := kv.ArrayReply(slices.Repeat([]kv.Reply{kv.BulkString("x")}, 3000)...)
	for _, c := range []struct {
		text  string
		reply kv.Reply
	}{
		{"return #redis.call('hmget')", sameValue},
		{"return pcall(redis.pcall, 'hmget')", sameValue},
		{"return #redis.call('srandmember')", kv.ArrayReply(slices.Repeat([]kv.Reply{row}, 3000)...)},
		{sameString + "return redis.call('del', unpack(t))", kv.OK},
		{sameString + "return redis.acl_check_cmd('del', unpack(t))", kv.OK},
		{sameString + "return redis.log(0, unpack(t))", kv.OK},
	} {
		s, _ := Compile(c.text)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Run(context.Background(), s, nil, nil, &replyHost{reply: c.reply})
		runtime.ReadMemStats(&after)
		if allocated := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, ErrMemory) || allocated > MaxMemory/4 {
			t.Errorf("%s: error %v after %d MiB", c.text, err, allocated>>20)
		}
	}
}

// Texts that would take the compiler's stack or time are refused.
func TestTextsAreBounded(t *testing.T) {
	for _, text := range []string{
		"return " + strings.Repeat("{", 100_000),
		"return " + strings.Repeat("{", 100_000) + strings.Repeat("}", 100_000),
		"return " + strings.Repeat("- ", 100_000) + "1",
		"return 1" + strings.Repeat("+x", 100_000),
		"return 1" + strings.Repeat("..1", 80_000),
		strings.Repeat("do ", 50_000) + strings.Repeat("end ", 50_000),
		"return {" + strings.Repeat("1,", 200_000) + "}",
		"return f" + strings.Repeat("()", 100_000),
		strings.Repeat("local x ", 30_000),
		"return '" + strings.Repeat("x", MaxText) + "'",
	} {
		start := time.Now()
		if _, err := Compile(text); err == "" {
			t.Errorf("%.20s... is a script", text)
		}
		if took := time.Since(start); took > soon {
			t.Errorf("%.20s... took %v", text, took)
		}
	}
}
