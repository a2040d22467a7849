package blocking

import (
	"container/list"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/store"
)

// Queues holds the wait queues of all keys with blocked clients. It is safe for concurrent use.
type Queues struct {
	StreamBarriers StreamBarriers
	// Throttle is passed by an owner when it starts, and after it has waited for its group: one entry may wake thousands.
	Throttle *timing.Throttle

	arrivals                                atomic.Uint64
	waiterCount, blockedCount, pendingCount atomic.Int64
	owners                                  sync.WaitGroup

	mu    sync.Mutex // taken under the state's lock, so it is never held while elements are counted
	byKey map[string]map[WaitClass]*queue
	// writers has, for each key, the queues whose blocked waiters will write it, with the number of these waiters.
	writers map[string]map[*queue]int
	// starting has the queues whose owners are yet to run. Unless it is empty, exactly one startOwner is about to take the first.
	starting []*queue
}

// WaitClass is the kind of element that a client waits for. Each key has one queue per class.
type WaitClass struct {
	Kind     store.Kind
	Group    string // the consumer group, if Kind is store.Stream
	ReadOnly bool   // the command consumes nothing (XREAD), so the owner only wakes all waiters
}

func (w WaitClass) isConsumerGroup() bool { return w.Kind == store.Stream && !w.ReadOnly }

// queue is guarded by Queues.mu.
type queue struct {
	key           string
	waiters       list.List // of *Waiter
	marked        bool      // another round is due
	owned         bool      // the owner runs
	pending       bool      // no round has found the key empty since the last mark
	wakeWhenEmpty map[*Waiter]struct{}
	roundEnded    timing.Bell
	poll          *time.Timer // see Round.PollAfter
	emptyAt       time.Time   // see Round.FoundEmptySince; only the owner uses it
}

func (l *queue) head() *Waiter { return waiterAt(l.waiters.Front()) }

func waiterAt(e *list.Element) *Waiter {
	if e == nil {
		return nil
	}
	return e.Value.(*Waiter)
}

// Command is a blocking command.
type Command interface {
	// ServeQueue makes one round of a queue whose head the command is. It runs on the owner's goroutine.
	ServeQueue(*Round)
}

// Waiter is one blocked command in the queues of its keys. The exported fields must not change after Join.
type Waiter struct {
	WaitClass
	Command Command
	Arrival uint64   // from NextArrival
	From    []string // the keys that it waits on, in the order in which its pop tries them
	To      []string // further keys that the pop writes
	Takes   int64    // the most elements that the pop takes from a key
	Bytes   int      // of the command

	queues     *Queues
	wake, done chan struct{}

	// Guarded by queues.mu.
	positions []position // one for each distinct source; nil after the waiter has left
	claimedBy *Round
	blocked   bool
	leaving   bool
	reply     *kv.Reply
	recounts  int // see recount
}

type position struct {
	queue   *queue
	element *list.Element
}

// New returns empty queues.
func New() *Queues {
	return &Queues{
		Throttle: timing.NewThrottle(), byKey: make(map[string]map[WaitClass]*queue), writers: make(map[string]map[*queue]int),
	}
}

// Wait blocks until all owners have ended. All waiters must have left.
func (q *Queues) Wait() { q.owners.Wait() }

// Len returns the number of blocked clients.
func (q *Queues) Len() int64 { return q.blockedCount.Load() }

// Keys returns the number of keys with waiters, and how many of them have a waiter in a consumer group.
func (q *Queues) Keys() (all, ofGroups int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, queues := range q.byKey {
		for class := range queues {
			if class.isConsumerGroup() {
				ofGroups++
				break
			}
		}
	}
	return len(q.byKey), ofGroups
}

// HasWaiters reports whether one of the keys has a waiter of the class.
func (q *Queues) HasWaiters(class WaitClass, keys [][]byte) bool {
	if q.waiterCount.Load() == 0 {
		return false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, key := range keys {
		if q.byKey[string(key)][class] != nil {
			return true
		}
	}
	return false
}

// NextArrival returns the sequence number for a command that has just been read. It is never 0.
func (q *Queues) NextArrival() uint64 { return q.arrivals.Add(1) }

// Join inserts a waiter into its queues. Later writes mark them. For earlier ones the caller must read the keys, and call Block or
// WakeWhenEmpty. Finally it must call Leave.
func (q *Queues) Join(w *Waiter) {
	w.queues, w.wake, w.done = q, make(chan struct{}, 1), make(chan struct{})
	q.waiterCount.Add(1)
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, key := range w.From {
		if q.byKey[key] == nil {
			q.byKey[key] = make(map[WaitClass]*queue)
		}
		l := q.byKey[key][w.WaitClass]
		if l == nil {
			l = &queue{key: key, wakeWhenEmpty: make(map[*Waiter]struct{})}
			q.byKey[key][w.WaitClass] = l
		}
		before := l.waiters.Back()
		for before != nil && waiterAt(before).Arrival > w.Arrival {
			before = before.Prev()
		}
		switch {
		case before == nil:
			w.positions = append(w.positions, position{l, l.waiters.PushFront(w)})
		case waiterAt(before) != w: // otherwise the command repeats the key
			w.positions = append(w.positions, position{l, l.waiters.InsertAfter(w, before)})
		}
	}
}

// Block records that the waiter's keys have been found empty. From then on it counts as a blocked client.
func (w *Waiter) Block() {
	w.queues.mu.Lock()
	defer w.queues.mu.Unlock()
	if !w.blocked && w.positions != nil {
		w.blocked = true
		w.countBlocked(1)
	}
}

// Blocked reports whether Block has been called.
func (w *Waiter) Blocked() bool {
	w.queues.mu.Lock()
	defer w.queues.mu.Unlock()
	return w.blocked
}

func (w *Waiter) countBlocked(delta int) {
	q := w.queues
	q.blockedCount.Add(int64(delta))
	if w.ReadOnly {
		return
	}
	for _, at := range w.positions {
		for _, key := range append([]string{at.queue.key}, w.To...) {
			if q.writers[key] == nil {
				q.writers[key] = make(map[*queue]int)
			}
			q.writers[key][at.queue] += delta
			if q.writers[key][at.queue] == 0 {
				delete(q.writers[key], at.queue)
			}
			if len(q.writers[key]) == 0 {
				delete(q.writers, key)
			}
		}
	}
}

// WakeWhenEmpty reports that one of the waiter's keys has elements. It marks that queue. If the elements run out before the
// waiter's turn, Woken is signalled and its other queues are marked.
func (w *Waiter) WakeWhenEmpty(key string) {
	q := w.queues
	q.mu.Lock()
	defer q.mu.Unlock()
	if w.positions != nil {
		l := q.byKey[key][w.WaitClass]
		l.wakeWhenEmpty[w] = struct{}{}
		q.mark(l)
	}
}

// Woken signals that the client should read its keys again.
func (w *Waiter) Woken() <-chan struct{} { return w.wake }

func (w *Waiter) signal() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// Done is closed when Leave has a reply.
func (w *Waiter) Done() <-chan struct{} { return w.done }

// Leave removes the waiter from its queues, after the end of its batch if it is in one. It returns the reply that an owner has
// given it, or nil. It is idempotent.
func (w *Waiter) Leave() *kv.Reply {
	w.queues.mu.Lock()
	w.leaving = true
	if w.claimedBy == nil && w.positions != nil {
		w.remove()
	}
	w.queues.mu.Unlock()
	<-w.done
	return w.reply
}

func (w *Waiter) remove() {
	q := w.queues
	if w.blocked {
		w.countBlocked(-1)
	}
	for _, at := range w.positions {
		l := at.queue
		l.waiters.Remove(at.element)
		delete(l.wakeWhenEmpty, w)
		if l.waiters.Len() == 0 {
			q.drop(l, w.WaitClass)
		} else if l.pending { // it may have held up the others
			q.mark(l)
		}
	}
	w.positions = nil
	q.waiterCount.Add(-1)
	close(w.done)
}

// drop forgets a queue without waiters. Its owner has no claims, so it cannot disturb a new queue of the key.
func (q *Queues) drop(l *queue, class WaitClass) {
	delete(q.byKey[l.key], class)
	if len(q.byKey[l.key]) == 0 {
		delete(q.byKey, l.key)
	}
	q.setPending(l, false)
	l.roundEnded.Ring()
}

// KeyWritten marks the queues of a key that has changed. It is called under the group's state lock and does not block.
func (q *Queues) KeyWritten(key string) { q.markKey(key, func(WaitClass) bool { return true }) }

// KeyRemoved is KeyWritten for a deleted key. It marks only consumer groups, which were deleted with the stream.
func (q *Queues) KeyRemoved(key string) { q.markKey(key, WaitClass.isConsumerGroup) }

// KeyLocked is KeyWritten for a write that is only prepared, so that Yield waits for it. Nobody yields to the readers of streams.
func (q *Queues) KeyLocked(key string) {
	q.markKey(key, func(class WaitClass) bool { return class.Kind != store.Stream })
}

func (q *Queues) markKey(key string, concerns func(WaitClass) bool) {
	if q.waiterCount.Load() == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for class, l := range q.byKey[key] {
		if concerns(class) {
			q.mark(l)
		}
	}
}

// WakeAllQueues marks every queue. It is for keys that may have changed without a notification, for example when a snapshot is
// installed.
func (q *Queues) WakeAllQueues() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, queues := range q.byKey {
		for _, l := range queues {
			q.mark(l)
		}
	}
}

// AnyPending reports whether any queue may have elements for its waiters. It takes no lock: every command calls it.
func (q *Queues) AnyPending() bool { return q.pendingCount.Load() > 0 }

// PendingOn reports whether a blocked client may be about to change one of the keys.
func (q *Queues) PendingOn(keys [][]byte) bool { return q.nextRound(keys, q.arrivals.Load()) != nil }

// Yield blocks until such clients have popped, or ctx ends. Redis serves blocked clients right after the push, so no other command
// may see or take their elements. Clients that arrive after the call began are not waited for.
func (q *Queues) Yield(ctx context.Context, keys [][]byte) {
	upTo := q.arrivals.Load()
	for ended := q.nextRound(keys, upTo); ended != nil; ended = q.nextRound(keys, upTo) {
		select {
		case <-ended:
		case <-ctx.Done():
			return
		}
	}
}

// nextRound returns a channel that closes after the next round of a queue that Yield must wait for, or nil.
func (q *Queues) nextRound(keys [][]byte, upTo uint64) <-chan struct{} {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, key := range keys {
		for l := range q.writers[string(key)] {
			if l.pending && l.head().Arrival <= upTo {
				return l.roundEnded.Next()
			}
		}
	}
	return nil
}
