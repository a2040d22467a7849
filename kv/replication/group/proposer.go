package group

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/fsm"
)

// Bounds of the proposer.
const (
	// maxEntryBytes and maxEntryCommands cut entries. Nobody reads while one is executed: that
	// takes about 1 us a command, and little for each byte. A larger proposal travels alone.
	maxEntryBytes    = 2 << 20
	maxEntryCommands = 8 << 10
	// MaxEntryWeight cuts them by Proposal.Weight. No entry has lower limits than that.
	MaxEntryWeight = 16 << 20
	// maxQueueBytes and maxQueued bound what waits for the entry in flight.
	maxQueueBytes = 64 << 20
	maxQueued     = 1 << 17
	// MaxProposal bounds a proposal, which is in one entry: an entry of more than 64 MiB can be
	// written to the log, but not read again, neither for followers nor after a restart.
	MaxProposal = 60 << 20
	// MaxValue bounds values: with its key each fits one proposal, by which it moves to another group or
	// comes back from a backup.
	MaxValue = MaxProposal - 1<<20
)

var errTooLarge = kv.ReplyError(fmt.Sprintf("ERR the command, or the transaction with the keys that it watches, has more than %d MiB; nothing was done", MaxProposal>>20))

// writeRule makes an entry wait for most of the expected clients, since an entry costs three nodes about as much as
// thirty of its commands. It does not wait for all: a client's next key may be in another group.
var writeRule = timing.GatherRule{Prompt: 2, Patience: 3, Share: 0.75, Few: 16, Most: 256}

// proposer turns the proposals of all connections into raft entries. All that
// wait become ONE entry, and one entry is in flight at a time: while it is on
// its way to the disks the next one collects. With an entry a command, or with
// several in flight, throughput was a third (docs/internals/replication.md, "The
// proposer").
type proposer struct {
	to         proposalSink
	timeout    time.Duration                 // after which those whose outcome is not known are told so
	term       func() uint64                 // in which this replica serves as leader; nil: that does not matter
	freeMemory func() int64                  // see Config.FreeMemory
	space      func(*Proposal) kv.ReplyError // see Group.spaceRefusal; nil on a follower's proposer

	locks    func() *fsm.Locks // nil on a follower's proposer
	deferred lockWaiters

	mu     sync.Mutex
	queue  []*Proposal
	bytes  int
	need   int // how many must wait before signal tells so
	closed bool
	signal chan struct{} // capacity 1: need proposals wait
	stop   chan struct{}
	done   chan struct{}
	flight chan struct{} // capacity 1: full while an entry is on its way, or none may be
}

func newProposer(p *proposer) *proposer {
	p.need = 1
	p.signal = make(chan struct{}, 1)
	p.stop = make(chan struct{})
	p.done = make(chan struct{})
	p.flight = make(chan struct{}, 1)
	return p
}

// propose queues proposals. It never blocks.
func (q *proposer) propose(proposals ...*Proposal) {
	now := time.Now()
	q.mu.Lock()
	var refused map[kv.ReplyError][]*Proposal // by the reason; hardly ever any
	for _, p := range proposals {
		if err := q.refusal(p); err != "" {
			if refused == nil {
				refused = make(map[kv.ReplyError][]*Proposal)
			}
			refused[err] = append(refused[err], p)
			continue
		}
		p.queuedAt = now
		q.queue = append(q.queue, p)
		q.bytes += len(p.Commands)
	}
	enough := len(q.queue) >= q.need || q.bytes >= maxEntryBytes
	q.mu.Unlock()
	if enough {
		q.wake()
	}
	for why, all := range refused {
		fail(all, why)
	}
}

// refusal tells why p cannot be queued; the caller holds mu.
func (q *proposer) refusal(p *Proposal) kv.ReplyError {
	switch {
	case q.closed:
		return kv.ErrClosing
	case len(p.Commands) > MaxProposal:
		return errTooLarge
	case len(q.queue) >= maxQueued || q.bytes+len(p.Commands) > maxQueueBytes && len(q.queue) > 0:
		return kv.ErrBusy
	}
	return ""
}

func (q *proposer) wake() {
	select {
	case q.signal <- struct{}{}:
	default:
	}
}

// waiting tells how many proposals and bytes wait.
func (q *proposer) waiting() (proposals, bytes int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.queue), q.bytes
}

// take removes what the next entry carries.
func (q *proposer) take(batch []*Proposal) []*Proposal {
	q.mu.Lock()
	defer q.mu.Unlock()
	size, commands, weight, n := 0, 0, int64(0), 0
	for n < len(q.queue) {
		p := q.queue[n]
		if weight += p.Weight; n > 0 && (weight > MaxEntryWeight || size+len(p.Commands) > maxEntryBytes || commands+len(p.Ends) > maxEntryCommands || p.kind != q.queue[0].kind) {
			break
		}
		size += len(p.Commands)
		commands += len(p.Ends)
		if n++; p.kind == fsm.TwoPhase { // it has an entry of its own
			break
		}
	}
	batch = append(batch[:0], q.queue[:n]...)
	rest := copy(q.queue, q.queue[n:])
	clear(q.queue[rest:])
	q.queue = q.queue[:rest]
	q.bytes -= size
	return batch
}

// run proposes until close is called.
func (q *proposer) run() {
	defer close(q.done)
	var batch []*Proposal
	company := timing.NewGather(writeRule)
	for {
		select {
		case <-q.signal:
		case <-q.stop:
			q.drain()
			return
		}
		for {
			q.resumeDeferred()
			q.await(company)
			batch = q.take(batch)
			if len(batch) == 0 {
				break
			}
			if batch = q.deferLocked(batch); len(batch) == 0 {
				continue
			}
			start, prompt := time.Now(), 0
			for _, p := range batch {
				if company.Prompt(p.answered, p.queuedAt) {
					prompt++
				}
			}
			q.flight <- struct{}{}
			if batch = q.dropOversized(q.dropRefused(batch)); len(batch) > 0 {
				q.submit(batch)
			}
			<-q.flight
			waiting, _ := q.waiting()
			company.Finished(prompt, waiting, time.Since(start))
			clear(batch)
		}
	}
}

// hold waits until no entry is on its way, and keeps others from it until release is called.
// What comes meanwhile waits. It waits no longer than patience: a disk may hang.
func (q *proposer) hold(patience time.Duration) (release func()) {
	timer := time.NewTimer(patience)
	defer timer.Stop()
	select {
	case q.flight <- struct{}{}:
		return func() { <-q.flight }
	case <-timer.C:
		return func() {}
	}
}

// await waits for proposals that should travel with those that wait already.
func (q *proposer) await(company *timing.Gather) {
	waiting, bytes := q.waiting()
	want, limit := company.Next(waiting)
	if want == 0 || bytes >= maxEntryBytes {
		return
	}
	timer := time.NewTimer(limit)
	defer timer.Stop()
	q.expect(want)
	defer q.expect(1)
	for {
		select {
		case <-q.signal:
			if waiting, bytes = q.waiting(); waiting >= want || bytes >= maxEntryBytes {
				company.Gathered(true)
				return
			}
		case <-timer.C:
			company.Gathered(false)
			return
		case <-q.stop:
			return
		}
	}
}

// expect sets how many proposals must wait before run is told.
func (q *proposer) expect(n int) {
	q.mu.Lock()
	q.need = n
	enough := len(q.queue) >= n
	q.mu.Unlock()
	if enough {
		q.wake()
	}
}

// submit has a batch executed, waits for its outcome and answers.
func (q *proposer) submit(batch []*Proposal) {
	timeout := q.timeoutOf(batch)
	way := q.to.send(batch)
	// submit does not return before there is an outcome, and so outlasts the goroutine;
	// whoever closes the group waits for run.
	var response any
	outcome := make(chan error, 1)
	go func() {
		var err error
		response, err = way.outcome()
		outcome <- err
	}()

	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case err := <-outcome:
		if err != nil {
			way.ended(nil, outcomeOf(err))
			fail(batch, outcomeOf(err))
			return
		}
		way.ended(response, nil)
		answer(batch, response)
	case <-timer.C:
		// The clients are told the truth now. The next entry must still wait:
		// one in flight keeps the order of a connection's commands.
		way.ended(nil, kv.Uncertain(context.DeadlineExceeded))
		fail(batch, kv.Uncertain(context.DeadlineExceeded))
		q.outlast(outcome)
	}
}

// timeoutOf returns how long the clients of a batch wait for its outcome. A command of many small elements takes seconds
// to apply, and must not end with UNCERTAIN for that.
func (q *proposer) timeoutOf(batch []*Proposal) time.Duration {
	const perMiB = time.Second
	return q.timeout + time.Duration(max(len(batch[0].Commands)-maxEntryBytes, 0)>>20)*perMiB // a large proposal is alone
}

// outlast waits for the outcome of an entry whose clients have been answered.
// Meanwhile those who queue up are refused when they have waited too long:
// nothing of theirs was done.
func (q *proposer) outlast(outcome <-chan error) {
	tick := time.NewTicker(q.timeout / 4)
	defer tick.Stop()
	q.requeueDeferred()
	for {
		select {
		case <-outcome:
			return
		case <-tick.C:
			q.expire(time.Now().Add(-q.timeout))
		case <-q.stop:
			q.drain()
			<-outcome
			return
		}
	}
}

// expire refuses proposals queued before t.
func (q *proposer) expire(t time.Time) {
	q.mu.Lock()
	n := 0
	for n < len(q.queue) && q.queue[n].queuedAt.Before(t) {
		q.bytes -= len(q.queue[n].Commands)
		n++
	}
	late := append([]*Proposal(nil), q.queue[:n]...)
	rest := copy(q.queue, q.queue[n:])
	clear(q.queue[rest:])
	q.queue = q.queue[:rest]
	q.mu.Unlock()
	fail(late, kv.ErrBusy)
}

// drain refuses all that waits.
func (q *proposer) drain() {
	q.requeueDeferred()
	q.mu.Lock()
	waiting := q.queue
	q.queue, q.bytes = nil, 0
	q.mu.Unlock()
	fail(waiting, kv.ErrClosing)
}

// close refuses new proposals and those that wait. The one in flight is
// answered when raft answers it; wait for that with <-q.done.
func (q *proposer) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.closed {
		q.closed = true
		close(q.stop)
	}
}

// outcomeOf tells definite failures from uncertain ones. Only those that raft
// reports before it has touched its log are definite.
func outcomeOf(err error) kv.ReplyError {
	if known, is := errors.AsType[kv.ReplyError](err); is {
		return known // the leader has said it
	}
	switch {
	case errors.Is(err, raft.ErrNotLeader):
		return kv.ErrNoLeader
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return kv.ErrBusy
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return kv.ErrNotReady
	}
	// raft.ErrRaftShutdown among them: raft says so of committed entries, too, that its
	// state machine takes no more.
	return kv.Uncertain(err)
}

func fail(batch []*Proposal, err kv.ReplyError) {
	for _, p := range batch {
		p.fail(err)
	}
}

// answer hands every proposal its part of the entry's replies.
func answer(batch []*Proposal, response any) {
	result, ok := response.(*fsm.Result)
	if !ok {
		err, _ := response.(error)
		fail(batch, kv.Uncertain(err))
		return
	}
	replies, now := result.Replies, time.Now()
	for _, p := range batch {
		n := min(len(p.Ends), len(replies))
		p.Replies = append(p.Replies, replies[:n]...)
		replies = replies[n:]
		p.term, p.index = result.Term, result.Index
		if n < len(p.Ends) {
			p.fail(kv.ErrUncertain) // the entry did not decode to its end
			continue
		}
		p.answered = now
		p.Finish()
	}
}

// authorsOf returns nil if no proposal has one, as most have none.
func authorsOf(batch []*Proposal) (out []fsm.Author) {
	if !slices.ContainsFunc(batch, func(p *Proposal) bool { return p.Author != nil }) {
		return nil
	}
	for _, p := range batch {
		out = append(out, fsm.Author{Commands: len(p.Ends), Client: p.Author})
	}
	return out
}
