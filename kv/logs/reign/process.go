package reign

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"sort"
	"strings"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/leadership"
	"raftkv/kv/platform/logline"
)

// stallTick is how often a node checks that it runs. A stall begins within that time after the last check.
const stallTick = int64(200 * time.Millisecond)

// Process is one run of a node's program, as its log shows it. An idle process may write nothing for hours, so its last line
// alone does not tell when it ended, or that it did.
type Process struct {
	From    int64
	Last    Evidence
	Begins  bool            // its first line is there
	Groups  map[uint64]bool // that it has logged a line about
	HasData bool            // it has logged a line about a data group

	native  bool   // it is raftkv
	cluster string // "" if it had not joined one at its start
	mixed   bool   // its lines are in several logs, so they may be of several clusters
	stopped bool   // with a shutdown message
	failure string // the error in that message
	killed  int64  // when it logged the order to kill it
	listens int64  // its first line about a replica, or 0: the peer port opens before any replica
	probed  int64  // its last alert about a silent peer
	next    *Process
	refused int64 // the first refused connection to it after its last line, or 0
	stalls  []Absence
	// quiet are the times in which it wrote nothing for longer than a tick, oldest first, without those that a later one exceeds.
	quiet    []quietTime
	logsEnds bool // it has logged logline.LeadershipEnds
}

type quietTime struct{ From, To int64 }

// Absence is a time in which a node did not run.
type Absence struct {
	Interval
	Ending
	Node    string
	Ongoing bool
	Fatal   bool // it is Stopped, but by an error
	Process *Process
}

// Lives are the processes of a node, the last one last.
func (r *Reader) Lives(node string) []*Process { return r.lives[node] }

// ProcessAt returns the last process that a node had started at a time, or nil.
func (r *Reader) ProcessAt(node string, at int64) *Process {
	lives := r.lives[node]
	if i := sort.Search(len(lives), func(i int) bool { return lives[i].From > at }); i > 0 {
		return lives[i-1]
	}
	return nil
}

func (r *Reader) current(node string) *Process { return r.ProcessAt(node, math.MaxInt64) }

// noteAlive notes that the process of a line runs.
func (r *Reader) noteAlive(e *event.Event) {
	p, starts := r.current(e.Node), e.Topic == "node" && e.Msg == logline.Starting
	if p == nil || starts {
		next := &Process{From: e.Time, Last: EvidenceOf(e, ""), Begins: starts, Groups: make(map[uint64]bool)}
		if p != nil {
			p.next = next
			maps.DeleteFunc(r.open, func(key replicaKey, _ int) bool { return key.node == e.Node })
		}
		p = next
		r.lives[p.Last.Node] = append(r.lives[e.Node], p)
	}
	if starts {
		r.peers[e.Text("peer")], p.cluster = p.Last.Node, e.Text("cluster")
	}
	p.native = p.native || format.NativeEvent(e)
	p.mixed = p.mixed || e.Stream != p.Last.Stream
	if e.Time < p.Last.Time {
		return
	}
	if e.Time-p.Last.Time > stallTick {
		p.quiet = slices.DeleteFunc(p.quiet, func(q quietTime) bool { return q.To-q.From <= e.Time-p.Last.Time })
		p.quiet = append(p.quiet, quietTime{p.Last.Time, e.Time})
	}
	p.Last.Time, p.Last.Stream, p.Last.Raw = e.Time, e.Stream, append(p.Last.Raw[:0], e.Raw...)
	p.refused, p.HasData = 0, p.HasData || e.Group.Value > 0
	if e.Group.Set && e.Msg != logline.FollowingEnds { // that line also follows a removal
		p.listens, p.Groups[e.Group.Value] = cmp.Or(p.listens, e.Time), e.Msg != logline.MovedAway
	}
	if e.Topic == "node" && e.Msg == logline.Stopped {
		p.stopped = true
		if failure, _ := e.Attr("error"); failure.Kind == event.String {
			p.failure = strings.Clone(failure.Text)
		}
	}
}

func (r *Reader) noteStall(e *event.Event) {
	p, checked := r.current(e.Node), e.Time-e.Length("for")
	if checked >= e.Time {
		return
	}
	stall := quietTime{checked, e.Time}
	// It ran whenever it wrote a line. On a busy machine it may fall silent again between waking up and logging the stall.
	var longest int64
	for _, q := range p.quiet {
		if from := max(checked, q.From); q.To-from > longest {
			stall, longest = quietTime{from, q.To}, q.To-from
		}
	}
	i := Between(stall.From, min(max(stall.From, checked+stallTick), stall.To), stall.To)
	text := fmt.Sprintf("%s did not run for %s", e.Node, i.Length())
	p.stalls = append(p.stalls, Absence{Interval: i, Ending: Ending{Stalled, text, EvidenceOf(e, e.Msg)}, Node: p.Last.Node, Process: p})
}

// MayYetLogStall reports whether the logs end too early to show a stall that lasted until a time.
func (r *Reader) MayYetLogStall(until int64) bool { return r.last-until < stallTick }

// RanUntil returns the last line of a process, or the line before a silence that it may yet report as a stall.
func (r *Reader) RanUntil(p *Process) int64 {
	for _, q := range p.quiet {
		if r.MayYetLogStall(q.To) && p.probed < q.To {
			return q.From
		}
	}
	return p.Last.Time
}

var replicaID = regexp.MustCompile(`(?:ID:|"(?:peer|to|replica|[a-z-]+-id)":")([A-Za-z][\w-]*)\.\d+[ "]`)

// mayNameNewNode reports whether replicaID can find a node that no line has named yet. It is far quicker than that expression.
func (r *Reader) mayNameNewNode(line []byte) bool {
	for {
		before, after, _ := bytes.Cut(line, []byte("."))
		if len(after) == 0 {
			return false
		}
		word := before[bytes.LastIndexAny(before, `:" `)+1:]
		if len(word) > 0 && word[0] >= 'A' && after[0] >= '0' && after[0] <= '9' && r.named[string(word)] == 0 {
			return true
		}
		line = after
	}
}

// refusingAddr returns the address in an error that is Refused.
func refusingAddr(text string) string {
	text, _, _ = strings.Cut(strings.Replace(text, "Connection", "connection", 1), ": connection refused")
	text = strings.TrimSuffix(text, ": connect")
	return text[strings.LastIndexAny(text, " >")+1:]
}

// Refused reports whether an error shows that no process listened.
func Refused(text string) bool { return strings.Contains(strings.ToLower(text), "connection refused") }

// notePeers notes the other nodes that a line of raftkv names.
func (r *Reader) notePeers(e *event.Event) {
	name := func(node string) { r.named[node] = cmp.Or(r.named[node], e.Time) }
	if r.mayNameNewNode(e.Raw) {
		for _, found := range replicaID.FindAllSubmatch(e.Raw, -1) {
			name(string(found[1]))
		}
	}
	peer := ""
	if e.Msg == logline.Silent {
		peer, r.current(e.Node).probed = e.Text("peer"), e.Time
		name(peer)
	}
	if peer == "" && !strings.HasPrefix(e.Msg, "failed to ") { // other lines may pass on old errors
		return
	}
	failure := e.Text("error")
	if !Refused(failure) {
		return
	}
	// The refusal may have crossed a slow link, and an alert waits for the probes of all peers.
	dialed := e.Time - ProbeTimeout - redial - Precision
	peer = cmp.Or(peer, r.peers[refusingAddr(failure)])
	// A process that has just begun does not listen yet, and a failed dial is logged a little later.
	if p := r.current(peer); p != nil && p.refused == 0 && (!p.Begins || p.listened(dialed)) {
		p.refused = e.Time
	}
}

// ProbeTimeout is how long a node waits for an answer before it logs that there is none.
const ProbeTimeout = int64(time.Second)

// redial is how long package transport repeats the error of a failed dial.
const redial = int64(50 * time.Millisecond)

// listened reports whether a line proves that the process had opened its port at a time.
func (p *Process) listened(at int64) bool {
	return p.killed != 0 || p.listens != 0 && p.listens < at
}

// Nodes lists the nodes that have a log or are named in one. Other programs beside raftkv, as in one Compose project, are no nodes.
func (r *Reader) Nodes() []string {
	all := slices.Collect(maps.Keys(r.lives))
	foreign := func(node string) bool { return !r.current(node).native }
	if slices.ContainsFunc(all, func(node string) bool { return !foreign(node) }) {
		all = slices.DeleteFunc(all, foreign)
	}
	all = slices.AppendSeq(all, maps.Keys(r.named))
	slices.Sort(all)
	return slices.Compact(all)
}

// complete reports whether the logs of all known nodes reach back to a time.
func (r *Reader) complete(since int64) bool {
	return !slices.ContainsFunc(r.Nodes(), func(node string) bool {
		if len(r.lives[node]) == 0 {
			return true
		}
		first := r.lives[node][0]
		joined := first.Begins && cmp.Or(r.named[node], first.From) >= first.From
		return first.From > since && !joined
	})
}

// exit returns the absence after a process, if lines prove that it has ended.
func (r *Reader) exit(p *Process) (a Absence, ended bool) {
	node, last := p.Last.Node, p.Last.Time
	a = Absence{Interval: Between(last, last, r.last), Node: node, Ongoing: p.next == nil, Process: p}
	a.Ending = Ending{Crashed, node + " crashed", p.Last}
	a.Proof.Text = "its log ends here, without a shutdown message"
	if !a.Ongoing {
		a.To = p.next.From
	}
	switch {
	case p.failure != "":
		a.Kind, a.Text, a.Proof.Text = Stopped, node+" exited with an error", logline.Stopped+": "+p.failure
	case p.stopped:
		a.Kind, a.Text, a.Proof.Text = Stopped, node+" was stopped", logline.Stopped
	case a.Ongoing && (p.refused == 0 || p.killed == 0 && r.last-last <= Precision): // a stop closes the port before its last line
		return a, false
	case last-p.killed <= Precision:
	case p.refused == 0:
		a.Begin.NotAfter = a.To
	case p.refused-last > Precision:
		a.Begin = leadership.Before(p.refused)
	default:
		a.Begin = leadership.At(p.refused)
	}
	if !a.Ongoing {
		a.Text += ", and restarted after " + a.Length()
	}
	if p.failure != "" {
		a.Text, a.Fatal = a.Text+": "+p.failure, true
	}
	return a, true
}

// Absences lists the times in which nodes did not run, by their beginning. The removal of a node ends its absence.
func (r *Reader) Absences() (all []Absence) {
	for _, node := range r.Nodes() {
		for _, p := range r.lives[node] {
			all = append(all, p.stalls...)
			if a, ended := r.exit(p); ended {
				for _, c := range r.members[node] {
					if c.removed && c.at > p.From && c.at < a.To {
						a.To, a.Ongoing = max(c.at, a.Begin.NotAfter), false
						ended = c.at > a.From() || a.Kind == Crashed
					}
				}
				if ended {
					all = append(all, a)
				}
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Absence) int { return cmp.Compare(a.From(), b.From()) })
	return all
}
