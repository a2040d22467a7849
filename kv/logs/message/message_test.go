package message

import (
	"strings"
	"testing"

	"raftkv/kv/logs/event"
)

// countedFields are the NAME=VALUE words of a line. It counts how often they are read.
type countedFields struct{ reads int }

func (f *countedFields) Attrs(line []byte, yield func(string, event.Value) bool) {
	f.reads++
	for word := range strings.FieldsSeq(string(line)) {
		if name, text, _ := strings.Cut(word, "="); !yield(name, event.Value{Text: text}) {
			return
		}
	}
}

func TestParseReadsALineOnce(t *testing.T) {
	for line, want := range map[string]Line{
		"way=sent peer=n2 message=7":                   {Key: Key{"n1", 7}, To: "n2", Phase: "sent"},
		"message=7 peer=n2 way=answered error=refused": {Key: Key{"n2", 7}, To: "n1", Phase: "answered"},
		"way=returned peer=n2 message=7 error=timeout": {Key: Key{"n1", 7}, To: "n2", Phase: "returned", Failed: true, Error: "timeout"},
		"peer=n2 message=7":                            {},
	} {
		fields := new(countedFields)
		got, ok := Parse(&event.Event{Node: "n1", Raw: []byte(line), Rest: fields})
		if got != want || ok != (want != Line{}) || fields.reads != 1 {
			t.Errorf("%s: %+v, %v after %d reads; want %+v", line, got, ok, fields.reads, want)
		}
	}
}
