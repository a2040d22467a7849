package routing

import (
	"context"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
)

// A transaction across groups may be acknowledged while its slots are still locked, and lack its writes. Invariant: no client sees the
// state of a locked slot.
//
//   - A read of some slots gets the state together with its locks from View, and asks Locks.Has. If they hide a slot, it waits outside
//     View and off the event loop, and reads again. ViewUnlocked and ViewSlot do all that.
//   - A read of a whole group would starve that way. Its read index has the mode group.Resolved, which waits for the one transaction
//     that may have been acknowledged. It can ignore later locks.
//   - All other callers of Group.ViewIgnoringLocks make estimates, or copies that are validated under the locks before a client sees them.

// View runs fn under the state's read lock, with the locks of that state, which may be nil. It never waits for them, and fn must not.
func View(g Group, fn func(*store.Store, *fsm.Locks)) {
	g.ViewIgnoringLocks(func(st *store.Store) { fn(st, g.Locks()) })
}

// ViewGroup is a linearizable read of all slots: it runs fn on a state that includes every write acknowledged before the call.
func ViewGroup(ctx context.Context, g Group, fn func(*execute.Ctx)) kv.ReplyError {
	if g == nil {
		return kv.ErrNoLeader
	}
	if err := g.ReadIndex(ctx, group.Resolved); err != nil {
		return ErrorOf(err)
	}
	now, limit := g.Now().UnixMilli(), g.Limits()
	g.ViewIgnoringLocks(func(st *store.Store) { fn(&execute.Ctx{Store: st, Now: now, Limit: limit}) })
	return ""
}

// ViewSlot is ViewGroup for the keys of one slot. It waits while the slot is locked, and fails with kv.ErrUnserved if the
// group does not serve the slot.
func ViewSlot(ctx context.Context, g Group, slot uint16, fn func(*execute.Ctx)) kv.ReplyError {
	if g == nil {
		return kv.ErrNoLeader
	}
	if err := g.ReadIndex(ctx, group.Linearizable); err != nil {
		return ErrorOf(err)
	}
	return ViewSlotAfterReadIndex(ctx, g, slot, fn)
}

// ViewSlotAfterReadIndex is ViewSlot for a caller that has just waited for the read index itself.
func ViewSlotAfterReadIndex(ctx context.Context, g Group, slot uint16, fn func(*execute.Ctx)) kv.ReplyError {
	now, limit, served := g.Now().UnixMilli(), g.Limits(), false
	err := ViewUnlocked(ctx, g, func(l *fsm.Locks) bool { return l.Has(slot) }, func(st *store.Store) {
		if served = g.Serves(slot); served {
			fn(&execute.Ctx{Store: st, Now: now, Limit: limit})
		}
	})
	if err == "" && !served {
		return kv.ErrUnserved
	}
	return err
}

// ViewUnlocked runs fn on a state in which there are no locks, or blocked returns false for them. It fails with
// kv.ErrLocked after fsm.LockTimeout.
func ViewUnlocked(ctx context.Context, g Group, blocked func(*fsm.Locks) bool, fn func(*store.Store)) kv.ReplyError {
	var deadline time.Time
	for {
		var locks *fsm.Locks
		View(g, func(st *store.Store, held *fsm.Locks) {
			if held != nil && blocked(held) {
				locks = held
			} else {
				fn(st)
			}
		})
		if locks == nil {
			return ""
		}
		if now := time.Now(); deadline.IsZero() {
			deadline = now.Add(fsm.LockTimeout)
		} else if now.After(deadline) {
			return kv.ErrLocked
		}
		if err := locks.Wait(ctx, deadline); err != "" {
			return err
		}
	}
}
