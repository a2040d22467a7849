package history

import (
	"slices"
	"testing"
)

func TestWitness(t *testing.T) {
	set := func(value string) Step { return Step{Kind: Set, Value: value} }
	get := func(value string) Step { return Step{Kind: Get, Got: value, Found: value != ""} }
	incr := func(n int64) Step { return Step{Kind: Incr, Number: n} }
	add := func(token string) Step { return Step{Kind: Append, Value: token} }
	for name, test := range map[string]struct {
		steps []Step // one after the other
		want  []int
	}{
		"stale read":           {[]Step{set("a"), set("b"), get("b"), set("c"), set("d"), get("b")}, []int{1, 3, 5}},
		"lost first write":     {[]Step{get(""), set("a"), get("a"), get("")}, []int{1, 3}},
		"lost increment":       {[]Step{incr(1), incr(2), incr(3), incr(2)}, []int{1, 3}},
		"lost append":          {[]Step{add("[1]"), add("[2]"), add("[3]"), get("[1][3]")}, []int{1, 3}},
		"shorter than before":  {[]Step{{Kind: Append, Number: 3}, {Kind: Append, Number: 6}, {Kind: Append, Number: 5}}, []int{1, 2}},
		"value written twice":  {[]Step{set("a"), set("b"), set("a"), set("c"), get("a")}, nil},
		"increment done twice": {[]Step{incr(1), get("2")}, []int{0, 1}},
		"skipped number":       {[]Step{incr(1), incr(2), incr(4)}, []int{1, 2}},
	} {
		var ops []Operation
		for i, s := range test.steps {
			s.Key = "k"
			ops = append(ops, Operation{Client: i, Steps: []Step{s}, Call: int64(2 * i), Return: int64(2*i + 1)})
		}
		var got []int
		for _, o := range Witness(ops) {
			got = append(got, o.Client)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: the proof is the operations %v, want %v", name, got, test.want)
		}
	}
}

func TestWitnessOfConcurrentIncrements(t *testing.T) {
	incr := Step{Kind: Incr, Key: "n", Number: 1}
	if proof := Witness([]Operation{op(1, 3, incr), op(2, 4, incr)}); len(proof) != 2 {
		t.Errorf("the proof of a number that was returned twice is %v", proof)
	}
}
