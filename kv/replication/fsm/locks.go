package fsm

import (
	"context"
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/shard"
)

// Between its prepare step and its resolution a transaction locks whole slots. It may already be acknowledged, or visible in
// another group, so the old contents of these slots must be neither read nor changed:
//
//   - The state machine refuses commands on locked slots. It also refuses the rest of their entry, which may have later
//     commands of the same client. The leader avoids both by deferring such proposals (kv/replication/group).
//   - Readers outside the log must check Locks inside View (kv/frontend/routing/view.go).
//   - A migration cannot freeze a locked slot, or activate one in a group whose flush is prepared.

// Locks are the locks of one prepared transaction. They are immutable, and nil means that there are none.
type Locks struct {
	ID    TxID
	Since time.Time // when this replica applied them; not replicated

	slots       slotSet
	effectBytes int
	broken      Rules
	released    chan struct{}
}

func newLocks(p *prepared, broken Rules) *Locks {
	l := &Locks{ID: p.ID, effectBytes: len(p.Effects), broken: broken, released: make(chan struct{})}
	for slot := range shard.Each(p.Slots) {
		l.slots.add(slot)
	}
	return l
}

// ExpectedLocks returns the locks that a step will leave, or nil. They are never released, so nobody may wait for them.
func (s *Step) ExpectedLocks() *Locks {
	if !s.Prepare {
		return nil
	}
	l := &Locks{ID: s.ID, Since: time.Now()}
	for _, slot := range s.slots(s.writtenKeys()) {
		l.slots.add(slot)
	}
	return l
}

// writtenKeys returns the keys that the effects name.
func (s *Step) writtenKeys() (keys [][]byte) {
	for _, args := range s.Effects {
		if spec := command.Lookup(args[0]); spec != nil {
			keys = append(keys, spec.Parse(args).Keys...)
		}
	}
	return keys
}

// slots returns the slots that a prepare step asks for, some repeatedly. written are its writtenKeys.
func (s *Step) slots(written [][]byte) []uint16 {
	asked := slices.Collect(shard.Each(shard.Normalize(slices.Clone(s.Slots))))
	for _, w := range s.Watches {
		asked = append(asked, shard.Slot(w.Key))
	}
	for _, key := range written {
		asked = append(asked, shard.Slot(key))
	}
	return asked
}

// EffectBytes returns the size of the writes that wait behind the locks.
func (l *Locks) EffectBytes() int {
	if l == nil {
		return 0
	}
	return l.effectBytes
}

// Locks returns the current locks, or nil. It is one atomic load, and stable inside View.
func (f *FSM) Locks() *Locks { return f.locks.Load() }

// publishLocks must be called with mu held.
func (f *FSM) publishLocks() {
	old, now := f.locks.Load(), f.state.locks
	if old == now {
		return
	}
	if now != nil {
		now.Since = time.Now()
	}
	f.locks.Store(now)
	if old != nil {
		close(old.released)
	}
}

// Has reports whether a reader of the slot must wait. A slot with the flag shard.Several stands for all.
func (l *Locks) Has(slot uint16) bool {
	return l != nil && (slot >= shard.Slots || l.slots.has(slot)) && l.broken&ReadLocks == 0
}

// LockTimeout bounds how long a reader waits for locks. An election of group 0 fits into it.
const LockTimeout = 3 * time.Second

// Wait returns when the locks are released. It fails with kv.ErrLocked at the deadline, or when ctx ends.
func (l *Locks) Wait(ctx context.Context, deadline time.Time) kv.ReplyError {
	if l == nil {
		return ""
	}
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	select {
	case <-l.released:
		return ""
	case <-timer.C:
	case <-ctx.Done():
	}
	return kv.ErrLocked
}

// usualLockTime is the age beyond which locks have probably lost their coordinator, even between distant nodes.
const usualLockTime = 500 * time.Millisecond

// WaitBriefly is Wait for a reader that goes on anyway. It does not wait for old locks.
func (l *Locks) WaitBriefly(ctx context.Context) {
	if l != nil {
		_ = l.Wait(ctx, l.Since.Add(usualLockTime))
	}
}

// Blocks reports whether the state machine may refuse one of the commands, for an entry of the given kind, because of
// the locks.
func (l *Locks) Blocks(kind EntryKind, commands []byte) (blocked bool) {
	_ = EachCommand(commands, func(args [][]byte) { // a malformed rest is not executed
		blocked = blocked || kind == Commands && l.blocksCommand(args) || kind == Admin && l.blocksAdmin(args)
	})
	return blocked
}

func (l *Locks) blocksAdmin(args [][]byte) bool {
	return string(args[0]) == adminFreeze && l.broken&LockedMoves == 0
}

// blocksCommand reports whether a client's command may use a locked slot.
func (l *Locks) blocksCommand(args [][]byte) bool {
	if l.broken&WriteLocks != 0 {
		return false
	}
	locked := func(key []byte) bool { return l.slots.has(shard.Slot(key)) }
	if isCommand(args[0], nameExec) {
		watches, commands, _ := command.DecodeExec(args)
		return slices.ContainsFunc(watches, func(w command.Watch) bool { return locked(w.Key) }) ||
			slices.ContainsFunc(commands, l.blocksCommand)
	}
	spec := command.Lookup(args[0])
	if spec == nil {
		return false
	}
	cmd := spec.Parse(args)
	inner := cmd.Unwrap()
	anyKey := inner.Spec.FirstKey == 0 && len(inner.Keys) == 0 || len(inner.Spec.Patterns(inner.Args)) > 0 // FLUSHALL, SORT BY
	return anyKey || slices.ContainsFunc(cmd.TouchedKeys(), locked)
}

// locksAny reports whether a migration must wait before it freezes the slots.
func (l *Locks) locksAny(slots []shard.Range) bool {
	if l == nil || l.broken&LockedMoves != 0 {
		return false
	}
	for slot := range shard.Each(slots) {
		if l.slots.has(slot) {
			return true
		}
	}
	return false
}
