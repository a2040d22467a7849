package txn

import "testing"

func TestFirstResponseFixesTheClockOfAGroup(t *testing.T) {
	s := groupSet{clocks: make(map[uint32]groupClock)}
	s.noteClock(1, &readResponse{Clock: 1000, Quiet: 1010, Now: 1020})
	s.noteClock(1, &readResponse{Clock: 2000, Quiet: 2010, Now: 2020})
	if got := s.clocks[1]; got != (groupClock{state: 1000, keys: 1010, now: 1020}) {
		t.Errorf("the clock is %+v", got)
	}
}

func TestClocksOfACommandOnSeveralGroups(t *testing.T) {
	p := newBareGroup().workspace()
	defer p.Close()
	p.openStore(0, true)
	p.groups = &groupSet{clocks: map[uint32]groupClock{1: {keys: 1010, now: 1020}, 2: {keys: 2010, now: 2020}}}
	p.byKey["behind"], p.byKey["ahead"] = &readEntry{group: 1}, &readEntry{group: 2}
	for _, keys := range []string{"behind ahead", "ahead behind"} {
		p.beginCommand(words(keys))
		if clock := p.ctx.Store.Clock(); clock != 1010 || p.ctx.Now != 2020 {
			t.Errorf("%s: keys expire by %d, and times to live count from %d", keys, clock, p.ctx.Now)
		}
		p.endCommand()
		if clock := p.ctx.Store.Clock(); clock != 0 {
			t.Errorf("%s: the clock is %d after the command", keys, clock)
		}
	}
}
