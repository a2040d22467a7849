package history

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// transactions parses lines such as "1-4 x+a=1 y:bc": called at 1 and returned at 4, it appended [a] to x, which then had
// 1 token, and read [b][c] in y. The return "?" is unknown, and "!" is a refusal.
func transactions(lines ...string) (ops []Operation) {
	for client, line := range lines {
		words := strings.Fields(line)
		call, end, _ := strings.Cut(words[0], "-")
		o := Operation{Client: client, Aborted: end == "!"}
		o.Call, _ = strconv.ParseInt(call, 10, 64)
		o.Return, _ = strconv.ParseInt(end, 10, 64)
		if end == "?" {
			o.Forget()
		}
		for _, word := range words[1:] {
			s := Step{Kind: Get, Key: word[:1] + TxnList}
			if word[1] == '+' {
				s.Kind, s.Value = Append, "["+word[2:3]+"]"
				s.Number, _ = strconv.ParseInt(strings.TrimPrefix(word[3:], "="), 10, 64)
			} else {
				for _, token := range word[2:] {
					s.Found, s.Got = true, s.Got+"["+string(token)+"]"
				}
			}
			o.Steps = append(o.Steps, s)
		}
		ops = append(ops, o)
	}
	return ops
}

func anomalyNames(found []Anomaly) string {
	var names []string
	for _, a := range found {
		names = append(names, a.Name)
	}
	return strings.Join(names, " ")
}

func TestAnomalies(t *testing.T) {
	for _, c := range []struct {
		name, want string
		lines      []string
	}{
		{"serial", "", []string{"1-2 x+a=1 y+b=1", "3-4 x:a y+c=2 y:bc", "5-6 x:a y:bc"}},
		{"a concurrent read of the old state", "", []string{"1-3 x+a=1", "3-4 x:"}},
		{"an unknown outcome that never happens", "", []string{"1-? x+a y+b", "3-4 x: y:"}},
		{"an unknown outcome that happens late", "", []string{"1-? x+a y+b", "3-4 y:", "5-6 x:a"}},
		{"an unknown outcome in a gap", "", []string{"1-? x+a y+b", "3-4 x+c=2", "5-6 y:b"}},
		{"a refusal", "", []string{"1-! x+a", "3-4 x:"}},
		{"write cycle", "G0", []string{"1-9 x+a=1 y+b=2", "1-9 x+c=2 y+d=1"}},
		{"write cycle of unknown outcomes", "G0", []string{"1-? x+a y+b", "1-? x+c y+d", "3-4 x:ac y:db"}},
		{"aborted read", "G1a", []string{"1-! x+a", "3-4 x:a"}},
		{"intermediate read", "G1b", []string{"1-9 x+a=1 x+b=2", "3-4 x:a"}},
		{"circular information flow", "G1c", []string{"1-9 x+a=1 y:b", "1-9 y+b=1 x:a"}},
		{"read skew", "G-single", []string{"1-9 x+a=1 y+b=1", "1-9 x:a y:"}},
		{"half of an unknown outcome", "G-single", []string{"1-? x+a y+b", "3-4 x:a y:"}},
		{"half of an unknown outcome, in two reads", "G-single-realtime", []string{"1-? x+a y+b", "3-4 x:a", "5-6 y:"}},
		{"write skew", "G2", []string{"1-9 x: y+a=1", "1-9 y: x+b=1"}},
		{"long fork", "G2", []string{"1-9 x+a=1", "1-9 y+b=1", "1-9 x:a y:", "1-9 x: y:b"}},
		{"stale read", "G-single-realtime", []string{"1-2 x+a=1", "3-4 y:", "5-6 x:"}},
		{"a read of the future", "G1c-realtime", []string{"1-2 x:a", "3-4 x+a=1"}},
		{"writes against real time", "G0-realtime", []string{"1-2 x+a=2", "3-4 x+b=1"}},
		{"lost update", "incompatible-order", []string{"1-9 x+a=1", "1-9 x+b=1"}},
		{"a token twice", "incompatible-order", []string{"1-? x+a", "3-4 x:aa"}},
		{"a token of no transaction", "garbage-read", []string{"1-2 x:a"}},
		{"own write not read", "internal", []string{"1-2 x+a=1 x:"}},
		{"own writes reversed", "internal", []string{"1-? x+a x+b", "1-9 x+c=3", "3-4 x:bac"}},
		{"no length", "internal", []string{"1-2 x+a"}},
		{"a token appended twice", "invalid-history", []string{"1-2 x+a=1", "3-4 x+a=2"}},
		{"two separate cycles", "G-single-realtime G2", []string{"1-2 z+c=1", "3-4 z:", "5-9 x: y+a=1", "5-9 y: x+b=1"}},
	} {
		var file bytes.Buffer
		if err := Write(&file, transactions(c.lines...)); err != nil {
			t.Fatal(err)
		}
		ops, err := Read(&file)
		if _, found := CheckSerializable(ops); err != nil || anomalyNames(found) != c.want {
			t.Errorf("%s: want %q, got %q, %v", c.name, c.want, found, err)
		}
	}
}

// The proof leaves out the transactions that lie on longer cycles only.
func TestProofIsTheShortestCycle(t *testing.T) {
	_, found := CheckSerializable(transactions("1000-2000 x+a=1", "3000-4000 x+b=2 y+c=1", "7000-8000 x:", "5000-6000 y:c"))
	want := []string{
		"T1: client 0 at any node, called at 0.000001 s, returned at 0.000002 s",
		"    append(x.txn, [a]) -> 1",
		"T2: client 2 at any node, called at 0.000007 s, returned at 0.000008 s",
		"    get(x.txn) -> nil",
		"T1 precedes T2: T1 returned before T2 was called",
		"T2 precedes T1: T2 read x.txn without [a], which T1 appended",
	}
	if len(found) != 1 || !slices.Equal(found[0].Proof, want) {
		t.Errorf("%q", found)
	}
}

// simulateLists executes n transactions one after the other, with calls and returns that overlap, and reads all lists in the
// end. With probability stale, a step sees an older state of its list. Lists are replaced after perList transactions.
func simulateLists(rnd *rand.Rand, n, perList int, stale float64) (ops []Operation) {
	lists := make(map[string][]string)
	var keys []string
	for i := range n {
		at := int64(100 + 10*i)
		o := Operation{Client: i, Call: at - rnd.Int64N(30), Return: at + rnd.Int64N(30)}
		fate := rnd.IntN(12) // 0: refused; 1: unknown and not executed; 2: unknown and executed
		for j := range 1 + rnd.IntN(3) {
			s := Step{Kind: Get, Key: fmt.Sprint(i/perList, "-", rnd.IntN(3), TxnList)}
			list, known := lists[s.Key]
			if !known {
				keys, lists[s.Key] = append(keys, s.Key), nil
			}
			if rnd.Float64() < stale {
				list = list[:rnd.IntN(len(list)+1)]
			}
			if rnd.IntN(2) == 0 {
				s.Kind, s.Value, s.Number = Append, fmt.Sprintf("[%d.%d]", i, j), int64(len(list)+1)
				if fate > 1 {
					lists[s.Key] = append(slices.Clone(list), s.Value)
				}
			} else {
				s.Found, s.Got = len(list) > 0, strings.Join(list, "")
			}
			o.Steps = append(o.Steps, s)
		}
		if o.Aborted = fate == 0; fate == 1 || fate == 2 {
			o.Forget()
		}
		ops = append(ops, o)
	}
	last := Operation{Call: int64(1000 + 10*n), Return: int64(1001 + 10*n)}
	for _, key := range keys {
		last.Steps = append(last.Steps, Step{Kind: Get, Key: key, Found: len(lists[key]) > 0, Got: strings.Join(lists[key], "")})
	}
	return append(ops, last)
}

// mutate changes one transaction, or the order of two tokens everywhere. The history may stay correct.
func mutate(rnd *rand.Rand, ops []Operation) {
	o := &ops[rnd.IntN(len(ops)-1)]
	s := &o.Steps[rnd.IntN(len(o.Steps))]
	switch rnd.IntN(4) {
	case 0:
		o.Aborted, o.Unknown, o.Return = !o.Aborted, false, o.Call+1
	case 1:
		o.Call = 50 + rnd.Int64N(150)
		if !o.Unknown {
			o.Return = o.Call + rnd.Int64N(20)
		}
	case 2:
		s.Got = s.Got[:max(strings.LastIndex(s.Got, "["), 0)]
		s.Found = s.Got != ""
	case 3:
		last := ops[len(ops)-1].Steps
		tokens := strings.SplitAfter(last[rnd.IntN(len(last))].Got, "]")
		if len(tokens) < 3 {
			return
		}
		at := rnd.IntN(len(tokens) - 2)
		a, b := tokens[at], tokens[at+1]
		for i := range ops {
			for j := range ops[i].Steps {
				s := &ops[i].Steps[j]
				s.Got = strings.NewReplacer(a, b, b, a).Replace(s.Got)
				s.Number += map[string]int64{a: 1, b: -1}[s.Value]
			}
		}
	}
}

// byPorcupine judges transactions by the search for an order, as operations on ordinary lists.
func byPorcupine(t *testing.T, ops []Operation) Result {
	ops = slices.Clone(ops)
	for i := range ops {
		ops[i].Steps = slices.Clone(ops[i].Steps)
		for j := range ops[i].Steps {
			ops[i].Steps[j].Key += InList
		}
	}
	return Worst(Judge(t.Context(), ops, nil, patience))
}

func TestSerializableAgreesWithPorcupine(t *testing.T) {
	seen := make(map[string]int)
	for seed := range uint64(1500) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		ops := simulateLists(rnd, 2+rnd.IntN(6), 100, []float64{0, 0, 0.15}[seed%3])
		if seed%3 == 1 {
			mutate(rnd, ops)
		}
		_, found := CheckSerializable(ops)
		if want := byPorcupine(t, ops); (want == Violated) != (len(found) > 0) || seed%3 == 0 && want != Correct {
			t.Fatalf("seed %d: Porcupine says %s, and the anomalies are %q: %+v", seed, want, found, ops)
		}
		for _, a := range found {
			seen[a.Name]++
		}
		// Without the last read some violations cannot be inferred, but none may be invented.
		ops = ops[:len(ops)-1]
		if _, found := CheckSerializable(ops); len(found) > 0 && byPorcupine(t, ops) != Violated {
			t.Fatalf("seed %d, without the last read: %q: %+v", seed, found, ops)
		}
	}
	for _, name := range []string{"G0", "G0-realtime", "G1a", "G1b", "G-single", "G-single-realtime", "incompatible-order", "internal"} {
		if seen[name] == 0 {
			t.Errorf("no history has %s: %v", name, seen)
		}
	}
}

// One stale read at the end puts the whole history into one component.
func TestLongHistory(t *testing.T) {
	ops := simulateLists(rand.New(rand.NewPCG(1, 0)), 10_000, 30, 0)
	if counts, found := CheckSerializable(ops); len(found) > 0 || counts.Writes < 4000 || counts.AcrossSlots < 2000 {
		t.Fatalf("%+v, %q", counts, found)
	}
	last := ops[len(ops)-1].Steps
	last[0].Found, last[0].Got = false, ""
	if _, found := CheckSerializable(ops); len(found) != 1 || !strings.Contains(found[0].Text, "of 2 transactions") {
		t.Errorf("%q", found)
	}
}
