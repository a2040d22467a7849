package redisserver

import (
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
)

// The reads of a turn run in batches, each after one read index. Replies stay in memory until the client reads them, so
// reads are subject to backpressure:
//
//   - A batch ends when its replies reach BatchReplies, or when the node's budget has no room to spare. The next one runs after they
//     are written.
//   - A read that does not fit into a batch runs by itself, when it is the next to be answered, and waits for credit
//     (memory_replies.go).
//
// Running a read later is safe: the writes that follow it in a pipeline are proposed only after it is answered.

const (
	// BatchReplies is the memory of the replies at which a batch of reads ends, in bytes.
	BatchReplies = 4 << 20
	// maxBatchedReply bounds one reply in a batch, which the event loop computes while all its clients wait.
	maxBatchedReply = 512 << 10
)

// atOnce is how many reads are executed under one lock of the state, and then answered, unless a turn has more: entries
// that are to be applied wait for the lock, and clients for their replies.
const atOnce = 64

// readBatch is the state of a run's current batch of reads.
type readBatch struct {
	replyBytes int64      // 0 once they are answered
	othersPart int64      // of BatchReplies, for the turn's other runs
	full       bool       // the next read belongs to the next batch
	largeNext  int64      // if set, the next read runs by itself, and its reply has at least so many bytes
	tickNext   bool       // the next read has a key that is due (reads_expiry.go)
	locks      *fsm.Locks // the next read must wait for them
	roundTime  int64      // of its read index
}

func (b *readBatch) ended() bool {
	return b.full || b.largeNext > 0 || b.tickNext || b.locks != nil || b.replyBytes+b.othersPart >= BatchReplies
}

// execute runs the next batch of reads, or the next large one.
func (r *run) execute(c *conn) {
	last := r.batch
	r.batch = readBatch{}
	if last.largeNext > 0 {
		r.readLarge(c, last)
		return
	}
	// A group answers in bounded time; a deadline here would cost a timer a turn.
	roundTime, err := r.awaitReadIndex(c.server.ctx, last.tickNext)
	if err != nil {
		r.failReads(routing.ErrorOf(err).Reply())
		return
	}
	if len(r.replies) > 0 { // one read index may wake thousands of long pipelines
		c.server.building.Wait()
	}
	if slices.ContainsFunc(r.reads, limits.Long) {
		timing.RunLong(c.server.opts.Hurry, func() { r.readAll(c, roundTime) })
		return
	}
	r.readAll(c, roundTime)
}

// readAll is execute after the read index. It takes the state's lock once for all reads between two long ones.
func (r *run) readAll(c *conn, roundTime int64) {
	now := r.group.Now().UnixMilli()
	var deadline time.Time // for locks
	for len(r.replies) < len(r.reads) && !r.batch.ended() {
		if read := r.reads[len(r.replies)]; limits.Long(read) {
			if need := 2 * storedBytes(r.group, read.Keys); c.trySpare(need) {
				r.readLong(c)
			} else {
				r.endBatch(need, roundTime)
			}
			continue
		}
		routing.View(r.group, func(st *store.Store, locks *fsm.Locks) {
			w := newReadWindow(st, locks, now, roundTime)
			w.add(r)
			w.execute()
		})
		if locks := r.batch.locks; locks != nil { // the read index stays valid
			r.batch.locks = nil
			if deadline.IsZero() {
				deadline = time.Now().Add(fsm.LockTimeout)
			}
			if locks.Wait(c.server.ctx, deadline) != "" || time.Now().After(deadline) {
				r.failReads(kv.ErrLocked.Reply())
			}
		}
	}
}

// readLong runs the next read on copies of its values.
func (r *run) readLong(c *conn) {
	c.turn.worker.Yield()
	reply := txn.Execute(r.group, r.reads[len(r.replies)])
	r.addReply(&reply, replySize(&reply))
	r.batch.full = routing.Retryable(&reply) // later reads must not pass its retry
}

// endBatch ends the batch before a read that needs more bytes than it has credit for.
func (r *run) endBatch(need, roundTime int64) {
	if need <= budget.Free && r.batch.replyBytes > 0 {
		r.batch.full = true
	} else {
		r.batch.largeNext, r.batch.roundTime = max(need, 1), roundTime
	}
}

// readLarge runs the next read with credit of its own. The read index of the batch that it has ended stays valid. If its key is due or
// locked by now, the read goes back to the next batch.
func (r *run) readLarge(c *conn, last readBatch) {
	var granted bool
	if limits.Long(r.reads[len(r.replies)]) {
		granted = c.awaitCredit(last.largeNext)
		if granted {
			timing.RunLong(c.server.opts.Hurry, func() { r.readLong(c) })
		}
	} else {
		granted = c.build(last.largeNext, func() int64 {
			now, limit := r.group.Now().UnixMilli(), r.group.Limits()
			routing.View(r.group, func(st *store.Store, locks *fsm.Locks) {
				w := newReadWindow(st, locks, now, last.roundTime)
				if w.mayRun(r) {
					w.ctx.Limit = limit
					read := &r.reads[len(r.replies)]
					reply := execute.Run(w.ctx, read.Spec, read.Args)
					r.addReply(&reply, replySize(&reply))
				}
			})
			return 0
		})
	}
	if !granted {
		r.failReads(errNoCredit.Reply()) // each of a pipeline's later reads could wait as long
	}
}

func (r *run) addReply(reply *kv.Reply, size int64) {
	r.replies = append(r.replies, *reply)
	r.batch.replyBytes += size
}

// releaseReply counts the reply of a read once it is in the output, and releases its memory.
func (t *turn) releaseReply(s *step, r *kv.Reply) {
	found, missing := stats.Lookups(r)
	t.found, t.missing = t.found+found, t.missing+missing
	r.Elems = nil
	if r.Kind == kv.Bulk {
		r.Str = nil
	}
	if s.at == len(s.run.replies)-1 {
		s.run.batch.replyBytes = 0
	}
}

func (r *run) failReads(reply kv.Reply) {
	for len(r.replies) < len(r.reads) {
		r.replies = append(r.replies, reply)
	}
}

// readWindow executes reads under the state's lock, in groups of store.PrefetchBatch whose keys are prefetched together.
type readWindow struct {
	ctx       *execute.Ctx
	locks     *fsm.Locks
	expiry    expiryCheck
	roundTime int64
	n         int
	runs      [store.PrefetchBatch]*run // of each read
	keys      [store.PrefetchBatch][]byte
}

func newReadWindow(st *store.Store, locks *fsm.Locks, now, roundTime int64) readWindow {
	return readWindow{ctx: &execute.Ctx{Store: st, Now: now}, locks: locks, expiry: newExpiryCheck(st, roundTime), roundTime: roundTime}
}

// add queues a run's reads up to the next long one. The caller must call execute for the last, partial window.
func (w *readWindow) add(r *run) {
	for _, read := range r.reads[len(r.replies):] {
		if limits.Long(read) || r.batch.ended() {
			return
		}
		w.runs[w.n], w.keys[w.n] = r, read.Args[1] // nearly always the key
		w.n++
		if w.n == store.PrefetchBatch {
			w.execute()
		}
	}
}

func (w *readWindow) execute() {
	found := w.ctx.Store.Prefetch(w.keys[:w.n])
	for i, r := range w.runs[:w.n] {
		if !r.batch.ended() && w.mayRun(r) {
			w.ctx.Hint = found[i]
			w.runInBatch(r)
		}
	}
	w.n = 0
}

// mayRun reports whether the run's next read can be executed on this state. If not, it has answered the read or ended the batch.
func (w *readWindow) mayRun(r *run) bool {
	read := &r.reads[len(r.replies)]
	switch {
	case !r.group.Serves(read.Slot): // it has moved away since the command came. Later reads must not pass its retry
		r.addReply(new(kv.ErrUnserved.Reply()), 0)
		r.batch.full = true
	case w.locks.Has(read.Slot):
		r.batch.locks = w.locks
	case w.expiry.needsTick(read):
		r.batch.tickNext = true
	default:
		return true
	}
	return false
}

// runInBatch adds the next read to the run's batch, or ends the batch. A command checks its limit before it allocates, so a first
// try without credit costs little. Strings count too, because they outlast changes of their keys.
func (w *readWindow) runInBatch(r *run) {
	c, x, read := r.conn, w.ctx, &r.reads[len(r.replies)]
	x.Limit.Reply = budget.Free
	reply := execute.Run(x, read.Spec, read.Args)
	if x.Refusal != "" && x.Used.Reply <= maxBatchedReply && c.trySpare(x.Used.Reply) {
		x.Limit.Reply = maxBatchedReply
		reply = execute.Run(x, read.Spec, read.Args)
	}
	if x.Refusal != "" {
		r.endBatch(min(x.Used.Reply, maxEstimate), w.roundTime)
		return
	}
	size := replySize(&reply)
	if free := len(c.turn.runs) == 1 && r.batch.replyBytes+size <= budget.Free; free || c.trySpare(size) {
		r.addReply(&reply, size)
	} else {
		r.endBatch(size, w.roundTime)
	}
}
