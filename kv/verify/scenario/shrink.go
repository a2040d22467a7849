package scenario

import (
	"slices"
	"strings"
	"time"

	"raftkv/kv/verify/check"
	"raftkv/kv/verify/sim/trial"
)

const (
	// timings is how often a candidate runs. Any change shifts the timing of all that follows, so a smaller scenario that
	// can fail may still pass once.
	timings = 2
	// aftermath is how long clients work on after the last fault of a shortened schedule.
	aftermath = 2 * time.Second
)

// Shrink reduces a scenario to the statements, workloads and clients that its failure needs, by delta debugging. It calls
// run at most budget times, and stops at its first error. It calls found with each smaller scenario that fails like the
// given one, right after its run.
func Shrink(s *Scenario, failed *Result, budget int, run func(*Scenario) (*Result, error), found func(*Scenario, *Result)) {
	k := &shrinker{best: s, failed: failed, budget: budget, run: run, found: found}
	k.cut()
	// A run without its last statements is the same up to them, so removing begins at the end.
	k.removeChunks(func() int { return len(k.removable()) }, func(from, to int) []Statement {
		gone := k.removable()[from:to]
		return slices.DeleteFunc(slices.Clone(k.best.Statements), func(st Statement) bool { return slices.Contains(gone, st.Line) })
	})
	k.removeChunks(func() int { return len(k.workload().names) }, func(from, to int) []Statement {
		w := k.workload()
		if w.names = slices.Delete(slices.Clone(w.names), from, to); len(w.names) == 0 {
			return nil
		}
		return k.withWorkload(w)
	})
	for w := k.workload(); w.clients > 1; w = k.workload() {
		if w.clients = (w.clients + 1) / 2; !k.try(k.withWorkload(w)) {
			break
		}
	}
}

type shrinker struct {
	best   *Scenario
	failed *Result
	budget int
	run    func(*Scenario) (*Result, error)
	found  func(*Scenario, *Result)
}

// cut tries a schedule that ends soon after the violation, without the faults that begin later.
func (k *shrinker) cut() {
	at := k.failed.ViolatedAt
	if at <= 0 && len(k.failed.Problems) > 0 {
		for _, op := range k.failed.Problems[0].Part {
			if !op.Unknown {
				at = max(at, time.Duration(op.Return))
			}
		}
	}
	if at <= 0 || !isSchedule(k.best.Statements) {
		return
	}
	statements := slices.DeleteFunc(slices.Clone(k.best.Statements), func(st Statement) bool {
		b, ok := st.action.(*background)
		return ok && b.delay > at
	})
	last, end := &statements[len(statements)-1], at.Round(time.Millisecond)+aftermath
	if length, _ := last.action.(sleep); end < time.Duration(length) {
		last.Text, last.action = "sleep "+end.String(), sleep(end)
		k.try(statements)
	}
}

// removable lists the lines that a candidate may lack. A schedule keeps its form.
func (k *shrinker) removable() (lines []int) {
	statements := k.best.Statements
	if isSchedule(statements) {
		statements = statements[1 : len(statements)-1]
	}
	for _, st := range statements {
		if f := k.failed.Failure; len(k.failed.Problems) > 0 || st.Text != f.Text {
			lines = append(lines, st.Line)
		}
	}
	return lines
}

// workload returns a copy of the workload statement, which is empty if there is none.
func (k *shrinker) workload() workload {
	for _, st := range k.best.Statements {
		if w, ok := st.action.(*workload); ok {
			return *w
		}
	}
	return workload{}
}

func (k *shrinker) withWorkload(w workload) []Statement {
	statements := slices.Clone(k.best.Statements)
	for i, st := range statements {
		if _, ok := st.action.(*workload); ok {
			statements[i].Text = w.String()
		}
	}
	return statements
}

// removeChunks tries to do without ever smaller parts of a list.
func (k *shrinker) removeChunks(length func() int, without func(from, to int) []Statement) {
	for size := length(); size > 0; size /= 2 {
		for end := length(); end > 0 && k.budget > 0; end -= size {
			k.try(without(max(end-size, 0), end))
		}
	}
}

// try reports whether a candidate fails in the same way. It is then the best.
func (k *shrinker) try(statements []Statement) bool {
	var body strings.Builder
	for _, st := range shorten(statements) {
		body.WriteString(st.Text + "\n")
	}
	setup := k.best.Setup
	for range timings {
		s, err := Parse(k.best.Name, header(k.best.Lesson, setup)+body.String())
		if err != nil || k.budget == 0 { // it may lack the assignment of a variable
			return false
		}
		k.budget--
		r, err := k.run(s)
		if err != nil {
			k.budget = 0
			return false
		}
		if k.failsAlike(r) {
			k.best = s
			k.found(s, r)
			return true
		}
		setup.Timing++
	}
	return false
}

// failsAlike reports whether r fails like the original run. If that run violated a check, r must violate the same one, which
// is then moved to the front of r.Problems. A wrong reply alone proves little, since it may only lack its write.
func (k *shrinker) failsAlike(r *Result) bool {
	if want := k.failed.Problems; len(want) > 0 {
		i := slices.IndexFunc(r.Problems, func(p check.Problem) bool { return p.Check == want[0].Check })
		if i >= 0 {
			r.Problems[0], r.Problems[i] = r.Problems[i], r.Problems[0]
		}
		return i >= 0
	}
	got, want := r.Failure, k.failed.Failure
	return got != nil && got.Error == "" && got.Text == want.Text && got.Actual == want.Actual
}

func isSchedule(statements []Statement) bool {
	if len(statements) < 2 {
		return false
	}
	_, begins := statements[0].action.(*workload)
	_, ends := statements[len(statements)-1].action.(sleep)
	return begins && ends && !slices.ContainsFunc(statements[1:len(statements)-1], func(st Statement) bool {
		b, ok := st.action.(*background)
		return !ok || b.scheduled() == nil
	})
}

// shorten ends a schedule soon after its last fault, which also makes the next runs cheaper.
func shorten(statements []Statement) []Statement {
	if !isSchedule(statements) {
		return statements
	}
	end, last := time.Duration(0), &statements[len(statements)-1]
	for _, st := range statements {
		if b, ok := st.action.(*background); ok {
			f := trial.Fault{For: b.scheduled().length, Sequence: b.scheduled().sequence}
			end = max(end, b.delay+f.Longest())
		}
	}
	if length, _ := last.action.(sleep); end+aftermath < time.Duration(length) {
		last.Text = "sleep " + (end + aftermath).String()
	}
	return statements
}
