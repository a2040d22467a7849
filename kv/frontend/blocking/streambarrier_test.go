package blocking_test

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/frontend/blocking"
	"raftkv/kv/redis/store"
)

// Writers wait for the readers of their own keys only, and no longer than the limit.
func TestStreamBarriers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s blocking.StreamBarriers
		a, b := []byte("a"), []byte("b")
		quick, slow := s.Begin([][]byte{a, b, a}, time.Second), s.Begin([][]byte{b}, time.Second)
		if both, none := s.On([][]byte{a, b}), s.On([][]byte{[]byte("c")}); len(both) != 2 || len(none) != 0 {
			t.Errorf("%d readers of a and b, %d of c", len(both), len(none))
		}
		quick.End()
		quick.End()
		if left := s.On([][]byte{a, b}); len(left) != 1 || left[0] != slow {
			t.Errorf("readers left: %v", left)
		}
		began := time.Now()
		if slow.Wait(); time.Since(began) != time.Second || s.Any() {
			t.Errorf("waited %v; readers left: %v", time.Since(began), s.Any())
		}
	})
}

// With a cost that is quadratic in the keys, this takes minutes.
func TestWaiterWithManyKeys(t *testing.T) {
	const distinct = 200_000
	w := &blocking.Waiter{WaitClass: blocking.WaitClass{Kind: store.List}}
	for i := range 2 * distinct {
		w.From = append(w.From, strconv.Itoa(i%distinct))
	}
	q := blocking.New()
	q.Join(w)
	w.Block()
	joined, _ := q.Keys()
	w.Leave()
	if left, _ := q.Keys(); joined != distinct || left != 0 {
		t.Errorf("%d keys were awaited, %d are left", joined, left)
	}
}
