package history

import (
	"slices"
	"strconv"
	"strings"
)

// Witness returns two or three operations that prove a violation, in order of time, or nil if it has no such simple proof.
// smallest is Verdict.Smallest. The last operation of the result saw a state that cannot follow the earlier ones.
func Witness(smallest []Operation) []Operation {
	var wrong *Operation
	for i := range smallest {
		if o := &smallest[i]; !o.Unknown && (wrong == nil || o.Return > wrong.Return) {
			wrong = o
		}
	}
	if wrong == nil {
		return nil
	}
	for i := range wrong.Steps {
		s := &wrong.Steps[i]
		if slices.ContainsFunc(wrong.Steps[:i], func(earlier Step) bool { return earlier.Key == s.Key }) {
			continue
		}
		var uses []use
		for j := range smallest {
			for k := range smallest[j].Steps {
				if other := &smallest[j].Steps[k]; other.Key == s.Key && &smallest[j] != wrong {
					uses = append(uses, use{&smallest[j], other})
				}
			}
		}
		slices.SortStableFunc(uses, func(a, b use) int { return int(min(max(a.op.Return-b.op.Return, -1), 1)) })
		if proof := witnessOn(use{wrong, s}, uses); proof != nil {
			return append(proof, *wrong)
		}
	}
	return nil
}

// use is one step on a key, with its operation.
type use struct {
	op *Operation
	*Step
}

// witnessOn returns the operations that contradict a step. uses are the others on its key, in order of their returns.
func witnessOn(wrong use, uses []use) []Operation {
	only := func(kinds ...Kind) bool {
		return slices.Contains(kinds, wrong.Kind) && !slices.ContainsFunc(uses, func(u use) bool { return !slices.Contains(kinds, u.Kind) })
	}
	// first finds the earliest use that began after a time, and returned before the wrong one began.
	first := func(after int64, fits func(use) bool) []Operation {
		for _, u := range uses {
			if !u.op.Unknown && u.op.Call > after && u.op.Return < wrong.op.Call && fits(u) {
				return []Operation{*u.op}
			}
		}
		return nil
	}
	const ever = -Never
	switch {
	case only(Get, Incr): // a counter never falls
		before := wrong.count()
		if wrong.Kind == Incr {
			before--
		}
		if higher := first(ever, func(u use) bool { return u.count() > before }); higher != nil {
			return higher
		}
		return repeatedOrSkipped(wrong, before, uses)
	case wrong.Kind == Append && wrong.collection() != InSet && only(Get, Append): // nor does a length
		return first(ever, func(u use) bool { return u.Kind == Append && u.Number >= wrong.Number })
	case wrong.Kind != Get:
		return nil
	case only(Get, Append): // nothing that was appended goes away
		return first(ever, func(u use) bool { return !strings.Contains(wrong.Got, u.Value) || len(u.Got) > len(wrong.Got) })
	case !only(Get, Set, Swap, Delete, Expire):
		return nil
	}
	// A value that is written once cannot come back after another has replaced it.
	differs := func(u use) bool {
		value, present, known := u.after()
		return known && (present != wrong.Found || value != wrong.Got)
	}
	writers := slices.DeleteFunc(slices.Clone(uses), func(u use) bool {
		if wrong.Found {
			return u.Kind != Set && u.Kind != Swap || u.Value != wrong.Got
		}
		return u.Kind != Delete && u.Kind != Expire
	})
	switch {
	case !wrong.Found && len(writers) == 0:
		return first(ever, differs)
	case wrong.Found && len(writers) == 1 && !writers[0].op.Unknown:
		if newer := first(writers[0].op.Return, differs); newer != nil {
			return []Operation{*writers[0].op, newer[0]}
		}
	}
	return nil
}

// repeatedOrSkipped returns the increment that returned the same number as the wrong one. Otherwise it returns the operation
// with the next lower number, if the unknown increments cannot fill the gap up to before, the value that the wrong step met.
func repeatedOrSkipped(wrong use, before int64, uses []use) []Operation {
	var lower use
	var unknown int64
	for _, u := range uses {
		switch {
		case u.op.Unknown:
			if u.Kind == Incr {
				unknown++
			}
		case u.Kind == Incr && wrong.Kind == Incr && u.Number == wrong.Number:
			return []Operation{*u.op}
		case u.count() <= before && (lower.op == nil || u.count() > lower.count()):
			lower = u
		}
	}
	if lower.op == nil || lower.count()+unknown >= before {
		return nil
	}
	return []Operation{*lower.op}
}

// count returns a counter's value after a step.
func (s *Step) count() int64 {
	if s.Kind == Incr {
		return s.Number
	}
	n, _ := strconv.ParseInt(s.Got, 10, 64) // a missing counter is 0
	return n
}

// after returns a register's state after a step, if the step alone shows it.
func (s *Step) after() (value string, present, known bool) {
	switch {
	case s.Kind == Get:
		return s.Got, s.Found, true
	case s.Kind == Set, s.Kind == Swap && s.Found:
		return s.Value, true, true
	}
	return "", false, s.Kind == Delete
}
