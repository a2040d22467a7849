package summary

import (
	"testing"

	"raftkv/kv/wire"
)

func TestLocalReadsCountForTheNodeThatAnswers(t *testing.T) {
	for name, c := range map[string]struct {
		hot  wire.HotStatus
		want [2]int
	}{
		"earlier release": {wire.HotStatus{Nodes: []wire.HotNode{{Node: "n1", Ops: 500}, {Node: "n2", Ops: 100}}}, [2]int{1000, 1000}},
		"one address": {wire.HotStatus{Advice: "n1 is hot", Nodes: []wire.HotNode{
			{Node: "n1", Ops: 500, Served: 900, LocalReads: 800}, {Node: "n2", Ops: 500, Served: 100},
		}}, [2]int{1800, 200}},
	} {
		observer, s := new(Observer), Scene{
			Nodes:  []Node{{ID: "n1", State: Up}, {ID: "n2", State: Up}},
			Groups: []Group{{Leader: "n1", Ops: 1000}, {Leader: "n2", Ops: 1000}},
		}
		observer.RecordHeat(0, c.hot)
		observer.attributeLocalReads(&s)
		if loads := s.NodeLoads(); [2]int{loads[0].Ops, loads[1].Ops} != c.want || s.LoadAdvice != c.hot.Advice {
			t.Errorf("%s: %v, %q", name, loads, s.LoadAdvice)
		}
	}
}
