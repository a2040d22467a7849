package history

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"
)

// An order of what was seen is one of the whole history: also of wrong ones, in which answers are
// others than they were.
func TestPruningIsSound(t *testing.T) {
	ctx := t.Context()
	quick, slow := 0, 0
	property := func(rt rapid.TB, seed uint64) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		var state contents
		var ops []Operation
		for i := range int64(12) {
			s := Step{Kind: []Kind{Get, Set, Swap, Delete, Incr}[rnd.IntN(5)], Key: "a", Value: fmt.Sprint(i * 100)}
			held, found := state["a"]
			s.Found, s.Got = found, held
			switch s.Kind {
			case Get:
				s.Value = ""
			case Swap:
				s.Old = held
			case Incr:
				var before int64
				fmt.Sscan(held, &before)
				s.Value, s.Number = "", before+1
			}
			o := op(10*i-rnd.Int64N(25), 10*i+1+rnd.Int64N(25), s)
			_, state = o.step(state)
			if o.Writes() && rnd.IntN(3) == 0 {
				o.Forget()
			} else if rnd.IntN(20) == 0 {
				o.Steps[0].Got, o.Steps[0].Number = fmt.Sprint(100*rnd.IntN(12)), 100
			}
			ops = append(ops, o)
		}
		of, _ := check(ctx, pruneUnknown(ops, nil), nil, patience, false)
		whole, _ := check(ctx, ops, nil, patience, false)
		if of == Correct && whole != Correct {
			rt.Fatalf("what was seen is %s, the whole %s", of, whole)
		}
		if whole == Correct {
			slow++
			if of == Correct {
				quick++
			}
		}
	}
	// Outcomes are counted on fixed histories, so that their numbers do not depend on RAPID_SEED.
	for seed := range uint64(100) {
		property(t, seed)
	}
	if quick < slow/5 {
		t.Fatalf("of %d histories that are correct, what was seen tells it of %d", slow, quick)
	}
	rapid.Check(t, func(rt *rapid.T) { property(rt, rapid.Uint64().Draw(rt, "seed")) })
}

// Many writes of which nobody knows what became do not make the search long.
func TestManyUnknownWrites(t *testing.T) {
	var ops []Operation
	for i := range int64(400) {
		ops = append(ops, set(10*i, 10*i+5, "x", fmt.Sprint("[", i, "]")), op(10*i+1, Never, Step{Kind: Swap, Key: "x", Old: "[no]", Value: fmt.Sprint("[?", i, "]")}))
		ops = append(ops, op(10*i+6, 10*i+8, Step{Kind: Delete, Key: "x", Found: true}))
	}
	if v := Judge(t.Context(), ops, nil, patience)[0]; v.Result != Correct {
		t.Errorf("judged %s", v.Result)
	}
}
