package routing

import (
	"context"
	"errors"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// View is a linearizable read: it runs fn on a state that includes every write acknowledged before the call.
func View(ctx context.Context, g Group, fn func(*execute.Ctx)) kv.ReplyError {
	if g == nil {
		return kv.ErrNoLeader
	}
	if err := g.ReadIndex(ctx, group.Linearizable); err != nil {
		return ErrorOf(err)
	}
	now, limit := g.Now().UnixMilli(), g.Limits()
	g.View(func(st *store.Store) { fn(&execute.Ctx{Store: st, Now: now, Limit: limit}) })
	return ""
}

// ViewSlot is View for the keys of one slot. It waits while the slot is locked, and fails with kv.ErrUnserved if the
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

// ViewUnlocked is Group.View on a state in which there are no locks, or blocked returns false for them. It fails with
// kv.ErrLocked after fsm.LockTimeout.
func ViewUnlocked(ctx context.Context, g Group, blocked func(*fsm.Locks) bool, fn func(*store.Store)) kv.ReplyError {
	var deadline time.Time
	for {
		var locks *fsm.Locks
		g.View(func(st *store.Store) {
			if locks = g.Locks(); locks == nil || !blocked(locks) {
				locks = nil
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

// Write executes one command for slot, as a RESP array, through a group's log.
func Write(g Group, slot uint16, raw []byte) kv.Reply {
	return WriteAs(g, group.NewProposal(), slot, raw)
}

// WriteAs is Write with an empty proposal whose options the caller has set.
func WriteAs(g Group, p *group.Proposal, slot uint16, raw []byte) kv.Reply {
	r := proposeAndWait(g, p, raw)
	CountWrite(g, slot, len(raw), &r)
	return r
}

// Propose is Write without load accounting. For author and weight see group.Proposal.
func Propose(g Group, author any, weight int64, raw []byte) kv.Reply {
	p := group.NewProposal()
	p.Author, p.Weight = author, weight
	return proposeAndWait(g, p, raw)
}

func proposeAndWait(g Group, p *group.Proposal, raw []byte) kv.Reply {
	p.Add(raw)
	g.Propose(p)
	p.Wait()
	return p.Replies[0]
}

// ErrorOf converts an error of a group into the error that the client sees.
func ErrorOf(err error) kv.ReplyError {
	if e, ok := err.(kv.ReplyError); ok { //nolint:errorlint // an error that wraps one says more
		return e
	}
	if e := kv.ReplyError(""); errors.As(err, &e) && e.Uncertain() {
		return e
	}
	return kv.ReplyError("ERR " + err.Error())
}

// A replica counts the operations and bytes that it executes, for metrics, CLUSTER SLOT-STATS and controllers up to release 1.1.
// The balancer uses the commands of clients instead: see redisserver/load.go.

// CountRead counts a read that a group has answered.
func CountRead(g Group, slot uint16, r *kv.Reply) {
	if stats.Served(r) {
		g.Heat().Read(shard.First(slot), len(r.Str))
	}
}

// CountWrite counts a write of the given size that went through a group's log.
func CountWrite(g Group, slot uint16, bytes int, r *kv.Reply) {
	if stats.Served(r) {
		g.Heat().Write(shard.First(slot), bytes)
	}
}
