package gotest

import (
	"encoding/json"
	"regexp"
	"strings"
)

// wrapper removes the text that another tool has put around each line of the tester, and keeps the line's indentation.
// CI systems have many prefixes, so it learns the prefix from the lines that only a tester writes.
type wrapper struct {
	prefix *regexp.Regexp
	begun  string // go test -json splits long lines
}

const maxPrefixBytes, maxLineBytes = 300, 1 << 20

var (
	unmistakable = regexp.MustCompile(`(?:=== RUN +\S+|--- (?:PASS|FAIL): \S+ \([\d.]+s\)|Test(?: \(\w+\))?: .*\.\.\.|` + raceTitle +
		`|panic: test timed out after \S+)\s*$`)
	// varying are the parts of a prefix that change: numbers, and the marks of the two output streams.
	varying = regexp.MustCompile(` *\d+[OE]?|std(?:out|err)`)
)

// unwrap returns the tester's line. whole is false for a record that completes no line.
func (w *wrapper) unwrap(raw string) (text string, whole bool) {
	if at := strings.Index(raw, `{"`); at >= 0 && hasAny(raw, `"Action":`, `{"log":`, `"MESSAGE":`) {
		var record struct{ Action, Output, Log, Message string }
		if json.Unmarshal([]byte(raw[at:]), &record) == nil {
			text, w.begun = w.begun+record.Output+record.Log+record.Message, ""
			if record.Action != "" && !strings.HasSuffix(text, "\n") && len(text) < maxLineBytes {
				w.begun = text
				return "", false
			}
			return strings.TrimRight(text, "\r\n"), true
		}
	}
	raw = strings.TrimPrefix(raw, "\ufeff")
	text = raw
	if w.prefix != nil {
		text = strings.TrimPrefix(raw[len(w.prefix.FindString(raw)):], "##[error]") // GitHub marks lines with a place in the source
	}
	if !hasAny(text, "=== RUN", "--- ", "Test", raceTitle, "panic: ") || isMarker(text) {
		return text, true
	}
	at := unmistakable.FindStringIndex(raw)
	if at == nil || at[0] > maxPrefixBytes {
		return text, true
	}
	head := strings.TrimRight(raw[:at[0]], " ")
	expr := varying.ReplaceAllLiteralString(regexp.QuoteMeta(head), "(?:"+varying.String()+")") + strings.Repeat(" ?", at[0]-len(head))
	if prefix, err := regexp.Compile("^" + expr); err == nil { // else the line is no valid UTF-8
		w.prefix = prefix
	}
	return raw[at[0]:], true
}

func hasAny(s string, texts ...string) bool {
	for _, text := range texts {
		if strings.Contains(s, text) {
			return true
		}
	}
	return false
}
