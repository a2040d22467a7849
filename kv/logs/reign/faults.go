package reign

import (
	"cmp"
	"slices"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/platform/logline"
)

// Fault is one that was injected on purpose.
type Fault struct {
	id, Text string
	From, To int64
}

// Faults lists them in the order in which they began. One without an end lasts until the last line.
func (r *Reader) Faults() []Fault {
	all := slices.Clone(r.faults)
	for i := range all {
		all[i].To = cmp.Or(all[i].To, r.last)
	}
	return all
}

// noteFault notes that a fault begins or ends. Each node logs that.
func (r *Reader) noteFault(e *event.Event) {
	id, text := e.Text("id"), e.Text("fault")
	at := slices.IndexFunc(r.faults, func(f Fault) bool { return f.id == id })
	switch {
	case e.Msg == logline.FaultEnds && at >= 0:
		r.faults[at].To = e.Time
	case e.Msg == logline.Fault && at < 0:
		at, r.faults = len(r.faults), append(r.faults, Fault{id: id, Text: text, From: e.Time})
	}
	words, p := strings.Split(text, " "), r.current(e.Node)
	kills := words[0] == "kill-all" || words[0] == "kill" && slices.Contains(words, e.Node)
	if e.Msg == logline.Fault && kills && r.faults[at].From >= p.From { // the next process logs it again
		p.killed = e.Time
	}
}
