package way

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/message"
	"raftkv/kv/platform/eventlog"
)

// Follower collects an entry's legs. Feed it the lines of the traces from its
// proposal on, in the order of time, then call Legs.
type Follower struct {
	Entry
	messages map[message.Key]*carrier
	order    []*carrier
	stored   map[string]moment // by node
	applied  map[string]moment
	waited   int64  // of the proposer's node for its own disk
	replaced uint64 // the term of an entry that another leader has put in its place
	sessions []Leg  // what its commands met in their sessions
}

// carrier is an append that carried the entry.
type carrier struct {
	from, to string
	message.Times
	entries uint64
	term    uint64 // of the leader that sent it
	failure string
	refused bool
}

type moment struct {
	from, to int64
	entries  uint64
}

// NewFollower returns a follower of x.
func NewFollower(x Entry) *Follower {
	return &Follower{Entry: x, messages: make(map[message.Key]*carrier), stored: make(map[string]moment), applied: make(map[string]moment)}
}

// Event takes the next line.
func (f *Follower) Event(e *event.Event) {
	if !e.Group.Set || e.Group.Value != f.Group {
		return
	}
	switch {
	case e.Topic == eventlog.TopicReplication:
		f.message(e)
	case e.Topic == eventlog.TopicSession:
		if _, command := e.Attr("key"); command && f.Index != 0 && e.Index.Value == f.Index && e.Term.Value == f.Term {
			f.sessions = append(f.sessions, Leg{e.Node, "does not execute it", e.Time, e.Time, strings.Clone(e.Msg) + sessionNote(e)})
		}
	case e.Topic == eventlog.TopicStore && e.Msg == sayStored && f.other(e):
		if e.Term.Value > f.Term {
			f.replaced = max(f.replaced, e.Term.Value)
		}
	case e.Topic == eventlog.TopicStore && e.Msg == sayStored && f.covers(e):
		if _, known := f.stored[e.Node]; !known {
			f.stored[e.Node] = moment{e.Time - e.Length("took"), e.Time, e.Uint("entries")}
		}
	case e.Topic == eventlog.TopicCommit && e.Msg == sayApplied && !f.other(e) && f.covers(e):
		if _, known := f.applied[e.Node]; !known {
			f.applied[e.Node] = moment{e.Time - e.Length("took"), e.Time, e.Uint("entries")}
			if e.Node == f.Node {
				f.waited = e.Length("waited")
			}
		}
	}
}

// sessionNote names the session that a line is about.
func sessionNote(e *event.Event) string {
	note := ", session " + e.Text("session")
	if since := e.Uint("since"); since != 0 {
		note += fmt.Sprintf(", known since index %d", since)
	}
	return note
}

// other tells whether a line is about another entry with the same index: the last of
// its entries has this index and another term, or an earlier index and a later term.
// So it is when a leader had the entry
// alone and lost its place.
func (f *Follower) other(e *event.Event) bool {
	return f.Index != 0 && f.Term != 0 && e.Term.Set &&
		(e.Index.Value == f.Index && e.Term.Value != f.Term || e.Index.Value < f.Index && e.Term.Value > f.Term)
}

// covers tells whether the entry is among those of a line. The first that its node
// stores or sends after the proposal is it, if no answer has told its index, and it
// was alone in flight.
func (f *Follower) covers(e *event.Event) bool {
	n := e.Uint("entries")
	if n == 0 || !e.Index.Set {
		return false
	}
	if f.Index == 0 && !f.Pipelined && f.Proposed != 0 && e.Node == f.Node && e.Time >= f.Proposed && e.Msg != sayApplied {
		f.Index, f.Term = e.Index.Value, e.Term.Value
	}
	return f.Index != 0 && e.Index.Value >= f.Index && e.Index.Value-n < f.Index
}

func (f *Follower) message(e *event.Event) {
	line, ok := message.Parse(e)
	if !ok {
		return
	}
	m := f.messages[line.Key]
	if m == nil {
		if line.Phase == "answered" || line.Phase == "returned" || !f.covers(e) {
			return
		}
		m = &carrier{from: line.From, to: line.To, term: e.Term.Value, entries: e.Uint("entries")}
		f.messages[line.Key] = m
		f.order = append(f.order, m)
	}
	switch m.Set(line.Phase, e.Time); line.Phase {
	case "answered":
		m.refused = e.Text("success") == "false"
	case "returned":
		m.failure = e.Text("error")
	}
}

// Legs returns the way so far, ordered by when each leg begins.
func (f *Follower) Legs() []Leg {
	var legs []Leg
	add := func(node, what string, from, to int64, note string) {
		legs = append(legs, Leg{node, what, from, to, note})
	}
	if f.Proposed != 0 {
		add(f.Node, "waits its turn", f.Queued, f.Proposed, "")
	}
	for _, m := range f.order {
		if f.replaced != 0 && m.term >= f.replaced {
			continue // it carried the other one
		}
		f.messageLegs(m, add)
	}
	for node, s := range f.stored {
		add(node, "writes it to its disk", s.from, s.to, together(s.entries))
	}
	for node, a := range f.applied {
		if f.replaced != 0 {
			break // a later leader has all that was committed: this was the other one
		}
		what := "applies it"
		if node == f.Node {
			what = "knows of the commit, applies it"
		}
		add(node, what, a.from, a.to, together(a.entries))
	}
	legs = append(legs, f.sessions...)
	if f.Answered != 0 {
		note := f.Failure
		if note != "" {
			note = "the clients are told: " + note
		}
		add(f.Node, "answers", f.Answered, f.Answered, note)
	}
	slices.SortStableFunc(legs, func(a, b Leg) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To), cmp.Compare(a.Node, b.Node))
	})
	return legs
}

// together says that an entry did not go alone.
func together(entries uint64) string {
	if entries < 2 {
		return ""
	}
	return fmt.Sprintf("with %d others", entries-1)
}

func (f *Follower) messageLegs(m *carrier, add func(node, what string, from, to int64, note string)) {
	switch {
	case m.Sent != 0 && m.Received != 0:
		add(m.from+"→"+m.to, "append", m.Sent, m.Received, together(m.entries))
	case m.Sent != 0:
		note := "no line tells that it has arrived"
		if m.failure != "" {
			note = "it failed after " + time.Duration(m.Returned-m.Sent).Round(time.Millisecond).String() + ": " + m.failure
		}
		add(m.from+"→"+m.to, "append", m.Sent, m.Sent, note)
	}
	if m.Answered == 0 {
		return
	}
	note := ""
	if m.refused {
		note = "refused: its log differs or lacks what is before"
	}
	if m.Returned != 0 && m.failure == "" {
		add(m.to+"→"+m.from, "answer", m.Answered, m.Returned, note)
	} else {
		add(m.to+"→"+m.from, "answer", m.Answered, m.Answered, cmp.Or(note, "no line tells that it has arrived"))
	}
}

// Waited says what the reply had to wait for, as far as the trace proves it: the
// leader's own disk, or the answer that made the quorum; or that the entry is lost. ""
// if it does not.
func (f *Follower) Waited() string {
	if f.replaced != 0 {
		return fmt.Sprintf("It is lost: the leader of term %d has put another entry in its place, and no node has applied it.", f.replaced)
	}
	own, applied := f.stored[f.Node], f.applied[f.Node]
	if own.to == 0 || applied.to == 0 {
		return ""
	}
	if f.waited > int64(100*time.Microsecond) {
		return fmt.Sprintf("The reply waited for %s's own disk: a quorum had the entry %s before.", f.Node, event.Short(time.Duration(f.waited)))
	}
	var last *carrier
	for _, m := range f.order {
		if m.Returned != 0 && m.failure == "" && !m.refused && m.Returned <= applied.from && (last == nil || m.Returned > last.Returned) {
			last = m
		}
	}
	if last == nil || last.Returned < own.to {
		return fmt.Sprintf("The reply waited for %s's own disk.", f.Node)
	}
	text := fmt.Sprintf("The reply waited for %s, whose answer made the quorum %s after the append was sent", last.to, event.Short(time.Duration(last.Returned-last.Sent)))
	if s := f.stored[last.to]; s.to != 0 && s.to <= last.Answered {
		text += fmt.Sprintf("; %s of that on its disk", event.Short(time.Duration(s.to-s.from)))
	}
	return text + "."
}
