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
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/logline"
)

// Follower collects an entry's legs. Feed it the lines of the traces from its
// proposal on, in the order of time, then call Legs.
type Follower struct {
	Entry
	messages map[message.Key]*carrier
	order    []*carrier
	stored   map[string]moment // by node
	applied  map[string]moment
	waited   int64           // of the proposer's node for its own disk
	lacking  map[uint64]bool // the later terms whose leaders do not have it
	replaced uint64          // the first of those terms that has committed an entry
	sessions []Leg           // what its commands met in their sessions
}

// carrier is an append that carried the entry.
type carrier struct {
	from, to string
	message.Times
	entries uint64
	failure string
	refused bool
}

type moment struct {
	from, to int64
	entries  uint64
}

// NewFollower returns a follower of x.
func NewFollower(x Entry) *Follower {
	return &Follower{
		Entry: x, messages: make(map[message.Key]*carrier), stored: make(map[string]moment), applied: make(map[string]moment),
		lacking: make(map[uint64]bool),
	}
}

// Event takes the next line.
func (f *Follower) Event(e *event.Event) {
	if !e.Group.Set || e.Group.Value != f.Group {
		return
	}
	if (e.Msg == sayStored || e.Msg == sayApplied) && e.Index.Value <= f.Index && e.Term.Value > f.Term {
		f.lacking[e.Term.Value] = true
	}
	switch {
	case f.lacking[e.Term.Value] && (e.Msg == sayApplied || e.Msg == logline.Serves):
		f.replaced = cmp.Or(f.replaced, e.Term.Value) // before that commit, another leader could have brought it back
	case e.Topic == eventlog.TopicReplication:
		f.message(e)
	case e.Topic == eventlog.TopicSession:
		if _, command := e.Attr("key"); command && f.Index != 0 && e.Index.Value == f.Index && e.Term.Value == f.Term {
			f.sessions = append(f.sessions, Leg{e.Node, "does not execute it", e.Time, e.Time, strings.Clone(e.Msg) + sessionNote(e)})
		}
	case e.Topic == eventlog.TopicStore && e.Msg == sayStored && f.covers(e):
		if _, known := f.stored[e.Node]; !known {
			f.stored[e.Node] = moment{e.Time - e.Length("took"), e.Time, e.Uint("entries")}
		}
	case e.Topic == eventlog.TopicCommit && e.Msg == sayApplied && f.covers(e):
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

// covers reports whether the entry is certainly among those of a line. A later leader may have another entry at its index, unless it was
// committed in its own term. Old releases had one entry in flight: the first that its node stores or sends after the proposal.
func (f *Follower) covers(e *event.Event) bool {
	n := e.Uint("entries")
	if n == 0 || !e.Index.Set {
		return false
	}
	if f.Index == 0 && !f.Indexed && f.Proposed != 0 && e.Node == f.Node && e.Time >= f.Proposed && e.Msg != sayApplied {
		f.Index, f.Term = e.Index.Value, e.Term.Value
	}
	known := e.Term.Value == f.Term || e.Term.Value > f.Term && f.succeeded()
	return known && f.Index != 0 && e.Index.Value >= f.Index && e.Index.Value-n < f.Index
}

func (f *Follower) succeeded() bool { return f.Answered != 0 && f.Failure == "" && len(f.lacking) == 0 }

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
		m = &carrier{from: line.From, to: line.To, entries: e.Uint("entries")}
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
		f.messageLegs(m, add)
	}
	for node, s := range f.stored {
		add(node, "writes it to its disk", s.from, s.to, together(s.entries))
	}
	for node, a := range f.applied {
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
	return "with " + humanize.Count(entries-1, "other")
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
		note = "refused"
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
		return fmt.Sprintf("It is lost: the leader of term %d has put another entry in its place.", f.replaced)
	}
	own, applied := f.stored[f.Node], f.applied[f.Node]
	if own.to == 0 || applied.to == 0 || !f.succeeded() {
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
