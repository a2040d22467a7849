//go:build long

package script

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	length "raftkv/tests/long"
	"raftkv/tests/seeded"
)

// rounds is how many random cases are compared with redis-server.
func rounds() int {
	if length.Run {
		return 2000
	}
	return 200
}

const try = `local function try(f, ...)
  local r = {pcall(f, ...)}
  for i = 1, #r do r[i] = tostring(r[i]) end
  return r
end
`

func choose[T any](rnd *rand.Rand, of ...T) T { return of[rnd.IntN(len(of))] }

func TestRandomPatterns(t *testing.T) {
	redis, here, rnd := startRedis(t), newLocal(), seeded.Rand(t)
	const script = try + `
local found = {}
local all = try(function() for a, b in string.gmatch(ARGV[1], ARGV[2]) do found[#found+1] = tostring(a) .. tostring(b) end end)
return {try(string.find, ARGV[1], ARGV[2], tonumber(ARGV[4])), try(string.match, ARGV[1], ARGV[2]),
  try(string.gsub, ARGV[1], ARGV[2], ARGV[3]), found, all}`
	for range rounds() {
		var text, pattern strings.Builder
		for range rnd.IntN(7) {
			pattern.WriteString(choose(rnd,
				"a", "b", ".", "%a", "%d", "%w", "%s", "%S", "[ab]", "[^a]", "[a-c]", "(", "(", ")", ")", "()",
				"*", "+", "-", "?", "^", "$", "%1", "%b()", "%f[%w]", "%%", "]", "[", "%", "x-", "[%a_]", "[]]", "[^]]", "%z", " "))
		}
		for range rnd.IntN(12) {
			text.WriteString(choose(rnd, "a", "a", "b", "b", "c", "1", " ", "(", "x", ")", "%", "]", "_", "-"))
		}
		compare(t, redis, here, 2, script, "0", text.String(), pattern.String(),
			choose(rnd, "<%0>", "%1", "x", "%2%%"), strconv.Itoa(rnd.IntN(8)-3))
	}
}

func TestRandomNumbers(t *testing.T) {
	redis, here, rnd := startRedis(t), newLocal(), seeded.Rand(t)
	const script = try + `
local x = tonumber(ARGV[1])
return {tostring(x), x, x .. '', cjson.encode(x), try(string.format, ARGV[2], x), cmsgpack.pack(x), try(struct.pack, ARGV[3], x),
  bit.tobit(x), bit.tohex(x), tostring(cjson.decode(ARGV[1])), tostring(math.floor(x))}`
	for range rounds() {
		x := choose(rnd, float64(rnd.IntN(2000)-1000), float64(rnd.IntN(2000)-1000)/8, float64(rnd.Int64()), -float64(rnd.Uint32()),
			float64(1<<63)*float64(rnd.IntN(5)), rnd.NormFloat64()*math.Pow(10, float64(rnd.IntN(40)-20)))
		format := fmt.Sprint("%", choose(rnd, "", "5", "-8", "08", "+", "+.3", " ", ".0", "#", ".10", "-12.2", "+08.3"),
			choose(rnd, "d", "i", "u", "o", "x", "X", "e", "E", "f", "g", "G", "s"))
		compare(t, redis, here, 2, script, "0", strconv.FormatFloat(x, 'g', 17, 64), format,
			choose(rnd, "i", "H", "l", "<b", ">I3", "d", "f", "B"))
	}
}
