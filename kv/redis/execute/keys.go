package execute

import (
	"bytes"
	"math"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/redis/collection"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/store"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

func del(c *Ctx, a [][]byte) kv.Reply {
	n := 0
	for _, key := range a[1:] {
		if c.Store.Delete(key) {
			n++
		}
	}
	return kv.IntReply(int64(n))
}

func exists(c *Ctx, a [][]byte) kv.Reply {
	n := 0
	for _, key := range a[1:] {
		if _, found := c.Store.Get(key); found {
			n++
		}
	}
	return kv.IntReply(int64(n))
}

func typeOf(c *Ctx, a [][]byte) kv.Reply {
	it, found := c.Store.Get(a[1])
	if !found {
		return kv.SimpleReply("none")
	}
	return kv.SimpleReply(it.Kind.String())
}

func rename(c *Ctx, a [][]byte) kv.Reply {
	it, found := c.Store.Get(a[1])
	if !found {
		return errNoSuchKey.Reply()
	}
	switch {
	case bytes.Equal(a[1], a[2]):
	case it.Kind != store.String && (!c.legacy || shard.Slot(a[1]) == shard.Slot(a[2])):
		c.Store.Rename(a[1], a[2])
	default:
		c.copyTo(a[2], a[1], it)
		c.Store.Delete(a[1])
	}
	return kv.OK
}

// copyTo makes a key hold what another one does.
func (c *Ctx) copyTo(to, key []byte, it store.Item) {
	if it.Kind == store.String {
		c.Store.Set(to, it.Value, it.ExpireAt)
		return
	}
	value := collection.Copy(it.Value, c.treeNodes(key, it), c.Store.TreeNodes(shard.Slot(to), 0))
	h := c.replace(to, it.Kind)
	h.Collection = c.open(to, it.Kind, store.Item{Value: value}).Collection
	h.expireAt = it.ExpireAt
	h.save()
}

// treeNodes returns the storage of the collection that a key holds.
func (c *Ctx) treeNodes(key []byte, it store.Item) *store.TreeNodes {
	id, _, _ := collection.Roots(it.Value)
	return c.Store.TreeNodes(store.TreeSlot(shard.Slot(key), it.Value), id)
}

// mayCopy accounts for a copy of what a key holds.
func (c *Ctx) mayCopy(key []byte, it store.Item) bool {
	const nodeOverhead = 96
	return c.legacy || c.charge(len(it.Value)) && (it.Kind == store.String ||
		collection.EachNode(it.Value, c.treeNodes(key, it), func(_ uint64, n []byte) bool { return c.charge(len(n) + nodeOverhead) }))
}

func renameNX(c *Ctx, a [][]byte) kv.Reply {
	if _, found := c.Store.Get(a[1]); !found {
		return errNoSuchKey.Reply()
	}
	if _, taken := c.Store.Get(a[2]); taken {
		return kv.IntReply(0)
	}
	rename(c, a)
	return kv.IntReply(1)
}

// move is what MOVE to another database becomes.
func move(c *Ctx, a [][]byte) kv.Reply {
	if _, found := c.Store.Get(a[1]); !found {
		return kv.IntReply(0)
	}
	return renameNX(c, a)
}

func copyKey(c *Ctx, a [][]byte) kv.Reply {
	replace, elsewhere := false, false
	for i := 3; i < len(a); i++ {
		switch {
		case command.IsOption(a[i], "replace"):
			replace = true
		case command.IsOption(a[i], "db") && i+1 < len(a):
			i++
			n, ok := parseInt(a[i])
			if !ok {
				return command.ErrNotInteger.Reply()
			}
			if n < math.MinInt32 || n > math.MaxInt32 {
				return kv.ErrorReply("ERR value is out of range, value must between -2147483648 and 2147483647")
			}
			if n < 0 || n >= agreed.Databases {
				return kv.ErrorReply("ERR DB index is out of range")
			}
			if n != 0 && c.Level == 0 { // later releases go on: the last DB counts
				return kv.ErrorReply("ERR DB index is out of range")
			}
			elsewhere = n != 0
		default:
			return command.ErrSyntax.Reply()
		}
	}
	if elsewhere {
		return kv.ErrorReply("ERR Copying to another database is not allowed in cluster mode")
	}
	if bytes.Equal(a[1], a[2]) {
		return kv.ErrorReply("ERR source and destination objects are the same")
	}
	it, found := c.Store.Get(a[1])
	if !found {
		return kv.IntReply(0)
	}
	if _, taken := c.Store.Get(a[2]); taken && !replace {
		return kv.IntReply(0)
	}
	if c.mayCopy(a[1], it) {
		c.copyTo(a[2], a[1], it)
	}
	return kv.IntReply(1)
}

func dbSize(c *Ctx, _ [][]byte) kv.Reply {
	keys, _ := c.Store.Database(0)
	return kv.IntReply(int64(keys))
}

// ClearCommand is how the log asks to empty a database, a part at a time: FLUSHDB database cursor. The reply is
// the cursor to go on with, 0 at the end.
func ClearCommand(db int, cursor int64) [][]byte {
	return [][]byte{[]byte("FLUSHDB"), strconv.AppendInt(nil, int64(db), 10), strconv.AppendInt(nil, cursor, 10)}
}

func flushDB(c *Ctx, a [][]byte) kv.Reply {
	if _, atomic := database.ParseFlush(a); atomic || len(a) != 3 || c.Level < agreed.CollectionsLevel {
		return flush(c, a)
	}
	db, known := parseInt(a[1])
	cursor, ok := parseInt(a[2])
	if !known || !ok || db < 0 || db >= agreed.Databases || cursor < 0 {
		return command.ErrSyntax.Reply()
	}
	next := uint64(cursor)
	for looked, bytes := 0, 0; looked < agreed.MaxClearedKeys && bytes < agreed.MaxClearedBytes; looked += agreed.ClearedAtOnce {
		var gone int
		if next, gone = c.Store.ClearDatabase(int(db), next, agreed.ClearedAtOnce); next == 0 {
			break
		}
		bytes += gone
	}
	return kv.IntReply(int64(next))
}

func flush(c *Ctx, a [][]byte) kv.Reply {
	if f, ok := database.ParseFlush(a); ok {
		return c.flushAtomically(f)
	}
	if len(a) > 2 || len(a) == 2 && !command.IsOption(a[1], "sync") && !command.IsOption(a[1], "async") {
		return command.ErrSyntax.Reply()
	}
	c.Store.Clear()
	return kv.OK
}

func (c *Ctx) flushAtomically(f database.Flush) kv.Reply {
	keys, _ := c.Store.Database(f.Database)
	if f.All() {
		keys = c.Store.Len()
	}
	switch {
	case c.Level < agreed.AtomicFlushLevel:
		return kv.ErrNotReady.Reply()
	case f.ID == "" && keys == 0: // its transaction has deleted the keys one by one, so watches need not start over
	case f.All():
		c.Store.Clear()
	default:
		c.Store.ClearWholeDatabase(f.Database)
	}
	return kv.OK
}

func randomKey(c *Ctx, _ [][]byte) kv.Reply {
	key, found := c.Store.Random(localRand())
	if !found {
		return kv.Reply{}
	}
	return kv.BulkReply(key)
}
