package history

import (
	"fmt"
	"testing"
)

func TestVerdictsOnStreams(t *testing.T) {
	add := func(token string, id int64) Step { return Step{Kind: Append, Value: token, Number: id} }
	next := func(token string) Step { return Step{Kind: Pop, Found: token != "", Got: token} }
	ack := func(token string, was bool) Step { return Step{Kind: Ack, Old: token, Found: was} }
	read := func(value string, id int64) Step { return Step{Kind: Get, Found: true, Got: value, Number: id} }
	trim := func(to, went int64) Step { return Step{Kind: Trim, Version: to, Number: went} }
	group := Step{Kind: Group, Found: true}
	a, b := add("[a]", 5), add("[b]", 6)
	for name, x := range map[string]struct {
		want  Result
		steps []Step
	}{
		"a life":                   {Correct, []Step{{Kind: Get}, a, {Kind: Pop, Got: noGroup}, group, b, next("[a]"), read("*[a]|[b]", 6), ack("[a]", true), ack("[a]", false), next("[b]"), next(""), read("[a]*[b]|", 6)}},
		"trimmed past the group":   {Correct, []Step{group, a, b, add("[c]", 7), next("[a]"), trim(1, 2), read("|[c]", 7), ack("[a]", true), next("[c]")}},
		"trimmed before the group": {Correct, []Step{group, a, b, next("[a]"), next("[b]"), trim(1, 1), read("*[b]|", 6)}},
		"an id goes back":          {Violated, []Step{b, a}},
		"in an empty stream":       {Violated, []Step{a, trim(0, 1), add("[b]", 5)}},
		"the newest id is lost":    {Violated, []Step{a, trim(0, 1), read("", 0)}},
		"an entry is lost":         {Violated, []Step{a, b, read("[b]", 6)}},
		"delivered twice":          {Violated, []Step{group, a, next("[a]"), next("[a]")}},
		"never delivered":          {Violated, []Step{group, a, b, next("[b]")}},
		"no longer pending":        {Violated, []Step{group, a, next("[a]"), read("[a]|", 5)}},
		"nor for XACK":             {Violated, []Step{group, a, next("[a]"), ack("[a]", false)}},
		"pending again":            {Violated, []Step{group, a, next("[a]"), ack("[a]", true), read("*[a]|", 5)}},
		"the group is lost":        {Violated, []Step{group, group}},
	} {
		var ops []Operation
		for i, s := range x.steps {
			s.Key = "x" + InStream
			ops = append(ops, op(int64(2*i), int64(2*i+1), s))
		}
		if got := Worst(Judge(t.Context(), ops, nil, patience)); got != x.want {
			t.Errorf("%s: %s, want %s", name, got, x.want)
		}
	}
}

// What got no answer may have taken place or not, and many such operations do not make the search long.
func TestStreamsWithUnknownOutcomes(t *testing.T) {
	const key = "x" + InStream
	ops := []Operation{op(0, 1, Step{Kind: Group, Key: key, Found: true}), op(2, 3, Step{Kind: Append, Key: key, Value: "[a]", Number: 1})}
	for i := range 30 {
		ops = append(ops, op(4, Never, Step{Kind: Append, Key: key, Value: fmt.Sprintf("[%d]", i)}), op(4, Never, Step{Kind: Ack, Key: key, Old: "[gone]"}))
	}
	ops = append(ops, op(4, Never, Step{Kind: Pop, Key: key}), op(4, Never, Step{Kind: Pop, Key: key}),
		op(5, 6, Step{Kind: Pop, Key: key, Found: true, Got: "[7]"}), op(7, 8, Step{Kind: Get, Key: key, Found: true, Got: "*[a]*[7]|", Number: 2}))
	if got := Worst(Judge(t.Context(), ops, nil, patience)); got != Correct {
		t.Errorf("%s, want %s", got, Correct)
	}
}
