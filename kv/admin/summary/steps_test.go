package summary

import (
	"testing"

	"raftkv/kv/wire"
)

// Who follows gets each step, whether nodes tell of it early or late.
func TestStepsAreToldOnce(t *testing.T) {
	s, n := newSteps(), &node{id: "n1"}
	const begin = 1_000_000
	shown, seen := map[int64]uint32{}, uint64(0)
	for i := range int64(40) {
		now := begin + i*stepMS
		if early := i%3 > 0; early { // it is told before it is shown
			s.add("n1", n, []wire.PastStep{{AtMS: now - stepMS, Reads: 7}})
		}
		s.advance(now)
		for _, step := range s.since(seen) {
			shown[step.AtMS] = step.Reads
		}
		seen = s.version
		if i%3 == 0 {
			s.add("n1", n, []wire.PastStep{{AtMS: now - stepMS, Reads: 7}})
		}
	}
	for at := int64(begin); at < begin+36*stepMS; at += stepMS {
		if shown[at] != 7 {
			t.Errorf("the step %d ms after the begin was shown with %d reads", at-begin, shown[at])
		}
	}
}

func TestNoStepsForTheTimeThatNobodyLooked(t *testing.T) {
	s := newSteps()
	const begin, day = 1_000_000, 24 * 3600 * 1000
	s.advance(begin)
	seen := s.version
	s.advance(begin + day)
	if n := len(s.since(seen)); n != retention/stepMS+1 {
		t.Errorf("after a day a viewer gets %d steps", n)
	}
}
