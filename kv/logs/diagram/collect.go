package diagram

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/message"
	"raftkv/kv/logs/reign"
	"raftkv/kv/logs/show"
	"raftkv/kv/logs/source"
)

// Bounds of what is drawn of a kind: more nobody can see, nor a browser draw. What
// is beyond is thinned out evenly, and a note says so.
const (
	mostMessages = 3000
	mostMarks    = 4000
	mostLines    = 4000
)

// Options say what a collector keeps.
type Options struct {
	Since, Until int64
	Group        func(uint64) bool // nil: all
	Leader       *reign.Wording    // may be nil
	// Line tells whether a line of a log is shown beside the diagram.
	Line func(*event.Event) bool
	// Text is a line as it is shown there.
	Text func(*event.Event) string
}

// Collector makes a diagram of what lines tell. Feed it all lines in the order of
// time.
type Collector struct {
	opts     Options
	reader   *reign.Reader
	nodes    []string
	known    map[string]int
	begun    bool
	first    int64
	last     int64
	messages map[string]*thinned[message.Key, *sketch] // by kind
	marks    map[string]*thinned[int, mark]            // by kind
	lines    []line
	cut      int // lines that had no room
	serial   int
	// traced are the seconds in which a node wrote a trace, by node.
	traced map[string]map[int64]bool
}

// sketch is a message as its lines come in.
type sketch struct {
	Message
	from, to string
	at       message.Times
}

type mark struct {
	Mark
	node string
	at   int64
}

type line struct {
	Line
	node string
	at   int64
}

// NewCollector returns an empty collector.
func NewCollector(o Options) *Collector {
	return &Collector{
		traced: make(map[string]map[int64]bool), opts: o, reader: reign.NewReader(o.Leader), known: make(map[string]int),
		messages: make(map[string]*thinned[message.Key, *sketch]), marks: make(map[string]*thinned[int, mark]),
	}
}

// Event takes the next line.
func (c *Collector) Event(e *event.Event) {
	c.reader.Event(e)
	if !e.HasTime || e.Time < c.opts.Since || e.Time > c.opts.Until {
		return
	}
	if !c.begun {
		c.first, c.begun = e.Time, true
	}
	c.last = max(c.last, e.Time)
	c.node(e.Node)
	if e.Group.Set && c.opts.Group != nil && !c.opts.Group(e.Group.Value) {
		return
	}
	if e.Level == event.Trace {
		c.note(e)
	}
	if m, ok := message.Parse(e); ok {
		c.message(e, m)
		return
	}
	if kind := markOf(e); kind != "" {
		c.serial++
		m := mark{Mark{Kind: kind, Group: group(e), Text: c.opts.Text(e)}, strings.Clone(e.Node), e.Time}
		of(c.marks, kind, mostMarks).put(c.serial, uint64(c.serial), m)
	}
	if e.Level != event.Trace && c.opts.Line(e) {
		if len(c.lines) >= mostLines {
			c.cut++
			return
		}
		c.lines = append(c.lines, line{Line{Level: e.Level.String(), Topic: strings.Clone(e.Topic), Group: group(e), Text: c.opts.Text(e)}, strings.Clone(e.Node), e.Time})
	}
}

// note remembers that a node wrote a trace.
func (c *Collector) note(e *event.Event) {
	seconds := c.traced[e.Node]
	if seconds == nil {
		seconds = make(map[int64]bool)
		c.traced[strings.Clone(e.Node)] = seconds
	}
	seconds[e.Time/1e9] = true
}

// unseen tells whether nothing could be known of a message that a node got at a time:
// it wrote no trace, although its process was there.
func (c *Collector) unseen(node string, at int64, spans []span) bool {
	for _, s := range spans {
		if s.Node == node && s.From <= at && at <= s.To {
			return false
		}
	}
	for s := at/1e9 - 1; s <= at/1e9+2; s++ {
		if c.traced[node][s] {
			return false
		}
	}
	return true
}

func (c *Collector) node(name string) int {
	i, ok := c.known[name]
	if !ok {
		i = len(c.nodes)
		name = strings.Clone(name)
		c.known[name] = i
		c.nodes = append(c.nodes, name)
	}
	return i
}

func group(e *event.Event) int {
	if !e.Group.Set {
		return -1
	}
	return int(e.Group.Value)
}

// markOf is the kind of mark that a line is worth, or "".
func markOf(e *event.Event) string {
	switch {
	case e.Msg == "stored" && e.Level == event.Trace:
		return "stored"
	case e.Msg == "applied" && e.Level == event.Trace:
		return "applied"
	case e.Level == event.Trace && e.Msg != "error answered":
		return ""
	case reign.State(e) == reign.Leads:
		return "leader"
	case reign.State(e) == reign.Campaigns:
		return "election"
	case e.Topic == "fault", e.Topic == "migration", e.Topic == "snapshot":
		return e.Topic
	case e.Topic == "node" && e.Msg == "starting":
		return "start"
	case e.Topic == "node" && e.Msg == "stopped":
		return "stop"
	case e.Level >= event.Error:
		return "error"
	case e.Level == event.Warn, e.Msg == "error answered":
		return "warn"
	}
	return ""
}

// message puts a line to the others of its message.
func (c *Collector) message(e *event.Event, m message.Line) {
	kind := strings.TrimSuffix(e.Msg, " "+m.Phase)
	switch kind {
	case "heartbeats":
		kind = Beat
	case "append":
		if v, there := e.Attr("entries"); there && v.Text == "0" || !there && c.find(Empty, m.Key) != nil {
			kind = Empty
		}
	}
	s := c.find(kind, m.Key)
	if s == nil {
		if m.Phase == "answered" || m.Phase == "returned" {
			return // its beginning was thinned out, or is outside
		}
		if part := c.messages[kind]; m.Phase == "received" && part != nil && !part.keeps(m.Number) {
			return // counted when it was sent
		}
		s = &sketch{from: m.From, to: m.To}
		s.Kind, s.Group, s.Term, s.Index, s.Entries = strings.Clone(kind), group(e), e.Term.Value, e.Index.Value, e.Uint("entries")
		of(c.messages, s.Kind, mostMessages).put(m.Key, m.Number, s)
	}
	if m.Failed {
		s.Outcome = m.Error
		return
	}
	if s.at.Set(m.Phase, e.Time); m.Phase == "answered" {
		s.answer(e)
	}
}

// rough is by how much a line may be later than the message that it tells of, in ns: on a
// busy machine that takes a while.
const rough = int64(100 * time.Millisecond)

// order moves the times of a message that differ a little from the order that is sure: it
// is sent before it arrives, and answered before the answer returns. It reports whether
// that was enough: no arrow goes back in time.
func (s *sketch) order() bool {
	last := int64(0)
	for _, t := range []*int64{&s.at.Sent, &s.at.Received, &s.at.Answered, &s.at.Returned} {
		if *t == 0 {
			continue
		}
		if *t < last-rough {
			return false
		}
		*t = max(*t, last)
		last = *t
	}
	return true
}

// answer notes what the answer says.
func (s *sketch) answer(e *event.Event) {
	for _, name := range []string{"granted", "success"} {
		if v, there := e.Attr(name); there {
			s.Outcome, s.Refused = name, v.Text == "false"
			if s.Refused {
				s.Outcome = "not " + name
			}
		}
	}
}

func (c *Collector) find(kind string, key message.Key) *sketch {
	if t := c.messages[kind]; t != nil {
		if s, ok := t.kept[key]; ok {
			return s
		}
	}
	return nil
}

// Data returns the diagram.
func (c *Collector) Data() *Data {
	slices.SortFunc(c.nodes, source.CompareNatural)
	for i, name := range c.nodes {
		c.known[name] = i
	}
	first := c.first - (c.last-c.first)/200
	at := func(t int64) float64 { return float64((t-first)/1000) / 1000 }
	maybe := func(t int64) *float64 {
		if t == 0 {
			return nil
		}
		v := at(t)
		return &v
	}
	d := &Data{Start: first / 1e6, Span: at(c.last), Nodes: c.nodes, Notes: []string{}, Messages: []Message{}, Reigns: []Reign{}, Marks: []Mark{}, Spans: []Span{}, Lines: []Line{}}
	spans := spansOf(c.reader)
	disordered := 0
	for kind, t := range c.messages {
		if t.seen > len(t.kept) {
			d.Notes = append(d.Notes, fmt.Sprintf("%d of %d %ss are drawn", len(t.kept), t.seen, kindName(kind)))
		}
		for _, s := range t.kept {
			if s.at.Sent == 0 && s.at.Received == 0 {
				continue // at the first moment of a log that counts from its start
			}
			if !s.order() {
				disordered++
				continue
			}
			m := s.Message
			m.From, m.To = c.node(s.from), c.node(s.to)
			m.Unseen = s.at.Received == 0 && (s.at.Returned != 0 || c.unseen(s.to, s.at.Sent, spans))
			m.Sent, m.Received, m.Answered, m.Returned = maybe(s.at.Sent), maybe(s.at.Received), maybe(s.at.Answered), maybe(s.at.Returned)
			d.Messages = append(d.Messages, m)
		}
	}
	if disordered > 0 {
		d.Notes = append(d.Notes, fmt.Sprintf("not drawn because by their clocks they arrive before they were sent: %d", disordered))
	}
	slices.SortFunc(d.Messages, func(a, b Message) int { return cmp.Compare(begin(a), begin(b)) })
	for kind, t := range c.marks {
		if t.seen > len(t.kept) {
			d.Notes = append(d.Notes, fmt.Sprintf("%d of %d marks of kind %q are drawn", len(t.kept), t.seen, kind))
		}
		for _, m := range t.kept {
			m.Node, m.At = c.known[m.node], at(m.at)
			d.Marks = append(d.Marks, m.Mark)
		}
	}
	slices.SortFunc(d.Marks, func(a, b Mark) int { return cmp.Compare(a.At, b.At) })
	groups := slices.DeleteFunc(c.reader.AllGroups(), func(g reign.Group) bool { return c.opts.Group != nil && !c.opts.Group(g.ID) })
	if doubtful := show.Omitted(groups); doubtful != "" {
		d.Notes = append(d.Notes, "left out "+doubtful)
	}
	unknown := make(map[float64]bool) // when a node began to lead that the lines do not name
	for _, g := range groups {
		for _, x := range g.Reigns {
			if x.Node == reign.NoNode {
				unknown[at(x.From)] = true
			}
			if g.Doubt.Reason == "" && !g.ByLine && x.To >= c.first && x.From <= c.last {
				d.Reigns = append(d.Reigns, Reign{c.node(x.Node), g.ID, x.Term, at(max(first, x.From)), at(min(c.last, x.To)), x.Cause})
			}
		}
	}
	d.Marks = slices.DeleteFunc(d.Marks, func(m Mark) bool { return m.Kind == "leader" && unknown[m.At] })
	for _, s := range spans {
		if s.To < c.first || s.From > c.last {
			continue
		}
		node := -1
		if s.Node != "" {
			node = c.node(s.Node)
		}
		d.Spans = append(d.Spans, Span{s.Kind, node, at(max(first, s.From)), at(min(c.last, s.To)), s.Text})
	}
	for _, l := range c.lines {
		l.Node, l.At = c.known[l.node], at(l.at)
		d.Lines = append(d.Lines, l.Line)
	}
	slices.SortStableFunc(d.Lines, func(a, b Line) int { return cmp.Compare(a.At, b.At) })
	if c.cut > 0 {
		d.Notes = append(d.Notes, fmt.Sprintf("%d more lines had no room", c.cut))
	}
	slices.Sort(d.Notes)
	d.Nodes = c.nodes
	d.Title = fmt.Sprintf("%d nodes, %s", len(c.nodes), time.Duration(c.last-c.first).Round(time.Millisecond))
	return d
}

func begin(m Message) float64 {
	if m.Sent != nil {
		return *m.Sent
	}
	return *m.Received
}

func kindName(kind string) string {
	if kind == Empty {
		return "empty append"
	}
	return kind
}
