package blocking_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"raftkv/kv"
	"raftkv/kv/frontend/blocking"
	"raftkv/kv/redis/store"
)

const commitTime = 10 * time.Millisecond

// lists stands in for the server. A batch takes effect after commitTime.
type lists struct {
	*blocking.Queues
	bytesEach int64

	mu      sync.Mutex
	lengths map[string]int64
	batches []int
	served  []*blocking.Waiter
}

func newLists() *lists { return &lists{Queues: blocking.New(), lengths: make(map[string]int64)} }

func (l *lists) count(key string) blocking.Supply {
	l.mu.Lock()
	defer l.mu.Unlock()
	return blocking.Supply{Elements: l.lengths[key], BytesEach: l.bytesEach}
}

// add changes the lengths of keys in one step. A negative n is the pop of another node's client.
func (l *lists) add(n int64, keys ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, key := range keys {
		l.lengths[key] = max(l.lengths[key]+n, 0)
		if l.lengths[key] > 0 {
			l.KeyWritten(key)
		}
	}
}

func (l *lists) ServeQueue(r *blocking.Round) {
	batch := r.Claim(l.count(r.Key), l.count)
	if len(batch) == 0 {
		return
	}
	time.Sleep(commitTime)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.batches = append(l.batches, len(batch))
	for _, w := range batch {
		if at := slices.IndexFunc(w.From, func(key string) bool { return l.lengths[key] > 0 }); at >= 0 {
			l.lengths[w.From[at]] -= min(w.Takes, l.lengths[w.From[at]])
			l.served = append(l.served, w)
			r.Finish(w, kv.BulkString(w.From[at]))
		}
	}
}

// waiter returns a waiter on the keys that are the letters of from.
func (l *lists) waiter(from string, takes int64) *blocking.Waiter {
	class := blocking.WaitClass{Kind: store.List}
	return &blocking.Waiter{WaitClass: class, Command: l, Arrival: l.NextArrival(), From: strings.Split(from, ""), Takes: takes}
}

func (l *lists) join(w *blocking.Waiter) *blocking.Waiter {
	l.Join(w)
	if at := slices.IndexFunc(w.From, func(key string) bool { return l.count(key).Elements > 0 }); at >= 0 {
		w.WakeWhenEmpty(w.From[at])
	} else {
		w.Block()
	}
	return w
}

func settle() {
	time.Sleep(time.Minute)
	synctest.Wait()
}

func TestBatchesAreBoundedAndInOrder(t *testing.T) {
	for bytesEach, want := range map[int64]string{1: "[256 44]", blocking.MaxBatchBytes / 100: "[100 100 100]"} {
		synctest.Test(t, func(t *testing.T) {
			l, all := newLists(), make([]*blocking.Waiter, 310)
			l.bytesEach = bytesEach
			for i := range all {
				all[i] = l.waiter("a", 1)
			}
			for _, w := range slices.Backward(all) {
				l.join(w)
			}
			l.add(300, "a")
			settle()
			if fmt.Sprint(l.batches) != want || !slices.Equal(l.served, all[:300]) || l.Len() != 10 {
				t.Errorf("batches %v instead of %s, %d clients left, or a wrong order", l.batches, want, l.Len())
			}
		})
	}
}

func TestLeaveWaitsForTheBatch(t *testing.T) {
	for _, stolen := range []int64{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			l := newLists()
			w := l.join(l.waiter("a", 1))
			l.add(1, "a")
			synctest.Wait()
			l.add(-stolen, "a")
			if r := w.Leave(); (r == nil) != (stolen == 1) {
				t.Errorf("%d stolen, and the reply is %v", stolen, r)
			}
		})
	}
}

func TestYieldWaitsForTheDestinationOfAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLists()
		w := l.waiter("a", 1)
		w.To = []string{"b"}
		l.join(w)
		l.add(1, "a")
		if l.PendingOn([][]byte{[]byte("c")}) {
			t.Error("a command on another key would wait")
		}
		l.Yield(t.Context(), [][]byte{[]byte("b")})
		if l.count("a").Elements != 0 {
			t.Error("the command passes the move")
		}
	})
}

var someKeys = rapid.StringMatching("[abc]{1,3}")

// After one write to several keys, the waiters get the same elements as if they popped one after the other.
func TestWaitersOfSeveralKeysAreServedByArrival(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		froms, pushes := rapid.SliceOfN(someKeys, 1, 12).Draw(rt, "waiters"), rapid.StringMatching("[abc]{1,10}").Draw(rt, "pushes")
		var got, want []string
		synctest.Test(t, func(*testing.T) {
			l := newLists()
			var all []*blocking.Waiter
			for _, from := range froms {
				all = append(all, l.join(l.waiter(from, 1)))
			}
			l.add(1, strings.Split(pushes, "")...)
			settle()
			for i, w := range all {
				if r := w.Leave(); r != nil {
					got = append(got, fmt.Sprint(i, string(r.Str)))
				}
				if at := strings.IndexAny(froms[i], pushes); at >= 0 {
					want, pushes = append(want, fmt.Sprint(i, w.From[at])), strings.Replace(pushes, w.From[at], "", 1)
				}
			}
		})
		if !slices.Equal(got, want) {
			rt.Errorf("served %v instead of %v", got, want)
		}
	})
}

func TestNoWakeUpIsLost(t *testing.T) {
	type step struct {
		action, keys string
		n            int64
	}
	steps := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) step {
		actions := rapid.SampledFrom([]string{"join", "join", "push", "steal", "leave", "sleep"})
		return step{actions.Draw(t, "action"), someKeys.Draw(t, "keys"), rapid.Int64Range(1, 3).Draw(t, "n")}
	}), 10, 60)
	rapid.Check(t, func(rt *rapid.T) {
		steps := steps.Draw(rt, "steps")
		synctest.Test(t, func(*testing.T) {
			l := newLists()
			all := []*blocking.Waiter{l.join(l.waiter("a", 1))}
			for i, s := range steps {
				switch s.action {
				case "join":
					all = append(all, l.join(l.waiter(s.keys, s.n)))
				case "push":
					l.add(s.n, strings.Split(s.keys, "")...)
				case "steal":
					l.add(-s.n, s.keys[:1])
				case "leave":
					go all[i%len(all)].Leave()
				default:
					time.Sleep(time.Duration(s.n) * commitTime / 2)
				}
			}
			settle()
			for key, n := range l.lengths {
				if n > 0 && l.HasWaiters(all[0].WaitClass, [][]byte{[]byte(key)}) || l.AnyPending() {
					rt.Errorf("%s has %d elements and waiters, or a queue is pending", key, n)
				}
			}
			replies := 0
			for _, w := range all {
				select {
				case <-w.Done():
				case <-w.Woken():
				default:
					if !w.Blocked() {
						rt.Errorf("waiter %d would never time out", w.Arrival)
					}
				}
				if w.Leave() != nil {
					replies++
				}
			}
			if keys, _ := l.Keys(); replies != len(l.served) || keys != 0 || l.Len() != 0 {
				rt.Errorf("%d replies for %d pops; %d keys and %d clients are left", replies, len(l.served), keys, l.Len())
			}
		})
	})
}

// While a slot moves, a client may see elements in another replica than the owner's. Virtual time would stop if they looped.
func TestClientAndOwnerThatDisagreeDoNotSpin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, start := newLists(), time.Now()
		w := l.join(l.waiter("a", 1))
		for range 100 {
			w.WakeWhenEmpty("a")
			<-w.Woken()
		}
		if time.Since(start) == 0 {
			t.Error("100 rounds without a pause")
		}
	})
}
