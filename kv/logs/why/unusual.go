package why

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/gotest"
)

// unusualLines are lines that may matter though nothing is known of them: warnings and errors, by their
// texts without numbers.
type unusualLines map[string]*unusualLine

type unusualLine struct {
	level event.Level
	count int
	line  Line
}

// maxUnusualLines bounds them in logs with another text in each line.
const maxUnusualLines = 10000

func (s unusualLines) note(e *event.Event) {
	if e.Level < event.Warn && (e.Level != event.NoLevel || !failed.MatchString(e.Msg)) {
		return
	}
	if gotest.IsTitle(e.Raw) { // it names a test, such as "election after network failure"
		return
	}
	text := strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return -1
		}
		return r
	}, e.Msg)
	if r := s[text]; r != nil {
		r.count++
		return
	}
	if len(s) < maxUnusualLines {
		s[text] = &unusualLine{level: e.Level, count: 1, line: withError(lineOf(e), e)}
	}
}

// top returns the first lines of the n strangest texts: the gravest, and of those the rarest.
func (s unusualLines) top(n int) (lines []Line) {
	all := slices.SortedFunc(maps.Values(s), func(a, b *unusualLine) int {
		return cmp.Or(cmp.Compare(b.level, a.level), cmp.Compare(a.count, b.count), cmp.Compare(a.line.Time, b.line.Time), strings.Compare(a.line.Text, b.line.Text))
	})
	for _, r := range all[:min(n, len(all))] {
		lines = append(lines, r.line)
	}
	return lines
}
