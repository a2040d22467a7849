package txn

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/probe"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/fsm"
	"raftkv/shard/agreed"
)

// The coordinator runs the jobs whose keys are in several groups. It is the leader of group 0, and commits one batch of
// jobs at a time, as one transaction, by two-phase commit:
//
//  1. Run the jobs in a workspace over all groups (groups.go). Blind writes read nothing (blind.go).
//  2. Prepare: each group locks the slots, validates the keys, keeps its effects and votes (twophase.go).
//  3. After a conflict run the jobs again, now under the locks (underlocks.go), and go back to 2.
//  4. Decide: if all have voted yes, group 0 logs the decision. This is the commit point.
//     The clients get their replies (mayReplyAtDecision).
//  5. Resolve: each group applies or drops its effects, and releases its locks.
//
// Invariants:
//
//   - Only one transaction runs at a time, and its steps release any locks of earlier ones, so there is no deadlock.
//   - The coordinator sends no step while the outcome of its last decision is unknown. Each step tells the participant
//     what group 0 has committed, and so aborts everything else.
//   - Every failure before the decision is definite. Only a decision of unknown outcome is UNCERTAIN.
//   - No reply leaves before the keys that it depends on are validated.
//   - Until the resolve step, the locks hide the old values from all clients (kv/frontend/routing/view.go).
//   - A batch holds its locks for at most maxLockTime and one more command, and waits only briefly for a group (stalls.go).
//
// Recovery is step 5. A participant whose locks stay asks the current coordinator for it (Resolve).

const (
	// maxCoordinatedBatch bounds the jobs of one transaction.
	maxCoordinatedBatch = 256
	// A script may use other keys in each run. So a batch locks all slots of its groups after lockAllAfter conflicts, if
	// it is likely to end within maxRunUnderAllLocks. Its scripts are then canceled after that time.
	lockAllAfter, maxRunUnderAllLocks = 2, time.Second
	// A batch fails after maxCoordinatedTries conflicts, or after maxLockTime under locks.
	maxCoordinatedTries, maxLockTime = 8, 2 * time.Second

	longBatch = 100 * time.Millisecond
	// MaxPause bounds Pause.
	MaxPause = 2 * time.Second
)

// batchRule has a batch wait for the clients of the one before, since its 2k + 1 entries cost more than most jobs.
var batchRule = timing.GatherRule{Prompt: 2, Patience: 1, Share: 0.9, Most: 64}

const errCoordinatorBusy kv.ReplyError = "BUSY other transactions across groups have taken too long; nothing was done, try again"

// Coordinator is a node's coordinator. It works only while the node leads group 0. It is safe for concurrent use.
type Coordinator struct {
	*Runner
	Stats CoordinatorStats

	batchBegan atomic.Pointer[time.Time] // nil between batches
	stalls     stalls

	mu         sync.Mutex
	queue      []*coordinatedJob
	unresolved map[uint32]bool // groups that have asked for a resolve step
	pause      *pauseRequest
	running    bool // a goroutine runs serve
	company    *timing.Gather

	// Only that goroutine uses these.
	last      fsm.TxID  // of the last step
	uncertain bool      // the outcome of the last decision is unknown
	answered  time.Time // when the last batch ended
}

type pauseRequest struct {
	length time.Duration
	begun  chan struct{}
}

// CoordinatorStats counts the work of a node's coordinator.
type CoordinatorStats struct {
	Jobs       atomic.Uint64 // commands, transactions and scripts that were answered
	Commits    atomic.Uint64 // decisions in group 0, each for a batch
	Conflicts  atomic.Uint64 // runs of a batch that had to be repeated
	Aborts     atomic.Uint64 // batches that failed after they took locks
	Recoveries atomic.Uint64 // resolve steps that participants asked for
	BlindRuns  atomic.Uint64 // runs of a pipeline that copied no keys
}

type coordinatedJob struct {
	job
	valid func() bool // may be nil
	blind bool
	tag   *Tag // may be nil
}

func (j *coordinatedJob) fenced() bool { return j.valid != nil && !j.valid() }

// NewCoordinator returns a coordinator whose work the runner's Wait waits for. The runner needs Options.Cluster.
func NewCoordinator(r *Runner) *Coordinator {
	return &Coordinator{Runner: r, company: timing.NewGather(batchRule), stalls: stalls{groups: make(map[uint32]*groupCalls)}}
}

// Request is the consecutive jobs of one client, on keys of any groups.
type Request struct {
	Jobs  []Job
	Keys  [][]byte    // that the jobs are known to use
	Blind bool        // the jobs execute only commands for which IsBlind holds, and watch no keys
	Valid func() bool // the jobs do not commit once it returns false; may be nil
	Tag   *Tag        // for a request of another node; may be nil
}

// WritePipeline commits a prefix of the jobs, and returns an array of its replies, or an error for all. routing.ErrUndelivered means
// that a retry may help, perhaps at another node. If it is a job's reply, no later job has run.
func (c *Coordinator) WritePipeline(r Request) kv.Reply {
	j := &coordinatedJob{valid: r.Valid, blind: r.Blind, tag: r.Tag}
	j.job = job{runs: r.Jobs, since: time.Now(), done: make(chan struct{}), declared: r.Keys}
	if !c.submit(func() { c.queue = append(c.queue, j) }) {
		return routing.ErrUndelivered.Reply()
	}
	if <-j.done; j.err != "" {
		return j.err.Reply()
	}
	return kv.ArrayReply(j.replies...)
}

// Resolve has the prepared transaction of a group committed or aborted soon. It does not wait.
func (c *Coordinator) Resolve(id uint32) {
	c.submit(func() {
		if c.unresolved == nil {
			c.unresolved = make(map[uint32]bool)
		}
		c.unresolved[id] = true
	})
}

// Pause waits for the current batch and delays the next, so that a backup finds all groups between the same two
// transactions. A batch runs between any two pauses.
func (c *Coordinator) Pause(ctx context.Context, d time.Duration) {
	var request *pauseRequest
	if !c.submit(func() {
		if c.pause == nil {
			c.pause = &pauseRequest{begun: make(chan struct{})}
		}
		request = c.pause
		request.length = max(request.length, min(d, MaxPause))
	}) {
		return
	}
	select {
	case <-request.begun:
	case <-ctx.Done():
	}
}

// InLongBatch reports whether the running batch has taken so long that it should not have to run again. A slot that moves
// after its keys were copied would cause that.
func (c *Coordinator) InLongBatch() bool {
	began := c.batchBegan.Load()
	return began != nil && time.Since(*began) > longBatch
}

// ServeResolve answers calls.Resolve.
func (c *Coordinator) ServeResolve(payload []byte) error {
	if len(payload) != 4 {
		return fmt.Errorf("malformed request to resolve a transaction: got %d bytes, expected 4", len(payload))
	}
	c.Resolve(binary.BigEndian.Uint32(payload))
	return nil
}

// ServePause answers calls.PauseTransactions.
func (c *Coordinator) ServePause(ctx context.Context, payload []byte) error {
	if len(payload) != 4 {
		return fmt.Errorf("malformed request to pause transactions: got %d bytes, expected 4", len(payload))
	}
	c.Pause(ctx, time.Duration(binary.BigEndian.Uint32(payload))*time.Millisecond)
	return nil
}

// submit calls add under the lock, and starts serve unless it runs. It returns false if the node is closing.
func (c *Coordinator) submit(add func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return false
	}
	if add(); !c.running {
		c.running = true
		c.wait.Go(c.serve)
	}
	c.company.Arrived(len(c.queue))
	return true
}

// Wait is Runner.Wait. It may be called at the same time as Resolve, once the context has ended.
func (c *Coordinator) Wait() {
	c.submit(nil) // a call that has passed its check of the context has now started its goroutine
	c.Runner.Wait()
}

// serve works until nothing is left to do.
func (c *Coordinator) serve() {
	for {
		c.mu.Lock()
		unresolved, pause := c.unresolved, c.pause
		c.unresolved, c.pause = nil, nil
		if c.running = len(c.queue) > 0 || len(unresolved) > 0 || pause != nil; !c.running {
			c.mu.Unlock()
			return
		}
		c.mu.Unlock()
		if len(unresolved) > 0 {
			if t := c.begin(); t != nil {
				c.Stats.Recoveries.Add(uint64(len(unresolved)))
				probe.Reached(probe.TransactionRecovered)
				t.participants = unresolved
				t.resolve()
			}
		}
		if pause != nil {
			close(pause.begun)
			timing.Pause(c.ctx, pause.length)
		}
		c.gather()
		if jobs := c.takeJobs(); len(jobs) > 0 {
			c.serveJobs(jobs)
		}
	}
}

// gather waits briefly for the next jobs of the clients that the last batch has just answered.
func (c *Coordinator) gather() {
	if c.company.Prompt(c.answered, time.Now()) {
		c.company.Wait(&c.mu, func() int { return len(c.queue) })
	}
}

// takeJobs removes the next batch from the queue. It fails the jobs that must not run any more.
func (c *Coordinator) takeJobs() (jobs []*coordinatedJob) {
	c.mu.Lock()
	n := min(len(c.queue), maxCoordinatedBatch)
	jobs = slices.Clone(c.queue[:n])
	c.queue = slices.Delete(c.queue, 0, n)
	c.mu.Unlock()
	return slices.DeleteFunc(jobs, func(j *coordinatedJob) bool {
		switch {
		case j.fenced():
			j.err = routing.ErrUndelivered
		case time.Since(j.since) > lockTimeout:
			j.err = errCoordinatorBusy
		default:
			return false
		}
		close(j.done)
		return true
	})
}

// keepFirst returns the first n jobs, and puts the others back at the head of the queue.
func (c *Coordinator) keepFirst(jobs []*coordinatedJob, n int) []*coordinatedJob {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queue = slices.Insert(c.queue, 0, jobs[n:]...)
	return jobs[:n]
}

// serveJobs commits a prefix of the jobs, and answers it.
func (c *Coordinator) serveJobs(jobs []*coordinatedJob) {
	start := time.Now()
	c.batchBegan.Store(&start)
	defer c.batchBegan.Store(nil)
	t := c.begin()
	if t == nil {
		c.answer(jobs, routing.ErrUndelivered, start)
		return
	}
	jobs, err := c.commit(t, jobs)
	if err != "" && !err.Uncertain() && len(t.participants) > 0 {
		c.Stats.Aborts.Add(1)
	}
	if err == "" && t.mayReplyAtDecision() {
		c.answer(jobs, err, start)
		t.resolve()
		return
	}
	t.resolve()
	c.answer(jobs, err, start)
}

// mayReplyAtDecision reports whether the clients' next commands do not suffer from a reply before the resolve step. They would if a
// node of an older release showed the state behind a lock, if they waited for the locks of a large write until they time out, or if they
// were refused for memory that the transaction is about to free.
func (t *transaction) mayReplyAtDecision() bool {
	return t.controller.Level() >= agreed.EarlyReplyLevel && !t.large && !t.shortOfMemory.Load() && !isShort(t.FreeMemory)
}

// answer ends the jobs of the batch that began at start. Unless err is empty, it replaces all replies.
func (c *Coordinator) answer(jobs []*coordinatedJob, err kv.ReplyError, start time.Time) {
	c.answered = time.Now()
	c.mu.Lock()
	c.company.Finished(len(jobs), len(c.queue), c.answered.Sub(start))
	c.mu.Unlock()
	for _, j := range jobs {
		if j.err = err; err == "" {
			c.Stats.Jobs.Add(uint64(len(j.replies)))
		}
		close(j.done)
	}
}

// commit takes a prefix of the jobs through the steps 1 to 4, and returns it with the error that applies to all of it.
func (c *Coordinator) commit(t *transaction, jobs []*coordinatedJob) ([]*coordinatedJob, kv.ReplyError) {
	for conflicts := 0; conflicts < maxCoordinatedTries && t.mayRun(); {
		start := time.Now()
		x, n, err := t.runJobs(jobs)
		short := time.Since(start) < maxRunUnderAllLocks/2
		if n > 0 {
			jobs = c.keepFirst(jobs, n)
		}
		if err == nil {
			err = t.prepareWorkspace(x)
		}
		if errors.Is(err, errConflict) {
			c.Stats.Conflicts.Add(1)
			conflicts++
			err = t.lockAfterConflict(x, conflicts >= lockAllAfter && short && x.usedUnlockedKey())
		}
		x.Close()
		if err == nil {
			return jobs, t.decide(jobs)
		}
		switch failure := errorOf(err); {
		case errors.Is(err, errConflict):
		case len(jobs) > 1 && failure != routing.ErrUndelivered: // a limit, within which each job may stay alone
			jobs = c.keepFirst(jobs, 1)
		default:
			return jobs, failure
		}
	}
	return jobs, ErrTooManyConflicts
}

// mayRun reports whether the batch may begin another run.
func (t *transaction) mayRun() bool {
	if t.lockedAt.IsZero() && len(t.participants) > 0 {
		t.lockedAt = time.Now()
	}
	return t.lockedAt.IsZero() || time.Since(t.lockedAt) < maxLockTime
}

// runJobs runs a prefix of the jobs in a new workspace, and returns the prefix's length.
func (t *transaction) runJobs(jobs []*coordinatedJob) (x *Workspace, n int, err error) {
	var keys [][]byte
	batch := make([]*job, len(jobs))
	for i, j := range jobs {
		keys, batch[i] = append(keys, j.declared...), &j.job
	}
	blind := t.isBlindBatch(jobs, keys)
	if blind {
		keys = nil
	}
	x = t.newGroupsWorkspace(t.controller, keys, t, false)
	if blind {
		x.blind = blindWrites{only: true}
	}
	if !t.lockedAt.IsZero() {
		left := maxLockTime - time.Since(t.lockedAt)
		if t.locksAll {
			left = min(left, maxRunUnderAllLocks)
		}
		x.groups.deadline = time.Now().Add(left)
	}
	timing.RunLong(t.Hurry, func() { n, err = x.runAll(batch) })
	return x, n, err
}
