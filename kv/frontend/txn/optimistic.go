package txn

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/probe"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// This file is the retry loop of optimistic concurrency control: run a batch of jobs in a workspace, propose the
// result, and run them again if validation in kv/replication/fsm rejects it.
//
// Conflicts escalate, so that a job on a hot key does not starve:
//
//  1. At first only other jobs on the same keys wait (lockqueues.go).
//  2. After one conflict the keys are locked against this node's plain writes too (Locked, WaitForLocks).
//  3. After leaseAfterTries conflicts the job takes a key lease, which holds back other nodes' writes.
//  4. After maxTries conflicts it fails with ErrTooManyConflicts.
//
// A job runs again only if its previous run definitely had no effect, and its reply is released only after its batch
// has committed.
//
// At the standalone port of a divided cluster, a script that still conflicts uses two-phase commit instead of getting BUSY.

const (
	// lockTimeout is how long a command waits for locked keys before it fails with BUSY, as in Redis. It is long enough
	// for the lock holder to sit out an election.
	lockTimeout = 5 * time.Second
	// maxTries bounds the runs of a job that keeps conflicting. After leaseAfterTries conflicts it takes a key lease.
	maxTries, leaseAfterTries = 20, 3
)

// Errors caused by contention. Both are definite: the command had no effect.
const (
	errKeysLocked       kv.ReplyError = "BUSY a script is using the keys; nothing was done. SCRIPT KILL ends it"
	ErrTooManyConflicts kv.ReplyError = "BUSY the keys of the script change all the time; nothing was done"
)

// Job is a script or transaction. It may run several times, so it must have no effects outside the workspace. If it
// returns an error other than a job error (see AsJobError), such as a conflict, its reply is discarded.
type Job func(*Workspace) (kv.Reply, error)

// Options configures a Runner.
type Options struct {
	Router *routing.Router
	Hurry  timing.Hurry
	// Throttle is passed by the jobs that a read index or an entry wakes together; it may be nil.
	Throttle *timing.Throttle
	limits.Sizes
	// OnReply is called for statistics with the reply of each completed job, and the time at which it arrived.
	OnReply func(group uint32, write bool, r *kv.Reply, start time.Time)

	// These are for jobs on several groups.
	Cluster    Cluster
	Limits     func() execute.Usage // of a workspace, by this node's memory
	FreeMemory func() int64         // for data on this node, in bytes; may be nil
	OnPhase    func(Phase)          // may be nil; faults are injected with it
}

// Runner runs the jobs of a server under optimistic concurrency control. It is safe for concurrent use.
type Runner struct {
	Options
	ctx   context.Context
	locks lockQueues
	wait  sync.WaitGroup

	copiedByReads atomic.Int64  // bytes; see values.go
	extraRead     chan struct{} // semaphore of the one read that does not count there
}

// NewRunner returns a Runner. Cancelling ctx ends all waits.
func NewRunner(ctx context.Context, o Options) *Runner {
	return &Runner{Options: o, ctx: ctx, extraRead: make(chan struct{}, 1), locks: lockQueues{byKey: make(map[string]*lockQueue)}}
}

// Wait blocks until all jobs have ended. No job may be submitted after it is called.
func (r *Runner) Wait() { r.wait.Wait() }

// Write runs a job that may write, after all earlier jobs on the same keys, and returns its reply. keys are the keys
// that it is known to use, and slot is their slot as returned by command.HomeOf.
func (r *Runner) Write(slot uint16, keys [][]byte, run Job) kv.Reply {
	whole := r.workspaceSlot(slot)
	replies, err := r.write(whole, keys, true, run)
	if slot != whole && (err == kv.ErrCrossSlot || err == "" && isError(&replies[0], kv.ErrCrossSlot)) {
		replies, err = r.write(slot, keys, true, run) // the cluster was divided meanwhile
	}
	if err != "" {
		return err.Reply()
	}
	return replies[0]
}

func isError(r *kv.Reply, err kv.ReplyError) bool {
	return r.Kind == kv.Error && errors.Is(kv.ReplyError(r.Str), err)
}

// WritePipeline is Write for consecutive jobs of one client. It runs a prefix of them, commits it in one log entry, and
// returns its replies, which are all errors if the entry's outcome is unknown. The other jobs have had no effect.
// slot has the flag shard.Several unless all jobs are on that slot.
//
// After a definite failure the prefix is empty, because another job than the first may be the cause. The caller must
// then run the first with Write. Without retries a conflict is such a failure, so only the given keys are ever locked.
func (r *Runner) WritePipeline(slot uint16, keys [][]byte, runs []Job, retries bool) []kv.Reply {
	replies, err := r.write(slot, keys, retries, runs...)
	if err != "" {
		return nil
	}
	return replies
}

// workspaceSlot returns the slot for a job's workspace. In an undivided cluster a job may use keys of any slot.
func (r *Runner) workspaceSlot(slot uint16) uint16 {
	if r.Router.Undivided() {
		return slot | shard.Several
	}
	return slot
}

// write returns the replies of the last run of the jobs, and the definite error that invalidates them, if any.
func (r *Runner) write(slot uint16, keys [][]byte, retries bool, runs ...Job) ([]kv.Reply, kv.ReplyError) {
	j := &job{slot: slot, runs: runs, retries: retries, since: time.Now(), done: make(chan struct{})}
	j.addKeys(keys)
	if b := r.locks.add(j); b != nil {
		r.startBatches(r.serveBatch(b)...)
		select {
		case <-j.done:
			return j.replies, j.err
		default: // it was requeued
		}
	}
	timeout := time.NewTimer(lockTimeout)
	defer timeout.Stop()
	select {
	case <-j.done:
	case <-timeout.C:
		withdrawn, begun := r.locks.withdraw(j)
		r.startBatches(begun...)
		if withdrawn {
			return nil, errKeysLocked
		}
		<-j.done
	}
	return j.replies, j.err
}

// startBatches runs each batch on a goroutine, followed by the batches that it unblocks.
func (r *Runner) startBatches(all ...*batch) {
	for _, b := range all {
		r.wait.Go(func() {
			for b != nil {
				next := r.serveBatch(b)
				if b = nil; len(next) > 0 {
					b = next[0]
					r.startBatches(next[1:]...)
				}
			}
		})
	}
}

// serveBatch runs a batch, releases its locks, and returns the batches that can start as a result.
func (r *Runner) serveBatch(b *batch) []*batch {
	reply := r.Router.UntilServed(b.slot, func(g routing.Group) kv.Reply { return r.runBatch(g, b) })
	for _, j := range b.jobs {
		if reply.Kind == kv.Error {
			j.fail(kv.ReplyError(reply.Str))
		}
		close(j.done)
	}
	return r.locks.release(b)
}

// fail gives a job the error of its batch. A run that has only read has had no effect, whatever became of the entry.
func (j *job) fail(err kv.ReplyError) {
	if !err.Uncertain() {
		j.err = err
		return
	}
	for i := range j.replies {
		j.replies[i] = err.Reply()
	}
	for _, i := range j.onlyRead {
		j.replies[i] = kv.ErrNoLeader.Reply()
	}
}

// runBatch runs a batch and commits its effects. It requeues jobs if the batch takes too long, is too large for one
// entry, or conflicts. An error reply applies to all jobs that remain in b.jobs.
func (r *Runner) runBatch(g routing.Group, b *batch) kv.Reply {
	if keys := b.starvedKeys(); len(keys) > 0 {
		release := g.LeaseKeys(r.ctx, keys)
		defer r.wait.Go(release) // release the lease in the background
	}
	// A follower's state lags, and a retry holds up plain writes, so neither should run on an old state.
	index, indexFirst := &readIndex{ctx: r.ctx, group: g}, !g.Serving() || b.unlocked != nil
	for {
		if indexFirst {
			if err := index.await(); err != nil {
				return routing.ErrorOf(err).Reply()
			}
		}
		r.Throttle.Wait()
		x, n, err := r.runInWorkspace(index, b.slot, b.jobs)
		if n > 0 {
			r.keepFirst(b, n)
		}
		var reply kv.Reply
		if err == nil {
			reply, err = r.commit(x, b.jobs)
		}
		x.Close()
		large, isLarge := errors.AsType[tooLargeError](err)
		noRoom := isError(&reply, kv.ErrDiskFull) || isError(&reply, kv.ErrOutOfMemory) || isError(&reply, limits.ErrNoRoom)
		switch {
		case errors.Is(err, errNeedsReadIndex), isLarge && !index.taken:
			indexFirst = true
		case (isLarge || noRoom) && len(b.jobs) > 1: // each may fit alone
			r.keepFirst(b, 1)
		case isLarge:
			return kv.ErrorReply(large.Error())
		case err == nil:
			return reply
		case !errors.Is(err, errConflict):
			return routing.ErrorOf(err).Reply()
		default:
			r.retryBatch(b)
			return ErrTooManyConflicts.Reply() // for the jobs that get no further try
		}
	}
}

// keepFirst requeues all jobs of a batch except the first n.
func (r *Runner) keepFirst(b *batch, n int) {
	if n < len(b.jobs) {
		r.locks.requeue(b, b.jobs[n:])
		b.jobs = b.jobs[:n]
	}
}

// retryBatch requeues the jobs of a batch after a conflict. Jobs that get no further try stay in b.jobs.
func (r *Runner) retryBatch(b *batch) {
	probe.Reached(probe.TransactionConflict)
	var again, failed []*job
	for _, j := range b.jobs {
		j.addKeys(j.used)
		if j.tries++; j.retries && j.tries < maxTries {
			again = append(again, j)
		} else {
			failed = append(failed, j)
		}
	}
	r.locks.requeue(b, again)
	b.jobs = failed
}

// runInWorkspace is the read phase: it runs a prefix of the batch in a new workspace, and returns the prefix's length.
// It fails with errConflict if a key changes meanwhile.
func (r *Runner) runInWorkspace(index *readIndex, slot uint16, batch []*job) (x *Workspace, n int, err error) {
	latest := index.group.Latest() // first, so that it is not after the workspace's time unless the clocks are in doubt
	x = newWorkspace(index.group, slot, r.MaxValue)
	x.ctx.Latest = latest.UnixMilli()
	x.maxSize, x.readIndex = r.CommandLimit(), index
	if slices.ContainsFunc(batch, func(j *job) bool { return j.snapshot }) {
		x.takeSnapshot()
	}
	timing.RunLong(r.Hurry, func() { n, err = x.runAll(batch) })
	return x, n, err
}

// commit proposes the workspace's transaction and waits for the result. A nil array means that the state machine's
// validation failed; commit then returns errConflict.
func (r *Runner) commit(x *Workspace, batch []*job) (kv.Reply, error) {
	raw, err := x.encodeTransaction(x.maxSize)
	if raw == nil && err == nil {
		err = x.awaitReadIndex()
	}
	if err != nil {
		return kv.Reply{}, err
	}
	// The leader judges a large proposal by its size. Only small growth may skip that check: it alone keeps concurrent
	// writes from claiming the same free memory.
	moves := len(raw) > limits.SmallWrite && x.Growth() < int64(len(raw)/2)
	exempt := (x.common.worker || moves) && x.Growth() <= limits.SmallWrite
	x.Close() // free the copies before the state machine builds the same values
	reply := kv.OK
	if raw != nil {
		p := group.NewProposal()
		p.Needed, p.Worker = x.common.essential, exempt && !x.common.essential
		if !x.answered.IsZero() { // group commit must not mistake a follower's read index for a slow client
			p.Answered = x.answered.Add(x.readIndex.took)
		}
		reply = routing.WriteAs(x.group, p, x.slot, raw)
		r.Throttle.Wait()
	}
	if reply.Kind == kv.NilArray {
		return reply, errConflict
	}
	if reply.Kind != kv.Error { // the caller counts errors
		for _, j := range batch {
			for i := range j.replies {
				r.OnReply(x.group.ID(), true, &j.replies[i], j.since)
			}
		}
	}
	return reply, nil
}

// Locked reports whether a plain write must call WaitForLocks first. Every write calls it, so the common case is one
// atomic load.
func (r *Runner) Locked(cmd command.Parsed) bool {
	return r.locks.exclusiveBatches.Load() > 0 && len(r.locks.exclusiveLocks(cmd.TouchedKeys())) > 0
}

// WaitForLocks blocks a plain write until no retrying batch holds any of its keys, for at most lockTimeout.
func (r *Runner) WaitForLocks(keys [][]byte) kv.ReplyError {
	gates := r.locks.exclusiveLocks(keys)
	if len(gates) == 0 {
		return ""
	}
	timeout := time.NewTimer(lockTimeout)
	defer timeout.Stop()
	for len(gates) > 0 {
		select {
		case <-gates[0]:
			gates = r.locks.exclusiveLocks(keys) // another retry may have locked the keys again
		case <-timeout.C:
			return errKeysLocked
		case <-r.ctx.Done():
			return kv.ErrClosing
		}
	}
	return ""
}
