package blocking

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"pgregory.net/rapid"

	"raftkv/kv/redis/store"
)

// client waits for an element of some keys, one step at a time.
type client struct {
	*Waiter
	keys []string
	next state
}

// state is what a client does next.
type state int

const (
	look state = iota // if it is called
	take              // what it has seen
	wait              // on, since there was nothing
)

// lists are how many elements there are.
type lists map[string]int

// step has the client do what comes next. It returns whether that was anything, and whether the client has got
// something and left.
func (c *client) step(l lists) (moved, served bool) {
	at := slices.IndexFunc(c.keys, func(key string) bool { return l[key] > 0 })
	switch {
	case c.next == look && len(c.Woken()) == 0:
		return false, false
	case c.next == look:
		<-c.Woken()
		if c.next = take; at < 0 {
			c.next = wait
		} else {
			c.WakeNext([]byte(c.keys[at]), l[c.keys[at]], c.Position([]byte(c.keys[at])))
		}
	case c.next == wait:
		c.next = look
		c.KeepWaiting()
	case at < 0: // others were quicker
		c.next = wait
	default:
		l[c.keys[at]]--
		c.Leave()
		return true, true
	}
	return true, false
}

// However clients come, look, take and leave, in the end nobody waits for what is there.
func TestNoLostWakeups(t *testing.T) {
	names := []string{"a", "b", "c"}
	rapid.Check(t, func(t *rapid.T) {
		q, l := New(), make(lists)
		var clients []*client
		step := func(i int) bool {
			moved, served := clients[i].step(l)
			if served {
				clients = slices.Delete(clients, i, i+1)
			}
			return moved
		}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			what := rapid.IntRange(0, 9).Draw(t, "what")
			switch {
			case what < 2:
				key := rapid.SampledFrom(names).Draw(t, "key")
				l[key] += rapid.IntRange(1, 3).Draw(t, "elements")
				q.KeyWritten(key)
			case what < 4:
				keys := rapid.SliceOfN(rapid.SampledFrom(names), 1, 3).Draw(t, "keys")
				var raw [][]byte
				for _, key := range keys {
					raw = append(raw, []byte(key))
				}
				clients = append(clients, &client{Waiter: q.Join(WaitClass{Kind: store.List}, raw), keys: keys})
			case len(clients) == 0:
			case what == 4: // its time is over
				i := rapid.IntRange(0, len(clients)-1).Draw(t, "client")
				clients[i].Leave()
				clients = slices.Delete(clients, i, i+1)
			default:
				step(rapid.IntRange(0, len(clients)-1).Draw(t, "client"))
			}
		}
		for moved := true; moved; {
			moved = false
			for i := len(clients) - 1; i >= 0; i-- {
				moved = step(i) || moved
			}
		}
		for _, c := range clients {
			for _, key := range c.keys {
				if l[key] > 0 {
					t.Errorf("a client waits for %s, which has %d elements", key, l[key])
				}
			}
			c.Leave()
		}
		if len(q.byKey) > 0 || q.Len() > 0 || q.HasWokenWaiters() {
			t.Errorf("%d clients are left in %d queues", q.Len(), len(q.byKey))
		}
	})
}

// Who comes while an element is on its way to another does not overtake.
func TestOrderOfArrival(t *testing.T) {
	called := func(w *Waiter) bool { return len(w.Woken()) > 0 }
	q, l := New(), lists{}
	first := &client{Waiter: q.Join(WaitClass{Kind: store.List}, [][]byte{[]byte("a")}), keys: []string{"a"}}
	for moved := true; moved; {
		moved, _ = first.step(l)
	}
	l["a"]++
	q.KeyWritten("a")
	second := q.Join(WaitClass{Kind: store.List}, [][]byte{[]byte("a")})
	if !called(first.Waiter) || called(second) {
		t.Error("it is not the turn of the first client alone")
	}
	first.step(l)
	if _, served := first.step(l); !served || !called(second) {
		t.Error("the second client is not called behind the first one")
	}
}

// Commands yield to a client that has waited and is called, also on the key that it moves to; to later ones they do not.
func TestYield(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, from, to := New(), [][]byte{[]byte("from")}, [][]byte{[]byte("to")}
		waiting := func(keys [][]byte) *Waiter {
			w := q.Join(WaitClass{Kind: store.List}, keys, to...)
			<-w.Woken()
			w.KeepWaiting()
			return w
		}
		first := waiting(from)
		if q.HasWokenWaitersOn(from) {
			t.Error("something is owed before it has come")
		}
		q.KeyWritten("from")
		var yielded atomic.Bool
		go func() {
			q.YieldToWoken(t.Context(), to)
			yielded.Store(true)
		}()
		if synctest.Wait(); yielded.Load() {
			t.Error("a command overtakes the client")
		}
		later := waiting([][]byte{[]byte("other")})
		q.KeyWritten("other")
		first.Leave()
		if synctest.Wait(); !yielded.Load() {
			t.Error("a command waits for a client that came after it")
		}
		later.Leave()
	})
}

// Of two clients that are called at once, the one that came first takes first.
func TestWaitForEarlier(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := New()
		var both [2]*Waiter
		for i := range both {
			both[i] = q.Join(WaitClass{Kind: store.List}, [][]byte{[]byte("a"), []byte("b")})
			<-both[i].Woken()
			both[i].KeepWaiting()
		}
		q.KeyWritten("a")
		q.KeyWritten("b")
		var follows atomic.Bool
		go func() {
			both[1].WaitForEarlier(t.Context(), Position{})
			follows.Store(true)
		}()
		both[0].WaitForEarlier(t.Context(), Position{})
		if synctest.Wait(); follows.Load() {
			t.Error("the second client overtakes the first")
		}
		both[0].WakeNext([]byte("a"), 1, Position{})
		if synctest.Wait(); !follows.Load() {
			t.Error("the second client waits for the reply to the first")
		}
	})
}

// A client that has looked in vain just when an element comes keeps its place before the next one.
func TestFailedAttemptKeepsPosition(t *testing.T) {
	q, keys := New(), [][]byte{[]byte("k")}
	var queue [2]*Waiter
	for i := range queue {
		queue[i] = q.Join(WaitClass{Kind: store.List}, keys)
		<-queue[i].Woken()
		queue[i].KeepWaiting()
	}
	queue[0].Wake()
	<-queue[0].Woken()
	q.KeyWritten("k")
	queue[0].KeepWaiting()
	if len(queue[0].Woken()) == 0 || queue[1].earlierUnproposed() == nil {
		t.Error("the second client may take the element before the first")
	}
}

// A client that polls makes attempts without a signal, so one may still be pending when the attempt ends.
func TestWritesDuringPollDoNotDeadlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := New()
		w := q.Join(WaitClass{Kind: store.List}, [][]byte{[]byte("a")})
		<-w.Woken()
		w.KeepWaiting()
		q.KeyWritten("a")
		q.KeyWritten("a")
		w.KeepWaiting()
		<-w.Woken()
		if w.Leave(); q.HasWokenWaiters() {
			t.Error("commands still yield to the client")
		}
	})
}
