package reign

import (
	"cmp"
	"slices"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/platform/logline"
)

// Kinds of what lasted for a while on a node, or on all.
const (
	Down  = "down"  // its process had ended, and no other had begun
	Stall = "stall" // its process did not run
	Fault = "fault" // broken on purpose
)

// Span is something that lasted for a while.
type Span struct {
	Kind     string
	Node     string // "" for a fault: its text says whom it is about
	From, To int64
	Text     string
}

// Spans returns what lasted for a while, in the order in which it began.
func (r *Reader) Spans() []Span {
	var out []Span
	for _, a := range r.Absences() {
		kind := Down
		if a.Kind == Stalled {
			kind = Stall
		}
		out = append(out, Span{kind, a.Node, a.From, a.To, a.Text})
	}
	for _, f := range r.faults {
		to := f.to
		if to == 0 {
			to = r.last
		}
		out = append(out, Span{Fault, "", f.from, to, f.text})
	}
	slices.SortFunc(out, func(a, b Span) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	})
	return out
}

// fault is one that was injected on purpose.
type fault struct {
	id, text string
	from, to int64 // to is 0 while it lasts
}

// noteFault notes that a fault begins or ends. Each node logs that.
func (r *Reader) noteFault(e *event.Event) {
	id, text := e.Text("id"), e.Text("fault")
	at := slices.IndexFunc(r.faults, func(f *fault) bool { return f.id == id })
	switch {
	case e.Msg == logline.FaultEnds && at >= 0:
		r.faults[at].to = e.Time
	case e.Msg == logline.Fault && at < 0:
		at, r.faults = len(r.faults), append(r.faults, &fault{id: id, text: text, from: e.Time})
	}
	words, p := strings.Split(text, " "), r.current(e.Node)
	kills := words[0] == "kill-all" || words[0] == "kill" && slices.Contains(words, e.Node)
	if e.Msg == logline.Fault && kills && r.faults[at].from >= p.From { // the next process logs it again
		p.killed = e.Time
	}
}
