package summary

import (
	"strings"
	"testing"
	"time"
)

func TestLatencyIsByGroupAndExplained(t *testing.T) {
	replicas := []Replica{{Node: "n1"}, {Node: "n2"}, {Node: "n3"}}
	s := Scene{AtMS: 10_000, Groups: []Group{{ID: 1, Leader: "n1", Replicas: replicas}, {ID: 2, Leader: "n2", Replicas: replicas}}}
	s.Nodes = []Node{{ID: "n1", State: Up}, {ID: "n2", State: Up}, {ID: "n3", State: Up}}
	s.Traffic.Latencies = []LatencySample{{Slot: 10, Write: true, Took: 300 * time.Millisecond}, {Slot: 9, Took: time.Millisecond}}
	for ms := 100; ms > 0; ms-- {
		s.Traffic.Latencies = append(s.Traffic.Latencies, LatencySample{Write: true, Took: time.Duration(ms) * time.Millisecond})
	}
	measureLatency(&s, []Owner{{From: 0, To: 9, Group: 1}, {From: 10, To: 19, Group: 2}})
	want := Latency{Reads: Percentiles{1, 1000, 1000}, Writes: Percentiles{100, 50_000, 99_000}}
	if got := s.Groups[0].Latency; got != want {
		t.Errorf("group 1 has %+v", got)
	}
	slow := func(node string, fromMS int64) FaultRecord {
		return FaultRecord{Spec: "slow-fsync " + node + " 100ms", Node: node, FromMS: fromMS}
	}
	for says, faults := range map[string][]FaultRecord{
		"1 slow follower: writes to group 1 take 50 ms": {slow("n3", 0)},
		"n1 and n3 commit it without n2":                {slow("n2", 0)},
		"300 ms":                                        {slow("n2", 0)},
		"the leader n1 must wait":                       {slow("n2", 0), slow("n3", 0)},
		"2 slow followers: measuring":                   {slow("n2", 0), slow("n3", 9000)},
		"n1's disk is slow":                             {slow("n1", 0)},
		"20 ms apart":                                   {{Spec: "delay 20ms"}},
	} {
		s.Faults = faults
		if say := Summarize(&s); !strings.Contains(say.Text+say.Detail, says) {
			t.Errorf("%+v does not say %q", say, says)
		}
	}
}

func TestLatencyIsExplainedInTheFirstTestedGroup(t *testing.T) {
	replicas := []Replica{{Node: "n1"}, {Node: "n2"}, {Node: "n3"}}
	s := Scene{AtMS: 10_000, Groups: []Group{{ID: 1, Leader: "n1", Replicas: replicas}, {ID: 2, Leader: "n2", Replicas: replicas}}}
	s.Nodes = []Node{{ID: "n1", State: Up}, {ID: "n2", State: Up}, {ID: "n3", State: Up}}
	s.Traffic.Slots, s.Traffic.Latencies = []uint16{10}, []LatencySample{{Slot: 10, Write: true, Took: 3 * time.Millisecond}}
	s.Faults = []FaultRecord{{Spec: "slow-fsync n1 100ms", Node: "n1"}}
	measureLatency(&s, []Owner{{From: 0, To: 9, Group: 1}, {From: 10, To: 19, Group: 2}})
	if say := Summarize(&s); !strings.Contains(say.Text, "1 slow follower: writes to group 2 take") {
		t.Errorf("%+v", say)
	}
}
