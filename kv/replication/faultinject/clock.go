package faultinject

import (
	"math/rand/v2"
	"time"
)

// OfClock reports whether the fault changes a node's clock.
func (f *Fault) OfClock() bool { return f.form().family == clockFault }

// Now is the node's clock, with what is wrong about it.
func (s *Set) Now() time.Time {
	now := s.opts.Now()
	p := s.clock.Load()
	if p == nil {
		return now
	}
	for _, a := range *p {
		now = now.Add(a.offset(time.Now()))
	}
	return now
}

// offset is how wrong the clock is.
func (a *active) offset(now time.Time) time.Duration {
	f := &a.fault
	switch f.Kind {
	case Clock:
		return f.Time
	case ClockJumps:
		chance := rand.New(rand.NewPCG(f.Seed, uint64(a.periods(now))))
		return time.Duration(chance.Int64N(2*int64(f.Time)+1)) - f.Time
	}
	return 0
}
