package keyspace

import (
	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/execute"
	"raftkv/shard"
)

// This file has the flushes that take many entries: all below agreed.AtomicFlushLevel, and the first part of a large one in flush.go.

// Flush answers FLUSHALL and FLUSHDB: it empties the groups that this node leads, one after the other.
func (s *Space) Flush(args [][]byte) kv.Reply {
	switch _, replies, failed := s.sweepMarked(0, func(p routing.Part) kv.Reply { return s.onPart(p, args) }); {
	case failed != nil:
		return *failed
	case len(replies) == 0:
		return emptyReply(args)
	}
	return kv.OK
}

// FlushDatabase answers FLUSHDB in a cluster that has databases.
func (s *Space) FlushDatabase(db int) kv.Reply {
	_, replies, failed := s.sweepMarked(db, func(p routing.Part) kv.Reply {
		r := s.clearInSteps(p, db)
		if db > 0 && r.Kind == kv.Int { // this fails if the database's slot has left meanwhile, and the sweep starts over
			r = s.ofDatabase(db, "dbsize")(p)
		}
		return r
	})
	switch {
	case failed != nil:
		return *failed
	case len(replies) == 0 && s.node.Undivided():
		return kv.ErrNoLeader.Reply()
	}
	return kv.OK
}

// clearInSteps asks a group again and again, for some keys of the database each time: other clients go on meanwhile.
func (s *Space) clearInSteps(p routing.Part, db int) (r kv.Reply) {
	for more := true; more; more = r.Kind == kv.Int && r.Int > 0 {
		r = s.onPart(p, execute.ClearCommand(db, r.Int))
	}
	return r
}

// markAttempts is how often a mark may meet a transaction's locks before the whole flush starts over.
const markAttempts = 3

// writeMark writes a mark into the log of a part's group.
func (s *Space) writeMark(p routing.Part, mark database.FlushMark) (r kv.Reply) {
	for range markAttempts {
		r = s.onPart(p, mark.Command())
		if kv.ReplyError(r.Str) != kv.ErrLocked {
			break
		}
	}
	if kv.ReplyError(r.Str) == command.ErrSyntax {
		return kv.OK
	}
	return r
}

// sweepMarked is sweep for the flush of a database. It writes a database.FlushMark into a group's log before each call of flush.
func (s *Space) sweepMarked(db int, flush func(routing.Part) kv.Reply) ([]routing.Part, []kv.Reply, *kv.Reply) {
	mark := database.FlushMark{ID: kv.RandomHex(8), Database: db, First: true}
	markAndFlush := askEach(func(p routing.Part) kv.Reply {
		if !hasDatabase(p, db) {
			return kv.Reply{}
		}
		if r := s.writeMark(p, mark); r.Kind == kv.Error {
			return r
		}
		mark.First = false
		return flush(p)
	})
	return s.sweepBy(0, func(parts []routing.Part) ([]kv.Reply, *kv.Reply) {
		mark.AllSlots = shard.SlotCount(slotsOf(parts)) == shard.Slots
		return markAndFlush(parts)
	})
}
