package redisserver

import (
	"context"
	"slices"
	"time"

	"raftkv/kv"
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
//   - A batch ends when its replies reach BatchReplies. The next one runs after they are written.
//   - A read whose reply alone is larger runs by itself, when it is the next to be answered. It holds a share of the
//     node's memory for large replies until its reply is written. A connection holds at most one share, so shares
//     cannot deadlock.
//
// Running a read later is safe: the writes that follow it in a pipeline are proposed only after it is answered.

const (
	// BatchReplies is the memory of the replies at which a batch of reads ends, in bytes.
	BatchReplies = 4 << 20
	// largeShares is the node's memory for large replies, in shares. The largest reply takes half.
	largeShares = 1024
)

// atOnce is how many reads are executed under one lock of the state, and then answered, unless a turn has more: entries
// that are to be applied wait for the lock, and clients for their replies.
const atOnce = 64

const errLargeReplies kv.ReplyError = "BUSY other clients have not yet read their large replies; nothing was done, try again"

// readBatch is the state of a run's current batch of reads.
type readBatch struct {
	replyBytes int64
	largeNext  bool       // the next read has a large reply
	tickNext   bool       // the next read has a key that is due (reads_expiry.go)
	locks      *fsm.Locks // the next read must wait for them
}

func (b *readBatch) ended() bool {
	return b.largeNext || b.tickNext || b.locks != nil || b.replyBytes >= BatchReplies
}

// execute runs the next batch of reads, or the next large one.
func (r *run) execute(c *conn) {
	large, tick := r.batch.largeNext, r.batch.tickNext
	r.batch = readBatch{}
	if large {
		r.readLarge(c)
		return
	}
	// A group answers in bounded time; a deadline here would cost a timer a turn.
	roundTime, err := r.awaitReadIndex(c.server.ctx, tick)
	if err != nil {
		r.failReads(routing.ErrorOf(err).Reply())
		return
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
			c.turn.worker.Yield()
			reply := txn.Execute(r.group, read)
			r.replies = append(r.replies, reply)
			r.batch.replyBytes += int64(execute.ReplySize(&reply))
			continue
		}
		r.group.View(func(st *store.Store) {
			w := newReadWindow(st, now, roundTime)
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

// readLarge runs the next read with a share of the memory for large replies. Its size is known only afterwards.
func (r *run) readLarge(c *conn) {
	read, all := r.reads[len(r.replies)], c.server.largeReplies
	ctx, cancel := context.WithTimeout(c.server.ctx, c.server.opts.WriteTimeout) // by then a client that does not read is cut off
	defer cancel()
	if all.Acquire(ctx, largeShares/2) != nil {
		r.replies = append(r.replies, errLargeReplies.Reply())
		return
	}
	var reply kv.Reply
	if err := routing.ViewSlot(c.server.ctx, r.group, read.Slot, func(x *execute.Ctx) {
		reply = execute.Run(x, read.Spec, read.Args)
		c.turn.shares = min(largeShares/2*x.Used.Reply/x.Limit.Reply+1, largeShares/2)
	}); err != "" {
		reply = err.Reply()
	}
	all.Release(largeShares/2 - c.turn.shares)
	r.replies = append(r.replies, reply)
}

// releaseReply counts the reply of a read once it is written, and releases its memory.
func (t *turn) releaseReply(r *kv.Reply) {
	found, missing := stats.Lookups(r)
	t.found, t.missing = t.found+found, t.missing+missing
	r.Elems = nil
	if r.Kind == kv.Bulk {
		r.Str = nil
	}
	if t.shares > 0 {
		t.conn.server.largeReplies.Release(t.shares)
		t.shares = 0
	}
}

func (r *run) failReads(reply kv.Reply) {
	for len(r.replies) < len(r.reads) {
		r.replies = append(r.replies, reply)
	}
}

// readWindow executes reads under the state's lock, in groups of store.PrefetchBatch whose keys are prefetched together.
type readWindow struct {
	ctx    *execute.Ctx
	expiry expiryCheck
	n      int
	runs   [store.PrefetchBatch]*run // of each read
	keys   [store.PrefetchBatch][]byte
}

func newReadWindow(st *store.Store, now, roundTime int64) readWindow {
	ctx := &execute.Ctx{Store: st, Now: now, Limit: execute.Usage{Reply: BatchReplies}}
	return readWindow{ctx: ctx, expiry: newExpiryCheck(st, roundTime)}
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
		if r.batch.ended() {
			continue
		}
		read := &r.reads[len(r.replies)]
		if !r.group.Serves(read.Slot) { // it has moved away since the command came
			r.replies = append(r.replies, kv.ErrUnserved.Reply())
			continue
		}
		if locks := r.group.Locks(); locks.Has(read.Slot) {
			r.batch.locks = locks
			continue
		}
		if w.expiry.needsTick(read) {
			r.batch.tickNext = true
			continue
		}
		w.ctx.Hint = found[i]
		reply := execute.Run(w.ctx, read.Spec, read.Args)
		r.batch.largeNext = w.ctx.Refusal != ""
		if !r.batch.largeNext {
			r.replies = append(r.replies, reply)
			r.batch.replyBytes += w.ctx.Used.Reply + int64(len(reply.Str)) // a value stays in memory though its key changes
		}
	}
	w.n = 0
}
