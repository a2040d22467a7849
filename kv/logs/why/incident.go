package why

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/platform/logline"
	"raftkv/kv/wire"
)

// Kind names a sort of incident.
type Kind string

// The kinds.
const (
	Died          Kind = "died"
	Hung          Kind = "hung"
	CutOff        Kind = "cut off"
	Link          Kind = "link"
	Gone          Kind = "silent" // it died, hung or was cut off: its log does not tell
	SlowDisk      Kind = "slow disk"
	FullDisk      Kind = "full disk"
	FailedDisk    Kind = "failing disk"
	ClockSet      Kind = "clock"
	SickLeader    Kind = "sick leader"
	NoQuorum      Kind = "lost quorum"
	Flapping      Kind = "flapping leader"
	HotSlot       Kind = "hot slot"
	SnapshotLoop  Kind = "snapshot loop"
	Overload      Kind = "overload"
	Damaged       Kind = "damaged file"
	Certificate   Kind = "certificate"
	Configuration Kind = "configuration"
	Stopped       Kind = "stopped"
)

// Incident is one cause and its consequences.
type Incident struct {
	Kind         Kind
	Nodes        []string // whom it is about
	From, To     int64    // ns since 1970
	Ongoing      bool     // to the end of the logs
	Text         string   // the cause in a few words
	ClientImpact []string // by clients
	Consequences []string
	Proof        Line

	weight time.Duration
	stall  time.Duration // of an overload: for how long processes did not run at once
	begins bool          // the logs end before it is known how long it takes
}

// certainWeight is the weight of an incident that a merely busy machine cannot cause.
const certainWeight = 20 * time.Second

// verySlow is how long a disk's writes take that no busy machine alone slows down.
const verySlow = 100 * time.Millisecond

func (t *Incident) length() time.Duration { return time.Duration(t.To - t.From) }

// explains reports whether the incident explains what happened to a node at a time.
func (t *Incident) explains(node string, from, to int64) bool {
	return slices.Contains(t.Nodes, node) && t.From <= to+slack && t.To >= from-slack
}

// slack is by how much nodes may learn earlier or later of what happens to others.
const slack = int64(4 * time.Second)

// near reports whether two spans touch.
func near(aFrom, aTo, bFrom, bTo int64) bool { return aFrom <= bTo+slack && aTo >= bFrom-slack }

// Incidents returns what was wrong, the worst first. Call it once, at the end.
func (f *Finder) Incidents() []*Incident {
	f.closeOpenConditions()
	var all []*Incident
	hung := f.stalls()
	all = append(all, slices.DeleteFunc(f.selfReported(), func(t *Incident) bool {
		// The clock went on while the process did not run, within a write too.
		return t.Kind == SlowDisk && slices.ContainsFunc(hung, func(h *Incident) bool {
			return slices.Contains(h.Nodes, t.Nodes[0]) && h.From < t.To && h.To > t.From && 2*h.length() > t.length()
		})
	})...)
	all = append(all, hung...)
	all = append(all, f.deaths(all)...)
	all = append(all, f.silences(all)...)
	all = f.addResignations(all)
	all = append(all, f.flapping(all)...)
	all = f.mergeQuorumLosses(all)
	named := slices.ContainsFunc(all, func(t *Incident) bool { return t.weight >= minWeight })
	for _, t := range all {
		if t.begins && !named {
			t.weight = minWeight
		}
		f.consequences(t)
	}
	slices.SortStableFunc(all, func(a, b *Incident) int {
		return cmp.Or(cmp.Compare(b.weight, a.weight), cmp.Compare(a.From, b.From))
	})
	return all
}

// selfReported are the incidents that nodes name themselves.
func (f *Finder) selfReported() (all []*Incident) {
	for _, s := range f.states {
		t := &Incident{Nodes: []string{s.node}, From: s.from, To: s.to, Ongoing: s.to >= f.last-slack && !s.over, Proof: s.line}
		t.weight = t.length()
		switch s.what {
		case logline.SlowDisk:
			if average, err := time.ParseDuration(s.attrs["average"]); err == nil && average >= verySlow && !s.over {
				t.begins = true
			}
			t.Kind, t.Text = SlowDisk, fmt.Sprintf("%s's disk was slow: a write took %s, the slowest %s", s.node, s.attrs["average"], s.attrs["slowest"])
			if slowest, err := time.ParseDuration(s.attrs["slowest"]); err == nil && slowest > 2*time.Second { // told when it ended
				t.Text = fmt.Sprintf("%s's disk hung: a write took %s", s.node, s.attrs["slowest"])
				t.From = min(t.From, s.line.Time-int64(slowest))
				t.weight = t.length() + certainWeight/2
			}
		case logline.NoWrites:
			t.Kind, t.Text = FullDisk, fmt.Sprintf("%s's disk was nearly full: %s", s.node, s.attrs["error"])
			t.weight += certainWeight
		case logline.HotSlot:
			t.Kind, t.Nodes = HotSlot, []string{s.attrs["leader"]}
			t.Text = fmt.Sprintf("slot %s had %s of the load: %s operations a second, all served by %s", s.attrs["slot"], s.attrs["share"], s.attrs["ops"], s.attrs["leader"])
			t.weight = min(max(t.weight, minWeight), certainWeight/2) // others that come with it are worse
		case logline.SnapshotLoop:
			t.Kind, t.Text = SnapshotLoop, fmt.Sprintf("%s installed one snapshot of group %d after the other", s.node, s.group.Value)
			t.weight += certainWeight
		default:
			continue // a symptom
		}
		all = append(all, t)
	}
	for _, p := range f.points {
		t := &Incident{Nodes: []string{p.node}, From: p.from, To: p.to, Proof: p.line, weight: certainWeight}
		why := p.attrs["error"]
		switch {
		case p.what == logline.ClockSet:
			t.Kind, t.Text = ClockSet, fmt.Sprintf("%s's clock jumped by %s", p.node, p.attrs["by"])
			if by, err := time.ParseDuration(p.attrs["by"]); err == nil {
				t.weight = min(certainWeight, 10*by.Abs())
			}
		case p.what == logline.Fails:
			t.Kind, t.Text = FailedDisk, fmt.Sprintf("%s's disk failed: %s", p.node, why)
			t.To = f.nextStart(p.node, p.from)
			t.Ongoing = t.To == f.last
			t.weight += t.length()
		case p.what == logline.CannotStart:
			t.Kind, t.Text = Configuration, fmt.Sprintf("%s could not start: %s", p.node, why)
			t.To = f.nextStart(p.node, p.from)
			t.Ongoing = t.To == f.last
			t.weight += t.length()
		case p.what == logline.DamagedAside, p.what == logline.DamagedClosed, strings.HasPrefix(p.what, logline.DamagedMap):
			t.Kind, t.Text = Damaged, fmt.Sprintf("%s had a damaged file: %s", p.node, why)
		case strings.HasPrefix(p.what, logline.Certificate), strings.HasPrefix(p.what, logline.NewCertificate):
			t.Kind, t.Text = Certificate, fmt.Sprintf("%s: %s", p.node, p.what)
		default:
			continue
		}
		all = join(all, t)
	}
	return all
}

// join adds an incident, to one of its kind on the same node if it goes on.
func join(all []*Incident, t *Incident) []*Incident {
	for _, x := range all {
		if x.Kind == t.Kind && slices.Equal(x.Nodes, t.Nodes) && near(x.From, x.To, t.From, t.To) {
			x.From, x.To = min(x.From, t.From), max(x.To, t.To)
			x.weight = max(x.weight, t.weight, x.length())
			return all
		}
	}
	return append(all, t)
}

// nextStart returns when a node's next process began after a time, or the end of the logs.
func (f *Finder) nextStart(node string, at int64) int64 {
	for _, l := range f.lives[node] {
		if l.From > at {
			return l.From
		}
	}
	return f.last
}

// refused is in the errors of those that ask a machine where no node's process is.
const refused = "refused"

// deaths are processes that ended, but for those that say why.
func (f *Finder) deaths(known []*Incident) (all []*Incident) {
	for node, lives := range f.lives {
		for i, l := range lives {
			again := i+1 < len(lives)
			if !again && !f.missed(node, l, refused) && !l.Stopped {
				continue // its log ends, maybe with all others'
			}
			if slices.ContainsFunc(known, func(t *Incident) bool {
				return (t.Kind == FailedDisk || t.Kind == Configuration) && t.explains(node, l.Last, l.Last)
			}) {
				continue
			}
			if again {
				if d := damageAt(known, node, lives[i+1].From); d != nil {
					d.Text = strings.Replace(d.Text, " had ", " died, and came back with ", 1)
					d.From, d.weight = l.Last, d.weight+time.Duration(d.To-l.Last)
					continue
				}
			}
			t := &Incident{Kind: Died, Nodes: []string{node}, From: l.Last, To: f.last, Ongoing: !again, Proof: l.end}
			if again {
				t.To = lives[i+1].From
			}
			if !l.Stopped {
				t.From = max(t.From, f.reigns.Heard(node, l.Last, t.To))
			}
			t.Text = wire.Crashed.Describe(node) + ": its log ends without a word"
			t.weight = certainWeight + t.length()
			if l.Stopped {
				if !again && !f.missed(node, l, "") { // all were stopped
					continue
				}
				t.Kind, t.Text, t.weight = Stopped, wire.CleanExit.Describe(node)+" in order", t.length()/2
				t.begins = !again
			}
			all = append(all, t)
		}
	}
	slices.SortFunc(all, func(a, b *Incident) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.Nodes[0], b.Nodes[0]))
	})
	return all
}

// damageAt returns the damage that a node found when it started at a time, or nil.
func damageAt(known []*Incident, node string, start int64) *Incident {
	for _, t := range known {
		if t.Kind == Damaged && t.Nodes[0] == node && t.From >= start && t.From <= start+slack {
			return t
		}
	}
	return nil
}

// missed reports whether others asked a node in vain after a life of it, with these words in the
// error. A silence that began before that life is the end of another one: who noted it may not be
// there any more to note its end.
func (f *Finder) missed(node string, l processLifetime, words string) bool {
	return slices.ContainsFunc(f.states, func(s *condition) bool {
		return s.what == logline.Silent && s.about == node && s.from >= l.From && s.to >= l.Last && strings.Contains(s.attrs["error"], words)
	})
}
