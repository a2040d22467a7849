package plan

import (
	"fmt"
	"math"
	"slices"

	"raftkv/shard"
)

// Beginning is what a new cluster begins with.
type Beginning struct {
	Groups int // 0: as many as nodes
	Nodes  int // how many nodes there must be
	// KeepOff leaves the balancer off; see BalancerWasOn.
	KeepOff bool
}

// groups returns how many groups to begin with.
func (b Beginning) groups() int {
	if b.Groups > 0 {
		return b.Groups
	}
	return max(b.Nodes, 1)
}

// Begin returns the next action by which a new cluster comes to have groups and each of them its
// slots, and by which the founding of any group ends; nil if there is none. Leaders tells which node
// leads a group. Nodes that are gone have been silent for so long that their replicas are replaced.
func Begin(m *shard.Map, leaders map[uint32]string, gone []string, want Beginning) *Action {
	if len(m.DataGroups()) == 0 && len(Active(m, nil)) > 0 && !m.Balance && !want.KeepOff {
		return &Action{Kind: Balance, Reason: "a new cluster"}
	}
	if a := settle(m, leaders, gone); a != nil {
		return a
	}
	return begin(m, gone, want)
}

// BalancerWasOn reports whether the balancer is on in m or was in an earlier map, which mapAt returns. A cluster's first map has it
// off, and Begin turns it on once. If it is off after that, an operator has ordered so.
func BalancerWasOn(m *shard.Map, mapAt func(epoch uint64) (*shard.Map, error)) bool {
	if m.Balance || slices.ContainsFunc(m.DataGroups(), func(g shard.Group) bool { return g.Founded }) {
		return true
	}
	for epoch := m.Epoch; epoch > 1; epoch-- {
		if earlier, err := mapAt(epoch - 1); err != nil || earlier.Balance {
			return err == nil
		}
	}
	return false
}

// settle ends the founding of a group. One that is given up may have been founded, unheard; it has
// no slots and its number is not used again, so whoever comes back with it serves nothing and
// closes it.
func settle(m *shard.Map, leaders map[uint32]string, gone []string) *Action {
	begins := slices.Contains(m.Owner[:], shard.Controller) // later ones are the planner's
	for i := range m.Groups {
		g := &m.Groups[i]
		switch lead := leaders[g.ID]; {
		case g.Founded:
		case begins && len(g.Replicas) < whole(m, g, gone):
			// A first group lost a replica before it was founded, as when a node was
			// wiped. It may lack a quorum, and nodes of earlier releases may have begun it
			// with different members. It has had no slots.
			return &Action{Kind: RemoveGroup, Group: g.ID, Reason: fmt.Sprintf("a new cluster: group %d has %d replicas of %d before it is founded, and begins anew", g.ID, len(g.Replicas), whole(m, g, gone))}
		case lead != "":
			return &Action{Kind: FoundGroup, Group: g.ID, Reason: fmt.Sprintf("%s leads it", lead)}
		case begins && without(g, gone) < len(g.Replicas)/2+1 && len(Active(m, gone)) > 0:
			return &Action{Kind: RemoveGroup, Group: g.ID, Reason: fmt.Sprintf("a new cluster: of the %d nodes of group %d only %d live before it is founded, and it begins anew", len(g.Replicas), g.ID, without(g, gone))}
		}
	}
	return nil
}

// Abandon returns the removal of a group that has lost founders before its first election and has no quorum of them left, or nil.
// Raft counts the replicas of the map that added the group; mapAt returns earlier maps.
func Abandon(m *shard.Map, gone []string, mapAt func(epoch uint64) (*shard.Map, error)) *Action {
	for _, g := range m.DataGroups() {
		if g.Founded {
			continue
		}
		g.Replicas = slices.DeleteFunc(slices.Clone(g.Replicas), func(r shard.Replica) bool { return !r.Voter })
		if len(g.Replicas) > 0 {
			first, err := mapAt(shard.CreationEpoch(g.Replicas[0].ID))
			if err != nil || first.Group(g.ID) == nil {
				continue
			}
			if founders := len(first.Group(g.ID).Replicas); len(g.Replicas) == founders || without(&g, gone) > founders/2 {
				continue
			}
		}
		return &Action{Kind: RemoveGroup, Group: g.ID, Reason: "it lost too many replicas before its first election"}
	}
	return nil
}

// whole returns how many replicas a first group has that has lost none. A node that was gone when the
// group was made was left out; but one that has joined since may have been in it, and wiped.
func whole(m *shard.Map, g *shard.Group, gone []string) (count int) {
	made := uint64(math.MaxUint64)
	for _, r := range g.Replicas {
		made = min(made, shard.CreationEpoch(r.ID))
	}
	for _, node := range Active(m, nil) {
		joined := m.Group(shard.Controller).On(node)
		if !slices.Contains(gone, node) || joined != nil && shard.CreationEpoch(joined.ID) > made {
			count++
		}
	}
	return shard.CopiesOn(m.WantedCopies(), count)
}

// without counts a group's replicas that are not on some nodes.
func without(g *shard.Group, nodes []string) (count int) {
	for _, r := range g.Replicas {
		if !slices.Contains(nodes, r.Node) {
			count++
		}
	}
	return count
}

// begin makes the first groups, on nodes that are not gone, and gives each
// of them its part of the slots once it is founded.
func begin(m *shard.Map, gone []string, to Beginning) *Action {
	groups := m.DataGroups()
	nodes := Active(m, nil)
	switch want := to.groups(); {
	case !slices.Contains(m.Owner[:], shard.Controller) || len(nodes) < to.Nodes || len(Active(m, gone)) == 0:
		return nil
	case len(groups) < want:
		live := Active(m, gone)
		on := rotation(live, len(groups), shard.CopiesOn(m.WantedCopies(), len(live)))
		return &Action{Kind: AddGroup, Nodes: on, Reason: fmt.Sprintf("a new cluster, group %d of %d", len(groups)+1, want)}
	}
	part := func(i int) shard.Range {
		return shard.Range{uint16(i * shard.Slots / len(groups)), uint16((i+1)*shard.Slots/len(groups) - 1)}
	}
	free := func(i int) bool { return m.Owner[part(i).From()] == shard.Controller }
	var left []uint16 // nobody's
	for slot, owner := range m.Owner {
		if owner == shard.Controller {
			left = append(left, uint16(slot))
		}
	}
	for i, g := range groups {
		if !g.Founded || slices.Contains(m.Owner[:], g.ID) {
			continue
		}
		// A group that came for one that was given up finds others in its place.
		for j := 0; !free(i) && j < len(groups); j++ {
			if free(j) {
				i = j
			}
		}
		if free(i) {
			return &Action{
				Kind: AssignSlots, Assign: []Assignment{{Group: g.ID, Slots: shard.Common(ranges(left), []shard.Range{part(i)})}},
				Reason: "a new cluster",
			}
		}
	}
	// Somebody has added a group meanwhile, so that the parts are others than those that were given.
	if !slices.ContainsFunc(groups, func(g shard.Group) bool { return !g.Founded }) {
		return &Action{
			Kind: AssignSlots, Assign: []Assignment{{Group: groups[len(groups)-1].ID, Slots: ranges(left)}},
			Reason: "a new cluster",
		}
	}
	return nil
}

// rotation returns up to count nodes, beginning with the first-th: so
// replicas and, first of all, leaders spread.
func rotation(nodes []string, first, count int) []string {
	out := make([]string, 0, count)
	for i := range min(count, len(nodes)) {
		out = append(out, nodes[(first+i)%len(nodes)])
	}
	return out
}

// Active lists the nodes that may be given something, but those that are dead.
func Active(m *shard.Map, dead []string) []string {
	var out []string
	for _, n := range m.Nodes {
		if n.State == shard.Active && !slices.Contains(dead, n.ID) {
			out = append(out, n.ID)
		}
	}
	return out
}

// FirstLeader returns the replica of a group that shall lead it first: each
// node gets its share of groups.
func FirstLeader(m *shard.Map, group uint32) string {
	share := make(map[string]int)
	for _, g := range m.DataGroups() {
		var best *shard.Replica
		for i := range g.Replicas {
			if r := &g.Replicas[i]; r.Voter && (best == nil || share[r.Node] < share[best.Node]) {
				best = r
			}
		}
		if best == nil {
			continue
		}
		if g.ID == group {
			return best.ID
		}
		share[best.Node]++
	}
	return ""
}
