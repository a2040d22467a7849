package format

import (
	"bytes"
	"strings"

	"raftkv/kv/logs/event"
)

// part is one step through a line.
type part struct {
	take    taker
	name    string     // of what stands in braces
	text    string     // of a literal
	stop    byte       // where a word ends; 0: at a blank
	starts  *[256]bool // with which bytes it begins; nil: any
	another int        // which of the parts that stand aside it is
}

// taker reads the part p at b[at:], notes it in h and returns where it ends.
type taker func(p *part, f *File, b []byte, at int, h *head) (end int, ok bool)

// kinds are the parts that patterns name: how they are read, and with which bytes they begin.
var kinds = map[string]struct {
	take   taker
	starts *[256]bool
}{
	"time": {takeTime, bytesFrom("09", "AZ", "[[", "@@")}, "month": {takeTime, capitals}, "..time": {takeLaterTime, nil},
	"klog": {takeKlog, capitals}, "ticks": {takeTicks, numbers}, "seconds": {takeSeconds, nil}, "uptime": {takeSeconds, nil},

	"level": {takeExactLevel, letters}, "level!": {takeExactLevel, letters}, "..level": {takeLaterLevel, nil},
	"LEVEL": {takeFirstLevel, bytesFrom("az", "AZ", "[[", "<<", "((")}, "sign": {takeSign, nil}, "priority": {takePriority, nil},

	"node": {takeWord, &keyBytes}, "topic": {takeWord, &keyBytes}, "place": {takeWord, nil}, "from": {takeWord, letters}, "_": {takeWord, letters},
	"number": {takeDigits, numbers}, "pid": {takeDigits, numbers}, "term": {takeDigits, numbers}, "process": {takeProcess, numbers},
	"tag": {takeTag, capitals}, "server": {takeServer, bytesFrom("SS", "[[")}, "server?": {takeServer, nil},
	"TAG?": {takeUpperCaseTag, nil}, "subject": {takeSubject, nil},
	"procfile":  {takeProcfileName, &keyBytes},
	"container": {takeContainer, &keyBytes}, "service": {takeContainer, &keyBytes}, "stream": {takeStream, bytesFrom("ss")},
	"structured": {takeStructured, nil}, "more": {takeMore, nil},

	"record": {takeRecord, bytesFrom("az", "AZ", "09", "[[", "{{")}, "json": {takeRecord, nil}, "line": {takeLine, nil},
	"msg": {takeRest, nil}, "boxes": {takeRest, nil}, "quoted": {takeQuoted, nil},
}

func takeSeparators(_ *part, _ *File, b []byte, at int, _ *head) (int, bool) {
	return skipSeparators(b, at), true
}

func takeLiteral(p *part, _ *File, b []byte, at int, _ *head) (int, bool) {
	return at + len(p.text), len(b)-at >= len(p.text) && string(b[at:at+len(p.text)]) == p.text
}

var (
	letters  = bytesFrom("az", "AZ")
	capitals = bytesFrom("AZ")
	numbers  = bytesFrom("09")
)

func bytesFrom(ranges ...string) *[256]bool {
	all := new([256]bool)
	for _, r := range ranges {
		for c := int(r[0]); c <= int(r[1]); c++ {
			all[c] = true
		}
	}
	return all
}

func takeRest(_ *part, _ *File, _ []byte, at int, _ *head) (int, bool) { return at, true }

// takeLine reads the blank between a prefix and its line: what is more belongs to that.
func takeLine(_ *part, _ *File, b []byte, at int, _ *head) (int, bool) {
	if at < len(b) && b[at] == ' ' {
		at++
	}
	return at, true
}

// takeRecord fits a line that is known by its beginning: JSON, pairs, klog, or another time.
func takeRecord(p *part, f *File, b []byte, at int, outside *head) (int, bool) {
	rest := b[at:]
	if len(rest) < 2 {
		return 0, false
	}
	switch c := rest[0]; {
	case c == '{':
		return at, rest[1] == '"' && rest[len(rest)-1] == '}'
	case p.name == "json":
	case digit(c), c == '[' && digit(rest[1]):
		var h head
		_, ok := takeTime(p, f, rest, 0, &h)
		// A large number is one of many, and a clock behind words may have its day in them.
		return at, ok && digits(rest) < 10 && (outside.timed || !h.clock)
	case capitals[c] && digit(rest[1]):
		var h head
		_, ok := takeKlog(p, f, rest, 0, &h)
		return at, ok
	case beginsWithPair(rest):
		var scratch event.Event
		return at, f.logfmt.Parse(rest, &scratch)
	}
	return 0, false
}

// takeWord reads a word up to the text that follows it, or to a blank.
func takeWord(p *part, _ *File, b []byte, at int, h *head) (int, bool) {
	end := at
	for end < len(b) && b[end] > ' ' && b[end] != p.stop && (b[end] != ':' || end+1 < len(b) && b[end+1] != ' ') {
		end++
	}
	if end == at && p.stop != ':' || end == len(b) || b[end] != p.stop && (p.stop != 0 || b[end] > ' ') {
		return 0, false
	}
	if p.stop == '[' && labelOf(b[at:end]) == termField { // term[3] is no program with its process
		return 0, false
	}
	if p.stop == '[' && capitals[b[at]] { // nor is Server[1]; raft[1] may be the first process of a container
		f, number, _ := labelled(b[at:])
		if f == nodeField && len(number) <= maxServerDigits {
			return 0, false
		}
	}
	h.note(p, b[at:end])
	return end, true
}

// note keeps a word that has a meaning.
func (h *head) note(p *part, word []byte) {
	switch p.name {
	case "node", "container", "service":
		h.node = word
	case "topic", "tag", "TAG?":
		h.topic = word
	case "term":
		h.term = word
	case "place":
		h.place = word
	case "_":
	default:
		h.aside[p.another] = word
	}
}

func takeDigits(p *part, _ *File, b []byte, at int, h *head) (int, bool) {
	n := digits(b[at:])
	h.note(p, b[at:at+n])
	return at + n, n > 0 && (p.name != "pid" || n > maxServerDigits)
}

// takeProcess reads what Redis writes before the time: its process and whether that is a master, a replica, a child
// or a sentinel.
func takeProcess(p *part, _ *File, b []byte, at int, h *head) (int, bool) {
	end := at + digits(b[at:]) + 2
	if end >= len(b) || b[end-2] != ':' || strings.IndexByte("MSCX", b[end-1]) < 0 || b[end] != ' ' {
		return 0, false
	}
	h.note(p, b[at:end])
	return end, true
}

// takeContainer reads a name and the bar that docker compose puts behind it. Numbers are at the end of those that it
// gives itself.
func takeContainer(p *part, _ *File, b []byte, at int, h *head) (int, bool) {
	n := wordLen(b[at:])
	end := skipBlanks(b, at+n)
	if n < 2 || end == at+n || end >= len(b) || b[end] != '|' || end+1 < len(b) && b[end+1] != ' ' {
		return 0, false
	}
	name := b[at : at+n]
	stem := bytes.TrimRight(name, "0123456789")
	if p.name == "container" && (len(stem) < 2 || len(stem) == n || stem[len(stem)-1] != '-' && stem[len(stem)-1] != '_') {
		return 0, false
	}
	h.node = name
	return end + 1, true
}

// takeProcfileName reads the name of a process between a clock in whole seconds and a bar.
func takeProcfileName(p *part, f *File, b []byte, at int, h *head) (int, bool) {
	_, level := event.ParseLevel(asString(b[at : at+wordLen(b[at:])]))
	if level || !h.clock || len(bytes.TrimSpace(b[:at])) != len("15:04:05") {
		return 0, false
	}
	return takeContainer(p, f, b, at, h)
}

func takeStream(_ *part, _ *File, b []byte, at int, _ *head) (int, bool) {
	rest := b[at:]
	ok := len(rest) > 8 && (string(rest[:7]) == "stdout " || string(rest[:7]) == "stderr ") && (rest[7] == 'F' || rest[7] == 'P') && rest[8] == ' '
	return at + 8, ok
}

// takeStructured reads a header of RFC 5424 behind its version: the time, host, program, process, message's id and
// structured data.
func takeStructured(_ *part, f *File, b []byte, at int, h *head) (int, bool) {
	var words [5][]byte
	for i := range words {
		end := bytes.IndexByte(b[at:], ' ')
		if end < 0 {
			return 0, false
		}
		words[i] = b[at : at+end]
		at += end + 1
	}
	h.ns, h.timed = f.whole(words[0])
	if string(words[1]) != "-" {
		h.node = words[1]
	}
	if string(words[2]) != "-" {
		h.topic = words[2]
	}
	for at < len(b) && b[at] == '[' {
		end := bytes.IndexByte(b[at:], ']')
		if end < 0 {
			return at, true
		}
		at += end + 1
	}
	if at < len(b) && b[at] == '-' {
		at++
	}
	if bytes.HasPrefix(b[at:], []byte(" \ufeff")) {
		at += len(" \ufeff")
	}
	return at, true
}

// takeMore reads what PostgreSQL tells behind an error, on lines of their own.
func takeMore(_ *part, _ *File, b []byte, at int, h *head) (end int, ok bool) {
	end = at + wordLen(b[at:])
	switch string(b[at:end]) {
	case "STATEMENT", "DETAIL", "HINT", "CONTEXT", "QUERY", "LOCATION":
		h.more = true
	}
	return end, h.more
}

// takeQuoted reads the last of several fields in quotes.
func takeQuoted(_ *part, _ *File, b []byte, at int, h *head) (int, bool) {
	h.quote = 1
	return at, len(b) > at && b[len(b)-1] == '"'
}

// token is the word, or what is in brackets, at b[at:].
func token(b []byte, at int) []byte {
	if closing := closingOf(b[at]); closing != 0 {
		if end := bytes.IndexByte(b[at:min(len(b), at+maxAsideBytes)], closing); end > 0 {
			return b[at : at+end+1]
		}
	}
	end := at + 1
	for end < len(b) && b[end] != ' ' && b[end] != '\t' {
		end++
	}
	return b[at:end]
}

func closingOf(c byte) byte {
	switch c {
	case '[':
		return ']'
	case '<':
		return '>'
	case '(':
		return ')'
	}
	return 0
}

func skipBlanks(b []byte, at int) int {
	for at < len(b) && (b[at] == ' ' || b[at] == '\t') {
		at++
	}
	return at
}

// skipSeparators skips blanks and what loggers put between the parts of a head.
func skipSeparators(b []byte, at int) int {
	for at < len(b) {
		switch c := b[at]; {
		case c == ' ', c == '\t', c == ':':
		case (c == '-' || c == '|' || c == ',') && (at+1 == len(b) || b[at+1] == ' '):
		default:
			return at
		}
		at++
	}
	return at
}
