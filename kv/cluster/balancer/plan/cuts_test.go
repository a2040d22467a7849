package plan

import (
	"maps"
	"slices"
	"testing"

	"raftkv/shard"
)

func TestLeadersAvoidCutLinks(t *testing.T) {
	s := rested(t, 3, Options{}, nil)
	maps.Copy(s.leaders, map[uint32]string{shard.Controller: "n1", 1: "n1", 2: "n2", 3: "n3"})
	s.nodes["n1"], s.nodes["n2"] = Node{Cuts: []string{"n2"}}, Node{Cuts: []string{"n1"}}
	for _, unfit := range []Node{{Sick: true}, {Crashes: 3}} {
		s.nodes["n3"] = unfit
		if got := Plan(s.input()); len(got) > 0 {
			t.Errorf("only %+v reaches all others: %v", unfit, got)
		}
	}
	s.nodes["n3"] = Node{}
	for _, want := range [][]uint32{{shard.Controller}, {1, 2}, nil} {
		var moved []uint32
		for _, a := range Plan(s.input()) {
			if a.Kind != TransferLeader || a.Node != "n3" {
				t.Errorf("unexpected: %v", a)
			}
			moved, s.leaders[a.Group] = append(moved, a.Group), a.Node
		}
		if !slices.Equal(moved, want) {
			t.Errorf("the leaders of %v move, want %v", moved, want)
		}
	}
}

// Every voter has one cut link, but only one voter reaches both others.
func TestLeaderReachesItsReplicas(t *testing.T) {
	s := rested(t, 5, Options{Groups: 1}, nil)
	g := s.m.Group(1)
	spare := slices.DeleteFunc(slices.Clone(s.m.Nodes), func(n shard.Node) bool { return g.On(n.ID) != nil })
	a, b, c := g.Replicas[0].Node, g.Replicas[1].Node, g.Replicas[2].Node
	s.leaders[shard.Controller], s.leaders[1] = spare[0].ID, a
	for node, peer := range map[string]string{a: b, b: a, c: spare[1].ID, spare[1].ID: c} {
		s.nodes[node] = Node{Cuts: []string{peer}}
	}
	if got := Plan(s.input()); len(got) != 1 || got[0].Kind != TransferLeader || got[0].Node != c {
		t.Errorf("the plan is %v, want a transfer to %s", got, c)
	}
}

// The last step of spreading replicas removes the leader's. The new node leads least, but its name may not resolve everywhere yet.
func TestSuccessorIsReachable(t *testing.T) {
	s := rested(t, 3, Options{Groups: 3}, nil)
	maps.Copy(s.leaders, map[uint32]string{1: "n1", 2: "n2", 3: "n3"})
	added, spare := s.join(), s.join()
	unreachable := Node{UnreachableFrom: []string{"n2"}}
	successor := func() string {
		in := s.input()
		g := in.Map.Group(1)
		g.Replicas = append(g.Replicas, shard.Replica{Node: added, ID: added + ".99", Voter: true})
		in.Map.Group(2).On("n3").Node, in.Map.Group(3).On("n2").Node = spare, spare // n1 now has the most replicas
		for _, a := range Plan(in) {
			if a.Kind == TransferLeader && a.Group == 1 {
				return a.Node
			}
		}
		return ""
	}
	if got := successor(); got != added {
		t.Fatalf("with working links the successor is %q, want %s", got, added)
	}
	s.nodes[added] = unreachable
	if got := successor(); got != "n2" && got != "n3" {
		t.Errorf("n2 cannot dial %s, and the successor is %q", added, got)
	}
	s.nodes["n2"], s.nodes["n3"] = Node{UnreachableFrom: []string{"n3"}}, unreachable
	if successor() == "" {
		t.Error("the group keeps its extra replica, because no voter is reachable from all nodes")
	}
}
