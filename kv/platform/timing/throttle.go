package timing

import (
	"sync/atomic"
	"time"
)

// ThrottleSlice is how long a Throttle admits work after the network was polled.
const ThrottleSlice = 5 * time.Millisecond

// Throttle keeps the work of thousands of clients from delaying Raft.
//
// Go has no priorities: it runs goroutines in the order in which they became runnable, and polls the network after them. A
// heartbeat passes through several goroutines, and each would wait behind all runnable clients. So a client's goroutine calls
// Wait before it computes, and even before it allocates: during a garbage collection, a goroutine's first allocation costs about
// 0.1 ms of marking. Invariants:
//
//   - Wait returns only within ThrottleSlice of a moment at which the scheduler had run the earlier runnable goroutines and
//     polled the network. Other callers sleep in a FIFO queue, and leave it one at a time.
//   - A caller holds nothing after Wait. It may block for any time, so a Throttle cannot cause a deadlock.
//
// Throttles are independent of each other, so a crowd in one queue does not starve another. A nil Throttle admits everything.
type Throttle struct {
	created time.Time
	until   atomic.Int64  // the end of the slice, in ns since created
	head    chan struct{} // a FIFO lock, held by the first caller of the queue
	poll    func()
}

// NewThrottle returns a Throttle. It needs no goroutine and no Close.
func NewThrottle() *Throttle {
	return &Throttle{created: time.Now(), head: make(chan struct{}, 1), poll: networkPollBarrier()}
}

// Wait blocks until the caller may compute, and returns the time that it has waited.
func (t *Throttle) Wait() time.Duration {
	if t == nil {
		return 0
	}
	start := time.Since(t.created)
	if int64(start) < t.until.Load() {
		return 0
	}
	t.head <- struct{}{}
	defer func() { <-t.head }()
	if int64(time.Since(t.created)) >= t.until.Load() {
		t.poll()
		t.until.Store(int64(time.Since(t.created) + ThrottleSlice))
	}
	return time.Since(t.created) - start
}

// AwaitNetworkPoll blocks until the scheduler has run the runnable goroutines and polled the network. It is for a caller that wakes
// hundreds of goroutines at a time, and would wake thousands within a Throttle's slice.
func AwaitNetworkPoll() { networkPollBarrier()() }
