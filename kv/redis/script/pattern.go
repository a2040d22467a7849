package script

import (
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// matcher matches a text with a pattern as Lua 5.1 does (lstrlib.c). Unlike gopher-lua's
// it ends with the script's time: some patterns take for ever.
type matcher struct {
	l             *lua.LState
	text, pattern string
	captures      []capture
	depth         int
}

type capture struct{ start, length int }

// Lengths of captures that are none.
const (
	unfinished = -1
	position   = -2
)

const (
	maxCaptures = 32
	// maxPatternDepth bounds how deep a match goes, which is a few levels for each item of
	// the pattern.
	maxPatternDepth = 10_000
)

// newMatcher makes one for a pattern, which ends at a zero byte.
func newMatcher(l *lua.LState, text, pattern string) *matcher {
	pattern, _, _ = strings.Cut(pattern, "\x00")
	return &matcher{l: l, text: text, pattern: pattern}
}

// from matches at one place, and returns where the match ends, or -1.
func (m *matcher) from(s int) (end int) {
	m.captures = m.captures[:0]
	return m.match(s, 0)
}

// match matches the text from s on with the pattern from p on.
func (m *matcher) match(s, p int) (end int) {
	if m.depth++; m.depth > maxPatternDepth {
		m.l.RaiseError("pattern too complex")
	}
	defer func() { m.depth-- }()
	for {
		checkCanceled(m.l)
		if p == len(m.pattern) {
			return s
		}
		switch c := m.pattern[p]; {
		case c == '(' && m.at(p+1) == ')':
			return m.open(s, p+2, position)
		case c == '(':
			return m.open(s, p+1, unfinished)
		case c == ')':
			return m.close(s, p+1)
		case c == '$' && p+1 == len(m.pattern):
			if s == len(m.text) {
				return s
			}
			return -1
		case c == '%' && m.at(p+1) == 'b':
			if s = m.balance(s, p+2); s < 0 {
				return -1
			}
			p += 4
			continue
		case c == '%' && m.at(p+1) == 'f':
			if p += 2; m.at(p) != '[' {
				m.l.RaiseError("%s", "missing '[' after '%f' in pattern")
			}
			end := m.item(p)
			if m.inSet(m.byteAt(s-1), p, end-1) || !m.inSet(m.byteAt(s), p, end-1) {
				return -1
			}
			p = end
			continue
		case c == '%' && '0' <= m.at(p+1) && m.at(p+1) <= '9':
			same, ok := m.captured(int(m.at(p+1)) - '1')
			if !ok || !strings.HasPrefix(m.text[s:], same) {
				return -1
			}
			s, p = s+len(same), p+2
			continue
		}
		next := m.item(p)
		switch m.at(next) {
		case '?':
			if m.one(s, p, next) {
				if end := m.match(s+1, next+1); end >= 0 {
					return end
				}
			}
			p = next + 1
		case '*':
			return m.longest(s, p, next)
		case '+':
			if !m.one(s, p, next) {
				return -1
			}
			return m.longest(s+1, p, next)
		case '-':
			return m.shortest(s, p, next)
		default:
			if !m.one(s, p, next) {
				return -1
			}
			s, p = s+1, next
		}
	}
}

// at returns a byte of the pattern, 0 behind its end.
func (m *matcher) at(p int) byte {
	if p < len(m.pattern) {
		return m.pattern[p]
	}
	return 0
}

// byteAt returns a byte of the text, 0 around it.
func (m *matcher) byteAt(s int) byte {
	if s >= 0 && s < len(m.text) {
		return m.text[s]
	}
	return 0
}

// item returns where the character class at p ends.
func (m *matcher) item(p int) int {
	c := m.pattern[p]
	p++
	switch c {
	case '%':
		if p == len(m.pattern) {
			m.l.RaiseError("%s", "malformed pattern (ends with '%')")
		}
		return p + 1
	case '[':
		if m.at(p) == '^' {
			p++
		}
		for first := true; first || m.at(p) != ']'; first = false {
			if p >= len(m.pattern) {
				m.l.RaiseError("malformed pattern (missing ']')")
			}
			if p++; m.pattern[p-1] == '%' && p < len(m.pattern) {
				p++
			}
		}
		return p + 1
	}
	return p
}

// one reports whether the byte at s is of the class at p, which ends at next.
func (m *matcher) one(s, p, next int) bool {
	if s >= len(m.text) {
		return false
	}
	switch c := m.text[s]; m.pattern[p] {
	case '.':
		return true
	case '%':
		return inClass(c, m.pattern[p+1])
	case '[':
		return m.inSet(c, p, next-1)
	default:
		return m.pattern[p] == c
	}
}

// inSet reports whether a byte is in the set between the brackets at p and end.
func (m *matcher) inSet(c byte, p, end int) bool {
	in := true
	if p++; m.pattern[p] == '^' {
		in = false
		p++
	}
	for ; p < end; p++ {
		switch {
		case m.pattern[p] == '%':
			if p++; inClass(c, m.pattern[p]) {
				return in
			}
		case m.pattern[p+1] == '-' && p+2 < end:
			if m.pattern[p] <= c && c <= m.pattern[p+2] {
				return in
			}
			p += 2
		case m.pattern[p] == c:
			return in
		}
	}
	return !in
}

// inClass reports whether a byte is of %class.
func inClass(c, class byte) bool {
	var in bool
	lower, upper, digit := 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9'
	switch class | 0x20 {
	case 'a':
		in = lower || upper
	case 'c':
		in = c < ' ' || c == 127
	case 'd':
		in = digit
	case 'l':
		in = lower
	case 'p':
		in = '!' <= c && c <= '~' && !lower && !upper && !digit
	case 's':
		in = c == ' ' || '\t' <= c && c <= '\r'
	case 'u':
		in = upper
	case 'w':
		in = lower || upper || digit
	case 'x':
		in = digit || 'a' <= c|0x20 && c|0x20 <= 'f'
	case 'z':
		in = c == 0
	default:
		return class == c
	}
	if class < 'a' { // %A is what %a is not
		return !in
	}
	return in
}

func (m *matcher) longest(s, p, next int) int {
	n := 0
	for m.one(s+n, p, next) {
		checkCanceled(m.l)
		n++
	}
	for ; n >= 0; n-- {
		if end := m.match(s+n, next+1); end >= 0 {
			return end
		}
	}
	return -1
}

func (m *matcher) shortest(s, p, next int) int {
	for {
		if end := m.match(s, next+1); end >= 0 {
			return end
		}
		if !m.one(s, p, next) {
			return -1
		}
		s++
	}
}

// balance matches %bxy, whose x stands at p.
func (m *matcher) balance(s, p int) int {
	if p+1 >= len(m.pattern) {
		m.l.RaiseError("unbalanced pattern")
	}
	if s >= len(m.text) || m.text[s] != m.pattern[p] {
		return -1
	}
	open := 1
	for s++; s < len(m.text); s++ {
		checkCanceled(m.l)
		switch m.text[s] {
		case m.pattern[p+1]:
			if open--; open == 0 {
				return s + 1
			}
		case m.pattern[p]:
			open++
		}
	}
	return -1
}

func (m *matcher) open(s, p, length int) int {
	if len(m.captures) >= maxCaptures {
		m.l.RaiseError("too many captures")
	}
	m.captures = append(m.captures, capture{s, length})
	n := len(m.captures)
	end := m.match(s, p)
	if end < 0 {
		m.captures = m.captures[:n-1]
	}
	return end
}

func (m *matcher) close(s, p int) int {
	i := len(m.captures) - 1
	for i >= 0 && m.captures[i].length != unfinished {
		i--
	}
	if i < 0 {
		m.l.RaiseError("invalid pattern capture")
	}
	m.captures[i].length = s - m.captures[i].start
	end := m.match(s, p)
	if end < 0 {
		m.captures[i].length = unfinished
	}
	return end
}

// captured returns the text of a capture that %1 and its like refer to. Positions have none.
func (m *matcher) captured(i int) (text string, ok bool) {
	if i < 0 || i >= len(m.captures) || m.captures[i].length == unfinished {
		m.l.RaiseError("invalid capture index")
	}
	c := m.captures[i]
	if c.length == position {
		return "", false
	}
	return m.text[c.start : c.start+c.length], true
}

// value returns a capture of the match s..end, which itself is the first if there is none.
func (m *matcher) value(i, s, end int) lua.LValue {
	if i >= len(m.captures) {
		if i > 0 {
			m.l.RaiseError("invalid capture index")
		}
		return detach(m.text[s:end], m.text)
	}
	switch c := m.captures[i]; c.length {
	case unfinished:
		m.l.RaiseError("unfinished capture")
		return nil
	case position:
		return lua.LNumber(c.start + 1)
	default:
		return detach(m.text[c.start:c.start+c.length], m.text)
	}
}

// push pushes all captures of a match.
func (m *matcher) push(s, end int) int {
	n := max(len(m.captures), 1)
	for i := range n {
		m.l.Push(m.value(i, s, end))
	}
	return n
}
