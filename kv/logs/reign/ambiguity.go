package reign

import (
	"fmt"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/format"
)

// Ambiguity says why the lines support no consistent timeline, and what the user can do. The zero value means that they
// do.
type Ambiguity struct {
	Reason, Advice string
	conflict       int // the index of the first reign that does not fit, or 0
}

// Conflict is a pair of victories that cannot both be true of one group in one run.
type Conflict struct {
	Text   string
	Reigns [2]Reign
}

// GroupFlags are the flags that tell groups apart.
const GroupFlags = "--field group=NAME, or --pattern with {group}"

// NoNode is the node of a reign whose line does not tell it.
const NoNode = "?"

var (
	unknownNode = Ambiguity{
		Reason: "it cannot tell which node a line is of",
		Advice: "Say where the node stands: --field node=NAME, or --pattern with {node} and perhaps {group}, as in '{time} [{node}] {msg}'",
	}
	unknownSource = Ambiguity{
		Reason: "its lines name no node in a way that it knows, and nothing shows that the file is of one node",
		Advice: "If each file is of one node: --one-node. Else say where the node stands: --field node=NAME, or --pattern with {node}, " +
			"as in '{time} {_} id:{node} {msg}'",
	}
	unknownTime = Ambiguity{
		Reason: "lines of several files have no time that it knows",
		Advice: "One file at a time gets a timeline by line number. " +
			"If the lines have a time: --pattern '{time} {msg}' with --time-layout",
	}
)

// addresses are those that hashicorp/raft has logged as its own under one name of a node. A node may move to a new
// address, but only the lines of several nodes go back and forth.
type addresses struct {
	seen  map[string]bool
	last  string
	mixed bool
}

func (r *Reader) noteAddress(key replicaKey, e *event.Event) {
	field := ""
	switch e.Msg {
	case Leads:
		field = "leader"
	case Campaigns:
		field = "node"
	case StepsDown:
		field = "follower"
	}
	if field == "" || format.NativeEvent(e) {
		return
	}
	address, _, ok := strings.Cut(e.Text(field), " [") // Node at 192.0.2.1:8300 [Leader]
	if !ok {
		return
	}
	a := r.addresses[key]
	if a == nil {
		a = &addresses{seen: make(map[string]bool)}
		r.addresses[key] = a
	}
	a.mixed = a.mixed || a.seen[address] && address != a.last
	a.seen[address], a.last = true, address
}

// checkRules looks for reigns that cannot be one timeline: Raft has at most one leader in a term, and terms only grow. Within
// one test that is a finding. Elsewhere the lines may as well be of several groups or runs, which times can tell apart.
func (g *Group) checkRules() {
	for _, x := range g.Reigns {
		if x.doubt.Reason != "" {
			g.Doubt = x.doubt
			return
		}
	}
	const advice = "These are several groups or runs, or clocks differ, or the lines conflict. To tell groups apart: " + GroupFlags
	leaders := make(map[uint64]Reign)
	previous := make(map[string]Reign)
	for i, x := range g.Reigns {
		if x.Term == 0 {
			continue
		}
		of, broken := "", ""
		// Package skew checks the order of hashicorp/raft's lines between nodes. Within one run, votes may arrive after a later election.
		if !g.Claimed || g.OneRun {
			of = x.Node
		}
		if !g.OneRun && (g.Test || g.ByLine) && x.Term < previous[of].Term {
			clear(leaders) // probably another run, whose terms are no conflict with those of the last one
		}
		other, again := leaders[x.Term]
		switch {
		case again && other.Node != x.Node:
			broken = fmt.Sprintf("%s and %s both lead in term %d", other.Node, x.Node, x.Term)
		case again:
			broken = fmt.Sprintf("%s is elected twice in term %d", x.Node, x.Term)
		case x.Term < previous[of].Term:
			other = previous[of]
			broken = fmt.Sprintf("term %d comes after term %d", x.Term, other.Term)
		}
		if broken != "" && !g.Test && !g.ByLine {
			g.Doubt = Ambiguity{broken, advice, i}
			return
		}
		if broken != "" {
			if x.inferred || other.inferred {
				broken += " (with terms from earlier lines)"
			}
			g.Conflicts = append(g.Conflicts, Conflict{"two lines say that " + broken, [2]Reign{other, x}})
		}
		leaders[x.Term], previous[of] = x, x
	}
}
