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
