package scenario

import (
	"slices"
	"time"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/sim/trial"
)

// beginSimulated records a fault that the Simulator is about to inject, for spans. Its lines count once the Simulator passes them to
// resolved. The caller calls end when it is undone.
func (r *Runner) beginSimulated(f *trial.Fault) (resolved func(...faultinject.Fault), end func()) {
	var spans []*check.FaultSpan
	resolved = func(faults ...faultinject.Fault) {
		for _, one := range faults {
			if one.OfClock() { // the errors of different clocks may add up, too
				one.Nodes = nil
			}
			span := &check.FaultSpan{Fault: one, From: r.now(), To: check.Active}
			r.faults.locked(func() { spans, r.faults.simulated = append(spans, span), append(r.faults.simulated, span) })
		}
	}
	switch { // a sequence may affect any node
	case len(f.Lines) > 0:
	case f.KeepsTime():
		resolved(faultinject.Fault{Kind: faultinject.Restart})
	default:
		resolved(faultinject.Fault{Kind: faultinject.Delay})
	}
	return resolved, func() {
		r.faults.locked(func() {
			for _, s := range spans {
				s.To = max(r.now(), s.From+f.Longest()) // the effects of a sequence may outlast it
			}
		})
	}
}

// spans is check.Config.OtherFaults for a workload that began at a time.
func (t *faultTable) spans(began time.Duration) (spans []check.FaultSpan) {
	t.mu.Lock()
	defer t.mu.Unlock()
	add := func(f faultinject.Fault, from, to time.Duration) {
		spans = append(spans, check.FaultSpan{Fault: f, From: from - began, To: to - began})
	}
	for _, s := range t.simulated {
		add(s.Fault, s.From, s.To)
	}
	for i, a := range slices.Concat(t.past, t.active) {
		if a.kind == "" { // a move, or one of simulated
			continue
		}
		f, _ := faultinject.Parse(a.line) // an unknown kind counts as a delay
		if i < len(t.past) {
			add(f, a.began, a.ended)
		} else {
			add(f, a.began, check.Active)
		}
	}
	return spans
}
