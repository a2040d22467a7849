package why

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/logline"
)

// silences are nodes that do not hear each other though their processes run.
func (f *Finder) silences(known []*Incident) (all []*Incident) {
	var left []*condition
	for _, s := range f.states {
		explained := func(t *Incident) bool {
			switch t.Kind {
			case Overload: // nobody is silent for longer than processes did not run
				if s.to-s.from > int64(t.stall)+slack {
					return false
				}
				fallthrough
			case Died, Hung, Stopped, FailedDisk, Configuration:
				return t.explains(s.about, s.from, s.from) || t.explains(s.node, s.from, s.from)
			}
			return false
		}
		if s.what == logline.Silent && !slices.ContainsFunc(known, explained) {
			left = append(left, s)
		}
	}
	for len(left) > 0 {
		first := left[0]
		from, to := first.from, first.to
		var together, others []*condition
		for _, s := range left {
			if near(from, to, s.from, s.to) {
				together = append(together, s)
				from, to = min(from, s.from), max(to, s.to)
			} else {
				others = append(others, s)
			}
		}
		left = others
		whole := []*Incident{f.ended(together)}
		if whole[0] == nil {
			whole = f.unresponsiveNodes(together)
		}
		if len(whole) == 0 {
			whole = append(whole, f.cut(together))
		}
		for _, t := range whole {
			t.From, t.To, t.Proof = from, to, first.line
			t.Ongoing = slices.ContainsFunc(together, func(s *condition) bool { return !s.over }) && to >= f.last-slack
			t.weight = t.length() + certainWeight/2
		}
		all = append(all, whole...)
	}
	return all
}

const (
	// maxRaftSilence is within what time raft writes that others do not answer, if the process runs, and
	// settled is when its silence proves that it does not.
	maxRaftSilence = int64(1500 * time.Millisecond)
	settled        = 2 * maxRaftSilence
	// silenceReportDelay is how long after the beginning of a silence the logs tell who misses whom.
	silenceReportDelay = int64(5 * time.Second)
)

// unresponsiveNodes are the nodes that others miss and that miss nobody: their processes do not run, or their logs
// are not here.
func (f *Finder) unresponsiveNodes(silences []*condition) (all []*Incident) {
	for _, s := range silences {
		if slices.ContainsFunc(silences, func(x *condition) bool { return x.node == s.about }) ||
			slices.ContainsFunc(all, func(t *Incident) bool { return t.Nodes[0] == s.about }) {
			continue
		}
		t := &Incident{Kind: Gone, Nodes: []string{s.about}}
		lives := f.lives[s.about]
		switch {
		case len(lives) == 0:
			t.Text = fmt.Sprintf("%s did not answer: it hung, or was cut off; its log is not here", s.about)
		case lives[len(lives)-1].Last > s.from+maxRaftSilence && f.last < s.from+silenceReportDelay:
			t.Text = fmt.Sprintf("%s did not answer %s: it hung, or was cut off; the logs end too early to tell", s.about, s.node)
		case lives[len(lives)-1].Last > s.from+maxRaftSilence:
			continue // it runs, and would say so
		case f.last < s.from+settled:
			t.Text = fmt.Sprintf("%s did not answer any more: it hung, or was cut off; its log ends", s.about)
		default:
			t.Kind, t.Text = Hung, fmt.Sprintf("%s hung, or its machine did: it answered nobody, and its log ends", s.about)
		}
		all = append(all, t)
	}
	return all
}

// ended says who died if others found no process of theirs: the logs begin later, or are not there.
func (f *Finder) ended(silences []*condition) *Incident {
	var nodes []string
	for _, s := range silences {
		if strings.Contains(s.attrs["error"], refused) && !slices.Contains(nodes, s.about) {
			nodes = append(nodes, s.about)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	slices.Sort(nodes)
	t := &Incident{Kind: Died, Nodes: nodes, Text: humanize.List(nodes) + " died: no process listened there any more"}
	if 2*len(nodes) >= len(f.lives) && len(nodes) > 1 {
		t.Kind = NoQuorum
		t.Text = fmt.Sprintf("%d of %d nodes were away at the same time, so groups had no majority: %s had died", len(nodes), len(f.lives),
			humanize.List(nodes))
	}
	return t
}

// cut says what is cut if these nodes do not hear each other.
func (f *Finder) cut(silences []*condition) *Incident {
	partners := make(map[string][]string)
	note := func(a, b string) {
		if !slices.Contains(partners[a], b) {
			partners[a] = append(partners[a], b)
		}
	}
	pairs := make(map[[2]string]bool)
	for _, s := range silences {
		note(s.node, s.about)
		note(s.about, s.node)
		pairs[[2]string{min(s.node, s.about), max(s.node, s.about)}] = true
	}
	nodes := slices.Collect(maps.Keys(partners))
	slices.SortFunc(nodes, func(a, b string) int { return cmp.Or(len(partners[b])-len(partners[a]), strings.Compare(a, b)) })
	worst := nodes[0]
	others := slices.Sorted(slices.Values(partners[worst]))
	switch {
	case len(pairs) == 1 && len(f.lives) > 2:
		return &Incident{Kind: Link, Nodes: nodes,
			Text: fmt.Sprintf("the link between %s is cut: they run and do not hear each other", humanize.List(nodes))}
	case len(pairs) == len(others):
		return &Incident{Kind: CutOff, Nodes: []string{worst},
			Text: fmt.Sprintf("%s was cut off from %s: it ran, and they did not hear each other", worst, humanize.List(others))}
	}
	slices.Sort(nodes)
	side := slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return slices.Contains(others, n) })
	split := true
	for pair := range pairs {
		split = split && slices.Contains(side, pair[0]) != slices.Contains(side, pair[1])
	}
	if split && len(pairs) == len(side)*len(others) {
		return &Incident{Kind: CutOff, Nodes: nodes,
			Text: fmt.Sprintf("the network was split: %s on one side, %s on the other", humanize.List(side), humanize.List(others))}
	}
	return &Incident{Kind: CutOff, Nodes: nodes, Text: fmt.Sprintf("the network between %s was cut", humanize.List(nodes))}
}
