package txn

import "testing"

func TestStalledGroupGetsOneProbeAtATime(t *testing.T) {
	s := stalls{groups: make(map[uint32]*groupCalls)}
	check := func(when string, wantProbes int, wantCall bool) {
		t.Helper()
		probes := s.beginProbes()
		if _, call := s.begin(1); len(probes) != wantProbes || call != wantCall {
			t.Fatalf("%s: %d probes, and a call is allowed: %v", when, len(probes), call)
		}
	}
	check("at first", 0, true)
	s.giveUp(1)
	check("while the call goes on", 0, false)
	s.end(1, minStallTimeout, false)
	check("after its failure", 1, false)
	check("during the probe", 0, false)
	s.end(1, 0, true)
	check("after an answer", 0, true)
}
