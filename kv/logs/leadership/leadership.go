// Package leadership computes when a leader led, and when its group had none. logfilter takes the evidence from log lines, and
// `raftkv status` and the page from the nodes' reports.
//
// Invariants:
//   - A leadership ends at its last contact with a majority, because the leader serves no later request. A leader that hands over,
//     crashes or freezes with a majority behind it may count until that moment.
//   - Each kind of evidence gives a Moment for that end, without regard to the others. The end is their intersection.
//
// All times of one computation are of one clock, and have one unit.
package leadership

import (
	"math"
	"slices"
)

// Moment is a time of which only bounds are known. Both are inclusive.
type Moment struct{ NotBefore, NotAfter int64 }

// The bounds of a Moment that no evidence limits.
const (
	Earliest = math.MinInt64
	Never    = math.MaxInt64
)

// At is an exact time.
func At(t int64) Moment { return Moment{t, t} }

// Before is any time up to t.
func Before(t int64) Moment { return Moment{Earliest, t} }

// After is any time from t on.
func After(t int64) Moment { return Moment{t, Never} }

// Intersect returns the times that both allow. If there are none, the upper bound wins: a process may run on after its leadership.
func (m Moment) Intersect(other Moment) Moment {
	latest := min(m.NotAfter, other.NotAfter)
	return Moment{min(max(m.NotBefore, other.NotBefore), latest), latest}
}

// Period is a time whose beginning may be uncertain.
type Period struct {
	Begin Moment
	To    int64
}

// From returns the earliest beginning that the evidence names.
func (p Period) From() int64 {
	if p.Begin.NotBefore == Earliest {
		return p.Begin.NotAfter
	}
	return p.Begin.NotBefore
}

// Certain reports whether a part of the period is proven.
func (p Period) Certain() bool { return p.Begin.NotAfter < p.To }

// Reported is the leader's own record of its end. The contact before a handover may be a whole interval of heartbeats old, although the
// leader served until it handed over.
func Reported(contact, steppedDown int64, handover bool) Moment {
	if handover {
		return At(steppedDown)
	}
	return At(contact)
}

// Unheard is the evidence of followers. None of them heard the leader after its time in heard, and any `enough` of them include a member of
// each majority. It gives no lower bound, because a message may arrive long after it was sent.
func Unheard(heard []int64, enough int) Moment {
	if enough < 1 || len(heard) < enough {
		return Before(Never)
	}
	return Before(slices.Sorted(slices.Values(heard))[enough-1])
}

// Term is what is known of one leadership.
type Term struct {
	Elected, Contact int64 // the last contact with a majority is 0 unless the leader has reported it
	// Evidence bounds its end. The next election is one piece of it.
	Evidence []Moment
	// Stalls are the times in which the leader's process did not run, oldest first. They may lie outside the term.
	Stalls []Period
}

// Resolve returns the end of the leadership, whose NotAfter is Never if it may last, and the stalls after which the leader led on.
// A stall has ended the leadership if no contact follows it, or if it is over less than slack before the end.
func (t Term) Resolve(slack int64) (end Moment, interruptions []Period) {
	end = Before(Never)
	for _, m := range t.Evidence {
		end = end.Intersect(m)
	}
	for _, s := range t.Stalls {
		switch {
		case s.From() < t.Elected || s.From() >= end.NotAfter:
		case s.To < end.NotAfter-slack && (t.Contact == 0 || t.Contact > s.Begin.NotAfter):
			interruptions = append(interruptions, s)
		case end.NotBefore > s.Begin.NotAfter: // that bound is from the moment in which the process woke up
			end = s.Begin
		default:
			end = end.Intersect(s.Begin)
		}
	}
	if end.NotAfter <= t.Elected { // it never had a majority
		end = At(t.Elected)
	}
	return end, interruptions
}
