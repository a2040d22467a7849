package changelog

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"raftkv/kv/redis/store"
)

// A Log that started late is backfilled from another, and then returns the same changes from any offset.
func TestReplicaLogsAgree(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		var early, late Log
		early.Enable(Offset{})
		applied, lateFrom := uint64(0), uint64(1+random.IntN(60))
		var all []string
		var places []Offset
		for index := uint64(1); index <= 80; index++ {
			if index == lateFrom {
				late.Enable(EndOf(index - 1))
			}
			for range random.IntN(4) {
				key := fmt.Sprint("k", random.IntN(9))
				for _, l := range []*Log{&early, &late} {
					switch index % 3 {
					case 0:
						l.RecordDelete(index, key, index%2 == 0)
					default:
						l.RecordSet(index, key, strings.Repeat("v", int(index)), store.String, 0)
					}
				}
				places = append(places, early.last)
				all = append(all, fmt.Sprint(early.last, key))
			}
			applied = index
		}
		ask := func(at Offset) (Page, error) {
			p := early.ReadPage(at, applied)
			if n := random.IntN(len(p.Changes) + 1); n > 0 && n < len(p.Changes) {
				p.Changes, p.More = p.Changes[:n], true
			}
			return p, nil
		}
		at := Offset{}
		from := random.IntN(len(places))
		if from > 0 {
			at = places[from-1]
		}
		if _, err := late.after(at, 1); errors.Is(err, errTooOld) {
			if err := late.Backfill(at, ask); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
		entries, err := late.after(at, 1000)
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		var told []string
		for _, e := range entries {
			told = append(told, fmt.Sprint(e.at, e.change.Key))
		}
		if fmt.Sprint(told) != fmt.Sprint(all[from:]) {
			t.Fatalf("seed %d: behind %v:\n%v\nwant\n%v", seed, at, told, all[from:])
		}
	}
}

// Several watchers come back at once, each from a place of its own: what one has got, another neither gets again
// nor takes away.
func TestConcurrentBackfills(t *testing.T) {
	var early, late Log
	early.Enable(Offset{})
	for index := uint64(1); index <= 120; index++ {
		if index == 101 {
			late.Enable(EndOf(100))
		}
		early.RecordSet(index, "k", "", store.String, 0)
		late.RecordSet(index, "k", "", store.String, 0)
	}
	ask := func(at Offset) (Page, error) { return early.ReadPage(at, 120), nil }
	fill := func(at uint64, ask func(Offset) (Page, error)) {
		t.Helper()
		if err := late.Backfill(EndOf(at), ask); err != nil {
			t.Fatal(err)
		}
	}
	check := func(at uint64) {
		t.Helper()
		entries, err := late.after(EndOf(at), 1000)
		if err != nil || uint64(len(entries)) != 120-at {
			t.Fatalf("%d changes behind %d: %v", len(entries), at, err)
		}
		for i, e := range entries {
			if want := at + uint64(i) + 1; e.at.Index != want {
				t.Fatalf("change %d comes where %d should", e.at.Index, want)
			}
		}
	}
	// While a watcher asks, another one gets some of the same.
	fill(40, func(at Offset) (Page, error) {
		fill(70, ask)
		return ask(at)
	})
	check(40)
	fill(50, func(at Offset) (Page, error) {
		t.Error("what is here is asked for")
		return ask(at)
	})
	fill(30, func(at Offset) (Page, error) {
		fill(10, ask)
		return ask(at)
	})
	check(10)
	check(20)
}

// A log that began behind an entry without effect has all once another replica has applied that entry.
func TestBackfillUpToBarrier(t *testing.T) {
	var early, late Log
	early.Enable(Offset{})
	early.RecordSet(95, "k", "", store.String, 0)
	late.Enable(EndOf(96))
	err := late.Backfill(EndOf(90), func(at Offset) (Page, error) {
		p := early.ReadPage(at, 95)
		p.Applied = 96
		return p, nil
	})
	if entries, _ := late.after(EndOf(90), 10); err != nil || len(entries) != 1 {
		t.Errorf("%v, %v", entries, err)
	}
}

// A Log is bounded, and entries that a reader holds never change.
func TestLogIsBounded(t *testing.T) {
	var l Log
	l.Enable(Offset{})
	value := strings.Repeat("x", 1<<20)
	l.RecordSet(1, "first", value, store.String, 0)
	entries, err := l.after(Offset{}, 10)
	if err != nil {
		t.Fatal(err)
	}
	for index := uint64(2); index < 50; index++ {
		l.RecordSet(index, "k", value, store.String, 0)
	}
	if _, err := l.after(Offset{}, 10); !errors.Is(err, errTooOld) {
		t.Errorf("behind the first change: %v", err)
	}
	if l.bytes > maxLogBytes || len(l.entries) < maxLogBytes>>20-2 {
		t.Errorf("%d changes of %d bytes are kept", len(l.entries), l.bytes)
	}
	if entries[0].change.Key != "first" {
		t.Error("a reader's changes have been changed")
	}
	l.RecordFlush(50)
	l.RecordSet(50, "k", "", store.String, 0)
	if _, err := l.after(EndOf(49), 10); !errors.Is(err, errCleared) {
		t.Errorf("behind FLUSHALL: %v", err)
	}
}

func FuzzPosition(f *testing.F) {
	f.Add("6e16dcfb15d5a867,1:6,2:11.1")
	f.Add(",4294967296:1")
	f.Fuzz(func(t *testing.T, text string) {
		p, err := parsePosition(text)
		if err != nil {
			return
		}
		if again, err := parsePosition(p.String()); err != nil || again.String() != p.String() {
			t.Errorf("%q is %v, and that %v, %v", text, p, again, err)
		}
	})
}
