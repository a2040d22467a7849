package history

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// anyOrder tries every order of the operations, with and without each unknown one. A deadline follows the write of its value.
func anyOrder(ops []Operation, c contents) bool {
	for i := range ops {
		s := ops[i].Steps[0]
		if slices.ContainsFunc(ops, func(o Operation) bool {
			return o.Return < ops[i].Call || s.Kind == Expire && o.Steps[0].TTL > 0 && o.Steps[0].Value == s.Value
		}) {
			continue
		}
		if ok, next := ops[i].step(c); ok && anyOrder(slices.Delete(slices.Clone(ops), i, i+1), next) {
			return true
		}
	}
	return !slices.ContainsFunc(ops, func(o Operation) bool { return !o.Unknown })
}

// shape describes the histories of one key. Expire stands for a Set with a deadline.
type shape struct {
	key, format string // the format of values
	kinds       []Kind
}

// workloadShapes are those of the checker's workloads.
var workloadShapes = []shape{
	{"register", "[%d]", []Kind{Get, Get, Get, Set, Set, Swap, Swap, Delete}},
	{"lease", "[%d]", []Kind{Get, Get, Get, Get, Expire}},
	{"stamped", "[%d]", []Kind{Get, Incr}},
	{"text", "[%d]", []Kind{Get, Append}},
	{"plain-text", "v%d", []Kind{Get, Append}},
	{"k.list", "[%d]", []Kind{Get, Append, Pop}},
	{"k.set", "[%d]", []Kind{Get, Get, Get, Append, Append, Append, Append, Delete}},
	{"k.stream", "[%d]", []Kind{Get, Get, Get, Append, Append, Append, Pop, Pop, Group, Ack, Trim}},
}

var mixedShapes = []shape{
	{"k.stream", "[%d]", []Kind{Append, Append, Pop, Group, Trim}},
	{"lease", "%d", []Kind{Get, Expire, Expire, Swap, Delete, Set}},
	{"number", "%d", []Kind{Get, Incr, Incr, Set, Delete, Append}},
	{"text", "%d", []Kind{Get, Append, Append, Set, Swap, Delete}},
	{"text", "[%d]", []Kind{Get, Append, Append, Set, Swap, Delete}},
	{"text", "[%d]", []Kind{Get, Append, Append, Pop}},
	{"k.list", "[%d]", []Kind{Get, Append, Append, Pop, Delete, Swap}},
	{"k.set", "[%d]", []Kind{Get, Append, Append, Pop, Delete, Swap}},
}

// answer fills in the correct reply to a step. id grows with each call.
func answer(s Step, c contents, id int64) Step {
	held, found := c[s.Key]
	_, undelivered, grouped := strings.Cut(held, cursorMark)
	tokens := int64(strings.Count(held, "]"))
	switch s.Kind {
	case Get:
		s.Found, s.Got = found, held
		s.Number, _ = strconv.ParseInt(c[s.Key+newestID], 10, 64)
	case Pop:
		if s.onStream() {
			held = undelivered
		}
		s.Got = held[:strings.Index(held, "]")+1]
		s.Found = s.Got != ""
		if s.onStream() && !grouped {
			s.Got = noGroup
		}
	case Incr:
		n, _ := strconv.ParseInt(held, 10, 64)
		s.Number = n + 1
	case Append:
		s.Number = map[string]int64{"": int64(len(held + s.Value)), InList: tokens + 1, InSet: 1, InStream: id}[s.collection()]
	case Trim:
		s.Number = max(tokens-s.Version, 0)
	default:
		s.Found = map[Kind]bool{
			Swap: found && held == s.Old, Delete: found, Group: !grouped, Ack: strings.Contains(held, pending+s.Old),
		}[s.Kind]
	}
	return s
}

// generator makes histories. Its numbers are percentages of the operations.
type generator struct {
	shape
	*rand.Rand
	unknown, stale, repeated, transactions int
}

func (g *generator) chance(percent int) bool { return g.IntN(100) < percent }

func (g *generator) steps(number int, recent string) []Step {
	s, value := Step{Kind: g.kinds[g.IntN(len(g.kinds))], Key: g.key}, fmt.Sprintf(g.format, number)
	if g.chance(g.repeated) && s.Kind != Expire {
		value = fmt.Sprintf(g.format, 1)
	}
	switch {
	case s.Kind == Expire:
		s.Kind, s.Value, s.TTL = Set, value, 1
	case s.Kind == Swap:
		s.Value, s.Old = value, recent
	case s.stores():
		s.Value = value
	case s.Kind == Ack:
		last, _, _ := strings.Cut(recent[strings.LastIndex(recent, pending)+1:], "]")
		s.Old = "[" + strings.TrimLeft(last, "|[") + "]"
	case s.Kind == Trim:
		s.Version = g.Int64N(3)
		if !g.chance(2 * g.transactions) {
			return []Step{{Kind: Get, Key: g.key}, s}
		}
	case g.key != "stamped" || g.chance(50):
	case s.Kind == Get:
		s.Key = "stamp"
	default:
		return []Step{s, {Kind: Set, Key: "stamp", Value: value}}
	}
	return []Step{s}
}

// history is linearizable unless operations are stale.
func (g *generator) history(length int) (ops []Operation) {
	states, due := []contents{nil}, make(map[string]int64)
	for len(ops) < length {
		c, at := states[len(states)-1], int64(10*len(ops))
		if g.chance(g.stale) {
			c = states[g.IntN(len(states))]
		} else if deadline, ok := due[c[g.key]]; ok && deadline < at {
			c = nil
		}
		recent := states[max(0, len(states)-1-g.IntN(2))][g.key]
		o := Operation{Steps: g.steps(2*len(ops)+2, recent), Call: at - g.Int64N(20), Return: at + g.Int64N(20)}
		if g.chance(g.transactions) && g.key != "lease" {
			o.Steps = append(o.Steps, g.steps(2*len(ops)+3, recent)...)
		}
		for i := range o.Steps {
			o.Steps[i] = answer(o.Steps[i], c, at+int64(i)+1)
			_, c = (&Operation{Steps: o.Steps[i : i+1]}).step(c)
		}
		if o.Writes() && g.chance(g.unknown) {
			o.Forget()
			o.Call -= g.Int64N(40)
		}
		if !o.Unknown || g.chance(50) {
			states = append(states, c)
		}
		ops = append(ops, o)
		if s := o.Steps[0]; s.TTL > 0 {
			due[s.Value] = at + 5 + g.Int64N(40)
			call, end := max(o.Call, due[s.Value]-g.Int64N(40)), max(o.Return, due[s.Value]+g.Int64N(20))
			ops = append(ops, op(call, end, Step{Kind: Expire, Key: s.Key, Value: s.Value}))
		}
	}
	return ops
}

func TestSearchAgreesWithAllOrders(t *testing.T) {
	for _, shape := range slices.Concat(workloadShapes, mixedShapes) {
		results := make(map[Result]int)
		property := func(rt rapid.TB, seed uint64) {
			r := rand.New(rand.NewPCG(seed, 1))
			g := generator{shape, r, 20 + 30*r.IntN(2), 25, 40 * r.IntN(2), 25 * r.IntN(2)}
			ops := g.history(8)
			got := Worst(Judge(t.Context(), ops, nil, patience))
			results[got]++
			if got == Undecided || (got == Correct) != anyOrder(ops, nil) {
				for _, o := range ops {
					rt.Logf("%d-%d %s", o.Call, o.Return, &o)
				}
				rt.Fatalf("%v, seed %d: wrongly judged %s", shape, seed, got)
			}
			s := newSearch(ops, nil)
			for _, read := range s.readsUntil(Never) {
				if got == Correct && s.suffix(read).run(t.Context(), maxSearchBytes) != Correct {
					rt.Fatalf("%v, seed %d: the suffix from %s has no linearization", shape, seed, read)
				}
			}
		}
		// Outcomes are counted on fixed histories, so that their numbers do not depend on RAPID_SEED.
		for seed := range uint64(200) {
			property(t, seed)
		}
		if min(results[Correct], results[Violated]) < 5 {
			t.Errorf("%v: the histories were %v", shape, results)
		}
		rapid.Check(t, func(rt *rapid.T) { property(rt, rapid.Uint64().Draw(rt, "seed")) })
	}
}

// A wrong last reply is the worst case: the search must exclude every order of all operations before it.
func TestManyUnknownWritesAreDecided(t *testing.T) {
	for _, shape := range workloadShapes {
		t.Run(shape.key, func(t *testing.T) {
			ops := (&generator{shape: shape, Rand: rand.New(rand.NewPCG(1, 1)), unknown: 20}).history(200)
			if got := newSearch(ops, nil).decide(t.Context(), patience); got != Correct {
				t.Errorf("judged %s", got)
			}
			ops = append(ops, get(1e6, 1e6, shape.key, "never written"))
			if got := newSearch(ops, nil).decide(t.Context(), patience); got != Violated {
				t.Errorf("with a wrong read it is judged %s", got)
			}
		})
	}
}

// An excerpt of a history may have deadlines without their writes.
func TestDeadlinesOfUnwrittenValuesAreDecided(t *testing.T) {
	ops := []Operation{get(3, 4, "x", "never written")}
	for i := range 40 {
		ops = append(ops, op(1, 2, Step{Kind: Expire, Key: "x", Value: strconv.Itoa(i)}))
	}
	if got := newSearch(ops, nil).run(t.Context(), 1<<20); got != Violated {
		t.Errorf("judged %s", got)
	}
}

func TestSearchEndsAtItsMemoryLimit(t *testing.T) {
	var ops []Operation
	for i := range int64(80) {
		ops = append(ops, op(1, 2, Step{Kind: Append, Key: "x", Value: "a", Number: 1 + i%40}))
	}
	s := newSearch(ops, nil)
	if got := s.run(t.Context(), 1<<20); got != Undecided || s.free >= 0 {
		t.Errorf("judged %s with %d bytes left", got, s.free)
	}
}

func TestStatesShareUnchangedValues(t *testing.T) {
	ops := []Operation{op(0, 1, Step{Kind: Set, Key: "k", Value: strings.Repeat("v", 64<<10)})}
	for i := range int64(100) {
		ops = append(ops, op(2*i+2, 2*i+3, Step{Kind: Swap, Key: "k", Old: "x", Value: "y"}))
	}
	if got := newSearch(ops, nil).run(t.Context(), 1<<20); got != Correct {
		t.Errorf("the result is %v", got)
	}
}
