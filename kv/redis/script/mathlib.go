package script

import (
	"math"
	"math/rand/v2"
	"time"

	lua "github.com/yuin/gopher-lua"
)

// log10 is exact for powers of ten, unlike Go's: scripts count digits with it.
func log10(x float64) float64 {
	y := math.Log10(x)
	if n := math.Round(y); math.Abs(n) <= 308 && math.Pow10(int(n)) == x {
		return n
	}
	return y
}

var processStart = time.Now()

// clock is os.clock. Redis returns the CPU time of its one thread; here it is the time since the node's start.
func clock(l *lua.LState) int {
	return results(l, lua.LNumber(time.Since(processStart).Seconds()))
}

// replaceMath gives each machine random numbers of its own, and corrects functions that differ from C's.
func (m *machine) replaceMath() {
	m.random = new(rand.PCG) // each run has a seed of its own
	random := rand.New(m.random)
	lib := m.globals.RawGetString("math").(*lua.LTable)
	lib.ForEach(func(name, v lua.LValue) {
		if _, ok := v.(*lua.LFunction); ok {
			m.readNumbers(lib, 1, math.MaxInt, name.String())
		}
	})
	m.readIntegers(lib, 2, 2, "ldexp")
	lib.RawSetString("mod", lib.RawGetString("fmod"))
	lib.RawSetString("huge", lua.LNumber(math.Inf(1)))
	m.state.SetFuncs(lib, map[string]lua.LGFunction{
		"log10": func(l *lua.LState) int {
			return results(l, lua.LNumber(log10(float64(checkNumber(l, 1)))))
		},
		"randomseed": func(l *lua.LState) int {
			m.random.Seed(uint64(checkInt(l, 1)), 0)
			return 0
		},
		"random": func(l *lua.LState) int {
			from, to := 1, 0
			switch l.GetTop() {
			case 0:
				return results(l, lua.LNumber(random.Float64()))
			case 1:
				to = checkInt(l, 1)
			case 2:
				from, to = checkInt(l, 1), checkInt(l, 2)
			default:
				l.RaiseError("wrong number of arguments")
			}
			if from > to {
				l.ArgError(l.GetTop(), "interval is empty")
			}
			return results(l, lua.LNumber(float64(from)+float64(random.Uint64N(uint64(to-from)+1))))
		},
	})
}
