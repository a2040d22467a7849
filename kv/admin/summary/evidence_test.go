package summary

import (
	"strings"
	"testing"
)

func TestSafetyIsClaimedOnlyWithEvidence(t *testing.T) {
	situations := map[string]func(*Scene){
		"a dead node": func(s *Scene) { s.Nodes[0].State, s.Nodes[0].SinceMS = Dead, 50_000 },
		"a dead node, and an election": func(s *Scene) {
			s.Nodes = append(s.Nodes, Node{ID: "n3", State: Dead, SinceMS: 50_000})
		},
		"an election":   func(*Scene) {},
		"an outage":     func(s *Scene) { s.Nodes[0].PreviousState, s.Nodes[0].SinceMS = Dead, 50_400 },
		"a wrong clock": func(s *Scene) { s.Faults = []FaultRecord{{Spec: "clock n1 +1h", FromMS: 50_000}} },
	}
	doubts := map[string]func(*Scene){
		"":                             func(*Scene) {},
		"no clients":                   func(s *Scene) { s.Traffic = Traffic{} },
		"a late start or wrong answer": func(s *Scene) { s.Traffic.CorrectFromMS = 50_600 },
		"no read after the election":   func(s *Scene) { s.Traffic.ReadBackMS = 50_100 },
		"a lost job":                   func(s *Scene) { s.Traffic.LostJobs = 1 },
		"no leader":                    func(s *Scene) { s.Groups[0].Leader = "" },
		"no key in the group":          func(s *Scene) { s.Traffic.Slots = []uint16{10} },
		"a rule was off": func(s *Scene) {
			s.Faults = append(s.Faults, FaultRecord{Spec: "rule stale-reads n1", ToMS: 50_200})
		},
	}
	for rule := range rules {
		doubts[rule] = func(s *Scene) { s.Nodes[1].Unsafe = rule }
	}
	for situation, arrange := range situations {
		for doubt, weaken := range doubts {
			s := &Scene{
				AtMS: 55_000, FaultTolerance: 1, Traffic: Traffic{On: true, CorrectFromMS: 1000, ReadBackMS: 54_000, Slots: []uint16{9}},
				Nodes: []Node{{ID: "n1", State: Up}, {ID: "n2", State: Up}}, Groups: []Group{{ID: 1, Leader: "n2"}},
				Gaps: []Gap{{Group: 1, FromMS: 50_000, ToMS: 50_500, PreviousLeader: "n1", ClientsAffected: true}},
			}
			s.Gaps[0].SetOutage(500)
			arrange(s)
			weaken(s)
			measureLatency(s, []Owner{{To: 9, Group: 1}})
			say := Summarize(s)
			text := say.Text + " " + say.Detail
			claims := strings.Contains(text, "Nothing was lost") || strings.Contains(text, "still right")
			if claims != (doubt == "") || strings.Count(text, "Nothing was lost") > 1 ||
				rules[doubt] != "" && strings.Contains(text, "tolerate") {
				t.Errorf("%s, with the doubt %q: %s", situation, doubt, text)
			}
		}
	}
}
