package moves

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv/verify/history"
	"raftkv/tests/cluster"
	"raftkv/tests/linearizability"
	"raftkv/tests/long"
)

// Clients whose keys move from group to group all the time, while nodes die and
// stop, see one history that could have happened one operation after the other.
func TestHistoryWithMovingSlots(t *testing.T) {
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	c := still(t)
	h := linearizability.NewHistory()
	stop := linearizability.Work(c, h, keysIn(moving, "key-", 6), seed)
	var moves atomic.Int64
	var stopped atomic.Bool
	var mover sync.WaitGroup
	mover.Go(func() {
		for !stopped.Load() {
			if moveOn(c, &stopped) {
				moves.Add(1)
			}
		}
	})
	least := int64(1)
	if long.Run {
		least = 5
	}
	for i := uint64(0); i < 10 && moves.Load() < least; i++ {
		linearizability.BreakThings(t, c, seed+i, linearizability.Duration(t, 20*time.Second))
	}
	stopped.Store(true)
	mover.Wait()
	stop()
	cluster.Eventually(t, "the end of all migrations", func() error {
		m, err := mapOf(c)
		if err != nil {
			return err
		}
		return settled(m, m.Owner[moving.From()])
	})
	t.Logf("%d moves ended", moves.Load())
	if moves.Load() < least {
		t.Error("too few moves: this proves little")
	}
	h.Judge(t, seed)
}

// moveOn moves the slots to the next group, and tells whether it has seen them
// arrive before it was stopped.
func moveOn(c *cluster.Cluster, stopped *atomic.Bool) bool {
	to := uint32(0)
	for ; !stopped.Load(); time.Sleep(10 * time.Millisecond) {
		m, err := mapOf(c)
		switch {
		case err != nil, len(m.Migrations) > 0:
			continue
		case to != 0 && settled(m, to) == nil:
			return true
		case to == 0:
			to = m.Owner[moving.From()]%3 + 1
		}
		move(c, to) // an error: nobody leads now, or it is on its way
	}
	return false
}

// The checker must be able to fail: a stale read is no history.
func TestCheckerFindsStaleRead(t *testing.T) {
	op := func(client int, s history.Step, call int64) history.Operation {
		return history.Operation{Client: client, Steps: []history.Step{s}, Call: call, Return: call + 10}
	}
	ops := []history.Operation{
		op(0, history.Step{Kind: history.Set, Key: "x", Value: "1"}, 0),
		op(0, history.Step{Kind: history.Set, Key: "x", Value: "2"}, 20),
		op(1, history.Step{Kind: history.Get, Key: "x", Found: true, Got: "1"}, 40),
	}
	if result := history.Worst(history.Judge(t.Context(), ops, nil, time.Minute)); result != history.Violated {
		t.Errorf("a stale read is judged %v", result)
	}
	ops[1].Forget()
	if result := history.Worst(history.Judge(t.Context(), ops, nil, time.Minute)); result != history.Correct {
		t.Errorf("a read before a write of unknown outcome is judged %v", result)
	}
}
