package reign

import (
	"cmp"
	"fmt"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/format"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/sanitize"
)

// Ambiguity says why the lines support no consistent timeline, and what the user can do. The zero value means that they
// do.
type Ambiguity struct{ Reason, Advice string }

// GroupFlags are the flags that tell groups apart.
const GroupFlags = "--field group=NAME, or --pattern with {group}"

// NoNode is the node of a reign whose line does not tell it.
const NoNode = "?"

var (
	unknownNode = Ambiguity{
		"it cannot tell which node a line is of",
		"Say where the node stands: --field node=NAME, or --pattern with {node} and perhaps {group}, as in '{time} [{node}] {msg}'",
	}
	unknownSource = Ambiguity{
		"its lines name no node in a way that it knows, and nothing shows that the file is of one node",
		"If each file is of one node: --one-node. Else say where the node stands: --field node=NAME, or --pattern with {node}, " +
			"as in '{time} {_} id:{node} {msg}'",
	}
	unknownTime = Ambiguity{
		"lines have no time that it knows",
		"If they have one: --pattern '{time} {msg}' with --time-layout, or --format course. Go's log.Printf adds one",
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
	if field == "" || format.Native(e.Raw) {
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

// findAmbiguity looks for reigns that cannot be one timeline: Raft has at most one leader in a term, and terms only grow.
// exact says that the lines are hashicorp/raft's, whose order between nodes package skew checks.
func findAmbiguity(reigns []Reign, exact bool) Ambiguity {
	for _, x := range reigns {
		if x.doubt.Reason != "" {
			return x.doubt
		}
	}
	const advice = "These are several groups or runs, or clocks differ, or Raft's rules were broken. To tell groups apart: " + GroupFlags
	leaders := make(map[uint64]string)
	highest := make(map[string]uint64) // by node if exact
	for _, x := range reigns {
		if x.Term == 0 {
			continue
		}
		of := ""
		if exact {
			of = x.Node
		}
		switch other, again := leaders[x.Term]; {
		case again && other != x.Node:
			return Ambiguity{fmt.Sprintf("%s and %s both lead in term %d", other, x.Node, x.Term), advice}
		case again:
			return Ambiguity{fmt.Sprintf("%s is elected twice in term %d", x.Node, x.Term), advice}
		case x.Term < highest[of]:
			return Ambiguity{fmt.Sprintf("term %d comes after term %d", x.Term, highest[of]), advice}
		}
		leaders[x.Term], highest[of] = x.Node, x.Term
	}
	return Ambiguity{}
}

// Omitted describes the groups that Groups leaves out, for a view to report. It returns "" if there are none.
func Omitted(all []Group) string {
	var first *Group
	leaders := 0
	for i, g := range all {
		if g.Doubt.Reason != "" {
			leaders += len(g.Reigns)
			first = cmp.Or(first, &all[i])
		}
	}
	if first == nil {
		return ""
	}
	return fmt.Sprintf("%s (%s; see --timeline)", humanize.Count(leaders, "doubtful leader"), sanitize.Line(first.Doubt.Reason))
}
