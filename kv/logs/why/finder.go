// Package why does root-cause analysis on the logs of a cluster's nodes. For each incident it names the cause, the
// effect on clients, and the consequences. Injected faults are detected by their symptoms like any others, because no
// log line announces a real failure.
package why

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/reign"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/logline"
)

// Line is a line of a log that proves something.
type Line struct {
	Time   int64 // ns since 1970
	Node   string
	Text   string
	stream int
	raw    []byte
	file   string // where it stands, if it is of no stream
}

// endLines maps each line that begins a condition to the line that ends it.
var endLines = map[string]string{
	logline.ClientErrors: logline.ClientErrorsOver,
	logline.SlowDisk:     logline.SlowDiskOver,
	logline.NoWrites:     logline.NoWritesOver,
	logline.Silent:       logline.SilentOver,
	logline.NoLeader:     logline.NoLeaderOver,
	logline.SnapshotLoop: logline.SnapshotLoopOver,
	logline.HotSlot:      logline.HotSlotOver,
}

// condition is a condition that a node has logged, with its duration.
type condition struct {
	what     string // the line with which it began
	node     string
	about    string // the other node, or ""
	group    event.Number
	from, to int64
	over     bool
	line     Line
	attrs    map[string]string
}

// processLifetime is that of a node's process, with its first and its last line.
type processLifetime struct {
	*reign.Process
	first, end Line
}

// Finder reads logs in the order of time and finds what was wrong. Use it from one goroutine.
type Finder struct {
	reigns      *reign.Reader
	first, last int64
	lives       map[string][]processLifetime
	states      []*condition
	points      []*condition // what has no end: a clock that was set, a damaged file
	open        map[string]*condition
	moves       map[uint64][]Line // leaderships that were handed over, by group
	leads       []Line            // with which others than raftkv say that they lead
	native      bool              // raftkv wrote lines
}

// NewFinder returns one that has read nothing.
func NewFinder() *Finder {
	return &Finder{reigns: reign.NewReader(), lives: make(map[string][]processLifetime), open: make(map[string]*condition), moves: make(map[uint64][]Line)}
}

// Event takes the next line.
func (f *Finder) Event(e *event.Event) {
	if e.Topic == eventlog.TopicFault {
		return
	}
	if !e.HasTime { // it may begin a test, or tell of a leader
		f.reigns.Event(e)
		return
	}
	if f.first == 0 {
		f.first = e.Time
	}
	f.last = max(f.last, e.Time)
	f.reigns.Event(e)
	f.trackProcesses(e)
	if format.Native(e.Raw) {
		f.native = true
	} else if reign.State(e) == reign.Leads {
		f.leads = append(f.leads, lineOf(e))
	}
	if over, is := endLines[e.Msg]; is {
		f.begin(e, over)
		return
	}
	if s := f.open[e.Msg+keyOf(e)]; s != nil {
		s.over = true
		s.to = max(s.from, s.from+e.Length("for"))
		delete(f.open, e.Msg+keyOf(e))
		return
	}
	switch {
	case e.Msg == logline.HandsOver:
		f.moves[e.Group.Value] = append(f.moves[e.Group.Value], lineOf(e))
	case isPoint(e):
		f.points = append(f.points, conditionOf(e))
	}
}

// isPoint reports whether a line alone names an incident.
func isPoint(e *event.Event) bool {
	switch e.Msg {
	case logline.Stalled, logline.ClockSet, logline.Fails, logline.CannotStart, logline.DamagedAside, logline.DamagedClosed, logline.Corrupt,
		logline.Resigns:
		return true
	}
	return strings.HasPrefix(e.Msg, logline.DamagedMap) || aboutCertificate(e)
}

func aboutCertificate(e *event.Event) bool {
	return e.Level >= event.Warn && e.Topic == eventlog.TopicServer && (strings.HasPrefix(e.Msg, logline.Certificate) || strings.HasPrefix(e.Msg, logline.NewCertificate))
}

// keyOf tells states of one kind and node apart.
func keyOf(e *event.Event) string {
	key := "\x00" + e.Node + "\x00" + e.Text("peer")
	if e.Group.Set {
		key += "\x00g" + strconv.FormatUint(e.Group.Value, 10)
	}
	return key
}

func (f *Finder) begin(e *event.Event, over string) {
	key := over + keyOf(e)
	if f.open[key] != nil {
		return // it says so again from time to time
	}
	s := conditionOf(e)
	s.from -= e.Length("for")
	f.open[key] = s
	f.states = append(f.states, s)
}

func conditionOf(e *event.Event) *condition {
	s := &condition{what: strings.Clone(e.Msg), node: strings.Clone(e.Node), about: e.Text("peer"), group: e.Group, from: e.Time, to: e.Time, line: lineOf(e), attrs: make(map[string]string)}
	e.Attrs(func(name string, v event.Value) bool {
		s.attrs[strings.Clone(name)] = strings.Clone(v.Text)
		return true
	})
	return s
}

func lineOf(e *event.Event) Line {
	return Line{Time: e.Time, Node: strings.Clone(e.Node), Text: strings.Clone(e.Msg), stream: e.Stream, raw: bytes.Clone(e.Raw)}
}

// trackProcesses follows the processes, which f.reigns has seen already.
func (f *Finder) trackProcesses(e *event.Event) {
	lives, now := f.lives[e.Node], f.reigns.Lives(e.Node)
	if p := now[len(now)-1]; len(lives) < len(now) {
		if n := len(lives); n > 0 {
			f.endConditions(e.Node, lives[n-1].Last)
		}
		lives = append(lives, processLifetime{Process: p, first: lineOf(e)})
		f.lives[strings.Clone(e.Node)] = lives
	}
	l := &lives[len(lives)-1]
	l.end.Time, l.end.Node, l.end.stream = e.Time, l.first.Node, e.Stream
	l.end.raw = append(l.end.raw[:0], e.Raw...) // each line may be the last
}

// endConditions ends the conditions that were open when a node's process ended.
func (f *Finder) endConditions(node string, at int64) {
	for key, s := range f.open {
		if s.node == node {
			s.to = max(s.from, at)
			delete(f.open, key)
		}
	}
}

// closeOpenConditions ends what lasts to the end of the logs.
func (f *Finder) closeOpenConditions() {
	for node, lives := range f.lives {
		f.endConditions(node, lives[len(lives)-1].Last)
	}
	slices.SortStableFunc(f.states, func(a, b *condition) int { return cmp.Compare(a.from, b.from) })
}
