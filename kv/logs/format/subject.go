package format

import (
	"bytes"
	"strings"
	"unicode"
	"unicode/utf8"
)

// labels are the words that say what the number behind them is, in small letters.
var labels = map[string]field{
	"s": nodeField, "server": nodeField, "node": nodeField, "peer": nodeField, "raft": nodeField, "rf": nodeField, "me": nodeField,
	"replica": nodeField, "instance": nodeField, "raftnode": nodeField, "raftserver": nodeField, "kvserver": nodeField,
	"follower": nodeField, "candidate": nodeField, "leader": nodeField,
	"t": termField, "term": termField, "currentterm": termField, "curterm": termField,
	"g": groupField, "gid": groupField, "group": groupField, "region": groupField,
}

// labelOf returns the field that a word such as Server, group_id or currentTerm names.
func labelOf(word []byte) field {
	var buf [16]byte
	folded := buf[:0]
	for _, c := range word {
		if len(folded) == len(buf) {
			return noField
		}
		if c != '_' {
			folded = append(folded, c|0x20)
		}
	}
	if len(folded) > 3 {
		folded = bytes.TrimSuffix(folded, []byte("id"))
	}
	return labels[string(folded)]
}

// NamesServer reports whether a word says that the name behind it is a server's.
func NamesServer(word string) bool { return labelOf([]byte(word)) == nodeField }

// labelled reads a word and the number behind it at the beginning of b: S1, "Server 1", term=3, "Raft [2]". It returns
// where the word ends if there is no number, and else where the number ends.
func labelled(b []byte) (f field, number []byte, end int) {
	for end < len(b) && (letters[b[end]] || b[end] == '_') {
		end++
	}
	at := end
	if bytes.HasPrefix(b[at:], []byte(" is")) || bytes.HasPrefix(b[at:], []byte(" id")) {
		at += 3
	}
	for most := at + 3; at < len(b) && at < most && strings.IndexByte(" :=#-[({", b[at]) >= 0; {
		at++
	}
	gap := b[end:at]
	negative := len(gap) > 1 && gap[len(gap)-1] == '-'
	if number = loneNumber(b[at:]); number == nil || negative || end == 1 && len(gap) > 0 && gap[0] == ' ' {
		return noField, nil, end
	}
	return labelOf(b[:end]), number, at + len(number)
}

// loneNumber returns the number that b begins with, or nil if that is a part of an address, a time or a word.
func loneNumber(b []byte) []byte {
	n := digits(b)
	switch {
	case n == 0, n < len(b) && (letters[b[n]] || b[n] == '%'):
		return nil
	case n+1 < len(b) && strings.IndexByte(".:-/", b[n]) >= 0 && digit(b[n+1]):
		return nil
	}
	return b[:n]
}

// subject holds the numbers before the first ordinary word of a message. All servers of a course project write to one
// log, so each line begins by saying which one it is: "[term 3][Raft 1] ...", "raft.go:12: {Node 1} ...", "[1] ...".
type subject struct {
	server, term, group []byte
	// bare are the first numbers without a label, before any labelled server.
	bare [][]byte
	// bracketed says that bare[0] stands in brackets.
	bracketed bool
	// sentence says that the message begins with the server as two words, such as "Server 1".
	sentence bool
}

// readSubject reads the beginning of a message.
func readSubject(b []byte) (s subject) {
	b = b[skipBlanks(b, 0):]
	depth := 0 // of brackets
	for at := 0; at < len(b) && at < maxAsideBytes; {
		rest := b[at:]
		r, n := utf8.DecodeRune(rest)
		switch {
		case bytes.HasPrefix(rest, []byte("->")), bytes.HasPrefix(rest, []byte("<-")): // another server follows
			return s
		case r == '[' || r == '(' || r == '{':
			depth++
		case r == ']' || r == ')' || r == '}':
			depth = max(0, depth-1)
		case digit(rest[0]):
			number := loneNumber(rest)
			if number == nil || at > 0 && b[at-1] == '-' {
				return s
			}
			if n = len(number); s.server == nil && len(s.bare) < 2 {
				s.bracketed = s.bracketed || len(s.bare) == 0 && depth > 0
				s.bare = append(s.bare, number)
			}
		case letters[rest[0]]:
			if n = s.word(rest, at == 0, depth > 0); n == 0 {
				return s
			}
			depth += bytes.Count(rest[:n], []byte("[")) + bytes.Count(rest[:n], []byte("(")) + bytes.Count(rest[:n], []byte("{"))
		case unicode.IsLetter(r) && depth == 0:
			return s
		}
		at += n
	}
	return s
}

// word reads a labelled number, a tag or a place in the source, and returns its length. It returns 0 for an ordinary word.
func (s *subject) word(b []byte, first, inBrackets bool) int {
	f, number, end := labelled(b)
	switch {
	case f == nodeField && s.server == nil && len(number) <= maxServerDigits:
		s.server, s.sentence = number, first && bytes.ContainsAny(b[:end], " =:")
	case f == termField && s.term == nil:
		s.term = number
	case f == groupField && s.group == nil:
		s.group = number
	case f != noField:
	case bytes.HasPrefix(b, []byte("from ")), bytes.HasPrefix(b, []byte("to ")):
		return 0
	case !inBrackets:
		n := wordLen(b)
		if n == len(b) || b[n] != ':' {
			return 0
		}
		if number != nil { // votes: 2
			return end
		}
		return n + 1 + digits(b[n+1:]) // RequestVote: and raft.go:12
	}
	return end
}

// maxServerDigits bounds the number of a server; longer numbers are processes, ports or clients.
const maxServerDigits = 2
