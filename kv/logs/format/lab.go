package format

import (
	"bytes"
	"regexp"
	"unicode/utf8"

	"raftkv/kv/logs/event"
)

// mentionsRaft reports whether lines are of a course project: a number in brackets is a server's there, and a
// process' elsewhere.
func mentionsRaft(lines [][]byte) bool {
	speak := 0
	for _, line := range lines {
		if ofRaft.Match(line) {
			speak++
		}
	}
	return 5*speak >= len(lines)
}

var ofRaft = regexp.MustCompile(`(?i)\b(vot|candidate|leader|follower|elect|heartbeat|append|commit|term\b|raft)|\bT:?\d|^\d{6} \w+ S\d`)

// takeSubject fits a message that begins with a server or a term. That stays in the message.
func takeSubject(_ *part, _ *File, b []byte, at int, _ *head) (int, bool) {
	s := readSubject(b[at:])
	return at, s.server != nil || s.term != nil || s.bracketed
}

// takeUpperCaseTag reads a topic in capitals, if one is there. Other words behind a server begin its message.
func takeUpperCaseTag(p *part, f *File, b []byte, at int, h *head) (int, bool) {
	if n := wordLen(b[at:]); at+n < len(b) && isUpperCase(bytes.TrimRight(b[at:at+n], "0123456789")) {
		if end, ok := takeTag(p, f, b, at, h); ok {
			return skipBlanks(b, end), true
		}
	}
	return at, true
}

// takeTag reads the topic of a course project: a word of 3 to 10 letters and digits that begins with a capital.
func takeTag(p *part, _ *File, b []byte, at int, h *head) (int, bool) {
	end := at
	for end < len(b) && (letters[b[end]] || digit(b[end])) {
		end++
	}
	if end-at < 3 || end-at > 10 || !capitals[b[at]] || end < len(b) && b[end] != ' ' {
		return 0, false
	}
	if f, _, _ := labelled(b[at:]); f != noField && !isUpperCase(b[at:end]) { // Server 1, T0001
		return 0, false
	}
	h.note(p, b[at:end])
	if level, ok := event.ParseLevel(asString(b[at:end])); ok {
		h.level = level
	}
	return end, true
}

// takeServer reads the number of a server of a course project, S3 or [3], with what separates it from the rest.
func takeServer(p *part, f *File, b []byte, at int, h *head) (int, bool) {
	from := skipBlanks(b, at)
	rest := b[from:]
	open := len(rest) > 0 && rest[0] == '['
	if open {
		rest = rest[1:]
	}
	named := len(rest) > 0 && rest[0] == 'S'
	n := 0
	if named {
		n = 1
	}
	count := digits(rest[n:])
	n += count
	switch {
	case count == 0 || count > maxServerDigits || open && (n == len(rest) || rest[n] != ']') || !open && n < len(rest) && keyByte(rest[n]):
	case open && !named && (f.servers.column != 0 || !h.timed && f.beginsWithTime(rest[n+1:])): // a term, or a process
	case !open && !named: // a number alone is a server's before a word of another script
		if p.name == "server?" && n < len(rest) && rest[n] >= utf8.RuneSelf {
			h.node = rest[:n]
			return from, true
		}
	default:
		h.node = rest[:n]
		if open {
			n++
		}
		return len(b) - len(bytes.TrimLeft(rest[n:], " :")), true
	}
	return from, p.name == "server?"
}

func (f *File) beginsWithTime(b []byte) bool {
	_, _, ok := f.leading(b[skipBlanks(b, 0):])
	return ok
}

// takeLab takes what a line of a course project tells: its message stays whole.
func takeLab(b []byte, h *head, e *event.Event) {
	e.Topic, e.Msg = asString(h.topic), asString(b)
	if len(h.node) > 0 {
		e.Node = serverName(h.node)
	}
	if !takeNumber(termField, h.term, e) && !takeNumber(termField, readSubject(b).term, e) {
		takeShortTerm(b, e)
	}
	takeTerm(b, e)
}

// takeShortTerm finds the first T3, T:3, T=3, T(3) or @t3 in a message.
func takeShortTerm(b []byte, e *event.Event) {
	for i := 0; i+1 < len(b); i++ {
		if b[i] != 'T' && b[i] != 't' || letters[b[i+1]] || i > 0 && bytes.IndexByte([]byte(" ([{@,"), b[i-1]) < 0 {
			continue
		}
		if f, number, _ := labelled(b[i:]); f == termField {
			takeNumber(termField, number, e)
			return
		}
	}
}
