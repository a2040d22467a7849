package diagram

import (
	"bytes"
	"math"
	"testing"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/format"
)

// While a page opens or closes, only one end may trace a heartbeat.
func TestAnsweredMessageIsNeverDrawnAsLost(t *testing.T) {
	log := []byte(`{"t":"2024-05-06T03:55:42Z","level":"trace","node":"n2","topic":"store","msg":"stored"}
{"t":"2024-05-06T03:55:42.1Z","level":"trace","node":"n1","msg":"heartbeats sent","way":"sent","message":16,"peer":"n2"}
{"t":"2024-05-06T03:55:42.2Z","level":"trace","node":"n1","msg":"heartbeats returned","way":"returned","message":16,"peer":"n2"}
{"t":"2024-05-06T03:55:42.3Z","level":"trace","node":"n1","msg":"heartbeats sent","way":"sent","message":32,"peer":"n2"}
`)
	c := NewCollector(Options{Since: math.MinInt64, Until: math.MaxInt64, Text: func(e *event.Event) string { return e.Msg }})
	parser := format.Detect(log, format.Options{})
	for raw := range bytes.Lines(log) {
		e := &event.Event{Raw: bytes.TrimSpace(raw)}
		parser.Parse(e.Raw, e)
		c.Event(e)
	}
	if m := c.Data().Messages; len(m) != 2 || !m[0].Unseen || m[1].Unseen {
		t.Errorf("only the second message may be lost: %+v", m)
	}
}
