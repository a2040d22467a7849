// Package why does root-cause analysis on the logs of a cluster's nodes. For each incident it names the cause, the
// gaps between leaders, and the consequences. Injected faults are detected by their symptoms like any others, because no
// log line announces a real failure.
package why

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/reign"
	"raftkv/kv/logs/source"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/logline"
)

// An outage is listed under the incident that made the group lose its leader. Logs do not show how long clients waited, so no row says
// that. "No majority was left" counts all nodes; a group with fewer copies may have kept its own.
//
// Two leaders in one term rank above all faults. Both winners must have run in one cluster at the same time, because terms repeat after a
// recovery; if an excerpt does not show that, the headline names the condition. So simultaneous runs must be passed one by one.
//
// In logs of other programs --why finds only the trouble that they report themselves, such as a lost majority.
//
// Of other planted bugs --why says only, in its last line, that a rule was off.

// Line is a line of a log that proves something.
type Line struct {
	reign.Evidence
	file string // its place; see locate
}

// condition is a condition that a node has logged, with its duration.
type condition struct {
	what     string // the line with which it began
	node     string
	about    string // the other node, or ""
	group    event.Number
	from, to int64
	repeated int64 // when it was last logged
	over     bool
	lapsed   bool // see endIfLapsed
	line     Line
	attrs    map[string]string
}

// Finder reads logs in the order of time and finds what was wrong. Use it from one goroutine.
type Finder struct {
	reigns *reign.Reader
	last   int64
	// These are set at the end.
	groups   []reign.Group
	absences []reign.Absence

	states []*condition
	points []*condition // what has no end: a clock that was set, a damaged file
	open   map[string]*condition
	native bool // raftkv wrote lines
	// crashes has the first line of a crash report that is in the same stream as its process's log.
	crashes map[*reign.Process]Line

	// With countRoutine, Incidents puts routine events into restarts and jumps instead of its result.
	countRoutine    bool
	restarts, jumps []routineEvent
}

// NewFinder returns one that has read nothing.
func NewFinder(leader *reign.Wording) *Finder {
	return &Finder{reigns: reign.NewReader(leader), open: make(map[string]*condition), crashes: make(map[*reign.Process]Line)}
}

// Event takes the next line.
func (f *Finder) Event(e *event.Event) {
	if e.Msg == logline.Starting {
		f.endConditions(e.Node)
	}
	f.reigns.Event(e)
	if lives := f.reigns.Lives(e.Node); f.native && !e.HasTime && len(lives) > 0 && source.IsCrash(e.Msg) {
		if p := lives[len(lives)-1]; f.crashes[p].Text == "" {
			f.crashes[p] = lineOf(e)
		}
	}
	if e.Topic == eventlog.TopicFault || !e.HasTime {
		return
	}
	f.native = f.native || format.NativeEvent(e)
	if over, is := logline.AlertEnds[e.Msg]; is {
		f.begin(e, over)
		return
	}
	if len(f.open) > 0 { // keyOf parses the line again
		if s := f.open[e.Msg+keyOf(e)]; s != nil {
			s.over = true
			s.to = max(s.from, s.from+e.Length("for"))
			delete(f.open, e.Msg+keyOf(e))
			return
		}
	}
	if isPoint(e) {
		p := conditionOf(e)
		p.from -= e.Length(logline.Ago)
		p.to = p.from
		f.points = append(f.points, p)
	}
}

// isPoint reports whether a line alone names an incident.
func isPoint(e *event.Event) bool {
	switch e.Msg {
	case logline.ClockSet, logline.Fails, logline.CannotStart, logline.DamagedAside, logline.DamagedClosed, logline.Corrupt,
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
	if s := f.open[key]; s != nil && !f.endIfLapsed(s, e.Time-e.Length("for")) {
		s.repeated = e.Time
		return
	}
	s := conditionOf(e)
	s.repeated = e.Time
	s.from -= e.Length("for")
	f.open[key] = s
	f.states = append(f.states, s)
}

// endIfLapsed ends a condition with its last line if its node has not repeated it for too long by a time. That is the only sign
// of its end on the standard error of releases up to 1.3, which has no start either.
func (f *Finder) endIfLapsed(s *condition, at int64) bool {
	if p := f.reigns.ProcessAt(s.node, s.repeated); p == nil || p.Begins || at-s.repeated <= reign.RepeatDelay {
		return false
	}
	s.to, s.lapsed = s.repeated, true
	return true
}

func conditionOf(e *event.Event) *condition {
	s := &condition{what: strings.Clone(e.Msg), node: strings.Clone(e.Node), about: e.Text("peer"), group: e.Group, from: e.Time, to: e.Time, line: lineOf(e), attrs: make(map[string]string)}
	e.Attrs(func(name string, v event.Value) bool {
		s.attrs[strings.Clone(name)] = strings.Clone(v.Text)
		return true
	})
	return s
}

func lineOf(e *event.Event) Line { return proofOf(reign.EvidenceOf(e, e.Msg)) }

func proofOf(e reign.Evidence) Line { return Line{Evidence: e} }

// endConditions ends the open conditions of a node with the last line of its process.
func (f *Finder) endConditions(node string) {
	for key, s := range f.open {
		if lives := f.reigns.Lives(node); s.node == node && len(lives) > 0 {
			s.to = max(s.from, lives[len(lives)-1].Last.Time)
			f.endIfLapsed(s, s.to)
			delete(f.open, key)
		}
	}
}

// finish is called after the last line.
func (f *Finder) finish() {
	_, f.last = f.reigns.Span()
	f.groups, f.absences = f.reigns.Groups(), f.reigns.Absences()
	for _, node := range f.reigns.Nodes() {
		f.endConditions(node)
	}
	slices.SortStableFunc(f.states, func(a, b *condition) int { return cmp.Compare(a.from, b.from) })
}

// Is reports whether the line is that of an event.
func (l Line) Is(e *event.Event) bool { return l.Stream == e.Stream && string(l.Raw) == string(e.Raw) }
