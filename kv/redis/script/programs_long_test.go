//go:build long

package script

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

var (
	programCount = flag.Int("programs", 0, "how many random programs to compare with redis-server")
	firstProgram = flag.Uint64("first-program", 0, "the seed of the first of them")
)

// Random programs compute the same values as in redis-server. They avoid what Lua leaves undefined: the length of a
// table with holes, the order of pairs, and the order of side effects within an expression.
func TestRandomPrograms(t *testing.T) {
	redis, here := startRedis(t), newLocal()
	count := *programCount
	if count == 0 {
		count = rounds()
	}
	failed := 0
	for i := range uint64(count) {
		seed := *firstProgram + i
		body := (&generator{Rand: rand.New(rand.NewPCG(seed, 0))}).block(3, scope{})
		text := fmt.Sprintf(programFrame, body)
		theirs, ours := redis.do("EVAL", text, "0"), here.eval(text, "0")
		if theirs.Err() != nil {
			t.Fatalf("seed %d: the generator made a bad program: %s\n%s", seed, theirs, body)
		}
		if ours.String() != theirs.String() {
			if failed++; failed <= 5 {
				t.Errorf("seed %d: %s\n  raftkv %s\n  redis  %s", seed, body, ours, theirs)
			}
		}
	}
	if failed > 0 {
		t.Errorf("%d of %d programs differ", failed, count)
	}
}

// programFrame declares the variables of a program, and returns all that it has passed to out. a, b, c, u and the
// fields of t hold any value, n a number, seq a sequence of numbers, and closures functions.
const programFrame = `local log, u, seq, closures, depth = {}, 'u', {3, 1, 2}, {}, 0
local function out(...)
  for i = 1, select('#', ...) do
    local v = select(i, ...)
    log[#log + 1] = (type(v) == 'table' or type(v) == 'function') and type(v) or tostring(v)
  end
  log[#log + 1] = ';'
end
local function id(...) return ... end
local function none() end
local function count(max) return function(_, i) i = (i or 0) + 1 if i <= max then return i, i * 2, 'c', false end end end
local function show(t, n) local r = {} for i = 0, n do r[i + 1] = type(t[i]) == 'number' and t[i] or type(t[i]) end out(table.concat(r, ','), t.x, t.y) end
local function call(i, ...)
  if depth < 2 and #log < 500 and #closures > 0 then depth = depth + 1 out(pcall(closures[i %% #closures + 1], ...)) depth = depth - 1 end
end
local function main(a, b, ...)
  local c, n, t = true, 1, {7, x = 'x'}
  local function state() out(a, b, c, n, u, t.x, t.y, t[1]) end
  out((pcall(function(...) %[1]s end, ...)))
  state()
end
local function plain(a, c, b, ...)
  local n, t = 2, {8, y = false}
  do %[1]s end
  out(a, b, c, n, u, t.x, t.y, t[1])
end
main(nil, 1, 'v', nil, false)
out((pcall(plain, false, nil, 's', 5)))
for i = 1, math.min(#closures, 6) do call(i, i) end
show(seq, #seq + 1)
return table.concat(log, ' ')`

// generator makes random Lua programs for programFrame.
type generator struct{ *rand.Rand }

// scope says which statements are allowed.
type scope struct{ loop, yields, raises bool }

func (g *generator) pick(of ...string) string { return of[g.IntN(len(of))] }

// fill replaces each $ and the letter after it in a form.
func (g *generator) fill(form string, depth int, in scope) string {
	var b strings.Builder
	for {
		before, after, found := strings.Cut(form, "$")
		if b.WriteString(before); !found {
			return b.String()
		}
		b.WriteString(g.part(after[0], depth, in))
		form = after[1:]
	}
}

func (g *generator) part(letter byte, depth int, in scope) string {
	switch letter {
	case 'v':
		return g.pick("a", "b", "c")
	case 'p':
		return g.pick("a", "b", "c", "a", "b", "c", "u", "t.x", "t.y", "t[1]")
	case 'e':
		return g.expression(min(depth, 1+g.IntN(3)))
	case 'E':
		return g.expression(1 + g.IntN(3))
	case 'n':
		return g.number(g.IntN(3))
	case 'i':
		return fmt.Sprint(g.IntN(4))
	case 'c':
		return g.constructor()
	case 'b':
		return g.block(depth, in)
	case 'l':
		in.loop = true
		return g.block(depth, in)
	case 'f':
		return g.block(depth, scope{})
	case 'r':
		return g.block(depth, scope{raises: true})
	case 'y':
		return g.block(depth, scope{yields: true, raises: true})
	}
	panic("no part " + string(letter))
}

func (g *generator) expression(depth int) string {
	if depth == 0 || g.IntN(7) == 0 {
		return g.fill(g.pick("$p", "$p", "$p", "nil", "false", "true", "1", "'s'", "n", "id(a)", "none()", "...", "(...)", "id(b, c)"), 0, scope{})
	}
	return g.fill(g.pick("$e and $e", "$e or $e", "$e and $e", "$e or $e", "$e == $e", "$e ~= $e", "not $e", "($e)", "({$e, $e})[2]",
		"id($e)", "id(id)($e, $e)", "select('#', $e, $e)", "($n)", "($n < $n)", "(type($e or nil) .. $n)"), depth-1, scope{})
}

func (g *generator) number(depth int) string {
	if depth == 0 {
		return g.pick("n", "#seq", "1", "2", "7", "0.1", "0010", "0xfF", "1e3", "12345678901")
	}
	x, y := g.number(depth-1), g.number(depth-1)
	return g.pick(x+" + "+y, x+" - "+y, "(1 + "+x+" * "+y+")", "("+x+") % "+g.pick("3", "0.3", "-5", "2147483647"), "math.floor("+x+" / 4)",
		"math.max("+x+", "+y+")", "(a and "+x+" or "+y+")")
}

// constructor makes a table, often with about as many elements as the compiler stores at once.
func (g *generator) constructor() string {
	var fields []string
	for i := range g.IntN(4) + []int{0, 0, 48, 98}[g.IntN(4)] {
		fields = append(fields, fmt.Sprint(i+1))
	}
	for range g.IntN(4) {
		at := len(fields) - g.IntN(min(len(fields), 2)+1)
		field := g.fill(g.pick("$E", "x = $E", "y = id($E)", "[0] = $E", "id(-1, -2)", "..."), 0, scope{})
		fields = append(fields[:at], append([]string{field}, fields[at:]...)...)
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

var simpleStatements = []string{
	"$p = $E", "$p = $E", "$v = $E", "$v = $E, $E", "$v, t.x = $E, $E", "u, $v, t.y = $E, $E", "a, b = b, a", "n = ($n) % 1000",
	"local $v = $E", "local $v, z = $E", "local a, b, c = $E, $E", "local $v", "out($E, $E)", "out($n)", "out(a, b, c)",
	"call($i, $E)", "closures[#closures + 1] = function() n = n + 1 $v = n return a, b, c end",
	"local a = function() return type(a) end out(a())", "local function b() return type(b) end out(b())",
	"show($c, 104)",
	"seq[#seq + 1] = $n", "seq[#seq] = nil", "table.insert(seq, $n)", "table.insert(seq, math.min($i, #seq) + 1, $n)",
	"out(table.remove(seq))", "out(table.remove(seq, $i))", "table.sort(seq)", "table.sort(seq, function(x, y) return x % 2 > y % 2 end)",
	"out(#seq, table.getn(seq), table.maxn(seq))", "out(unpack(seq, $i, $i))", "out(table.concat(seq, '/', 1, math.min(#seq, 5)))",
}

var compoundStatements = []string{
	"if $E then $b end", "if $E then $b elseif $E then $b else $b end", "do $b end",
	"for i = 1, 2 do local $v = i $l end", "for i = 3, 1, -2 do $l end",
	"for _, $v in ipairs({1, false}) do $l end", "for $v in next, {5} do $l end", "for a, b in next, {5, 6} do $l end",
	"for a, b, c, z in count(2) do $l end", "for $v in id(count)(2), $E do $l end", "for $v in ('p' .. 'q'):gmatch('.') do $l end",
	"do local i = 0 while $E and i < 2 do i = i + 1 $l if i > 1 then break end end end",
	"do local i = 0 while true do if $E then $b end i = i + 1 if i > 2 then break end $l end end",
	"do local i = 0 repeat if $E then $l end i = i + 1 local z = $E $l until z or i > 1 end",
	"closures[#closures + 1] = function(...) $f return $E end", "closures[#closures + 1] = function($v, ...) $f return a, b, c end",
	"out((function(a, b, ...) local c = $E $f return a, b, c end)($E, $E))",
	"out((pcall(function(...) $r end, $E)))", "out((pcall(function(...) $r error() end)))",
	"out(pcall(function(...) $f error('e', 0) end))", "out(xpcall(function(...) $f error(false) end, function(e) n = n + 1 return e end))",
	"do local co = coroutine.create(function(...) $y end) for i = 1, 3 do out((coroutine.resume(co, $E)), coroutine.status(co)) end end",
	"do local co = coroutine.wrap(function(...) $f out(coroutine.yield(a, b)) error('w', 0) end) out(co($E)) out(pcall(co)) out(pcall(co)) end",
}

func (g *generator) block(depth int, in scope) string {
	var statements []string
	for range 1 + g.IntN(3) {
		form := g.pick(simpleStatements...)
		switch chance := g.IntN(12); {
		case chance < 6 && depth > 0:
			form = g.pick(compoundStatements...)
		case chance == 6 && in.loop:
			form = g.pick("if $E then break end", "do local $v = $E closures[#closures + 1] = function() return a, b, c end break end")
		case chance == 7 && in.raises:
			form = "if $E then " + g.pick("error('x')", "error({})", "local _ = nil + n", "cjson.decode('{')", "redis.call('none')") + " end"
		case chance > 7 && in.yields:
			form = g.pick("coroutine.yield($E)", "local a, b = coroutine.yield()", "$v = coroutine.yield()", "out(coroutine.yield())")
		}
		statements = append(statements, g.fill(form, depth-1, in)+";")
	}
	return strings.Join(statements, " ")
}
