package keyspace

import (
	"errors"
	"slices"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/database"
	"raftkv/shard"
)

// From agreed.AtomicFlushLevel on, FLUSHALL and FLUSHDB take effect at one moment in all groups that they cover: in one entry, or by
// two-phase commit. Invariants:
//
//   - After OK no key is left that was written before that moment, in any slot that the node covered when the command arrived.
//   - No key is removed that was written after it.

// maxFlushedKeys is the most keys of a group that one entry should look at. It must do that if other databases have keys too.
const maxFlushedKeys = 32768

const errFlushOutrun kv.ReplyError = "CLUSTERDOWN slots have left this node during the flush; nothing was done, try again at all masters"

// FlushAtomically answers FLUSHALL, and FLUSHDB of a database. across commits a flush of several groups.
func (s *Space) FlushAtomically(name []byte, db int, across func(database.Flush) kv.Reply) kv.Reply {
	f := database.Flush{Name: string(name), FlushMark: database.FlushMark{ID: kv.RandomHex(8), First: true}}
	if !f.All() {
		f.Database = db
	}
	var owed []shard.Range
	_, _, failed := s.sweepBy(0, func(parts []routing.Part) ([]kv.Reply, *kv.Reply) {
		covered := slotsOf(parts)
		if len(shard.Without(owed, covered)) > 0 {
			return nil, new(errFlushOutrun.Reply())
		}
		owed, f.AllSlots = covered, shard.SlotCount(covered) == shard.Slots
		parts = slices.DeleteFunc(parts, func(p routing.Part) bool { return !hasDatabase(p, f.Database) })
		if r := s.flushParts(&f, parts, across); r.Kind == kv.Error {
			return nil, &r
		}
		return nil, nil
	})
	switch {
	case failed == nil:
		return kv.OK
	case !f.First && !kv.ReplyError(failed.Str).Uncertain():
		return kv.Uncertain(errors.New("the flush has failed after it removed some keys: repeat it")).Reply()
	}
	return *failed
}

func slotsOf(parts []routing.Part) (slots []shard.Range) {
	for _, p := range parts {
		slots = append(slots, p.Slots...)
	}
	return shard.Normalize(slots)
}

// flushParts makes one attempt. It first removes the bulk of a large database in steps, between which other clients go on. That changes no
// outcome, because the flush would remove the same keys.
func (s *Space) flushParts(f *database.Flush, parts []routing.Part, across func(database.Flush) kv.Reply) kv.Reply {
	for _, p := range parts {
		if f.All() || !s.needsSteps(p, f.Database) {
			continue
		}
		if r := s.writeMark(p, f.FlushMark); r.Kind == kv.Error {
			return r
		}
		f.First = false
		if r := s.clearInSteps(p, f.Database); r.Kind == kv.Error {
			return r
		}
	}
	f.Slots = slotsOf(parts)
	switch {
	case len(parts) > 1:
		return across(*f)
	case len(parts) == 1:
		return s.onPart(parts[0], f.Command())
	case s.node.Undivided():
		return kv.ErrNoLeader.Reply()
	}
	return kv.OK
}

// needsSteps reports whether removing a database from a part in one entry would take long. An outdated count will do.
func (s *Space) needsSteps(p routing.Part, db int) bool {
	var counts kv.Reply
	if p.Group != nil {
		counts = countsOf(p.Group)
	} else {
		counts = p.Forward(s.ctx, [][]byte{[]byte("info")})
	}
	var own, others int64
	for each := range len(counts.Elems) / 2 {
		if keys := counts.Elems[2*each].Int; each == db {
			own = keys
		} else {
			others += keys
		}
	}
	return own > maxFlushedKeys && others > 0 || db == 0 && own > 0 && others > maxFlushedKeys // the others share slots with database 0
}
