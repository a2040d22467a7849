// Package skew finds clocks that are wrong: raft's own order says that a message is
// sent before it arrives, and that a term begins with a candidate. Where logs say the
// reverse, their clocks differ.
package skew

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/message"
)

const (
	// least is a difference of clocks that is worth a word: lines may be written a
	// little after what they tell of.
	least = int64(time.Millisecond)
	// jump is a difference that no busy machine makes between a message and its line.
	jump = int64(time.Second)
	// mostOpen is how many messages may wait for their other lines.
	mostOpen = 20000
)

// Watcher looks at lines in whatever order they come.
type Watcher struct {
	open  map[message.Key]*times
	pairs map[[2]string]*pair
	terms terms
}

type times struct {
	peer string
	message.Times
}

// pair is what messages from one node to another tell of their clocks.
type pair struct {
	wrong int   // messages that arrive before they are sent, or whose answers do
	worse int   // those of them for which it is by more than jump
	first int64 // when the first of those was sent
	// offset is by how much the second node's clock is ahead, from the message that
	// was quickest there and back (as NTP does); it may be wrong by half of delay.
	offset, delay int64
	measured      bool
}

// New returns a watcher.
func New() *Watcher {
	return &Watcher{open: make(map[message.Key]*times), pairs: make(map[[2]string]*pair), terms: make(terms)}
}

// Event looks at a line.
func (w *Watcher) Event(e *event.Event) {
	switch {
	case !e.HasTime:
	case e.Level == event.Trace:
		w.message(e)
	case e.Term.Set && e.Group.Set:
		w.terms.add(e)
	}
}

func (w *Watcher) message(e *event.Event) {
	m, ok := message.Parse(e)
	if !ok {
		return
	}
	t := w.open[m.Key]
	if t == nil {
		if len(w.open) >= mostOpen {
			clear(w.open)
		}
		t = &times{peer: m.To}
		w.open[m.Key] = t
	}
	if m.Failed { // nobody waits for its answer any more
		delete(w.open, m.Key)
		return
	}
	if t.Set(m.Phase, e.Time); t.Sent != 0 && t.Received != 0 && t.Answered != 0 && t.Returned != 0 {
		w.sample(m.From, t)
		delete(w.open, m.Key)
	}
}

func (w *Watcher) pair(from, to string) *pair {
	p := w.pairs[[2]string{from, to}]
	if p == nil {
		p = &pair{}
		w.pairs[[2]string{from, to}] = p
	}
	return p
}

func (w *Watcher) sample(from string, t *times) {
	p := w.pair(from, t.peer)
	if t.Received < t.Sent || t.Returned < t.Answered {
		if p.wrong == 0 {
			p.first = t.Sent
		}
		p.wrong++
	}
	if t.Received < t.Sent-jump || t.Returned < t.Answered-jump {
		p.worse++
	}
	delay := (t.Returned - t.Sent) - (t.Answered - t.Received)
	if !p.measured || delay < p.delay {
		p.offset, p.delay, p.measured = ((t.Received-t.Sent)+(t.Answered-t.Returned))/2, delay, true
	}
}

// Warning is a clock that is wrong.
type Warning struct {
	Node  string
	Ahead time.Duration // negative: it is behind
	Least bool          // it may be wrong by more
	Of    []string      // the nodes whose clocks it differs from
	Proof string
}

// String says by how much the clock is wrong. One that is ahead by nothing has jumped
// forth and back.
func (x Warning) String() string {
	if x.Ahead == 0 {
		return fmt.Sprintf("%s's clock has jumped, or another's: %s, and no --skew corrects all of them", x.Node, x.Proof)
	}
	sign, by := "-", x.Ahead
	if by < 0 {
		sign, by = "+", -by
	}
	return fmt.Sprintf("%s; --skew %s=%s%s corrects it", x.difference(), x.Node, sign, by)
}

// Corrected says that a view has corrected the clock.
func (x Warning) Corrected() string {
	return fmt.Sprintf("%s; that is corrected here, but not with --skew %s=0s", x.difference(), x.Node)
}

func (x Warning) difference() string {
	direction, by := "ahead of", x.Ahead
	if by < 0 {
		direction, by = "behind", -by
	}
	about := "about"
	if x.Least {
		about = "at least"
	}
	return fmt.Sprintf("%s's clock is %s %s %s %s's: %s", x.Node, about, by, direction, strings.Join(x.Of, "'s and "), x.Proof)
}

// Warnings returns the clocks that raft's order proves wrong, by name.
func (w *Watcher) Warnings() []Warning {
	offsets := make(map[string]map[string]int64) // by how much the second is ahead
	set := func(from, to string, by int64) {
		if offsets[from] == nil {
			offsets[from] = make(map[string]int64)
		}
		offsets[from][to] = by
	}
	wrong := make(map[string]int)
	delays := make(map[[2]string]int64)
	for nodes, p := range w.pairs {
		back := w.pairs[[2]string{nodes[1], nodes[0]}]
		if p.measured && (back == nil || !back.measured || p.delay < back.delay || p.delay == back.delay && nodes[0] < nodes[1]) {
			set(nodes[0], nodes[1], p.offset)
			set(nodes[1], nodes[0], -p.offset)
			delays[nodes] = p.delay
		}
		wrong[nodes[0]] += p.wrong
		wrong[nodes[1]] += p.wrong
	}
	if len(offsets) == 0 {
		return w.terms.warnings()
	}
	var out []Warning
	nodes := slices.Sorted(maps.Keys(offsets))
	for _, node := range nodes {
		by, of := against(node, offsets)
		if len(of) == 0 || abs(by) < least || wrong[node] == 0 {
			continue
		}
		// Of two nodes nobody can say which is wrong: the first is taken to be right.
		if len(offsets) == 2 && node == nodes[0] {
			continue
		}
		proof := fmt.Sprintf("%d messages arrive before they were sent", wrong[node])
		out = append(out, Warning{Node: node, Ahead: event.Short(time.Duration(by)), Of: of, Proof: proof})
	}
	if len(out) == 0 {
		return w.jumped()
	}
	return out
}

// jumped finds the clock that is right for the quickest messages and was wrong for others.
func (w *Watcher) jumped() []Warning {
	worse, all := make(map[string]int), 0
	for nodes, p := range w.pairs {
		worse[nodes[0]] += p.worse
		worse[nodes[1]] += p.worse
		all += p.worse
	}
	if all == 0 {
		return nil
	}
	nodes := slices.Sorted(maps.Keys(worse))
	slices.SortStableFunc(nodes, func(a, b string) int { return worse[b] - worse[a] })
	return []Warning{{Node: nodes[0], Proof: fmt.Sprintf("%d messages arrive before they were sent", all)}}
}

// against returns by how much a node's clock is ahead of most others', and which
// those are.
func against(node string, offsets map[string]map[string]int64) (by int64, of []string) {
	type other struct {
		node string
		by   int64
	}
	var all []other
	for from, to := range offsets {
		if ahead, known := to[node]; known {
			all = append(all, other{from, ahead})
		}
	}
	slices.SortFunc(all, func(a, b other) int { return cmp.Or(cmp.Compare(abs(a.by), abs(b.by)), cmp.Compare(a.node, b.node)) })
	if len(all) == 0 {
		return 0, nil
	}
	// The smaller half agrees with the node if it is right.
	by = all[(len(all)-1)/2].by
	for _, o := range all {
		if abs(o.by-by) < max(least, abs(by)/4) {
			of = append(of, o.node)
		}
	}
	slices.Sort(of)
	return by, of
}

func abs(n int64) int64 { return max(n, -n) }
