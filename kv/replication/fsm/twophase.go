package fsm

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// This file is the replicated part of two-phase commit: the participant in a data group, and the decision record in
// group 0. The coordinator is in kv/frontend/txn, and docs/internals/transactions.md has the argument for correctness.
//
// Invariants:
//   - A transaction has committed exactly if group 0 has applied its RAFTKV.DECIDE, in an entry of the ID's term.
//   - A participant applies steps in the order of their IDs, and ignores late and repeated ones.
//   - It has at most one prepared transaction. Only a later step resolves that; no timeout does.
//   - Locked slots do not change, expire or move (locks.go).
//   - Prepared effects cannot fail: they run on the state and at the time of their validation, without limits.

// ErrStaleStep refuses a step that a later one has overtaken, and a decision of a deposed coordinator.
const ErrStaleStep kv.ReplyError = "CLUSTERDOWN the coordinator of transactions has changed; nothing was done, try again"

// twoPhaseState is stored in snapshots. Its pointer and its map are replaced, never changed.
type twoPhaseState struct {
	Seen      TxID      `json:"seen,omitzero"` // the last step
	Committed Commit    `json:"committed,omitzero"`
	Prepared  *prepared `json:"prepared,omitempty"`
	// Decided is the last committed transaction of each group, in group 0. Earlier ones need no record: a group has
	// resolved them when it votes for the next.
	Decided map[uint32]Commit `json:"decided,omitempty"`
}

// prepared is a transaction that holds locks. After a negative vote it has no effects.
type prepared struct {
	ID       TxID          `json:"id"`
	Slots    []shard.Range `json:"slots"`
	Clock    int64         `json:"clock_ms"`
	Latest   int64         `json:"latest_ms,omitempty"` // Entry.Latest if it is after Clock, from LatestTimeLevel on
	MaxValue int           `json:"max_value"`
	Effects  []byte        `json:"effects,omitempty"` // RESP arrays
}

// twoPhase applies a command of an entry of kind TwoPhase.
func (s *state) twoPhase(args [][]byte) kv.Reply {
	switch {
	case s.level < agreed.TransactionsLevel:
		return kv.ErrNotReady.Reply()
	case s.controller != nil:
		return s.recordDecision(args)
	}
	step, err := parseStep(args)
	switch {
	case err != nil:
		return kv.ErrorReply("ERR " + err.Error())
	case !step.ID.After(s.tx.Seen) && s.broken&StepOrder == 0:
		return ErrStaleStep.Reply()
	}
	s.tx.Seen = step.ID
	s.resolve(step.Committed)
	if step.Prepare {
		return s.prepare(&step)
	}
	return kv.OK
}

// prepare locks the slots of a step and votes. Yes is an integer, the earliest commit timestamp. No is a nil array after
// a conflict, or an error. The locks are taken even then, so that the coordinator can run the transaction again
// without a conflict.
func (s *state) prepare(step *Step) kv.Reply {
	size := 0 // of the encoded effects, roughly
	for _, args := range step.Effects {
		for _, arg := range args {
			size += len(arg) + len("$1000\r\n\r\n")
		}
		if !s.isEffect(s.lookup(args[0]), args) {
			return kv.ErrorReply(fmt.Sprintf("ERR %.40q cannot be an effect of a transaction across groups", args[0]))
		}
	}
	var wanted slotSet
	written := step.writtenKeys()
	for _, slot := range step.slots(written) {
		if s.slots.state[slot].Serves() {
			wanted.add(slot)
		}
	}
	p := &prepared{ID: step.ID, Slots: wanted.ranges(), Clock: s.store.Clock(), MaxValue: s.exec.MaxValue}
	if s.exec.Latest > p.Clock {
		p.Latest = s.exec.Latest
	}
	watches := step.Watches
	if s.broken&PrepareValidation != 0 {
		watches = nil
	}
	vote, ok := s.validate(watches, step.Effects)
	if err := s.refuseEffects(step, p.Slots); ok && err != "" {
		vote = err.Reply()
	} else if ok {
		vote = kv.IntReply(max(p.Clock*1000, s.tx.Committed.Time+1))
		p.Effects = make([]byte, 0, size)
		for _, args := range step.Effects {
			p.Effects = resp.AppendCommand(p.Effects, args...)
		}
		for i := 0; s.live != nil && i < len(written); i++ {
			s.live.WillChange(written[i])
		}
	}
	s.setPrepared(p)
	return vote
}

// resolve commits the prepared transaction if it is the given one, and aborts it otherwise.
func (s *state) resolve(c Commit) {
	p := s.tx.Prepared
	if p == nil {
		return
	}
	s.setPrepared(nil)
	if p.ID != c.ID {
		return
	}
	s.tx.Committed = c
	budget, maxValue, latest := s.budget, s.exec.MaxValue, s.exec.Latest
	s.budget, s.exec.MaxValue = newBudget(execute.Usage{Data: math.MaxInt64 / 2, Reply: math.MaxInt64 / 2}), p.MaxValue
	s.keysChecked, s.exec.Latest = true, p.Latest
	s.store.WithClock(p.Clock, func() {
		// The state's window is in use for this step. There is no error, because prepare has encoded the effects.
		_ = new(prefetchWindow).each(p.Effects, agreed.MaxLoggedArgs, s.store.PrefetchForWrite, s.applyEffect)
	})
	s.budget, s.exec.MaxValue, s.exec.Latest, s.keysChecked = budget, maxValue, latest, false
}

// setPrepared replaces the prepared transaction, and with it the locks.
func (s *state) setPrepared(p *prepared) {
	s.tx.Prepared, s.locks = p, nil
	s.store.SuspendExpiry(nil)
	if p == nil {
		return
	}
	s.locks = newLocks(p, s.broken)
	if s.broken&LockedExpiry == 0 {
		s.store.SuspendExpiry(s.locks.slots.has)
	}
}

// recordDecision applies RAFTKV.DECIDE. A coordinator that was deposed and elected again may still propose a decision
// of its earlier term, which the coordinators in between have treated as aborted.
func (s *state) recordDecision(args [][]byte) kv.Reply {
	if len(args) < 4 || string(args[0]) != nameDecide {
		return kv.ErrorReply("ERR want " + nameDecide + " id time group...")
	}
	c, err := parseCommit(args[1], args[2])
	if err != nil {
		return kv.ErrorReply("ERR " + err.Error())
	}
	if c.ID.Term != s.term && s.broken&DecisionTerm == 0 {
		return ErrStaleStep.Reply()
	}
	decided := make(map[uint32]Commit, len(s.tx.Decided))
	maps.Copy(decided, s.tx.Decided)
	for _, text := range args[3:] {
		g, err := strconv.ParseUint(string(text), 10, 32)
		if err != nil {
			return kv.ErrorReply(fmt.Sprintf("ERR %.40q is no group", text))
		}
		decided[uint32(g)] = c
	}
	s.tx.Decided = decided
	return kv.OK
}

// check validates a state that was read from a snapshot.
func (t *twoPhaseState) check() error {
	if t.Prepared == nil {
		return nil
	}
	for _, r := range t.Prepared.Slots {
		if r.From() > r.To() || r.To() >= shard.Slots {
			return fmt.Errorf("transaction %v holds a lock on the invalid slot range %v", t.Prepared.ID, r)
		}
	}
	return EachCommand(t.Prepared.Effects, func([][]byte) {})
}

// Decided returns the last transaction that group 0 has decided to commit in a group.
func (f *FSM) Decided(group uint32) Commit {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.tx.Decided[group]
}

// LastCommit returns the last transaction across groups whose effects this replica has applied.
func (f *FSM) LastCommit() Commit {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.tx.Committed
}

// PreparedStep returns the ID and the effects of the prepared transaction, or a zero step.
func (f *FSM) PreparedStep() (step Step) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if p := f.state.tx.Prepared; p != nil {
		step.ID, step.Prepare = p.ID, true
		_ = EachCommand(p.Effects, func(args [][]byte) { step.Effects = append(step.Effects, slices.Clone(args)) }) // prepare has encoded them
	}
	return step
}
