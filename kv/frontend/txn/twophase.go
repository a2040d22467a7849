package txn

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/probe"
	"raftkv/kv/replication/forward"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// This file has the messages of two-phase commit; coordinator.go has their order and the invariants.
//
// The leader defers a write to a locked slot, and logs it directly after the resolve step. If one reaches the log anyway, the state machine
// refuses it and the rest of its entry, and the nodes retry in order. SCAN, KEYS and backups wait for the transaction that is prepared when
// they begin. Commands on other slots can be delayed too: a leader defers a whole forwarded batch if one of its keys is locked.

// Phase is a point in two-phase commit at which Options.OnPhase is called.
type Phase uint8

// The phases, in order.
const (
	BeforePrepare Phase = iota
	BeforeDecision
	AfterDecision // only of a commit
	BeforeResolve
	AfterResolve
)

// transaction is the coordinator's state of one batch.
type transaction struct {
	*Coordinator
	controller   *group.Group
	participants map[uint32]bool // groups that may hold locks
	began        fsm.TxID        // of the last step before it
	start        time.Time

	locks    map[uint32][]shard.Range // slots that each step locks beyond those of its own keys
	locksAll bool                     // they are all slots of their groups
	lockedAt time.Time                // since when jobs have run under locks, or zero

	shortOfMemory atomic.Bool // the leader of a participant has said so

	// Of the last prepare step:
	commit fsm.Commit
	voters []uint32 // set if all have voted yes for a transaction with effects
	large  bool     // it writes or frees much, or flushes
	sent   bool     // the step was for the last run of the jobs, and its groups hold their locks
}

// begin returns a new transaction, or nil if this node cannot coordinate now.
func (c *Coordinator) begin() *transaction {
	g := c.Cluster.LocalReplica(shard.Controller)
	if g == nil || c.ctx.Err() != nil {
		return nil
	}
	term := g.Term() // a leader serves only after it has applied the decisions of all earlier terms
	if term == 0 {
		return nil
	}
	if term != c.last.Term {
		c.last, c.uncertain = fsm.TxID{Term: term}, false
	}
	t := &transaction{
		Coordinator: c, controller: g, began: c.last, start: time.Now(),
		participants: make(map[uint32]bool), locks: make(map[uint32][]shard.Range),
	}
	if !t.knowsOutcome() {
		return nil
	}
	t.probeStalledGroups()
	return t
}

// knowsOutcome reports whether the local state of group 0 has the outcome of the last decision, and tries to learn it.
func (t *transaction) knowsOutcome() bool {
	if t.uncertain {
		_, err := t.controller.Barrier(t.last.Term)
		t.uncertain = err != nil
	}
	return !t.uncertain
}

func (t *transaction) reach(p Phase) {
	if t.OnPhase != nil {
		t.OnPhase(p)
	}
}

// prepareWorkspace validates the run in x, and prepares its effects. A first run without effects needs no locks.
func (t *transaction) prepareWorkspace(x *Workspace) error {
	t.voters = nil
	steps, writes, err := x.prepareSteps()
	switch {
	case err != nil:
		return err
	case !writes && len(t.participants) == 0:
		return x.confirm()
	case x.HoldsLocks(): // the step need not name the keys that are locked now
		x.usedSlots(t.locks)
	}
	t.large = max(int64(x.size), x.usage.Data, x.Growth(), -x.Growth()) > limits.SmallWrite
	for id, step := range steps {
		step.Slots = append(step.Slots, t.locks[id]...)
		t.large = t.large || slices.ContainsFunc(step.Effects, fsm.IsFlush)
	}
	err = t.prepare(steps, group.Admission{Needed: x.common.essential, Worker: x.common.worker, Shrinks: x.Growth() <= 0})
	if t.sent = errors.Is(err, errConflict); err == nil && writes {
		t.voters = slices.Sorted(maps.Keys(steps))
	}
	return err
}

// lockAfterConflict adds the slots that x has used to t.locks, or all slots of their groups, and makes sure that they are
// locked. It returns errConflict if the jobs can run again.
func (t *transaction) lockAfterConflict(x *Workspace, all bool) error {
	x.usedSlots(t.locks)
	t.locksAll = t.locksAll || all
	held := t.sent && !all
	if t.sent = false; held {
		return errConflict
	}
	steps := make(map[uint32]*fsm.Step, len(t.locks))
	for id := range t.locks {
		if all {
			t.locks[id] = []shard.Range{shard.All}
		}
		steps[id] = &fsm.Step{Prepare: true, Slots: t.locks[id]}
	}
	if err := t.prepare(steps, group.Admission{}); err != nil {
		return err
	}
	return errConflict
}

// prepare sends prepare steps, and returns nil if all groups vote yes.
func (t *transaction) prepare(steps map[uint32]*fsm.Step, a group.Admission) (err error) {
	t.reach(BeforePrepare)
	votes := t.send(steps, a)
	t.commit = fsm.Commit{ID: t.last}
	unavailable := false // it ends the batch, because its step may still arrive
	for _, id := range slices.Sorted(maps.Keys(steps)) {
		vote := votes[id]
		t.participants[id] = true
		switch refusal := kv.ReplyError(vote.Str); {
		case vote.Kind == kv.Int:
			t.commit.Time = max(t.commit.Time, vote.Int)
		case refusal == kv.ErrUnserved && slices.ContainsFunc(steps[id].Effects, fsm.IsFlush): // locks would only delay the move
			unavailable = true
		case vote.Kind == kv.NilArray || refusal == kv.ErrUnserved: // the next run fails only the jobs whose slots move
			if err == nil {
				err = errConflict
			}
		case vote.Kind != kv.Error || refusal.Uncertain() || refusal.Code() == "CLUSTERDOWN": // without a decision it aborts
			unavailable = true
		default:
			err = refusal
		}
	}
	if unavailable {
		return errUnavailable
	}
	return err
}

// decide commits the transaction that all groups have voted for.
func (t *transaction) decide(jobs []*coordinatedJob) kv.ReplyError {
	if len(t.voters) == 0 {
		return ""
	}
	t.reach(BeforeDecision)
	valid := func() bool { return !slices.ContainsFunc(jobs, (*coordinatedJob).fenced) }
	reply := t.controller.Decide(t.commit, t.voters, valid, tagsOf(jobs))
	err := kv.ReplyError(reply.Str)
	switch {
	case reply.Kind != kv.Error:
		t.Stats.Commits.Add(1)
		t.reach(AfterDecision)
		return ""
	case err.Uncertain():
		probe.Reached(probe.DecisionUncertain)
		if t.uncertain = true; probe.Planted(probe.UncertainIsAbort) {
			t.uncertain = false
		}
	case err.Code() == "CLUSTERDOWN":
		return routing.ErrUndelivered
	}
	return err
}

// resolve ends the transaction in all groups that may hold its locks. One that is not reached asks for it later.
func (t *transaction) resolve() {
	if len(t.participants) == 0 || !t.knowsOutcome() {
		return
	}
	t.reach(BeforeResolve)
	steps := make(map[uint32]*fsm.Step, len(t.participants))
	for id := range t.participants {
		steps[id] = new(fsm.Step)
	}
	t.send(steps, group.Admission{})
	t.reach(AfterResolve)
}

// send gives the steps the next ID, sends them in parallel, and returns the replies. Stalled groups have none.
func (t *transaction) send(steps map[uint32]*fsm.Step, a group.Admission) map[uint32]kv.Reply {
	t.last.Seq++
	encoded, bytes := make(map[uint32][]byte, len(steps)), 0
	for id, step := range steps {
		encoded[id] = t.encode(id, step)
		bytes += len(encoded[id])
	}
	return callGroups(t, encoded, bytes, func(id uint32, raw []byte) (kv.Reply, bool) {
		reply := t.sendStep(id, raw, a)
		return reply, answered(reply)
	})
}

func (t *transaction) encode(id uint32, step *fsm.Step) []byte {
	step.ID, step.Committed = t.last, t.controller.State().Decided(id)
	return step.Encode()
}

// answered reports whether the reply to a step comes from a working group. OOM may follow a long wait for eviction.
func answered(r kv.Reply) bool {
	return r.Kind != kv.Error || kv.ReplyError(r.Str).Code() == kv.ErrOutOfMemory.Code()
}

// probeStalledGroups sends them a resolve step, and does not wait for the replies.
func (t *transaction) probeStalledGroups() {
	for _, id := range t.stalls.beginProbes() {
		t.last.Seq++
		raw := t.encode(id, new(fsm.Step))
		t.wait.Go(func() {
			reply := t.sendStep(id, raw, group.Admission{})
			t.stalls.end(id, time.Since(t.start), answered(reply))
		})
	}
}

// A request of calls.Step is the group (4 bytes), these flags (1 byte), and the encoded step. The response is its reply, and one
// more byte if the node is short of memory.
const (
	flagNeeded = 1 << iota
	flagWorker
	flagShrinks
)

func (t *transaction) sendStep(id uint32, raw []byte, a group.Admission) (reply kv.Reply) {
	if g := t.Cluster.LocalReplica(id); g != nil && g.Serving() {
		return g.Step(t.ctx, raw, a)
	}
	var flags byte
	if a.Needed {
		flags |= flagNeeded
	}
	if a.Worker {
		flags |= flagWorker
	}
	if a.Shrinks {
		flags |= flagShrinks
	}
	request := append(append(binary.BigEndian.AppendUint32(nil, id), flags), raw...)
	answer, err := t.Cluster.CallLeader(t.ctx, id, calls.Step, request)
	rest, ok := forward.ReadReply(answer, &reply)
	if err != nil || !ok {
		return kv.ErrNoLeader.Reply()
	}
	if len(rest) > 0 {
		t.shortOfMemory.Store(true)
	}
	return reply
}

// isShort reports whether a node may soon refuse small writes.
func isShort(freeMemory func() int64) bool {
	return freeMemory != nil && freeMemory() <= limits.SmallWrite
}

// ServeStep answers calls.Step.
func ServeStep(ctx context.Context, cluster Cluster, freeMemory func() int64, payload []byte) ([]byte, error) {
	if len(payload) < 5 {
		return nil, errors.New("the two-phase commit request is truncated")
	}
	g := cluster.LocalReplica(binary.BigEndian.Uint32(payload))
	if g == nil || g.ID() == shard.Controller {
		return nil, kv.ErrNoLeader
	}
	flags := payload[4]
	a := group.Admission{Needed: flags&flagNeeded != 0, Worker: flags&flagWorker != 0, Shrinks: flags&flagShrinks != 0}
	reply := g.Step(ctx, payload[5:], a)
	response := forward.AppendReply(nil, &reply)
	if isShort(freeMemory) {
		response = append(response, 1)
	}
	return response, nil
}
