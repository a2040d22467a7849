package why

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"raftkv/kv/logs/reign"
	"raftkv/kv/platform/humanize"
)

// Each link is an incident for the time of its own alerts. A partition is one for the time in which all of its links had failed, and
// replaces those that failed for about that time only.

// failedLink is a time in which two running nodes got no answers from each other, or one from the other.
type failedLink struct {
	nodes     [2]string // sorted
	from, to  int64
	alerted   int64 // when its alerts began, which is before from if a node did not run in between
	confirmed int64 // see silence
	open      bool  // no line has ended an alert about it
	ongoing   bool  // and it was known to last until the end of the logs
	proof     Line
	// unproven is the incident of the silent node, if no line shows that it ran. Only its peer's isolation explains it then.
	unproven *Incident
	parts    []*Incident // the partitions that it belongs to, in the order of time
}

func (f *Finder) linkOf(s *silence) *failedLink {
	open := !s.over && !s.lapsed && f.nextStart(s.node, s.line.Time) == f.last
	return &failedLink{
		nodes: [2]string{min(s.node, s.about), max(s.node, s.about)}, from: s.from, to: s.to, alerted: s.alerted, proof: s.line,
		confirmed: min(s.confirmed, s.to), open: open, ongoing: open && s.to >= f.last-alertDelay,
	}
}

// date gives an incident the time and the proof of the link.
func (l *failedLink) date(t *Incident) *Incident {
	t.From, t.To, t.Ongoing, t.Proof, t.probed, t.confirmed = l.from, l.to, l.ongoing, l.proof, true, l.confirmed
	t.weight = t.length() + certainWeight/2
	return t
}

// mergeLinks joins the overlapping alerts of the two ends of each link.
func mergeLinks(links []*failedLink) (merged []*failedLink) {
	slices.SortStableFunc(links, func(a, b *failedLink) int { return cmp.Compare(a.from, b.from) })
	last := make(map[[2]string]*failedLink)
	for _, l := range links {
		x := last[l.nodes]
		if x == nil || l.from > x.to && !x.ongoing {
			last[l.nodes], merged = l, append(merged, l)
			continue
		}
		x.to, x.open, x.ongoing = max(x.to, l.to), x.open && l.open, x.ongoing || l.ongoing
		x.alerted, x.confirmed = min(x.alerted, l.alerted), max(x.confirmed, l.confirmed)
		if l.unproven == nil {
			x.unproven = nil
		}
	}
	return merged
}

// alignOpen gives the open links of a node one end. An open alert lasts until the last line of its process, but nodes write at different
// times, and that must not end a partition.
func alignOpen(links []*failedLink) {
	open := slices.DeleteFunc(slices.Clone(links), func(l *failedLink) bool { return !l.open || l.unproven != nil })
	for _, l := range open {
		for _, x := range open {
			if slices.Contains(l.nodes[:], x.nodes[0]) || slices.Contains(l.nodes[:], x.nodes[1]) {
				l.to, l.ongoing = max(l.to, x.to), l.ongoing || x.ongoing
			}
		}
	}
}

// addLinks adds the partitions, and the links that these do not account for.
func (f *Finder) addLinks(silent []*Incident, links []*failedLink, absences timeIndex[reign.Absence]) []*Incident {
	links = mergeLinks(links)
	alignOpen(links)
	all := slices.Concat(silent, f.partitions(links, absences))
	for _, l := range links {
		l.endWithNode(silent)
		switch {
		case l.explained():
		case l.unproven != nil:
			all = join(all, l.date(l.unproven))
		default:
			text := "the link between " + humanize.List(l.nodes[:]) + " failed or was too slow: both ran, but requests got no answer"
			all = append(all, l.date(&Incident{Kind: Link, Nodes: l.nodes[:], Text: text}))
		}
	}
	return all
}

// endWithNode ends an open link when one of its nodes fell silent for good. A frozen process has not logged its stall yet.
func (l *failedLink) endWithNode(silent []*Incident) {
	if !l.open {
		return
	}
	for _, t := range silent {
		if t.Ongoing && slices.Contains(l.nodes[:], t.Nodes[0]) && l.from < t.From && t.From < l.to {
			l.to, l.ongoing = t.From, false
		}
	}
}

// explained reports whether partitions cover the link's time, as far as alerts can tell.
func (l *failedLink) explained() bool {
	covered, ongoing := l.from, false
	for _, t := range l.parts {
		if t.From-covered > alertLag {
			return false
		}
		covered, ongoing = max(covered, t.To), ongoing || t.Ongoing
	}
	return len(l.parts) > 0 && (ongoing || l.to-covered <= alertLag)
}

// partitions examines each time in which the same links had failed and the same nodes ran.
func (f *Finder) partitions(links []*failedLink, absences timeIndex[reign.Absence]) (all []*Incident) {
	var edges []int64
	for _, l := range links {
		edges = append(edges, l.from, l.to)
		for _, a := range absences.overlapping(l.from, l.to) {
			edges = append(edges, a.Begin.NotAfter, a.To)
		}
	}
	edges = slices.Compact(slices.Sorted(slices.Values(edges)))
	index, last := newTimeIndex(links, func(l *failedLink) (from, to int64) { return l.from, l.to }), make(map[string]*Incident)
	for i := 1; i < len(edges); i++ {
		from, to := edges[i-1], edges[i]
		n := network{members: f.reigns.Members(from), failed: index.overlapping(to, from)} // those that span the whole time
		for _, a := range absences.overlapping(to, from) {
			if a.Begin.NotAfter <= from && slices.Contains(n.members, a.Node) {
				n.down = append(n.down, a.Node)
			}
		}
		for _, p := range n.partitions() {
			t := last[p.Text]
			if t == nil || t.To < from && !p.resumes(t) {
				t = p.Incident
				t.From, t.since, t.Proof, t.probed = from, from, p.links[len(p.links)-1].proof, true
				last[t.Text], all = t, append(all, t)
			}
			t.extend(to, p.links, len(n.down) == 0 || t.Kind != NoQuorum || to >= f.last-alertDelay)
		}
	}
	// Two nodes date one change of the network differently, so links that fail in turn may seem to overlap.
	brief := func(t *Incident) bool { return t.To-t.From < reign.ProbeTimeout/2 }
	for _, l := range links {
		l.parts = slices.DeleteFunc(l.parts, brief)
	}
	return slices.DeleteFunc(all, brief)
}

// extend lets a partition last until a time. It ranks above its links.
func (t *Incident) extend(to int64, links []*failedLink, mayGoOn bool) {
	t.To, t.Ongoing = to, mayGoOn
	inOrder := slices.SortedFunc(slices.Values(links), func(a, b *failedLink) int { return cmp.Compare(a.from, b.from) })
	t.since = min(t.since, max(inOrder[min(1, len(links)-1)].from, t.From-alertLag)) // one failed link is no partition yet
	for _, l := range links {
		t.Ongoing = t.Ongoing && l.ongoing
		t.weight = max(t.weight, l.date(new(Incident)).weight+1)
		if t.Kind == CutOff && !slices.Contains(l.parts, t) {
			l.parts = append(l.parts, t)
		}
	}
	if t.Kind == NoQuorum {
		t.weight = max(t.weight, t.length()+certainWeight)
	}
}

// network is the state of the cluster at one time.
type network struct {
	members, down []string
	failed        []*failedLink
}

type partition struct {
	*Incident
	links []*failedLink // not empty
}

// resumes reports whether only the absence of another node separates p from an earlier incident with the same text.
func (p partition) resumes(t *Incident) bool {
	return t.Kind == CutOff && slices.ContainsFunc(p.links, func(l *failedLink) bool { return l.from < t.To }) &&
		!slices.ContainsFunc(p.links, func(l *failedLink) bool { return l.alerted >= t.To })
}

// sides returns the sets of running nodes that no working link joins.
func (n network) sides(running []string) (sides [][]string) {
	for rest := slices.Clone(running); len(rest) > 0; {
		side := []string{rest[0]}
		rest = rest[1:]
		for i := 0; i < len(side); i++ {
			rest = slices.DeleteFunc(rest, func(node string) bool {
				joined := len(n.between(side[i:i+1], []string{node})) == 0
				if joined {
					side = append(side, node)
				}
				return joined
			})
		}
		sides = append(sides, slices.Sorted(slices.Values(side)))
	}
	return sides
}

// between returns the failed links from one set of nodes to another.
func (n network) between(a, b []string) []*failedLink {
	return slices.DeleteFunc(slices.Clone(n.failed), func(l *failedLink) bool {
		x, y := l.nodes[0], l.nodes[1]
		return !(slices.Contains(a, x) && slices.Contains(b, y) || slices.Contains(a, y) && slices.Contains(b, x))
	})
}

func (n network) partitions() (all []partition) {
	running := slices.DeleteFunc(slices.Clone(n.members), func(node string) bool { return slices.Contains(n.down, node) })
	var groups [][]string
	largest, sides := 0, n.sides(running)
	for _, side := range sides {
		largest = max(largest, len(side))
		if len(side) > 1 || len(sides) == len(running) && len(sides) > 2 { // if all nodes are alone, any of them may be without a fault
			groups = append(groups, side)
			continue
		}
		others := slices.DeleteFunc(slices.Clone(running), func(node string) bool { return node == side[0] })
		links := n.between(side, others)
		ran := slices.ContainsFunc(links, func(l *failedLink) bool { return l.unproven == nil })
		if ran && (len(others) > 1 || len(n.members) == 2) {
			text := fmt.Sprintf("%s was cut off from %s: it ran, but requests got no answer", side[0], humanize.List(others))
			all = append(all, partition{&Incident{Kind: CutOff, Nodes: side, Text: text}, links})
		}
	}
	if len(groups) > 1 {
		var names []string
		var links []*failedLink
		for i, side := range groups {
			names, links = append(names, humanize.List(side)), append(links, n.between(side, slices.Concat(groups[:i]...))...)
		}
		text := fmt.Sprintf("the network was split: %s on one side, %s on the other", names[0], strings.Join(names[1:], " on another, "))
		nodes := slices.Sorted(slices.Values(slices.Concat(groups...)))
		all = append(all, partition{&Incident{Kind: CutOff, Nodes: nodes, Text: text}, links})
	}
	if len(n.down) > 0 && 2*len(running) > len(n.members) && 2*largest <= len(n.members) {
		slices.Sort(n.down)
		text := fmt.Sprintf("no majority was left: %s did not run, and not all of %s reached each other",
			humanize.List(n.down), humanize.List(running))
		all = append(all, partition{&Incident{Kind: NoQuorum, Nodes: n.down, Text: text}, n.between(running, running)})
	}
	return all
}
