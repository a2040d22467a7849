package check

import (
	"strings"
	"testing"
	"time"

	"raftkv/kv/verify/history"
)

// op makes an operation of one step.
func op(call, end int64, s history.Step) history.Operation {
	o := history.Operation{Steps: []history.Step{s}, Call: call, Return: end}
	if end == history.Never {
		o.Unknown = true
	}
	return o
}

func final(key, got string) history.Operation {
	o := op(1000, 1001, history.Step{Kind: history.Get, Key: key, Found: got != "", Got: got})
	o.Note = Final
	return o
}

func TestAddingUp(t *testing.T) {
	incr := func(call, end int64) history.Operation {
		return op(call, end, history.Step{Kind: history.Incr, Key: "n"})
	}
	app := func(call, end int64, token string) history.Operation {
		return op(call, end, history.Step{Kind: history.Append, Key: "l", Value: token})
	}
	const never = history.Never
	for name, x := range map[string]struct {
		wrong string // checks that fail, beside the search's
		ops   []history.Operation
	}{
		"counted":                    {"", []history.Operation{incr(1, 2), incr(3, never), final("n", "1")}},
		"counted what was unknown":   {"", []history.Operation{incr(1, 2), incr(3, never), final("n", "2")}},
		"counted too much":           {Counters, []history.Operation{incr(1, 2), incr(3, never), final("n", "3")}},
		"lost an increment":          {Counters, []history.Operation{incr(1, 2), incr(3, 4), final("n", "1")}},
		"lost the counter":           {Counters, []history.Operation{incr(1, 2), final("n", "")}},
		"no number":                  {Counters, []history.Operation{incr(1, 2), final("n", "x")}},
		"all tokens":                 {"", []history.Operation{app(1, 2, "[0.1]"), app(3, never, "[0.2]"), final("l", "[0.1]")}},
		"a token that was unknown":   {"", []history.Operation{app(1, 2, "[0.1]"), app(3, never, "[0.2]"), final("l", "[0.2][0.1]")}},
		"a token twice":              {ExactlyOnce, []history.Operation{app(1, 2, "[0.1]"), final("l", "[0.1][0.1]")}},
		"a token of nobody":          {ExactlyOnce, []history.Operation{app(1, 2, "[0.1]"), final("l", "[0.1][7.7]")}},
		"a lost token":               {Acknowledged, []history.Operation{app(1, 2, "[0.1]"), app(3, 4, "[0.2]"), final("l", "[0.1]")}},
		"what was deleted is no sum": {"", []history.Operation{incr(1, 2), op(3, 4, history.Step{Kind: history.Delete, Key: "n", Found: true}), final("n", "")}},
		"no last read":               {"", []history.Operation{incr(1, 2)}},
	} {
		r := &Report{Checks: newChecks()}
		r.judge(t.Context(), 1, x.ops, time.Minute, "")
		var wrong []string
		for _, c := range r.Checks {
			if c.Result == history.Violated && c.Name != Linearizable {
				wrong = append(wrong, c.Name)
			}
		}
		if got := strings.Join(wrong, ","); got != x.wrong {
			t.Errorf("%s: wrong is %q, want %q: %+v", name, got, x.wrong, r.Problems)
		}
	}
}

// A violation leaves its smallest part and a picture, and the file tells the same.
func TestViolation(t *testing.T) {
	set := func(call, end int64, value string) history.Operation {
		return op(call, end, history.Step{Kind: history.Set, Key: "x", Value: value})
	}
	get := func(call, end int64, value string) history.Operation {
		return op(call, end, history.Step{Kind: history.Get, Key: "x", Found: true, Got: value})
	}
	ops := []history.Operation{set(1, 2, "a"), set(3, 4, "b"), get(5, 6, "a"), get(7, 8, "b")}
	dir := t.TempDir()
	r := &Report{Checks: newChecks()}
	r.judge(t.Context(), 1, ops, time.Minute, dir)
	r.conclude()
	if r.Result != history.Violated || len(r.Problems) != 1 || len(r.Problems[0].Part) != 3 {
		t.Fatalf("%s: %+v", r.Result, r.Problems)
	}
	if p := r.Problems[0]; p.File == "" || p.Picture == "" || !strings.Contains(p.Text, "get(x) -> a") {
		t.Errorf("%+v", p)
	}
	if again := Rejudge(t.Context(), ops, 0); again.Result != history.Violated {
		t.Errorf("judged again: %s", again.Result)
	}
	if again := Rejudge(t.Context(), ops[:2], 0); again.Result != history.Correct {
		t.Errorf("without the reads: %s", again.Result)
	}
	if empty := Rejudge(t.Context(), nil, 0); empty.Result != history.Undecided {
		t.Errorf("an empty history is judged %s", empty.Result)
	}
}

func TestChecksWithoutEvidenceAreNotChecked(t *testing.T) {
	r := Rejudge(t.Context(), []history.Operation{
		op(1, history.Never, history.Step{Kind: history.Incr, Key: "n"}), final("n", ""),
		op(1, history.Never, history.Step{Kind: history.Append, Key: "l", Value: "[1.h1]"}), final("l", ""),
		op(1, 2, history.Step{Kind: history.Take, Key: "q" + history.Popped, Number: 1}),
		op(1, 2, history.Step{Kind: history.Add, Key: "a" + history.Account}),
	}, 0)
	for _, c := range r.Checks {
		if c.Result != history.Correct || c.Checked != (c.Name == Linearizable) {
			t.Errorf("%+v", c)
		}
	}
}

func TestExplanationCountsOmittedOperationsAndNamesItsKeyOnce(t *testing.T) {
	const key = "check:{12345678-1-0}:queue.list"
	var ops []history.Operation
	for i := range int64(100) {
		ops = append(ops, op(2*i, 2*i+1, history.Step{Kind: history.Pop, Key: key}))
	}
	ops = append(ops, op(200, 201, history.Step{Kind: history.Pop, Key: key, Found: true, Got: "[wrong]"}))
	text := strings.Join(Rejudge(t.Context(), ops, 0).Problems[0].Describe(), "\n")
	if strings.Count(text, key) != 1 || !strings.Contains(text, " 89 earlier") || !strings.Contains(text, "pop(queue.list) -> [wrong]") {
		t.Error(text)
	}
}
