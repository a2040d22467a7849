package keyspace

import (
	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/shard"
)

// markAttempts is how often a mark may meet a transaction's locks before the whole flush starts over.
const markAttempts = 3

// sweepMarked is sweep for the flush of a database. It writes a database.FlushMark into a group's log before each call of flush.
func (s *Space) sweepMarked(db int, flush func(routing.Part) kv.Reply) ([]routing.Part, []kv.Reply, *kv.Reply) {
	mark := database.FlushMark{ID: kv.RandomHex(8), Database: db, First: true}
	markAndFlush := askEach(func(p routing.Part) (r kv.Reply) {
		if !hasDatabase(p, db) {
			return r
		}
		for range markAttempts {
			r = s.onPart(p, mark.Command())
			if kv.ReplyError(r.Str) != kv.ErrLocked {
				break
			}
		}
		if r.Kind == kv.Error && kv.ReplyError(r.Str) != command.ErrSyntax {
			return r
		}
		mark.First = false
		return flush(p)
	})
	return s.sweepBy(0, func(parts []routing.Part) ([]kv.Reply, *kv.Reply) {
		slots := 0
		for _, p := range parts {
			slots += shard.SlotCount(p.Slots)
		}
		mark.AllSlots = slots == shard.Slots
		return markAndFlush(parts)
	})
}
