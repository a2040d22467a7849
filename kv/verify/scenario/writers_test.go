package scenario

import (
	"testing"
	"time"
)

func TestWritersAreCheckedBeforeTheRun(t *testing.T) {
	for _, text := range []string{
		"measure 1s", "writers 0-9", "writers 0-9 0", "writers 16384 1", "writers 0 1\nwriters 1 1", "repeat 2: writers 0 1",
		"for n in 1..2:\n  writers 0 1", "writers 0 1\nmeasure 0s", "writers 0 1\nmeasure 2m", "writers 0 1\nmeanwhile: measure 1s",
	} {
		if _, err := Parse("test", text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
	if s, err := Builtin("hot-writes"); err != nil || s.CheckReal() != nil || s.CheckSimulated() == nil {
		t.Errorf("hot-writes must run on processes only: %v", err)
	}
}

func TestMeasurementsAreComparedWithTheFirst(t *testing.T) {
	var w writerStats
	for writes, want := range []string{
		"0 writes/s, 1 failed", "2 writes/s, median 1.0 ms, p99 1.0 ms, 1 failed",
		"4 writes/s, median 2.0 ms, p99 2.0 ms, 1 failed: 2.00 times the first rate",
	} {
		m := new(measurement)
		w.collectInto(m)
		w.record(time.Second, false)
		for i := range writes {
			w.record(time.Duration(writes-i)*time.Millisecond, true)
		}
		w.collectInto(nil)
		w.record(time.Second, true)
		if got := w.describe(m, time.Second/2); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
