package summary

import (
	"strings"
	"testing"
)

func TestSentenceCountsLostJobs(t *testing.T) {
	s := &Scene{Nodes: []Node{{ID: "n1"}}, Groups: []Group{{ID: 1, Leader: "n1"}}, Traffic: Traffic{On: true, Jobs: 1234}}
	if say := healthyHeadline(s); strings.Contains(say.Detail, "jobs") {
		t.Errorf("all is well: %+v", say)
	}
	s.Nodes[0].State, s.Traffic.LostJobs = Dead, 2
	if say := Summarize(s); !strings.HasSuffix(say.Detail, "The test clients' queue lost 2 of 1,236 jobs.") {
		t.Errorf("a node is dead: %+v", say)
	}
}

func TestUnsafeClusterIsNotCalledWell(t *testing.T) {
	s := &Scene{AtMS: began, Nodes: []Node{{ID: "n1", State: Up, Unsafe: "stale-reads"}}, Groups: []Group{{ID: 1, Leader: "n1"}}}
	if say := Summarize(s); !strings.HasPrefix(say.Text, "UNSAFE") {
		t.Errorf("headline: %+v", say)
	}
}

func TestFaultIsNotCalledUnnoticedWhileRequestsFail(t *testing.T) {
	s := &Scene{
		AtMS: 10_000, Nodes: []Node{{ID: "n1", State: CutOff}, {ID: "n2", State: Up}}, Groups: []Group{{ID: 1, Leader: "n2"}},
		Faults: []FaultRecord{{Spec: "delay n1 100ms", Text: "messages delayed by 100ms"}},
	}
	if say := Summarize(s); !strings.Contains(say.Detail, "Requests to n1 fail") || strings.Contains(say.Detail, "do not notice") {
		t.Errorf("headline: %+v", say)
	}
}
