package summary

import (
	"strings"
	"testing"
)

// With more nodes than copies, the groups lack different nodes.
func TestAllNodesThatMustReturnAreNamed(t *testing.T) {
	s := &Scene{Nodes: []Node{{ID: "n1", State: Up}, {ID: "n2", State: Dead}, {ID: "n3", State: Dead}, {ID: "n4", State: Dead}}}
	for i, nodes := range [][3]string{{"n1", "n2", "n3"}, {"n2", "n3", "n4"}, {"n1", "n3", "n4"}, {"n1", "n2", "n4"}} {
		replicas := []Replica{{Node: nodes[0]}, {Node: nodes[1]}, {Node: nodes[2]}}
		s.Groups = append(s.Groups, Group{ID: uint32(i + 1), Slots: 4096, Replicas: replicas})
	}
	say := leaderlessIssues(s)[0].headline
	if !strings.Contains(say.Text, "n2, n3 and n4 are not responding") ||
		say.Detail != "Service resumes when n2 and n3 are back." {
		t.Errorf("%+v", say)
	}
}

func TestWokenLeaderThatLeadsAgain(t *testing.T) {
	s := &Scene{
		AtMS:   9000,
		Nodes:  []Node{{ID: "n1", State: Up, PreviousState: Unresponsive, SinceMS: 8000, Leads: []uint32{1}}},
		Faults: []FaultRecord{{Spec: "pause n1", Node: "n1", FromMS: 1000, ToMS: 8000}},
		Gaps:   []Gap{{Group: 1, PreviousLeader: "n1", FromMS: 1000, ToMS: 1500}},
	}
	if say := recoveryIssues(s)[0].headline; !strings.Contains(say.Text, "stepped down, and has since been given group 1 to lead") {
		t.Errorf("%+v", say)
	}
}
