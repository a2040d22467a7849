package fsm

import (
	"errors"
	"maps"
	"math"
	"slices"

	"raftkv/shard"
	"raftkv/shard/controller"
)

// Disaster recovery uses these methods to turn the last surviving replica of a group into a group of a new cluster.
// Their changes bypass the log, so the caller must take a snapshot afterwards.

// SlotOwnership is the state of a slot in a group, and the epoch at which it began.
type SlotOwnership struct {
	State SlotState
	Epoch uint64
}

// SlotOwnerships returns the state of every slot according to the group's log.
func (f *FSM) SlotOwnerships() *[shard.Slots]SlotOwnership {
	f.mu.RLock()
	defer f.mu.RUnlock()
	out := new([shard.Slots]SlotOwnership)
	for slot := range out {
		out[slot] = SlotOwnership{f.state.slots.state[slot], f.state.slots.epoch[slot]}
	}
	return out
}

// Epoch returns the highest epoch that occurs in the group's state.
func (f *FSM) Epoch() uint64 {
	f.mu.RLock()
	defer f.mu.RUnlock()
	s := f.state
	out := max(s.epoch, s.moves.floor)
	for _, m := range s.moves.active {
		out = max(out, m.Number)
	}
	for _, e := range s.moves.ended {
		out = max(out, e.Number)
	}
	if s.controller != nil {
		out = max(out, s.controller.Map().Epoch)
	}
	return out
}

// SlotKeys returns how many keys the group holds of each slot, served or not.
func (f *FSM) SlotKeys() *[shard.Slots]int32 {
	f.mu.RLock()
	defer f.mu.RUnlock()
	out := new([shard.Slots]int32)
	f.state.store.SlotLens(out)
	return out
}

// Commits returns the transactions across groups that this state knows to have committed.
func (f *FSM) Commits() []Commit {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return append(slices.Collect(maps.Values(f.state.tx.Decided)), f.state.tx.Committed)
}

// CommitPrepared applies the prepared transaction if it is one of the given ones.
func (f *FSM) CommitPrepared(commits []Commit) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.state
	for _, c := range commits {
		if p := s.tx.Prepared; p != nil && p.ID == c.ID {
			s.resolve(c)
			s.exec.EndRun()
		}
	}
	f.measure()
	f.publish()
}

// ResetOwnership makes the group own exactly the given slots, and ends its migrations. A slot that was absent starts
// empty at epoch, the epoch of the new shard map. A prepared transaction is aborted, and the IDs of the old cluster's
// steps are forgotten, because the new coordinator's may be lower.
func (f *FSM) ResetOwnership(epoch uint64, owns func(slot uint16) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.state
	s.setPrepared(nil)
	s.tx.Seen = TxID{}
	s.store.Relocate(math.MaxInt) // slots may leave
	for _, m := range s.moves.active {
		s.store.Untrack(m.Number)
	}
	s.moves = moves{floor: epoch}
	for slot := range uint16(shard.Slots) {
		r := shard.Range{slot, slot}
		is, since := s.slots.state[slot], s.slots.epoch[slot]
		if !owns(slot) || is == Absent {
			for !s.erase([]shard.Range{r}, eraseOptions{sessions: true}) {
				continue // erase stops at the work limit of one entry
			}
			since = epoch
		}
		switch {
		case owns(slot):
			s.slots.set(r, Owned, since)
		case is != Absent:
			s.slots.set(r, Absent, since)
		}
		s.gate(slot)
	}
	s.epoch = max(s.epoch, epoch)
	f.measure()
	f.publish()
}

// Rebuild is controller.State.Rebuild, in group 0.
func (f *FSM) Rebuild(r controller.Survivor, after uint64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.state.controller == nil {
		return errors.New("internal error: the shard map can only be rebuilt in the controller group")
	}
	f.state.tx = twoPhaseState{} // the new cluster may use the same transaction IDs
	err := f.state.controller.Rebuild(r, after, f.state.store.Clock())
	f.publishMap()
	return err
}
