package blocking

import (
	"container/list"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/store"
)

// Bounds of a batch. The bytes are those of its commands and the estimated bytes of their replies. A larger pop goes alone.
const (
	MaxBatchPops  = 256
	MaxBatchBytes = 4 << 20
)

// mark schedules a round, and starts the queue's owner unless it runs. q.mu must be held.
func (q *Queues) mark(l *queue) {
	if l.waiters.Len() == 0 {
		return
	}
	l.marked = true
	q.setPending(l, true)
	if !l.owned {
		l.owned = true
		q.starting = append(q.starting, l)
		if len(q.starting) == 1 {
			q.owners.Go(q.startOwner)
		}
	}
}

// startOwner becomes the owner of the first queue in q.starting, and starts the next owner. One entry may write the keys of thousands of
// queues, and Raft would wait behind that many runnable goroutines.
func (q *Queues) startOwner() {
	q.Throttle.Wait()
	q.mu.Lock()
	l := q.starting[0]
	q.starting[0], q.starting = nil, q.starting[1:]
	if len(q.starting) > 0 {
		q.owners.Go(q.startOwner)
	}
	q.mu.Unlock()
	q.own(l)
}

// markAll marks all queues of the waiter.
func (w *Waiter) markAll() {
	for _, at := range w.positions {
		w.queues.mark(at.queue)
	}
}

func (q *Queues) setPending(l *queue, pending bool) {
	switch {
	case pending && !l.pending:
		q.pendingCount.Add(1)
	case !pending && l.pending:
		q.pendingCount.Add(-1)
	}
	l.pending = pending
}

// own makes rounds for as long as the queue is marked.
func (q *Queues) own(l *queue) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for l.marked && l.waiters.Len() > 0 {
		l.marked = false
		head, r := l.head(), &Round{Key: l.key, queues: q, queue: l}
		if head.ReadOnly {
			for e := l.waiters.Front(); e != nil; e = e.Next() {
				waiterAt(e).signal()
			}
			r.empty = true
		} else {
			q.mu.Unlock()
			head.Command.ServeQueue(r)
			q.mu.Lock()
		}
		r.end()
	}
	l.owned = false
}

// Round is one attempt of an owner to serve the first waiters of its queue.
type Round struct {
	Key string

	queues *Queues
	queue  *queue
	batch  []*Waiter
	last   *list.Element // of the batch in the queue
	empty  bool          // the key had no element
}

// Supply describes the elements of a key.
type Supply struct {
	Elements  int64
	BytesEach int64 // an estimate
}

// Claim returns the batch: the first waiters, as many as the elements suffice for. own is the supply of the round's key, and count
// returns that of another key of a waiter. The claims end with the round.
//
// A pop takes from the first of its keys that has elements, which may not be the round's. The batch ends before a waiter that would
// pass an earlier one there. The earliest waiter with an element passes none, so some queue always makes progress.
func (r *Round) Claim(own Supply, count func(key string) Supply) []*Waiter {
	r.empty = own.Elements == 0
	left, bytes := map[string]*Supply{r.Key: &own}, int64(0)
	for len(r.batch) < MaxBatchPops && own.Elements > 0 {
		w, positions := r.next()
		if w == nil {
			break
		}
		var takesFrom []position
		for _, at := range positions {
			key := at.queue.key
			if left[key] == nil {
				left[key] = new(count(key))
			}
			supply := left[key]
			n := min(w.Takes, supply.Elements)
			if n == 0 {
				continue
			}
			supply.Elements -= n
			takesFrom, bytes = append(takesFrom, at), bytes+n*supply.BytesEach
			if w.Kind != store.Stream { // XREADGROUP takes from all of its keys
				break
			}
		}
		bytes += int64(w.Bytes)
		if bytes > MaxBatchBytes && len(r.batch) > 0 || !r.claim(w, takesFrom) {
			break
		}
	}
	return r.batch
}

// ClaimAll extends the batch by all waiters of the queue that no other round has claimed, and returns it. It ignores bounds and order,
// so the caller may fail these waiters, but must not send their pops.
func (r *Round) ClaimAll() []*Waiter {
	r.queues.mu.Lock()
	defer r.queues.mu.Unlock()
	for e := r.behindBatch(); e != nil; e = e.Next() {
		if w := waiterAt(e); w.claimedBy == nil {
			w.claimedBy, r.batch, r.last = r, append(r.batch, w), e
		}
	}
	return r.batch
}

func (r *Round) behindBatch() *list.Element {
	if r.last == nil {
		return r.queue.waiters.Front()
	}
	return r.last.Next()
}

// next returns the waiter behind the batch, or nil if there is none or another round has claimed it.
func (r *Round) next() (*Waiter, []position) {
	r.queues.mu.Lock()
	defer r.queues.mu.Unlock()
	w := waiterAt(r.behindBatch())
	if w == nil || w.claimedBy != nil {
		return nil, nil
	}
	return w, w.positions
}

// claim adds w to the batch if it is still next, and passes no waiter in the queues from whose keys it takes.
func (r *Round) claim(w *Waiter, takesFrom []position) bool {
	q := r.queues
	q.mu.Lock()
	defer q.mu.Unlock()
	e := r.behindBatch()
	if waiterAt(e) != w || w.claimedBy != nil {
		q.mark(r.queue)
		return false
	}
	for _, at := range takesFrom {
		for before := at.element.Prev(); before != nil && at.queue != r.queue; before = before.Prev() {
			if waiterAt(before).claimedBy != r {
				at.queue.wakeWhenEmpty[w] = struct{}{}
				q.mark(at.queue)
				return false
			}
		}
	}
	w.claimedBy, r.batch, r.last = r, append(r.batch, w), e
	return true
}

// Finish ends the wait of a claimed waiter when the round ends. The waiter gets the reply of the first call.
func (r *Round) Finish(w *Waiter, reply kv.Reply) {
	r.queues.mu.Lock()
	defer r.queues.mu.Unlock()
	if w.reply == nil {
		w.reply, w.leaving = &reply, true
	}
}

// FoundEmptySince reports whether a round of this queue that ended at t or later found the key empty.
func (r *Round) FoundEmptySince(t time.Time) bool { return !r.queue.emptyAt.Before(t) }

// PollAfter schedules another round, for a key whose writes do not reach this node.
func (r *Round) PollAfter(d time.Duration) {
	q, l := r.queues, r.queue
	if l.poll != nil {
		l.poll.Stop()
	}
	l.poll = time.AfterFunc(d, func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.mark(l)
	})
}

// recount has the client and the owners of its queues count again, because elements that one of them saw are gone. While a slot
// moves they may read different replicas, and disagree each time, so repetitions are delayed. queues.mu must be held.
func (w *Waiter) recount() {
	const immediate, delay = 3, 5 * time.Millisecond
	w.recounts++
	if w.recounts <= immediate {
		w.signal()
		w.markAll()
		return
	}
	time.AfterFunc(delay, func() {
		w.queues.mu.Lock()
		defer w.queues.mu.Unlock()
		w.recounts = 0
		w.recount()
	})
}

// end releases the claims. queues.mu must be held.
func (r *Round) end() {
	l := r.queue
	for _, w := range r.batch {
		w.claimedBy = nil
		if w.leaving {
			w.remove()
		} else {
			w.markAll()
		}
	}
	if r.empty {
		l.emptyAt = time.Now()
		r.queues.setPending(l, l.marked && l.waiters.Len() > 0)
		for w := range l.wakeWhenEmpty {
			w.recount()
		}
		clear(l.wakeWhenEmpty)
	}
	l.roundEnded.Ring()
}
