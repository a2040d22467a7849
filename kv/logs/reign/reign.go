// Package reign reads from logs which node led which group when, and why that changed. It understands raftkv's lines and
// those of hashicorp/raft (read.go), and the usual wordings of other programs and of students (phrases.go, claims.go).
//
// Invariants, which tests/simulator checks against the simulator's ground truth:
//   - A cause rests on lines that name the old leader or are its own. Nearness in time proves nothing.
//   - Package leadership computes each end from the evidence (evidence.go). Silence gives only a bound, or a leader that is not known.
//   - A group has no leader only if no missing log could show one.
package reign

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/gotest"
	"raftkv/kv/logs/leadership"
)

// Reign is the time in which a node led a group. It ends with the next election at the latest.
type Reign struct {
	Group uint64
	Node  string
	Term  uint64 // 0: no line tells it
	// From and To are in ns since 1970, or numbers of lines in a Group with ByLine.
	From, To int64
	// Until has the bounds of its end. To is the earliest one that a line names.
	Until leadership.Moment
	Ended bool // false: it lasts to the end of the logs
	Late  bool // it began while a leader of a higher term led, and does not end that reign
	End   Ending
	// Cause is the text of the previous reign's End, if that is known to be its predecessor.
	Cause string

	// Proof is the line that told of its beginning. Untimed says that this line has no time.
	Untimed bool
	Number  int // of that line
	Proof   Evidence

	endNumber int // of the line that ends it
	story     timelineKey
	shared    bool          // its node has no log of its own
	doubt     Ambiguity     // of its line
	raft      *raftEvidence // nil if it is made of claims

	mentioned            uint64 // the highest term that its server had logged at its last victory
	campaigned, inferred bool   // its server has logged the candidacy; Term is not in the line of the victory
}

// Ending is the reason for the end of a reign. Without a Kind, the logs do not tell.
type Ending struct {
	Kind  Kind
	Text  string
	Proof Evidence
}

// Kind classifies an Ending or an Absence.
type Kind string

// The kinds. An Absence has one of the first three.
const (
	Crashed    Kind = "crashed"
	Stopped    Kind = "stopped"
	Stalled    Kind = "stalled"
	Resigned   Kind = "resigned"
	Failed     Kind = "failed"
	HandedOver Kind = "handed over"
	LostQuorum Kind = "lost quorum"
	Deposed    Kind = "deposed"
	TimedOut   Kind = "timed out"
)

// Evidence is a line of a log.
type Evidence struct {
	Time   int64
	Node   string
	Text   string
	Stream int
	Raw    []byte
}

// Quote returns the line without colours and indentation, or the whole message if that was wrapped.
func (e Evidence) Quote() string {
	raw := strings.TrimSpace(plain(string(e.Raw)))
	if strings.HasPrefix(e.Text, raw) {
		return e.Text
	}
	return raw
}

// EvidenceOf copies a line, and describes it with a text.
func EvidenceOf(e *event.Event, text string) Evidence {
	return Evidence{e.Time, strings.Clone(e.Node), strings.Clone(text), e.Stream, bytes.Clone(e.Raw)}
}

// Interval is a period that can describe itself.
type Interval struct{ leadership.Period }

// Between returns the interval that began between two times, and lasted until a third.
func Between(notBefore, notAfter, to int64) Interval {
	return Interval{leadership.Period{Begin: leadership.Moment{NotBefore: notBefore, NotAfter: notAfter}, To: to}}
}

// Precision is the uncertainty that is not worth reporting.
const Precision = int64(10 * time.Millisecond)

// Length describes the duration with its bounds.
func (i Interval) Length() string {
	least, most := event.Short(time.Duration(i.To-i.Begin.NotAfter)), event.Short(time.Duration(i.To-i.From()))
	switch {
	case i.Begin.NotBefore == leadership.Earliest:
		return fmt.Sprint("at least ", least)
	case i.Begin.NotAfter-i.Begin.NotBefore <= Precision || least == most:
		return most.String()
	case !i.Certain():
		return fmt.Sprint("at most ", most)
	}
	return fmt.Sprint(least, " to ", most)
}

// Outage is a time in which a group had no leader with a majority or, unless it is Certain, no known one.
type Outage struct {
	Interval
	Leader string // before it
	Next   string // "" if it lasts to the end of the logs
	Reason Ending
}

// Group is the timeline of one group.
type Group struct {
	ID uint64
	// Name is what to call the group, with its run and test. Unnamed says that the lines do not tell
	// groups apart though the program may have several.
	Name         string
	Unnamed      bool
	Test         bool   // it is of one test among others
	OneRun       bool   // its test has a title, so its terms cannot have begun again
	Cut          string // its end, if that is before the end of the logs
	Claimed      bool   // its lines are not those of hashicorp/raft, so they show no crashes and no causes
	WholeSeconds bool   // its lines have no finer times
	ByLine       bool   // its lines have no times
	ByTerm       bool   // and are of several files, so that From and To are only indexes of Reigns
	// From and To are the first and the last line of its test, or else of the logs.
	From, To int64
	// Doubt is why the reigns are only a list of lines: they have no end and no cause then.
	Doubt    Ambiguity
	Reigns   []Reign
	Outages  []Outage
	Evidence []Evidence
	// Rejoined are the election timeouts of followers that later heard from the same leader again.
	Rejoined []Evidence
	// Conflicts are the pairs of victories in a test that contradict each other, and Failure is the tester's message.
	Conflicts  []Conflict
	Failure    []gotest.Line
	TwoLeaders []TwoLeaders // in the lines of raftkv
}

// replicaKey names a replica: raft's state is one of each.
type replicaKey struct {
	node  string
	group uint64
}

type termKey struct{ group, term uint64 }

// Reader collects what lines tell. Feed it all lines in the order of time, then call Groups.
type Reader struct {
	// OnMention, unless it is nil, gets the lines that may need a Wording.
	OnMention func(Mention)

	wording     *Wording
	first, last int64
	begun       bool
	fractions   bool                  // of seconds are in the times
	logs        map[int]*logState     // by stream
	terms       map[replicaKey]uint64 // of the last election
	open        map[replicaKey]int    // index in reigns of a reign that has not ended
	reigns      []Reign
	lives       map[string][]*Process
	peers       map[string]string         // nodes by their address
	named       map[string]int64          // when a line first named a node
	byTerm      map[termKey]*raftEvidence // of the last reign with that term
	newest      map[uint64]int            // 1 + the index in reigns of the last one that did not win late, by group
	members     map[string][]memberChange
	faults      []Fault
	claims      []claim
	exact       map[string]bool       // the nodes that log the lines of hashicorp/raft; their claims do not count
	mentioned   map[replicaKey]uint64 // the highest term in a server's lines since its last claim
	addresses   map[replicaKey]*addresses
	elections   map[replicaKey]*election // the last one
	victories   map[uint64][]*election   // by group

	tickWarning string

	// wordingKnown says that a built-in wording has found a named leader, which ends the costly search for other wordings.
	wordingKnown bool
}

// NewReader returns a reader that has read nothing. A wording, unless it is nil, replaces the known ones of a new leader.
func NewReader(wording *Wording) *Reader {
	return &Reader{
		wording: wording, logs: make(map[int]*logState), terms: make(map[replicaKey]uint64), open: make(map[replicaKey]int),
		lives: make(map[string][]*Process), peers: make(map[string]string), named: make(map[string]int64),
		byTerm: make(map[termKey]*raftEvidence), newest: make(map[uint64]int), members: make(map[string][]memberChange),
		exact: make(map[string]bool), elections: make(map[replicaKey]*election),
		mentioned: make(map[replicaKey]uint64), addresses: make(map[replicaKey]*addresses), victories: make(map[uint64][]*election),
	}
}

// Span returns the times of the first and the last line.
func (r *Reader) Span() (first, last int64) { return r.first, r.last }
