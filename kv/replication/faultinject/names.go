package faultinject

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/wire"
)

// Wherever a line takes nodes, these names may stand for them, unless a node has that name:
//
//	leader, follower, voters   of group 1, or of another as in "leader(2)" and "leader 2"
//	others(NODE,...)           all other nodes
//	LEADER, NODE               the choice of a random schedule; elsewhere leader and follower
//	OTHERS                     others(LEADER)

// Names resolves the names in a line. The zero value only checks the syntax, and invents a node for each name.
type Names struct {
	Nodes []string
	// InRole returns the nodes that are "leader", "follower" or "voters" of a group.
	InRole func(role string, group uint32) ([]string, error)
	// Chosen has the nodes that a random schedule has chosen for LEADER and NODE.
	Chosen map[string]string
}

// errVacant means that no node has a role at the moment, as during an election.
var errVacant = errors.New("an election may be in progress, or nodes are unreachable; try again, or specify a node id")

// NamesOf resolves names by a cluster's status.
func NamesOf(status *wire.Status) (n Names) {
	for _, node := range status.Nodes {
		n.Nodes = append(n.Nodes, node.ID)
	}
	n.InRole = func(role string, group uint32) (nodes []string, _ error) {
		g := status.Group(group)
		if g == nil {
			return nil, fmt.Errorf("group %d does not exist", group)
		}
		led := slices.ContainsFunc(g.Replicas, func(r wire.ReplicaStatus) bool { return r.Node == g.Leader && r.Role == wire.RoleLeader })
		for _, r := range g.Replicas {
			switch {
			case role == voters && r.Role != wire.RoleLearner:
				nodes = append(nodes, r.Node)
			case led && r.Role == role && r.Term == g.Term:
				return []string{r.Node}, nil
			}
		}
		switch {
		case len(nodes) > 0:
			return nodes, nil
		case led:
			return nil, fmt.Errorf("cannot find a follower of group %d: %w", group, errVacant)
		}
		return nil, fmt.Errorf("cannot find the leader of group %d: %w", group, errVacant)
	}
	return n
}

const (
	voters = "voters"

	electionTimeout = 4 * time.Second
	electionPoll    = 50 * time.Millisecond
	// maxNameBytes bounds the recursion in a word.
	maxNameBytes = 1 << 13
)

// AwaitNames calls use with the cluster's current names, and repeats that for a few seconds while it fails for an election.
func AwaitNames(ctx context.Context, status func(context.Context) (wire.Status, error), use func(Names) error) error {
	for deadline := time.Now().Add(electionTimeout); ; timing.Pause(ctx, electionPoll) {
		now, err := status(ctx)
		if err == nil {
			err = use(NamesOf(&now))
		}
		if !errors.Is(err, errVacant) || time.Now().After(deadline) || ctx.Err() != nil {
			return err
		}
	}
}

// ParseNamed is ParseWords for a line that may have names. It asks for the status only if it has.
func ParseNamed(ctx context.Context, words []string, status func(context.Context) (wire.Status, error)) (Fault, error) {
	f, err := Names{}.Parse(words)
	if err != nil || !slices.ContainsFunc(slices.Concat(f.Nodes, f.Sides[0], f.Sides[1]), isPlaceholder) {
		return f, err
	}
	err = AwaitNames(ctx, status, func(n Names) (err error) {
		f, err = n.Parse(words)
		return err
	})
	return f, err
}

// placeholderPrefix begins the nodes that the zero Names invents.
const placeholderPrefix = "the-"

func isPlaceholder(node string) bool { return strings.HasPrefix(node, placeholderPrefix) }

// TakesNumber reports whether a kind's own value may be a bare number, which a name before it could also claim as its group.
func (k Kind) TakesNumber() bool {
	form := formOf(k)
	return form != nil && (form.value == aGroup || form.value == aSize || form.value == aRate)
}

// Parse is ParseWords after replacing the names.
func (n Names) Parse(words []string) (Fault, error) {
	var form *form
	if len(words) > 0 {
		form = formOf(Kind(strings.ToLower(words[0])))
	}
	if form == nil || (&Fault{Kind: form.kind}).OfClients() { // these have patterns, and no nodes
		return ParseWords(words)
	}
	out, rest := []string{words[0]}, strings.Fields(strings.ReplaceAll(strings.Join(words[1:], " "), ", ", ","))
	for ; len(rest) > 0; rest = rest[1:] {
		word := rest[0]
		fixed := slices.Contains(n.Nodes, word) || n.Chosen[word] != "" && form.kind.TakesNumber()
		if len(rest) > 1 && !fixed && NamesGroup(word, rest[1]) {
			word, rest = word+"("+rest[1]+")", rest[1:]
		}
		nodes, err := n.expandList(word)
		if err != nil {
			return Fault{}, err
		}
		if form.value == twoSides || form.value == someMessages {
			nodes = []string{strings.Join(nodes, ",")}
		}
		out = append(out, nodes...)
	}
	return ParseWords(out)
}

// NamesGroup reports whether two words are a role and its group, as in "leader 2".
func NamesGroup(role, group string) bool {
	_, err := parseGroup(group)
	return err == nil && isRole(strings.ToLower(role))
}

// IsRoleName reports whether a word is exactly one role, with or without its group: "leader" or "leader(2)".
func IsRoleName(word string) bool {
	role, group, hasGroup := strings.Cut(word, "(")
	if !hasGroup {
		group = "1"
	}
	return NamesGroup(role, strings.TrimSuffix(group, ")"))
}

func isRole(word string) bool {
	return word == wire.RoleLeader || word == wire.RoleFollower || word == voters
}

// expandList expands the names between the commas outside of parentheses. Other words stay.
func (n Names) expandList(list string) (all []string, _ error) {
	depth, start := 0, 0
	for i, c := range list + "," {
		switch {
		case c == '(':
			depth++
		case c == ')':
			depth--
		case c == ',' && depth == 0 && len(list) <= maxNameBytes:
			nodes, err := n.expand(list[start:i])
			if err != nil {
				return nil, err
			}
			all, start = append(all, nodes...), i+1
		}
	}
	if start <= len(list) {
		return nil, fmt.Errorf("invalid node name %.60q", list)
	}
	return all, nil
}

func (n Names) expand(word string) ([]string, error) {
	name, argument, call := strings.Cut(word, "(")
	name, argument = strings.ToLower(name), strings.TrimSuffix(argument, ")")
	switch {
	case n.Chosen[word] != "":
		return []string{n.Chosen[word]}, nil
	case slices.Contains(n.Nodes, word):
	case word == "NODE":
		return n.expand(wire.RoleFollower)
	case word == "OTHERS":
		return n.others("LEADER")
	case name == "others" && call:
		return n.others(argument)
	case isRole(name):
		group, err := parseGroup(cmp.Or(argument, "1"))
		if err != nil {
			return nil, err
		}
		if n.InRole == nil {
			return []string{fmt.Sprintf("%s%s-of-%d", placeholderPrefix, name, *group)}, nil
		}
		return n.InRole(name, *group)
	}
	return []string{word}, nil
}

func (n Names) others(list string) ([]string, error) {
	except, err := n.expandList(list)
	if err != nil || n.InRole == nil {
		return []string{placeholderPrefix + "others"}, err
	}
	rest := slices.DeleteFunc(slices.Clone(n.Nodes), func(node string) bool { return slices.Contains(except, node) })
	if len(rest) == 0 { // to many faults, no node means all
		return nil, fmt.Errorf("empty node selection: excluding %s leaves no nodes", list)
	}
	return rest, checkNodes(except, n.Nodes)
}

// Heals reports whether the argument of "heal" selects a fault: it is empty, the fault's id, or the first words of its line.
func Heals(selector, id, line string) bool {
	if selector == "" || selector == id {
		return true
	}
	return strings.HasPrefix(strings.ToLower(line)+" ", strings.ToLower(selector)+" ")
}
