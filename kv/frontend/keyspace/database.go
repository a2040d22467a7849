package keyspace

import (
	"context"
	"math/rand/v2"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// aboutDatabase answers commands that name a database by its prefix, as nodes ask each other. Clients do not
// name it: they have selected one.
var aboutDatabase = map[string]func(g routing.Group, db int) kv.Reply{"dbsize": sizeOf, "randomkey": randomKey}

func sizeOf(g routing.Group, db int) kv.Reply {
	n, served := 0, false
	g.ViewIgnoringLocks(func(st *store.Store) {
		n, _ = st.Database(db)
		served = g.Serves(database.Slot(db))
	})
	if !served {
		return kv.ErrUnserved.Reply()
	}
	return kv.IntReply(int64(n))
}

// countsOf returns for each database how many keys it has, and how many of them expire.
func countsOf(g routing.Group) kv.Reply {
	out := kv.ArrayReply()
	g.ViewIgnoringLocks(func(st *store.Store) {
		for db := range database.Count {
			keys, expiring := st.Database(db)
			out.Elems = append(out.Elems, kv.IntReply(int64(keys)), kv.IntReply(int64(expiring)))
		}
	})
	return out
}

// catchUpTimeout bounds CatchUp: INFO is also asked of a node whose cluster is in trouble.
const catchUpTimeout = time.Second

// Counts are those of each database.
type Counts [database.Count]struct{ Keys, Expiring int }

// CatchUp lets INFO count all keys that were written before: tools ask it which databases there are. It waits until the
// node's copies have those keys, and returns the counts of the groups without a copy here, as far as they answer.
func (s *Space) CatchUp() (away Counts) {
	ctx, cancel := context.WithTimeout(s.ctx, catchUpTimeout)
	defer cancel()
	for _, p := range s.node.Covered(0) {
		if p.Group != nil {
			_ = p.Group.ReadIndex(ctx, group.Linearizable) // else the copy's own count is the best there is
			continue
		}
		counts := p.Forward(ctx, [][]byte{[]byte("info")}).Elems
		for db := range min(len(counts)/2, len(away)) {
			away[db].Keys += int(counts[2*db].Int)
			away[db].Expiring += int(counts[2*db+1].Int)
		}
	}
	return away
}

// AwaitPrepared lets INFO count the keys of a transaction that is acknowledged, but only prepared in this node's replicas.
func (s *Space) AwaitPrepared() {
	for _, p := range s.node.Covered(0) {
		if p.Group != nil {
			p.Group.Locks().WaitBriefly(s.ctx)
		}
	}
}

// randomKey returns a key of a database: the first one after a random position.
func randomKey(g routing.Group, db int) kv.Reply {
	slots := []shard.Range{shard.All}
	if db > 0 {
		slots = []shard.Range{{database.Slot(db), database.Slot(db)}}
	}
	return randomKeyIn(g, slots, db)
}

func randomKeyIn(g routing.Group, slots []shard.Range, db int) kv.Reply {
	nowhere := strconv.AppendUint([]byte(database.Prefix(db)), rand.Uint64(), 10)
	for _, cursor := range []uint64{store.Cursor(nowhere), 0} {
		for more := true; more; more = cursor != 0 {
			scan := [][]byte{[]byte("scan"), strconv.AppendUint(nil, cursor, 10), []byte("match"), []byte(database.Prefix(db) + "*")}
			page := SearchPart(g, slots, scan)
			if page.Kind == kv.Error {
				return page
			}
			if keys := page.Elems[1].Elems; len(keys) > 0 {
				return keys[0]
			}
			cursor = NextCursor(&page)
		}
	}
	return kv.Reply{}
}
