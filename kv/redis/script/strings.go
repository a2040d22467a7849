package script

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// replaceStrings makes the functions on strings those of C, for which a string is bytes.
func (m *machine) replaceStrings() {
	lib := m.globals.RawGetString("string").(*lua.LTable)
	m.state.SetFuncs(lib, map[string]lua.LGFunction{
		appendName: appendValues,
		joinName:   join,
		lengthName: lengthOf,
		loopName:   loopNumber,
		moduloName: modulo,

		"char":   char,
		"find":   find,
		"format": format,
		"gfind":  gmatch,
		"gmatch": gmatch,
		"gsub":   gsub,
		"match":  match,
		"lower":  func(l *lua.LState) int { return mapBytes(l, 'A', 'Z', 'a'-'A') },
		"upper":  func(l *lua.LState) int { return mapBytes(l, 'a', 'z', 'a'-'A') },
		"rep":    repeat,
		"sub":    sub,
	})
	m.readIntegers(lib, 2, 3, "byte")
	lib.RawSetString("dump", lua.LNil)
	lib.RawSetString("__index", lua.LNil)
}

// sub is string.sub. The library's result would keep the whole string alive.
func sub(l *lua.LState) int {
	text, from, to := checkText(l, 1), checkInt(l, 2), optInt(l, 3, -1)
	if from < 0 {
		from += len(text) + 1
	}
	if to < 0 {
		to += len(text) + 1
	}
	from, to = max(from, 1), min(to, len(text))
	if from > to {
		return results(l, lua.LString(""))
	}
	return results(l, detach(text[from-1:to], text))
}

// mapBytes switches the case of letters from..to.
func mapBytes(l *lua.LState, from, to, by byte) int {
	text := []byte(checkText(l, 1))
	for i, c := range text {
		if from <= c && c <= to {
			text[i] = c ^ by
		}
	}
	return results(l, lua.LString(text))
}

func char(l *lua.LState) int {
	text := make([]byte, l.GetTop())
	for i := range text {
		n := checkInt(l, i+1)
		if text[i] = byte(n); int(text[i]) != n {
			l.ArgError(i+1, "invalid value")
		}
	}
	return results(l, lua.LString(text))
}

func repeat(l *lua.LState) int {
	text, n := checkText(l, 1), max(checkInt(l, 2), 0)
	if len(text) > 0 && n > MaxString/len(text) {
		checkSize(l, MaxString+1)
	}
	if len(text) == 0 {
		n = 0
	}
	return results(l, lua.LString(strings.Repeat(text, n)))
}

// formatFlags are what may stand before a verb.
var formatFlags = regexp.MustCompile(`^[-+ #0]{0,5}[0-9]{0,2}(\.[0-9]{0,2})?$`)

// format is C's printf as far as Lua has it.
func format(l *lua.LState) int {
	pattern := checkText(l, 1)
	var out []byte
	argument := 1
	for i := 0; i < len(pattern); i++ {
		if pattern[i] != '%' {
			out = append(out, pattern[i])
			continue
		}
		i++
		start := i
		for i < len(pattern) && strings.IndexByte("-+ #0123456789.", pattern[i]) >= 0 {
			i++
		}
		if i == len(pattern) {
			l.RaiseError("%s", "invalid option '%' to 'format'")
		}
		if pattern[i] == '%' {
			out = append(out, '%')
			continue
		}
		if !formatFlags.MatchString(pattern[start:i]) {
			l.RaiseError("invalid format (width or precision too long)")
		}
		argument++
		out = append(out, formatOne(l, pattern[start:i], pattern[i], argument)...)
		checkSize(l, len(out))
	}
	return results(l, lua.LString(out))
}

// formatOne writes an argument; flags stand between the percent sign and the verb.
func formatOne(l *lua.LState, flags string, verb byte, argument int) string {
	switch verb { // C ignores what means nothing
	case 'c', 's':
		flags = without(flags, "+ #0")
	case 'u', 'o', 'x', 'X':
		flags = without(flags, "+ ")
	}
	switch verb {
	case 'c':
		text := padded(flags, string([]byte{character(float64(checkNumber(l, argument)))}))
		text, _, _ = strings.Cut(text, "\x00") // which ends it in C
		return text
	case 'd', 'i':
		return fmt.Sprintf("%"+flags+"d", integer(float64(checkNumber(l, argument))))
	case 'u':
		return fmt.Sprintf("%"+flags+"d", unsigned(float64(checkNumber(l, argument))))
	case 'o', 'x', 'X':
		n := unsigned(float64(checkNumber(l, argument)))
		if n == 0 {
			flags = without(flags, "#")
		}
		return fmt.Sprintf("%"+flags+string(verb), n)
	case 'e', 'E', 'f', 'g', 'G':
		f := float64(checkNumber(l, argument))
		if math.IsNaN(f) || math.IsInf(f, 0) {
			return notFinite(flags, verb, f)
		}
		if !strings.Contains(flags, ".") {
			flags += ".6"
		}
		return fmt.Sprintf("%"+flags+string(verb), f)
	case 'q':
		return quote(checkText(l, argument))
	case 's':
		text, ok := textOf(l.CheckAny(argument))
		if !ok {
			l.TypeError(argument, lua.LTString)
		}
		return padded(flags, text)
	}
	l.RaiseError("invalid option '%%%c' to 'format'", verb)
	return ""
}

// padded is C's %s, whose width and precision are bytes. The only mark in flags is the minus sign.
func padded(flags, text string) string {
	size := strings.TrimLeft(flags, "-")
	width, precision, cut := strings.Cut(size, ".")
	if cut {
		most, _ := strconv.Atoi(precision) // none is 0
		text = text[:min(most, len(text))]
	}
	least, _ := strconv.Atoi(width)
	fill := strings.Repeat(" ", max(least-len(text), 0))
	if size != flags {
		return text + fill
	}
	return fill + text
}

// notFinite writes what is infinite, or no number.
func notFinite(flags string, verb byte, f float64) string {
	text := formatG(f, 1)
	for _, sign := range []string{"+", " "} {
		if strings.Contains(flags, sign) && text[0] != '-' {
			text = sign + text
			break
		}
	}
	if verb < 'a' {
		text = strings.ToUpper(text)
	}
	flags, _, _ = strings.Cut(without(flags, "+ #0"), ".")
	return padded(flags, text)
}

// character returns the byte that C makes of a number, by way of an int.
func character(f float64) byte {
	if !(math.Abs(f) < 1<<31) {
		return 0
	}
	return byte(int64(f))
}

// without removes marks from the beginning of flags, where they are no width.
func without(flags, marks string) string {
	size := strings.TrimLeft(flags, "-+ #0")
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(marks, r) {
			return -1
		}
		return r
	}, flags[:len(flags)-len(size)]) + size
}

// quote writes a string so that Lua can read it.
func quote(text string) string {
	return `"` + strings.NewReplacer(`"`, `\"`, `\`, `\\`, "\n", "\\\n", "\r", `\r`, "\x00", `\000`).Replace(text) + `"`
}
