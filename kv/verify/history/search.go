package history

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// An optional write takes effect at any time after its call, or never: its outcome is unknown, or it is a deadline (see
// keyFacts.due). Each could double Porcupine's search. The model therefore refuses most of their orders, under this invariant:
// if a history has a linearization, then it has one that the model accepts.
//
//  1. Equal optional writes take effect in the order of their calls. Values that no reply shows count as equal.
//  2. An optional write waits if it changes nothing, or if the next operation overwrites it or is a read that does not need it.
//  3. No write takes effect where that contradicts a reply (facts.go).
//
// The writes that are left follow a last operation, the end, and have no effect there.

// statesPerOperation is the memory that a search gets for each operation, so that length alone leaves no history undecided.
const statesPerOperation = 4

// input is an operation as the model gets it.
type input struct {
	*Operation  // as recorded; nil for the end
	effect      Operation
	optional    bool
	class, turn int // of an optional write: equal ones share a class, and turn counts the earlier ones
}

// searchState is the state after some operations. It is never changed.
type searchState struct {
	now     contents
	written int // bytes of the values that it does not share with the previous state

	// States that differ only here are equal: rule 2 skips a step only if the search also tries it before the optional writes.
	chained bool     // the order ends with optional writes
	without contents // before these

	// The other fields follow from the set of operations, which Porcupine compares itself.
	ended  bool
	latest int64   // the latest call
	used   []int32 // optional writes, by class
}

// search is one search for a linearization.
type search struct {
	ops      []Operation // in the order of their calls
	start    contents
	facts    facts
	inputs   []porcupine.Operation
	classes  int
	free     int64 // bytes; negative once the search has run out of memory
	farthest int64 // the latest call in any order so far
}

func newSearch(ops []Operation, start contents) *search {
	ops = slices.DeleteFunc(slices.Clone(ops), func(o Operation) bool { return o.Unknown && !o.Writes() })
	slices.SortStableFunc(ops, func(a, b Operation) int { return cmp.Compare(a.Call, b.Call) })
	s := &search{ops: ops, farthest: -Never, start: start, facts: gatherFacts(ops, start, Never)}
	previous, lastClient := make(map[string]*input), 0
	for i := range ops {
		o := &ops[i]
		in := &input{Operation: o, effect: *o, optional: o.Unknown || s.facts.isDeadline(o)}
		if in.optional {
			in.effect.Forget()
			in.effect.Steps = s.facts.anonymize(o.Steps)
			name := fmt.Sprintf("%#v", in.effect.Steps)
			in.class = len(previous)
			if p := previous[name]; p != nil {
				in.class, in.turn = p.class, p.turn+1
			}
			previous[name] = in
		}
		lastClient = max(lastClient, o.Client)
		s.inputs = append(s.inputs, porcupine.Operation{ClientId: o.Client, Input: in, Call: o.Call, Return: in.effect.Return})
	}
	s.classes = len(previous)
	if s.classes > 0 {
		s.inputs = append(s.inputs, porcupine.Operation{ClientId: lastClient + 1, Input: new(input), Call: Never - 1, Return: Never})
	}
	return s
}

// sizeOf estimates the bytes that Porcupine keeps for a state. They include one bit for each operation.
func (s *search) sizeOf(state *searchState) int64 {
	const overhead = 512
	size := overhead + len(s.inputs)/8 + state.written
	if state.chained {
		size += 4 * s.classes
	}
	return int64(size)
}

// apply is Operation.step with deadlines.
func (s *search) apply(in *input, c contents) (bool, contents) {
	if s.facts.overdue(c, in.Call) {
		return false, c
	}
	return in.effect.step(c)
}

// step returns the state after an operation, or nil if the operation cannot or need not come next.
func (s *search) step(from *searchState, in *input) *searchState {
	switch {
	case in.Operation == nil, from.ended && in.optional:
		return &searchState{ended: true}
	case from.ended, in.optional && int(from.used[in.class]) != in.turn:
		return nil
	}
	ok, now := s.apply(in, from.now)
	latest := max(from.latest, in.Call)
	if !ok || in.optional && maps.Equal(now, from.now) || s.facts.exclude(&in.effect, from.now, now, latest) {
		return nil
	}
	without := from.now
	if from.chained {
		without = from.without
		ok, other := s.apply(in, without)
		if ok && (maps.Equal(other, now) || maps.Equal(other, without) && maps.Equal(now, from.now)) {
			return nil
		}
	}
	s.farthest = max(s.farthest, latest)
	next := &searchState{now: now, latest: latest, used: from.used}
	for key, value := range now {
		if value != from.now[key] {
			next.written += len(value)
		}
	}
	if in.optional {
		next.chained, next.without, next.used = true, without, slices.Clone(from.used)
		next.used[in.class]++
	}
	return next
}

// model has no limits of time and memory.
func (s *search) model() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return &searchState{now: s.start, latest: -Never, used: make([]int32, s.classes)} },
		Step: func(state, in, _ any) (bool, any) {
			next := s.step(state.(*searchState), in.(*input))
			return next != nil, next
		},
		Equal:         func(a, b any) bool { return maps.Equal(a.(*searchState).now, b.(*searchState).now) },
		Hash:          func(state any) uint64 { return state.(*searchState).now.hash() },
		DescribeState: func(state any) string { return state.(*searchState).now.String() },
		DescribeOperation: func(in, _ any) string {
			if o := in.(*input).Operation; o != nil {
				return o.String()
			}
			return "the end of the history"
		},
	}
}

// boundedModel refuses every step once ctx has ended or the memory is used up. Porcupine then returns soon, and unlike after its
// own timeout it leaves no goroutine behind.
func (s *search) boundedModel(ctx context.Context, bytes int64) porcupine.Model {
	s.free = bytes + statesPerOperation*int64(len(s.ops))*s.sizeOf(new(searchState))
	m := s.model()
	step, equal := m.Step, m.Equal
	m.Step = func(state, in, out any) (bool, any) {
		if s.free < 0 || ctx.Err() != nil {
			return false, state
		}
		ok, next := step(state, in, out)
		if ok {
			s.free -= s.sizeOf(next.(*searchState))
		}
		return ok, next
	}
	m.Equal = func(a, b any) bool {
		known := equal(a, b)
		if known { // so Porcupine drops the state of the last step
			s.free += s.sizeOf(a.(*searchState))
		}
		return known
	}
	return m
}

func (s *search) run(ctx context.Context, bytes int64) Result {
	switch {
	case porcupine.CheckOperations(s.boundedModel(ctx, bytes), s.inputs):
		return Correct
	case s.free < 0 || ctx.Err() != nil:
		return Undecided
	}
	return Violated
}

// Draw writes Porcupine's picture of some operations, usually Verdict.Smallest, to an HTML file.
func Draw(ctx context.Context, path string, ops []Operation, before map[string]string, patience time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	s := newSearch(ops, before)
	last := int64(-Never)
	for i := range ops {
		if !ops[i].Unknown {
			last = max(last, ops[i].Return)
		}
	}
	s.facts = gatherFacts(s.ops, before, last) // the last reply is the wrong one, and the orders shall get as far as that
	_, info := porcupine.CheckOperationsVerbose(s.boundedModel(ctx, shortSearchBytes), s.inputs, 0)
	return porcupine.VisualizePath(s.model(), info, path)
}
