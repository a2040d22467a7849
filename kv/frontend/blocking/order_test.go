package blocking

import (
	"testing"

	"raftkv/kv/redis/store"
)

// Three clients see one element. A push may enter the log behind the second pop, so the third must not follow it blindly.
func TestNoPopPassesOneThatMayMiss(t *testing.T) {
	key := []byte("q")
	first, second, third := awakeWaiters(key)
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

// awakeWaiters returns waiters of a key that have been woken together.
func awakeWaiters(key []byte) (first, second, third *Waiter) {
	q := New()
	var all []*Waiter
	for range 4 {
		all = append(all, q.Join(WaitClass{Kind: store.List}, [][]byte{key}))
	}
	all[0].Leave()
	return all[1], all[2], all[3]
}

func TestPopBehindPopWithCountMayMiss(t *testing.T) {
	for elements, mayMiss := range map[int]bool{2: true, 3: false} {
		key := []byte("q")
		first, second, third := awakeWaiters(key)
		first.SetCount(2)
		first.WakeNext(key, elements, first.Position(key))
		second.WakeNext(key, elements, second.Position(key))
		if waits := third.earlierUnproposed() != nil; waits != mayMiss {
			t.Errorf("with %d elements, the third waits for the second: %v", elements, waits)
		}
	}
}

// The third has seen an element that the first then takes. Its pop would take the next one, which belongs to the second.
func TestCountIsRepeatedAfterEarlierAttempts(t *testing.T) {
	key := []byte("q")
	first, second, third := awakeWaiters(key)
	position := third.Position(key)
	first.Leave()
	second.KeepWaiting()
	second.KeepWaiting() // Leave has made it retry
	if !third.WaitForEarlier(t.Context(), position) {
		t.Error("the third relies on its old count")
	}
	if third.WaitForEarlier(t.Context(), third.Position(key)) {
		t.Error("the third never stops counting")
	}
}

// The second found the key empty just before a push. It must not sleep while the third takes its element.
func TestWakeNextRepeatsAnOutdatedAttempt(t *testing.T) {
	key := []byte("q")
	first, second, third := awakeWaiters(key)
	first.WakeNext(key, 3, first.Position(key))
	second.KeepWaiting()
	if third.earlierUnproposed() == nil {
		t.Error("the third may pass the second")
	}
}

// A change of leaders makes all clients call Wake, in any order.
func TestWakePassesNoWaiterBeforeItsFirstAttempt(t *testing.T) {
	q, keys, list := New(), [][]byte{[]byte("q")}, WaitClass{Kind: store.List}
	head := q.Join(list, keys)
	head.WakeNext(keys[0], 2, Position{})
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
