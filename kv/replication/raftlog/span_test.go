package raftlog

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
)

func TestSpan(t *testing.T) {
	opts := Options{Dir: t.TempDir()}
	l := open(t, opts, 0)
	var logs []*raft.Log
	for index := uint64(1); index <= 40; index++ {
		log := entry(index, min(index, 10)) // entries 1 to 10 each begin a term
		switch {
		case index == 30:
			log.Data = make([]byte, 5<<20)
		case index > 20:
			log.Data = make([]byte, 512<<10)
		}
		logs = append(logs, log)
	}
	if err := l.StoreLogs(logs); err != nil {
		t.Fatal(err)
	}
	check := func(after, entries, want uint64) {
		t.Helper()
		if got := l.Span(after, entries, 2); got != want {
			t.Errorf("%d entries and 2 MiB after entry %d end with %d, want %d", entries, after, got, want)
		}
	}
	for range 2 {
		check(0, 3, 13)
		check(10, 3, 13)
		check(20, 100, 26)
		check(29, 100, 30)
		check(38, 100, 138)
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		l = open(t, opts, 0)
	}
	if err := errors.Join(l.DeleteRange(25, 40), l.DeleteRange(1, 15)); err != nil {
		t.Fatal(err)
	}
	check(20, 100, 120)
}

func TestSizesOfUnevenEntries(t *testing.T) {
	l := open(t, Options{Dir: t.TempDir()}, 0)
	var logs []*raft.Log
	for index := uint64(1); index <= 104; index++ {
		log := entry(index, 1)
		if index > 100 {
			log.Data = make([]byte, 2<<20)
		}
		logs = append(logs, log)
	}
	if err := errors.Join(l.StoreLogs(logs), l.DeleteRange(1, 100)); err != nil {
		t.Fatal(err)
	}
	if l.SizeBytes() < 7<<20 || l.BytesAfter(102) != 4<<20 {
		t.Errorf("four entries of 2 MiB have %d bytes, and two have %d", l.SizeBytes(), l.BytesAfter(102))
	}
	if l.NewestEntries(1) != 1 || l.NewestEntries(4) != 2 || l.NewestEntries(9) < 4 {
		t.Errorf("1, 4 and 9 MiB are %d, %d and %d entries", l.NewestEntries(1), l.NewestEntries(4), l.NewestEntries(9))
	}
}
