package script

import (
	"strings"

	lua "github.com/yuin/gopher-lua"
)

func find(l *lua.LState) int { return search(l, true) }

func match(l *lua.LState) int { return search(l, false) }

// search is string.find, or string.match.
func search(l *lua.LState, places bool) int {
	text, pattern, from := checkText(l, 1), checkText(l, 2), optInt(l, 3, 1)
	if from < 0 {
		from += len(text) + 1
	}
	s := min(max(from-1, 0), len(text))
	if places && (lua.LVAsBool(l.Get(4)) || !strings.ContainsAny(pattern, "^$*+?.([%-")) {
		at := strings.Index(text[s:], pattern)
		if at < 0 {
			return results(l, lua.LNil)
		}
		return results(l, lua.LNumber(s+at+1), lua.LNumber(s+at+len(pattern)))
	}
	pattern, anchored := strings.CutPrefix(pattern, "^")
	m := newMatcher(l, text, pattern)
	for ; s <= len(text); s++ {
		if end := m.from(s); end >= 0 {
			if !places {
				return m.push(s, end)
			}
			l.Push(lua.LNumber(s + 1))
			l.Push(lua.LNumber(end))
			if len(m.captures) == 0 {
				return 2
			}
			return 2 + m.push(s, end)
		}
		if anchored {
			break
		}
	}
	return results(l, lua.LNil)
}

func gmatch(l *lua.LState) int {
	text, pattern, next := checkText(l, 1), checkText(l, 2), 0
	iterate := func(l *lua.LState) int {
		m := newMatcher(l, text, pattern)
		for s := next; s <= len(text); s++ {
			if end := m.from(s); end >= 0 {
				if next = end; end == s {
					next++
				}
				return m.push(s, end)
			}
		}
		next = len(text) + 1
		return 0
	}
	if len(text)+len(pattern) < sharedString {
		return results(l, l.NewFunction(iterate))
	}
	return results(l, l.NewClosure(iterate, l.Get(1), l.Get(2))) // as upvalues they count toward the script's footprint
}

func gsub(l *lua.LState) int {
	text, pattern := checkText(l, 1), checkText(l, 2)
	by := l.Get(3)
	switch by.Type() {
	case lua.LTNumber, lua.LTString, lua.LTFunction, lua.LTTable:
	default:
		l.ArgError(3, "string/function/table expected")
	}
	limit := optInt(l, 4, len(text)+1)
	pattern, anchored := strings.CutPrefix(pattern, "^")
	m := newMatcher(l, text, pattern)
	var out []byte
	r := runOf(l)
	outer := r.buffered
	defer func() { r.buffered = outer }()
	s, n := 0, 0
	for n < limit {
		r.buffered = outer + cap(out)
		end := m.from(s)
		if end >= 0 {
			n++
			out = m.replace(out, by, s, end)
			checkSize(l, len(out))
		}
		if end <= s && s == len(text) {
			break
		}
		if end > s {
			s = end
		} else {
			out = append(out, text[s])
			s++
		}
		if anchored {
			break
		}
	}
	if s < len(text) {
		out = append(out, text[s:]...)
	}
	return results(l, lua.LString(out), lua.LNumber(n))
}

// replace appends what stands for the match s..end.
func (m *matcher) replace(out []byte, by lua.LValue, s, end int) []byte {
	if template, ok := textOf(by); ok {
		return m.fill(out, template, s, end)
	}
	key := m.value(0, s, end)
	var value lua.LValue
	if table, ok := by.(*lua.LTable); ok {
		value = m.l.GetTable(table, key)
	} else {
		m.l.Push(by)
		m.l.Call(m.push(s, end), 1)
		value = m.l.Get(-1)
		m.l.Pop(1)
	}
	if !lua.LVAsBool(value) {
		return append(out, m.text[s:end]...)
	}
	text, ok := textOf(value)
	if !ok {
		m.l.RaiseError("invalid replacement value (a %s)", value.Type())
	}
	return append(out, text...)
}

// fill appends a template, in which %1 is the first capture and %0 the whole match.
func (m *matcher) fill(out []byte, template string, s, end int) []byte {
	for i := 0; i < len(template); i++ {
		c := template[i]
		if c != '%' {
			out = append(out, c)
			continue
		}
		if i++; i == len(template) {
			return append(out, 0) // as the zero that ends strings in C
		}
		switch c := template[i]; {
		case c == '0':
			out = append(out, m.text[s:end]...)
		case '1' <= c && c <= '9':
			text, _ := textOf(m.value(int(c-'1'), s, end))
			out = append(out, text...)
		default:
			out = append(out, c)
		}
		checkSize(m.l, len(out))
	}
	return out
}
