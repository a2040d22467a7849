package group

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/platform/probe"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/transport"
)

// reader finds points at which the local state may be read linearizably. All
// reads that wait share one confirmation of leadership, a round; one is under way at a
// time. Whoever comes first makes the round for all: a goroutine of the reader's own
// would have to be woken for each, and then wake those who wait.
type reader struct {
	confirm func(ctx context.Context) kv.ReplyError // one round
	timeout time.Duration
	observe func(took time.Duration) // told of each round that succeeded; may be nil

	mu      sync.Mutex
	waiting *readRound // the next one; nil if nobody waits
	current *readRound // under way, or nil
	made    uint64     // rounds, all
	closed  bool
	rounds  sync.WaitGroup
	ctx     context.Context
	cancel  context.CancelFunc
}

// readRound is one confirmation and all who wait for it.
type readRound struct {
	done chan struct{}
	err  kv.ReplyError // valid once done is closed
}

func newReader(timeout time.Duration, confirm func(context.Context) kv.ReplyError) *reader {
	r := &reader{confirm: confirm, timeout: timeout}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// join makes the caller part of the next round, one that begins after now, and waits
// for its end. It returns when ctx ends, unless the caller makes the round.
func (r *reader) join(ctx context.Context) kv.ReplyError {
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return kv.ErrClosing
	}
	if round := r.waiting; round != nil {
		r.mu.Unlock()
		select {
		case <-round.done:
			return round.err
		case <-ctx.Done():
			return kv.ErrNoQuorum
		}
	}
	round, before := &readRound{done: make(chan struct{})}, r.current
	r.waiting = round
	r.rounds.Add(1)
	r.mu.Unlock()
	defer r.rounds.Done()
	if before != nil {
		<-before.done
	}
	r.make(round)
	return round.err
}

// make makes a round, after the one before has ended.
func (r *reader) make(round *readRound) {
	r.mu.Lock()
	r.waiting, r.current = nil, round
	r.made++
	r.mu.Unlock()
	if round.err = kv.ErrClosing; r.ctx.Err() == nil {
		start := time.Now()
		limited, release := context.WithTimeout(r.ctx, r.timeout)
		round.err = r.confirm(limited)
		release()
		if round.err == "" && r.observe != nil {
			r.observe(time.Since(start))
		}
	}
	r.mu.Lock()
	r.current = nil
	r.mu.Unlock()
	close(round.done)
}

// count returns how many rounds there have been.
func (r *reader) count() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.made
}

// close refuses further reads and waits for those under way, whose rounds end early.
func (r *reader) close() {
	r.mu.Lock()
	r.closed = true
	r.cancel()
	r.mu.Unlock()
	r.rounds.Wait()
}

// ReadMode says what a read may rely on.
type ReadMode uint8

// The modes of reads.
const (
	// Linearizable reads see every write that was acknowledged before they
	// began. They cost one confirmation, which all waiting reads share.
	Linearizable ReadMode = iota
	// Stale reads see whatever this replica has applied.
	Stale
	// Resolved reads are linearizable, and also wait for the transaction that is prepared at the read index, which may
	// have committed. They are for readers of many keys that do not check the locks of each slot.
	Resolved
	// Prompt reads are linearizable, but fail soon on a follower that lags. They are for readers that can ask the leader
	// instead. On a follower each costs a confirmation of its own.
	Prompt
)

// ReadIndex waits until the local state may be read: as soon as it returns nil,
// the state has every write that was acknowledged before the call. On a leader
// leadership is confirmed; on a follower the leader is asked. Errors are
// definite: nothing was read.
func (g *Group) ReadIndex(ctx context.Context, mode ReadMode) error {
	if err := g.fsm.Err(); err != nil {
		return kv.ErrNotReady
	}
	if mode == Stale {
		return nil
	}
	r := g.followerReads
	if g.serving.Load() != 0 {
		r = g.leaderReads
	} else if mode == Prompt {
		return g.confirmPromptly(ctx)
	}
	err := r.join(ctx)
	if err == "" && mode == Resolved {
		err = g.Locks().Wait(ctx, time.Now().Add(fsm.LockTimeout))
	}
	if err != "" {
		return err
	}
	return nil
}

// confirmLeader is a leader's round: the commit index as of now, leadership as
// of now, then the state at that index (Raft dissertation, section 6.4).
func (g *Group) confirmLeader(ctx context.Context) kv.ReplyError {
	// Order matters: whatever was acknowledged before a caller joined is
	// committed, so it lies at or below the commit index read here.
	start := time.Now()
	term := g.serving.Load()
	if term == 0 {
		return g.whyNotServing()
	}
	if g.config.Broken.any(Confirmation) || g.leased() {
		return ""
	}
	var leaseEnd int64
	if g.config.Broken.any(NoLease) {
		leaseEnd = g.config.Now().Add(g.config.Timing.Lease).UnixNano()
	}
	commit := g.raft.CommitIndex()
	if !g.config.Broken.any(Barrier) || g.barred.Load() == term { // a tick would be a barrier, too
		if err := g.catchUp(ctx); err != "" {
			return err
		}
	}
	// raft's VerifyLeader would make the same heartbeats go out, by way of its
	// main loop and a goroutine for each follower.
	g.config.Transport.Confirm(g.acks.promptest(g.Servers()), term)
	if err := g.awaitQuorum(ctx, term, start, g.voters); err != "" {
		return err
	}
	if err := g.fsm.WaitApplied(ctx, commit); err != nil {
		return kv.ErrNoQuorum
	}
	if leaseEnd != 0 {
		g.leaseEnd.Store(leaseEnd)
		g.leaseTerm.Store(term)
	}
	return ""
}

// awaitQuorum waits until a quorum of the voters has answered this leader of term what it
// was sent after start.
func (g *Group) awaitQuorum(ctx context.Context, term uint64, start time.Time, voters func() []raft.ServerID) kv.ReplyError {
	for {
		confirmed, changed := g.acks.confirmed(term, voters(), start)
		// A transfer that began meanwhile ends this term's right to answer: the
		// target may win at any moment and need not wait for a timeout.
		if g.serving.Load() != term {
			return g.whyNotServing()
		}
		// The leader's own vote is among them. It is void once raft is in a later term, where
		// this replica may have voted for another and stored what that one has committed; who
		// tells serving of it may come late.
		if g.raft.CurrentTerm() != term && !probe.Planted(probe.LeftVotes) {
			return g.whyNotServing()
		}
		if !confirmed.Before(start) {
			return ""
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return kv.ErrNoQuorum
		}
	}
}

// confirmFollower is a follower's round: the leader tells which index to wait
// for, and what time it is.
func (g *Group) confirmFollower(ctx context.Context) kv.ReplyError {
	index, err := g.askLeader(ctx)
	if err != nil {
		if reply, ok := err.(kv.ReplyError); ok {
			return reply
		}
		return kv.ErrNoLeader
	}
	if err := g.fsm.WaitApplied(ctx, index); err != nil {
		return kv.ErrNotReady
	}
	return ""
}

// promptLag is how long a Prompt read waits for the follower's state, beyond two round trips to the leader.
const promptLag = 20 * time.Millisecond

// confirmPromptly is confirmFollower for a Prompt read. After a failure it fails at once until the replica has the index
// that it has missed.
func (g *Group) confirmPromptly(ctx context.Context) error {
	if g.fsm.Applied() < g.missed.Load() {
		return kv.ErrNotReady
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	start := time.Now()
	index, err := g.askLeader(ctx)
	if err != nil {
		return kv.ErrNoLeader
	}
	ctx, cancel = context.WithTimeout(ctx, promptLag+2*time.Since(start))
	defer cancel()
	if g.fsm.WaitApplied(ctx, index) != nil {
		g.missed.Store(index)
		return kv.ErrNotReady
	}
	return nil
}

// groupTime is a group's time as its leader has told it, and when that was.
type groupTime struct{ told, at time.Time }

// askLeader returns the index to wait for, and notes the group's time. Leaders of older releases do not
// tell that.
func (g *Group) askLeader(ctx context.Context) (index uint64, err error) {
	node, peer, applied, term := g.config.Transport.Node(), string(g.LeaderPeer()), g.fsm.Applied(), g.raft.CurrentTerm()
	if g.timeless.Load() != term {
		index, ms, err := askIndex(ctx, node, peer, CallReadNow, g.config.ID, applied)
		if err == nil {
			g.time.Store(&groupTime{time.UnixMilli(int64(ms)), time.Now()})
		}
		if _, older := errors.AsType[transport.RemoteError](err); !older {
			return index, err
		}
	}
	if index, err = AskReadIndex(ctx, node, peer, g.config.ID, applied); err == nil {
		g.timeless.Store(term)
	}
	return index, err
}

// AskReadIndex asks the leader at peer which index of a group a replica has to wait for that has
// applied up to applied.
func AskReadIndex(ctx context.Context, node *transport.Transport, peer string, group uint32, applied uint64) (uint64, error) {
	index, _, err := askIndex(ctx, node, peer, CallReadIndex, group, applied)
	return index, err
}

// askIndex returns the index, and behind it the time if the call is one that tells it.
func askIndex(ctx context.Context, node *transport.Transport, peer string, call uint8, group uint32, applied uint64) (index, ms uint64, err error) {
	if peer == "" {
		return 0, 0, kv.ErrNoLeader
	}
	request := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(nil, group), applied)
	answer, err := node.Call(ctx, peer, call, request)
	if err != nil {
		return 0, 0, err
	}
	want := 8
	if call == CallReadNow {
		want = 16
	}
	if len(answer) != want {
		return 0, 0, fmt.Errorf("read index from %s: %d bytes instead of %d", peer, len(answer), want)
	}
	if call == CallReadNow {
		ms = binary.BigEndian.Uint64(answer[8:])
	}
	return binary.BigEndian.Uint64(answer), ms, nil
}

// askedLately is for how long the replicas hear at once what is committed after one has asked. Their
// clients read there, or wait for changes.
const askedLately = 2 * time.Second

// serveReadIndex is the leader's answer to that.
func (g *Group) serveReadIndex(ctx context.Context, applied []byte) ([]byte, error) {
	if len(applied) != 8 {
		return nil, errors.New("read index: 12 bytes expected")
	}
	if g.serving.Load() == 0 {
		return nil, g.whyNotServing()
	}
	if err := g.ReadIndex(ctx, Linearizable); err != nil {
		return nil, err
	}
	g.asked.Store(time.Now().UnixNano())
	index := g.fsm.LastEffect()
	if index > binary.BigEndian.Uint64(applied) {
		g.Publish()
	}
	return binary.BigEndian.AppendUint64(nil, index), nil
}

// Publish makes followers learn at once what has been committed. Raft tells them
// with the next entry or after Timing.Commit, and heartbeats do not carry it; so
// an empty entry is sent. It does not wait.
func (g *Group) Publish() {
	select {
	case g.publish <- struct{}{}:
	default: // an entry that has not left yet will do
	}
}

// TellCommit has followers learn what is committed if this replica leads. Those that it does not reach
// learn it from raft, a little later. It does not wait.
func (g *Group) TellCommit() {
	term := g.serving.Load()
	commit := g.commitIndex()
	// A leader that serves has committed an entry of its term, so what is committed behind it is of
	// that term, too, as long as no other has begun.
	if term != 0 && g.raft.CurrentTerm() == term {
		g.config.Transport.TellCommit(g.Servers(), term, commit)
	}
}

func (g *Group) publishLoop(ctx context.Context) {
	for {
		select {
		case <-g.publish:
			p := NewProposal()
			p.kind = barrierKind
			g.proposer.propose(p)
			p.Wait()
		case <-ctx.Done():
			return
		}
	}
}

// catchUp brings the log's clock forward if a key has become due by the group's time,
// so that no read sees a key past its deadline, nor one come back later.
func (g *Group) catchUp(ctx context.Context) kv.ReplyError {
	if _, any := g.fsm.NextDeadline(); !any || !g.fsm.Outdated(g.now().UnixMilli()) {
		return ""
	}
	return g.tick(ctx)
}

// expireDue has an entry remove what is due.
func (g *Group) expireDue(ctx context.Context) kv.ReplyError {
	deadline, ok := g.fsm.NextDeadline()
	if !ok || deadline > g.now().UnixMilli() {
		return ""
	}
	return g.tick(ctx)
}

// tick proposes an entry that carries only the clock and waits for it. Its error is definite,
// for whoever waits wants to read: whether the entry is committed after all does not matter.
func (g *Group) tick(ctx context.Context) kv.ReplyError {
	p := NewProposal()
	g.proposer.propose(p)
	select {
	case <-p.done:
	case <-ctx.Done():
		return kv.ErrNoQuorum
	}
	if p.failure.Uncertain() {
		return kv.ErrNoQuorum
	}
	return p.failure
}
