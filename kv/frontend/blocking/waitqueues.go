// Package blocking has the per-key FIFO wait queues of clients that are blocked on a list, a sorted set or a stream. It
// only decides which client to wake. BLPOP and the other blocking commands wait, and pop, in redisserver/blpop.go.
//
// The queues are local to a node and are not replicated. A wake-up is a hint: the woken client makes an attempt, which
// is an ordinary command, and may find nothing. It ends each attempt with KeepWaiting or Leave.
//
// Invariants:
//
//   - No lost wake-ups. Every waiter makes one attempt after it joins. A write during an attempt causes another
//     attempt. A waiter that leaves during an attempt wakes the next one. So an element never stays in a key while all
//     of its waiters sleep.
//   - FIFO order. Awake waiters of one key and class propose their pops in order of arrival (WaitForEarlier). A waiter that
//     finds nothing keeps its position.
//   - Waiters go before later commands. Redis serves blocked clients right after the push, so commands that read or
//     remove elements wait, for a bounded time, until the woken waiters have popped (YieldToWoken).
//
// For example, A and B block on the list q, and RPUSH q x y is applied. KeyWritten wakes A. A sees two elements,
// proposes its pop and calls WakeNext, which wakes B without waiting for A's entry to commit.
package blocking

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"raftkv/kv/redis/store"
)

// Queues holds the wait queues of all keys with blocked clients. It is safe for concurrent use.
type Queues struct {
	StreamBarriers StreamBarriers

	blockedCount atomic.Int64 // waiters that have made an attempt and found nothing
	waiterCount  atomic.Int64 // all waiters
	wokenKeys    atomic.Int64 // len(woken)

	mu       sync.Mutex
	byKey    map[string]map[WaitClass][]*Waiter
	woken    map[string][]*Waiter // waiters that were blocked and are about to pop, by each key of their command
	arrivals uint64
}

// WaitClass is the kind of element that a client waits for. Each key has one queue per class.
type WaitClass struct {
	Kind     store.Kind
	Group    string // the consumer group, if Kind is store.Stream
	ReadOnly bool   // the command consumes nothing (XREAD), so the whole queue is woken at once
}

func (w WaitClass) isConsumerGroup() bool { return w.Kind == store.Stream && !w.ReadOnly }

// New returns empty queues.
func New() *Queues {
	return &Queues{byKey: make(map[string]map[WaitClass][]*Waiter), woken: make(map[string][]*Waiter)}
}

// Len returns the number of blocked clients: those that have made an attempt and found nothing.
func (q *Queues) Len() int64 { return q.blockedCount.Load() }

// Keys returns the number of keys with waiters, and how many of them have a waiter in a consumer group.
func (q *Queues) Keys() (all, ofGroups int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, queues := range q.byKey {
		for want := range queues {
			if want.isConsumerGroup() {
				ofGroups++
				break
			}
		}
	}
	return len(q.byKey), ofGroups
}

// Waiter is one blocked command in the queues of its keys.
type Waiter struct {
	WaitClass

	queues  *Queues
	keys    []string // the command's distinct keys; those that it waits on come first
	sources int      // the number of keys that it waits on
	wake    chan struct{}

	// Guarded by queues.mu.
	count       int           // the most elements that its pop takes
	arrival     uint64        // sequence number, assigned at the first failed attempt; 0 before it
	awake       bool          // it has been woken and has not ended its attempt
	inFlight    bool          // the attempt has proposed a pop of one element that it has seen, so later pops may follow
	retry       bool          // it was woken again during the attempt, and must make another
	deferred    []*Waiter     // waiters that joined during the attempt; they are woken when it ends
	attemptDone chan struct{} // closed when the attempt ends; nil unless the waiter is in Queues.woken
	proposed    chan struct{} // closed and set to nil once a pop with an element is proposed, or the attempt ends
}

// Join appends a waiter to the queues of keys and schedules its first attempt. others are further keys that the command
// writes, such as the destination of BLMOVE. The caller must call Leave.
func (q *Queues) Join(want WaitClass, keys [][]byte, others ...[]byte) *Waiter {
	w := &Waiter{queues: q, WaitClass: want, count: 1, wake: make(chan struct{}, 1)}
	seen := make(map[string]bool, len(keys))
	w.addKeys(keys, seen)
	w.sources = len(w.keys)
	w.addKeys(others, seen)
	q.waiterCount.Add(1)
	q.mu.Lock()
	defer q.mu.Unlock()
	var first *Waiter // an awake head of a queue: the new waiter must not take its element
	for _, key := range w.keys[:w.sources] {
		if q.byKey[key] == nil {
			q.byKey[key] = make(map[WaitClass][]*Waiter)
		}
		queue := q.byKey[key][want]
		if len(queue) > 0 && queue[0].awake && !want.ReadOnly {
			first = queue[0]
		}
		q.byKey[key][want] = append(queue, w)
	}
	if first != nil {
		first.deferred = append(first.deferred, w)
	} else {
		w.wakeLocked()
	}
	return w
}

// Waiters returns the number of waiters of the keys, if all have proposed their pops. Otherwise a new pop would pass one.
func (q *Queues) Waiters(want WaitClass, keys [][]byte) (n int, allProposed bool) {
	if q.waiterCount.Load() == 0 {
		return 0, true
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, key := range keys {
		queue := q.byKey[string(key)][want]
		if n += len(queue); slices.ContainsFunc(queue, func(w *Waiter) bool { return !w.inFlight }) {
			return 0, false
		}
	}
	return n, true
}

func (w *Waiter) addKeys(keys [][]byte, seen map[string]bool) {
	for _, key := range keys {
		if key := string(key); !seen[key] {
			seen[key] = true
			w.keys = append(w.keys, key)
		}
	}
}

// SetCount declares, before the first attempt, that the waiter's pop takes up to n elements instead of one.
func (w *Waiter) SetCount(n int) {
	w.queues.mu.Lock()
	defer w.queues.mu.Unlock()
	w.count = n
}

// Woken signals that the client should make an attempt. The client then calls KeepWaiting or Leave.
func (w *Waiter) Woken() <-chan struct{} { return w.wake }

// wakeLocked starts an attempt, or schedules a retry if one is in progress. queues.mu must be held.
func (w *Waiter) wakeLocked() {
	if w.retry = w.awake; w.awake {
		return
	}
	w.awake = true
	select {
	case w.wake <- struct{}{}:
	default: // a client that polls has made its last attempt without the previous signal
	}
	if w.ReadOnly {
		return
	}
	w.proposed = make(chan struct{})
	if q := w.queues; w.arrival > 0 {
		w.attemptDone = make(chan struct{})
		for _, key := range w.keys {
			q.woken[key] = append(q.woken[key], w)
		}
		q.wokenKeys.Store(int64(len(q.woken)))
	}
}

// endAttempt wakes the waiters that joined during the attempt, and releases commands that have yielded to it.
func (w *Waiter) endAttempt() {
	for _, o := range w.deferred {
		o.wakeLocked()
	}
	w.awake, w.inFlight, w.deferred = false, false, nil
	w.markProposed()
	if q := w.queues; w.attemptDone != nil {
		for _, key := range w.keys {
			remove(q.woken, key, w)
		}
		q.wokenKeys.Store(int64(len(q.woken)))
		close(w.attemptDone)
		w.attemptDone = nil
	}
}

func (w *Waiter) markProposed() {
	if w.proposed != nil {
		close(w.proposed)
		w.proposed = nil
	}
}

// Position describes the waiters before one that counts a key's elements.
type Position struct {
	claimed  int64 // the most elements that they take
	mustWait bool  // WaitForEarlier would have blocked
}

// Position must be called under the same state lock as the count: afterwards, earlier waiters may take elements and leave.
func (w *Waiter) Position(key []byte) Position {
	w.queues.mu.Lock()
	defer w.queues.mu.Unlock()
	at := Position{mustWait: w.earlierUnproposedLocked() != nil}
	for _, o := range w.queues.byKey[string(key)][w.WaitClass] {
		if o == w {
			break
		}
		at.claimed += int64(o.count)
	}
	return at
}

// WaitForEarlier blocks until all awake waiters before this one in its queues have proposed their pops or
// ended their attempts. This keeps waiters that are woken together in FIFO order. It returns true if there was such a waiter,
// now or at the given position, and ctx is still live; the caller must then check the key again, because the elements may be gone.
func (w *Waiter) WaitForEarlier(ctx context.Context, at Position) (again bool) {
	again = at.mustWait && ctx.Err() == nil
	for placed := w.earlierUnproposed(); placed != nil; placed = w.earlierUnproposed() {
		select {
		case <-placed:
			again = true
		case <-ctx.Done():
			return false
		}
	}
	return again
}

// earlierUnproposed returns the channel of the nearest such waiter, so that each proposal wakes only one goroutine.
func (w *Waiter) earlierUnproposed() <-chan struct{} {
	w.queues.mu.Lock()
	defer w.queues.mu.Unlock()
	return w.earlierUnproposedLocked()
}

func (w *Waiter) earlierUnproposedLocked() <-chan struct{} {
	for _, key := range w.keys[:w.sources] {
		queue := w.queues.byKey[key][w.WaitClass]
		for _, o := range slices.Backward(queue[:slices.Index(queue, w)]) {
			if o.proposed != nil {
				return o.proposed
			}
		}
	}
	return nil
}

func remove[K comparable](queues map[K][]*Waiter, key K, w *Waiter) {
	queue := queues[key]
	switch at := slices.Index(queue, w); {
	case len(queue) == 1:
		delete(queues, key)
	case at == 0: // the common case
		queue[0], queues[key] = nil, queue[1:]
	default:
		queues[key] = slices.Delete(queue, at, at+1)
	}
}

// Wake makes the client attempt its command although none of its keys was written. A deferred first attempt keeps its turn:
// it would pass the deferred waiters before it.
func (w *Waiter) Wake() {
	w.queues.mu.Lock()
	defer w.queues.mu.Unlock()
	if w.awake || w.arrival > 0 {
		w.wakeLocked()
	}
}

// KeepWaiting ends an attempt that found nothing. The waiter keeps its position.
func (w *Waiter) KeepWaiting() {
	q := w.queues
	q.mu.Lock()
	defer q.mu.Unlock()
	if w.arrival == 0 {
		q.arrivals++
		w.arrival = q.arrivals
		q.blockedCount.Add(1)
	}
	if w.endAttempt(); w.retry {
		w.wakeLocked()
	}
}

// WakeNext reports that the waiter has proposed its pop, and that key had enough elements for n waiters, this one
// included. It wakes the first sleeping waiter among the first n of the queue.
func (w *Waiter) WakeNext(key []byte, n int, at Position) {
	w.queues.mu.Lock()
	defer w.queues.mu.Unlock()
	queue := w.queues.byKey[string(key)][w.WaitClass]
	// Earlier waiters may take all elements. A push could then enter the log between this pop and the next, which would pass it.
	if n == 0 || at.claimed < int64(n) {
		w.inFlight = n > 0 && w.count == 1
		w.markProposed()
	}
	later := false
	for _, o := range queue[:min(n, len(queue))] {
		if !o.awake {
			o.wakeLocked()
			return
		}
		o.retry = o.retry || later // its attempt may have checked the key before the elements arrived
		later = later || o == w
	}
}

// PopFailed reports that the proposed pop has had no effect. Later pops must wait for the waiter again.
func (w *Waiter) PopFailed() {
	w.queues.mu.Lock()
	defer w.queues.mu.Unlock()
	w.inFlight = false
}

// Leave removes the waiter from its queues. If it was awake, the next waiter is woken, because elements may remain.
func (w *Waiter) Leave() {
	q := w.queues
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, key := range w.keys[:w.sources] {
		queues := q.byKey[key]
		if remove(queues, w.WaitClass, w); len(queues) == 0 {
			delete(q.byKey, key)
		}
		if w.awake && !w.ReadOnly {
			wakeFirstIdle(w.WaitClass, queues[w.WaitClass])
		}
	}
	if w.endAttempt(); w.arrival > 0 {
		q.blockedCount.Add(-1)
	}
	w.awake = true // it may still be in a deferred list, and must never be signalled again
	q.waiterCount.Add(-1)
}

// KeyWritten wakes waiters of a key that has changed. It is called under the group's state lock and does not block.
func (q *Queues) KeyWritten(key string) { q.signalKey(key, false) }

// KeyRemoved is KeyWritten for a deleted key. It wakes only consumer groups, which were deleted with the stream.
func (q *Queues) KeyRemoved(key string) { q.signalKey(key, true) }

func (q *Queues) signalKey(key string, onlyGroups bool) {
	if q.waiterCount.Load() == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for want, queue := range q.byKey[key] {
		if !onlyGroups || want.isConsumerGroup() {
			wakeFirstIdle(want, queue)
		}
	}
}

// wakeFirstIdle wakes the first sleeping waiter of a queue, or all waiters of a read-only queue. The awake waiters
// before it retry: they may have just missed the element, and must not lose their position because of that.
func wakeFirstIdle(want WaitClass, queue []*Waiter) {
	for _, w := range queue {
		idle := !w.awake
		if w.wakeLocked(); idle && !want.ReadOnly {
			return
		}
	}
}

// WakeAllQueues wakes the head of every queue. It is for keys that may have changed without a notification, for example
// when a snapshot is installed.
func (q *Queues) WakeAllQueues() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, queues := range q.byKey {
		for want, queue := range queues {
			wakeFirstIdle(want, queue)
		}
	}
}

// HasWokenWaiters reports whether any blocked client is about to pop. It takes no lock: every command calls it.
func (q *Queues) HasWokenWaiters() bool { return q.wokenKeys.Load() > 0 }

// HasWokenWaitersOn reports whether such a client is about to change one of the keys.
func (q *Queues) HasWokenWaitersOn(keys [][]byte) bool {
	back, _ := q.firstWoken(keys, 0)
	return back != nil
}

// YieldToWoken blocks until the woken waiters of the keys have ended their attempts, or ctx ends. Redis serves blocked
// clients right after the push, so no other command may see or take their elements. Clients that block after the call
// began are not waited for.
func (q *Queues) YieldToWoken(ctx context.Context, keys [][]byte) {
	for back, upTo := q.firstWoken(keys, 0); back != nil; back, _ = q.firstWoken(keys, upTo) {
		select {
		case <-back:
		case <-ctx.Done():
			return
		}
	}
}

// firstWoken returns the attemptDone channel of a woken waiter of the keys, or nil, and the latest arrival number. If
// upTo is not 0, waiters that arrived after it are ignored.
func (q *Queues) firstWoken(keys [][]byte, upTo uint64) (back <-chan struct{}, last uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, key := range keys {
		for _, w := range q.woken[string(key)] {
			if upTo == 0 || w.arrival <= upTo {
				return w.attemptDone, q.arrivals
			}
		}
	}
	return nil, q.arrivals
}
