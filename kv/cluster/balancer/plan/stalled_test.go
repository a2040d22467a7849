package plan

import (
	"slices"
	"testing"
	"time"
)

// A learner whose disk has filled up is given up for another node, and the group does not return to it.
func TestLearnerOnFullDiskIsGivenUp(t *testing.T) {
	s := rested(t, 5, Options{Groups: 1}, nil)
	g := &s.m.Groups[1]
	var spare []string
	for _, n := range s.m.Nodes {
		if g.On(n.ID) == nil {
			spare = append(spare, n.ID)
		}
	}
	g.Replicas = slices.Delete(g.Replicas, 0, 1)
	s.leaders[g.ID] = g.Replicas[0].Node
	s.place(g, spare[0])
	s.nodes[spare[0]] = Node{DiskFull: true}
	actions := Plan(s.input())
	if len(actions) != 1 || actions[0].Kind != RemoveReplica || actions[0].Node != spare[0] {
		t.Fatalf("the plan is %v", actions)
	}
	s.do(actions[0])
	s.nodes[spare[0]] = Node{}
	for _, n := range s.m.Nodes {
		in := s.input()
		in.Recent.Stalled = map[Placement]time.Time{{g.ID, n.ID}: s.now}
		if actions = Plan(in); len(actions) != 1 || actions[0].Kind != AddReplica || actions[0].Node == n.ID {
			t.Errorf("after a stall on %s the plan is %v", n.ID, actions)
		}
	}
}

func TestNoGroupOnFullDisk(t *testing.T) {
	for nodes, groups := range map[int]int{3: 0, 4: 1} {
		s := rested(t, nodes, Options{Groups: 2}, nil)
		s.opt.Groups++
		for _, full := range s.m.Nodes {
			s.nodes[full.ID] = Node{DiskFull: true}
			actions := Plan(s.input())
			if count(actions, AddGroup) != groups || slices.ContainsFunc(actions, func(a Action) bool { return slices.Contains(a.Nodes, full.ID) }) {
				t.Errorf("%d nodes, %s is full: %v", nodes, full.ID, actions)
			}
			s.nodes[full.ID] = Node{}
		}
	}
}
