package blocking

import (
	"testing"

	"raftkv/kv/redis/store"
)

// Three clients see one element. A push may enter the log behind the second pop, so the third must not follow it blindly.
func TestNoPopPassesOneThatMayMiss(t *testing.T) {
	q, key := New(), []byte("q")
	var all []*Waiter
	for range 4 {
		all = append(all, q.Join(WaitClass{Kind: store.List}, [][]byte{key}))
	}
	all[0].Leave() // it wakes the others together
	first, second, third := all[1], all[2], all[3]
	first.WakeNext(key, 1, first.Position(key))
	if second.earlierUnproposed() != nil {
		t.Error("the second waits for a pop that has its element")
	}
	position := second.Position(key)
	first.Leave() // with the element that the second has counted
	second.WakeNext(key, 1, position)
	if third.earlierUnproposed() == nil {
		t.Error("the third may pass the second")
	}
	second.Leave()
	if third.earlierUnproposed() != nil {
		t.Error("the third still waits")
	}
}

// A change of leaders makes all clients call Wake, in any order.
func TestWakePassesNoWaiterBeforeItsFirstAttempt(t *testing.T) {
	q, keys, list := New(), [][]byte{[]byte("q")}, WaitClass{Kind: store.List}
	head := q.Join(list, keys)
	head.WakeNext(keys[0], 2, 0)
	second, third := q.Join(list, keys), q.Join(list, keys)
	third.Wake()
	if len(third.Woken()) > 0 && third.earlierUnproposed() == nil {
		t.Error("the third may take the element of the second")
	}
	head.Leave()
	if len(second.Woken()) == 0 || len(third.Woken()) == 0 {
		t.Error("a waiter makes no first attempt")
	}
}
