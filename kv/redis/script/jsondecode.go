package script

import (
	"strconv"
	"strings"
	"unicode/utf8"

	lua "github.com/yuin/gopher-lua"
)

// token is a piece of JSON. Its kind is what errors call it.
type token struct {
	kind  string
	value lua.LValue
	at    int
}

type jsonDecoder struct {
	*jsonOptions
	l     *lua.LState
	run   *run
	text  string
	at    int
	depth int
}

func decodeJSON(l *lua.LState, text string, o *jsonOptions) lua.LValue {
	if len(text) >= 2 && (text[0] == 0 || text[1] == 0) {
		l.RaiseError("JSON parser does not support UTF-16 or UTF-32")
	}
	d := &jsonDecoder{jsonOptions: o, l: l, run: runOf(l), text: text}
	v := d.value(d.next())
	if t := d.next(); t.kind != "T_END" {
		d.unexpected("the end", t)
	}
	return v
}

func (d *jsonDecoder) unexpected(wanted string, found token) {
	d.l.RaiseError("Expected %s but found %s at character %d", wanted, found.kind, found.at+1)
}

func (d *jsonDecoder) value(t token) lua.LValue {
	checkCanceled(d.l)
	switch t.kind {
	case "T_STRING", "T_NUMBER", "T_BOOLEAN", "T_NULL":
		return t.value
	case "T_OBJ_BEGIN", "T_ARR_BEGIN":
		if d.depth++; d.depth > d.decodeDepth {
			d.l.RaiseError("Found too many nested data structures (%d) at character %d", d.depth, d.at)
		}
		defer func() { d.depth-- }()
		if t.kind == "T_ARR_BEGIN" {
			return d.array()
		}
		return d.object()
	}
	d.unexpected("value", t)
	return nil
}

func (d *jsonDecoder) array() lua.LValue {
	out := d.l.NewTable()
	d.run.hold(out)
	defer d.run.drop()
	t := d.next()
	if t.kind == "T_ARR_END" {
		return out
	}
	for i := 1; ; i++ {
		out.RawSetInt(i, d.value(t))
		if t = d.next(); t.kind == "T_ARR_END" {
			return out
		}
		if t.kind != "T_COMMA" {
			d.unexpected("comma or array end", t)
		}
		t = d.next()
	}
}

func (d *jsonDecoder) object() lua.LValue {
	out := d.l.NewTable()
	d.run.hold(out)
	defer d.run.drop()
	t := d.next()
	if t.kind == "T_OBJ_END" {
		return out
	}
	for {
		if t.kind != "T_STRING" {
			d.unexpected("object key string", t)
		}
		key := t.value
		if t = d.next(); t.kind != "T_COLON" {
			d.unexpected("colon", t)
		}
		out.RawSet(key, d.value(d.next()))
		if t = d.next(); t.kind == "T_OBJ_END" {
			return out
		}
		if t.kind != "T_COMMA" {
			d.unexpected("comma or object end", t)
		}
		t = d.next()
	}
}

var jsonMarks = map[byte]string{'{': "T_OBJ_BEGIN", '}': "T_OBJ_END", '[': "T_ARR_BEGIN", ']': "T_ARR_END", ',': "T_COMMA", ':': "T_COLON"}

var jsonWords = []struct {
	word  string
	token token
}{
	{"true", token{kind: "T_BOOLEAN", value: lua.LTrue}},
	{"false", token{kind: "T_BOOLEAN", value: lua.LFalse}},
	{"null", token{kind: "T_NULL", value: null}},
}

func (d *jsonDecoder) next() token {
	d.at = len(d.text) - len(trimSpace(d.text[d.at:]))
	rest, at := d.text[d.at:], d.at
	if rest == "" {
		return token{kind: "T_END", at: at}
	}
	if kind, ok := jsonMarks[rest[0]]; ok {
		d.at++
		return token{kind: kind, at: at}
	}
	if rest[0] == '"' {
		return d.string()
	}
	for _, w := range jsonWords {
		if strings.HasPrefix(rest, w.word) {
			d.at += len(w.word)
			w.token.at = at
			return w.token
		}
	}
	return d.number(rest)
}

func (d *jsonDecoder) number(rest string) token {
	at, digit := d.at, rest[0] == '-' || '0' <= rest[0] && rest[0] <= '9'
	text := strings.ToLower(numberPrefix(rest))
	if !digit && (!d.decodeInvalid || text == "" || text[0] == '.') {
		return token{kind: "invalid token", at: at}
	}
	f, err := parseNumber(text)
	if !err || !d.decodeInvalid && !plainNumber(text) {
		return token{kind: "invalid number", at: at}
	}
	d.at += len(text)
	return token{kind: "T_NUMBER", value: lua.LNumber(f), at: at}
}

// plainNumber reports whether a number has no leading zero and is finite and decimal.
func plainNumber(text string) bool {
	text = strings.TrimPrefix(text, "-")
	return text != "" && '0' <= text[0] && text[0] <= '9' && (text[0] != '0' || len(text) == 1 || strings.IndexByte(".e", text[1]) >= 0)
}

// numberPrefix returns as much of a text as strtod takes for a number, and reads no further.
func numberPrefix(text string) string {
	n := 0
	if text[0] == '-' || text[0] == '+' {
		n = 1
	}
	lower := strings.ToLower(text[n:min(len(text), n+8)])
	for _, word := range []string{"infinity", "inf", "nan"} {
		if strings.HasPrefix(lower, word) {
			return text[:n+len(word)]
		}
	}
	if strings.HasPrefix(lower, "0x") {
		if length := numberLength(text[n+2:], "0123456789abcdefABCDEF", "pP"); length > 0 {
			return text[:n+2+length]
		}
	}
	if length := numberLength(text[n:], decimals, "eE"); length > 0 {
		return text[:n+length]
	}
	return ""
}

const decimals = "0123456789"

// numberLength returns how much of a text is digits with a point and an exponent, or 0 if it
// does not begin with digits.
func numberLength(text, digits, exponent string) int {
	count := leading(text, digits)
	n := count
	if strings.HasPrefix(text[n:], ".") {
		behind := leading(text[n+1:], digits)
		count, n = count+behind, n+1+behind
	}
	if count == 0 {
		return 0
	}
	if leading(text[n:min(len(text), n+1)], exponent) == 0 {
		return n
	}
	at := n + 1
	if at < len(text) && (text[at] == '-' || text[at] == '+') {
		at++
	}
	if power := leading(text[at:], decimals); power > 0 {
		return at + power
	}
	return n
}

// leading returns how many of the first bytes are among some.
func leading(text, some string) int { return len(text) - len(strings.TrimLeft(text, some)) }

// string reads a string, whose quote is at d.at.
func (d *jsonDecoder) string() token {
	start := d.at
	var out []byte
	for i := start + 1; i < len(d.text); i++ {
		switch c := d.text[i]; c {
		case '"':
			d.at = i + 1
			return token{kind: "T_STRING", value: lua.LString(out), at: start}
		case '\\':
			if i++; i == len(d.text) {
				return token{kind: "invalid escape code", at: i - 1}
			}
			if d.text[i] == 'u' {
				r, n := unicodeEscape(d.text[i-1:])
				if n == 0 {
					return token{kind: "invalid unicode escape code", at: i - 1}
				}
				out, i = utf8.AppendRune(out, r), i-1+n-1
				continue
			}
			at := strings.IndexByte(`"\/btnfr`, d.text[i])
			if at < 0 {
				return token{kind: "invalid escape code", at: i - 1}
			}
			out = append(out, "\"\\/\b\t\n\f\r"[at])
		default:
			out = append(out, c)
		}
	}
	return token{kind: "unexpected end of string", at: len(d.text)}
}

// unicodeEscape reads \u and its four digits, or two of them that make one character, and
// returns how long that is; 0 for what is none.
func unicodeEscape(text string) (r rune, length int) {
	unit := func(text string) rune {
		if len(text) < 6 || text[:2] != `\u` {
			return -1
		}
		n, err := strconv.ParseUint(text[2:6], 16, 16)
		if err != nil {
			return -1
		}
		return rune(n)
	}
	switch high := unit(text); {
	case high < 0 || high >= 0xDC00 && high <= 0xDFFF:
		return 0, 0
	case high < 0xD800 || high > 0xDFFF:
		return high, 6
	default:
		low := unit(text[6:])
		if low < 0xDC00 || low > 0xDFFF {
			return 0, 0
		}
		return (high-0xD800)<<10 + (low - 0xDC00) + 0x10000, 12
	}
}
