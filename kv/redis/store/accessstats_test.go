package store

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
)

func useOf(s *Store, key string) AccessStats {
	_, pos := position([]byte(key))
	return s.AccessAt(pos)
}

// What is known of a key's use stays with it, however its neighbours come and go.
func TestAccessStats(t *testing.T) {
	const keys = 20_000
	s, on := New(), new(atomic.Bool)
	s.TrackAccess(on)
	name := func(i int) string { return fmt.Sprint("key:", i) }
	for i := range keys {
		s.Set([]byte(name(i)), nil, 0)
	}
	if u := useOf(s, name(1)); u != 0 || u.IdleTime(1e6) < 1e9 {
		t.Errorf("nobody notes use, and %x is known", u)
	}
	on.Store(true)
	for i := range keys {
		s.Advance(int64(i+1)*1000, uint64(i+1))
		if i%2 == 0 {
			s.Get([]byte(name(i)))
		}
	}
	v := s.Snapshot() // leaves are copied from here on
	for i := range keys {
		if i%4 == 1 {
			s.Delete([]byte(name(i)))
		}
	}
	for i := range keys {
		want := int64(keys-i-1) * 1000
		if u := useOf(s, name(i)); i%2 == 0 && u.IdleTime(s.Clock()) != want || i%2 == 1 && u != 0 {
			t.Fatalf("key %d was not used for %d ms by %x, want %d", i, u.IdleTime(s.Clock()), u, want)
		}
	}
	if v.Len() != keys {
		t.Errorf("the view has %d keys", v.Len())
	}
	seen := make(map[uint64]bool)
	for _, spot := range s.Sample(rand.New(rand.NewPCG(1, 2)), 1000, nil) {
		s.At(spot.Position, func(key []byte, _ Item) { seen[spot.Position] = useOf(s, string(key)) == spot.Access })
	}
	for pos, right := range seen {
		if !right {
			t.Errorf("the use of the key at %x is that of another", pos)
		}
	}
	if len(seen) < 900 {
		t.Errorf("a sample of 1000 has %d keys", len(seen))
	}
}

func TestAccessFrequency(t *testing.T) {
	const minute = 60_000
	var often, seldom AccessStats
	clock := int64(1e12)
	for i := range 10_000 {
		if often = often.touched(clock); i%1000 == 0 {
			seldom = seldom.touched(clock)
		}
	}
	if a, b := often.Frequency(clock), seldom.Frequency(clock); a < b+10 || b < lfuInitial {
		t.Errorf("10,000 uses count as %d, 10 as %d", a, b)
	}
	if was, is := often.Frequency(clock), often.Frequency(clock+5*minute); is != was-5 {
		t.Errorf("%d became %d in five minutes", was, is)
	}
	if both := seldom.touched(clock+minute).Merge(often, clock+minute); both.IdleTime(clock+minute) != 0 || both.Frequency(clock+minute) != often.Frequency(clock+minute) {
		t.Errorf("of two replicas one knows the later use and the other more: %x", both)
	}
}

func TestAnnouncedChangesCountAsAccesses(t *testing.T) {
	s, on := New(), new(atomic.Bool)
	s.TrackAccess(on)
	on.Store(true)
	s.Keep([]byte("k"), []byte{0}, Hash, 0)
	for range 1000 {
		s.Announce([]byte("k"), Hash, 0)
	}
	if got := useOf(s, "k").Frequency(0); got <= lfuInitial+2 {
		t.Errorf("the frequency is %d after 1000 changes", got)
	}
}
