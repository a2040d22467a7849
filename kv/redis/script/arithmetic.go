package script

import (
	"math"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"
)

// Script arguments and the results of GET are strings, which Lua coerces to numbers where needed. gopher-lua does so
// only in some places, and reads "010" as 8 there. This file makes all coercions behave like tonumber.

// numberOf converts a number or a numeric string.
func numberOf(v lua.LValue) (lua.LNumber, bool) {
	switch v := v.(type) {
	case lua.LNumber:
		return v, true
	case lua.LString:
		n, ok := parseNumber(string(v))
		return lua.LNumber(n), ok
	}
	return 0, false
}

// checkNumber returns an argument that is a number.
func checkNumber(l *lua.LState, i int) lua.LNumber {
	n, ok := numberOf(l.Get(i))
	if !ok {
		l.TypeError(i, lua.LTNumber)
	}
	return n
}

func checkInt(l *lua.LState, i int) int { return int(integer(float64(checkNumber(l, i)))) }

// optInt is checkInt for an argument that may be missing.
func optInt(l *lua.LState, i, otherwise int) int {
	if l.Get(i) == lua.LNil {
		return otherwise
	}
	return checkInt(l, i)
}

// readNumbers wraps functions of gopher-lua so that they accept numeric strings in the arguments from..to.
func (m *machine) readNumbers(lib *lua.LTable, from, to int, names ...string) {
	m.convertArguments(lib, from, to, names, func(n lua.LNumber) lua.LNumber { return n })
}

// readIntegers is readNumbers for integers. gopher-lua's conversion of a number that is out of range depends on the processor.
func (m *machine) readIntegers(lib *lua.LTable, from, to int, names ...string) {
	m.convertArguments(lib, from, to, names, func(n lua.LNumber) lua.LNumber { return lua.LNumber(integer(float64(n))) })
}

func (m *machine) convertArguments(lib *lua.LTable, from, to int, names []string, convert func(lua.LNumber) lua.LNumber) {
	for _, name := range names {
		function := lib.RawGetString(name).(*lua.LFunction).GFunction
		lib.RawSetString(name, m.state.NewFunction(func(l *lua.LState) int {
			for i := from; i <= min(to, l.GetTop()); i++ {
				if n, ok := numberOf(l.Get(i)); ok {
					l.Replace(i, convert(n))
				}
			}
			return function(l)
		}))
	}
}

// arithmetic holds the arithmetic operators by metamethod name.
var arithmetic = map[string]func(a, b float64) float64{
	"__add": func(a, b float64) float64 { return a + b },
	"__sub": func(a, b float64) float64 { return a - b },
	"__mul": func(a, b float64) float64 { return a * b },
	"__div": func(a, b float64) float64 { return a / b },
	"__mod": func(a, b float64) float64 { return a - float64(math.Floor(a/b)*b) }, // the conversion forbids a fused multiply-add
	"__pow": math.Pow,
	"__unm": func(a, _ float64) float64 { return -a },
}

// addArithmetic adds the arithmetic metamethods to the metatable of strings.
func (m *machine) addArithmetic(methods *lua.LTable) {
	for event := range arithmetic {
		methods.RawSetString(event, m.state.NewFunction(func(l *lua.LState) int {
			if event == "__unm" { // it has one operand
				return calculate(l, event, l.Get(1), l.Get(1))
			}
			return calculate(l, event, l.Get(1), l.Get(2))
		}))
	}
}

// calculate pushes the result of an operator, or that of an operand's metamethod.
func calculate(l *lua.LState, event string, left, right lua.LValue) int {
	a, okA := numberOf(left)
	b, okB := numberOf(right)
	if okA && okB {
		return results(l, lua.LNumber(arithmetic[event](float64(a), float64(b))))
	}
	for _, operand := range []lua.LValue{left, right} {
		if method := l.GetMetaField(operand, event); operand.Type() != lua.LTString && method != lua.LNil {
			return results(l, callForValue(l, method, left, right))
		}
	}
	bad := left
	if okA {
		bad = right
	}
	l.RaiseError("attempt to perform arithmetic on a %s value", bad.Type())
	return 0
}

// moduloName is the method of strings that "%" calls. No script can have it.
const moduloName = "\x00modulo"

// modulo is the method behind moduloName. gopher-lua's own operator is exact, so it has other results than Lua's for
// fractions and for numbers above 2^53.
func modulo(l *lua.LState) int { return calculate(l, "__mod", l.Get(2), l.Get(3)) }

// loopName is the method of strings that reads the numbers of a for statement. No script can have it.
const loopName = "\x00loop"

// loopCall makes the call that reads one of them, unless it is there in digits.
func loopCall(e ast.Expr, what string, in *ast.NumberForStmt) ast.Expr {
	if _, digits := e.(*ast.NumberExpr); digits || e == nil {
		return e
	}
	return helperCall(loopName, in, one(e), at(&ast.StringExpr{Value: what}, in))
}

// loopNumber is the method behind loopName.
func loopNumber(l *lua.LState) int {
	n, ok := numberOf(l.Get(2))
	if !ok {
		l.RaiseError("'for' %s must be a number", l.Get(3).String())
	}
	return results(l, n)
}
