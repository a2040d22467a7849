package txn

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/shard"
)

// maxBatch bounds the number of jobs that share one log entry.
const maxBatch = 64

// lockQueues schedules writing jobs so that jobs of one node do not conflict with each other. Each key in use has a
// FIFO queue. A job starts when it is at the head of all its queues. Jobs behind it that wait for nothing else join its
// batch: they run in the same workspace and commit in one log entry.
//
// Invariants:
//
//   - A key is held by at most one batch.
//   - Every queue is sorted by job sequence number, and a job acquires all its keys at once. So a waiting job holds no
//     lock and the oldest job waits only for running batches: there is no deadlock and no starvation.
//
// A script may use keys that it did not declare. After a conflict its job is requeued with its original sequence
// number, in the queues of those keys too.
type lockQueues struct {
	mu               sync.Mutex
	byKey            map[string]*lockQueue
	last             uint64       // last sequence number assigned
	exclusiveBatches atomic.Int32 // running batches that also lock out plain writes
}

type lockQueue struct {
	holder  *batch // the running batch that holds the key, or nil
	waiting []*job
}

// batch is a set of jobs that share a workspace and a log entry.
type batch struct {
	slot     uint16
	jobs     []*job
	requeued []*job // jobs that run again after the batch ends
	keys     []string
	unlocked chan struct{} // if not nil, plain writes of the keys wait until it is closed
}

// job is a waiting or running Job, or a pipeline of them.
type job struct {
	seq       uint64
	slot      uint16
	keys      []string // sorted and distinct
	declared  [][]byte // at the coordinator: the keys that the runs name, in their order
	used      [][]byte // keys used by the last run
	runs      []Job
	retries   bool // it runs again after a conflict in its group
	tries     int  // runs that ended in a conflict
	snapshot  bool // the next run needs Workspace.takeSnapshot
	running   bool
	blockedAt int           // index in keys: see mayJoin
	replies   []kv.Reply    // of a prefix of runs
	onlyRead  []int         // indexes of the replies whose runs have executed no write
	err       kv.ReplyError // of the whole batch
	since     time.Time
	done      chan struct{}

	interrupted int // number of the runs up to the last that has called MarkInterrupted
}

// addKeys adds keys to the job's lock set.
func (j *job) addKeys(keys [][]byte) {
	for _, key := range keys {
		j.keys = append(j.keys, string(key))
	}
	slices.Sort(j.keys)
	j.keys = slices.Compact(j.keys)
}

// add enqueues a new job. It returns the job's batch if it can start now, and nil otherwise.
func (a *lockQueues) add(j *job) *batch {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last++
	j.seq = a.last
	a.enqueue(j)
	return a.tryStart(j)
}

// enqueue inserts a job into the queue of each of its keys, in sequence order.
func (a *lockQueues) enqueue(j *job) {
	j.running = false
	for _, key := range j.keys {
		l := a.byKey[key]
		if l == nil {
			l = new(lockQueue)
			a.byKey[key] = l
		}
		at := len(l.waiting)
		for at > 0 && l.waiting[at-1].seq > j.seq {
			at--
		}
		l.waiting = slices.Insert(l.waiting, at, j)
	}
}

// tryStart forms a batch of first and the jobs behind it that can join. It returns nil if first must wait.
func (a *lockQueues) tryStart(first *job) *batch {
	b := &batch{slot: first.slot}
	for next := []*job{first}; len(next) > 0 && len(b.jobs) < maxBatch; next = next[1:] {
		j := next[0]
		if j.running || !a.mayJoin(j, b) {
			continue
		}
		j.running = true
		b.jobs = append(b.jobs, j)
		if j.tries > 0 && b.unlocked == nil {
			b.unlocked = make(chan struct{})
			a.exclusiveBatches.Add(1)
		}
		for _, key := range j.keys {
			l := a.byKey[key]
			if l.holder == nil {
				l.holder, b.keys = b, append(b.keys, key)
			}
			l.waiting[0] = nil // the array would keep the job and its reply alive
			l.waiting = l.waiting[1:]
			if len(l.waiting) > 0 {
				next = append(next, l.waiting[0])
			}
		}
	}
	if len(b.jobs) == 0 {
		return nil
	}
	return b
}

// mayJoin reports whether j is at the head of all its queues, and no batch other than b holds any of its keys.
func (a *lockQueues) mayJoin(j *job, b *batch) bool {
	if j.slot != b.slot && (j.slot < shard.Slots || b.slot < shard.Slots) {
		return false
	}
	// A job without retries uses keys without locks, so it could make a retry in its batch conflict again.
	if b.unlocked != nil && !j.retries || j.tries > 0 && slices.ContainsFunc(b.jobs, func(o *job) bool { return !o.retries }) {
		return false
	}
	for range j.keys { // starting at the key that blocked it last: a job is tried once for each of its keys
		j.blockedAt %= len(j.keys)
		if l := a.byKey[j.keys[j.blockedAt]]; l.waiting[0] != j || l.holder != nil && l.holder != b {
			return false
		}
		j.blockedAt++
	}
	return true
}

// requeue returns jobs of a running batch to their queues. They can start once the batch has ended.
func (a *lockQueues) requeue(b *batch, jobs []*job) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, j := range jobs {
		a.enqueue(j)
	}
	b.requeued = append(b.requeued, jobs...)
}

// release unlocks the keys of a batch and returns the batches that can start as a result.
func (a *lockQueues) release(b *batch) []*batch {
	a.mu.Lock()
	defer a.mu.Unlock()
	if b.unlocked != nil {
		close(b.unlocked)
		defer a.exclusiveBatches.Add(-1) // writes read it without the mutex, and must not see 0 between two tries of a job
	}
	next := b.requeued
	for _, key := range b.keys {
		a.byKey[key].holder = nil
		next = append(next, a.headOrRemove(key)...)
	}
	return a.tryStartAll(next)
}

// headOrRemove returns the head of a key's queue, if any. It removes a queue that has neither waiters nor a holder.
func (a *lockQueues) headOrRemove(key string) []*job {
	l := a.byKey[key]
	if len(l.waiting) > 0 {
		return l.waiting[:1]
	}
	if l.holder == nil {
		delete(a.byKey, key)
	}
	return nil
}

func (a *lockQueues) tryStartAll(jobs []*job) (all []*batch) {
	for _, j := range jobs {
		if j.running || j.withdrawn() {
			continue
		}
		if b := a.tryStart(j); b != nil {
			all = append(all, b)
		}
	}
	return all
}

// starvedKeys returns the keys of the jobs that have conflicted often enough to need a key lease.
func (b *batch) starvedKeys() (keys [][]byte) {
	for _, j := range b.jobs {
		for _, key := range j.keys {
			if j.tries >= leaseAfterTries {
				keys = append(keys, []byte(key))
			}
		}
	}
	return keys
}

// withdraw cancels a job unless it is running, and returns the batches that can start as a result.
func (a *lockQueues) withdraw(j *job) (done bool, begun []*batch) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if j.running {
		return false, nil
	}
	var next []*job
	for _, key := range j.keys {
		l := a.byKey[key]
		l.waiting = slices.DeleteFunc(l.waiting, func(o *job) bool { return o == j })
		next = append(next, a.headOrRemove(key)...)
	}
	j.runs = nil
	return true, a.tryStartAll(next)
}

func (j *job) withdrawn() bool { return j.runs == nil }

// exclusiveLocks returns the channels that a plain write of the keys must wait for.
func (a *lockQueues) exclusiveLocks(keys [][]byte) (all []chan struct{}) {
	if a.exclusiveBatches.Load() == 0 {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, key := range keys {
		if l := a.byKey[string(key)]; l != nil && l.holder != nil && l.holder.unlocked != nil && !slices.Contains(all, l.holder.unlocked) {
			all = append(all, l.holder.unlocked)
		}
	}
	return all
}
