package execute

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"raftkv/kv/redis/rdb"
	"raftkv/shard/agreed"
)

// manyElements returns enough elements for a bulk load, in any order, and some of them repeatedly.
func manyElements() (all []rdb.Element) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 2 * bulkAdd {
		name, value := fmt.Append(nil, "member", rng.IntN(4*bulkAdd)), fmt.Append(nil, rng.Int())
		all = append(all, rdb.Element{Name: name, Value: value, Score: float64(rng.IntN(200) - 100)})
	}
	return all
}

func TestBulkRestoreGivesTheSameCollection(t *testing.T) {
	repeated := make([]rdb.Element, bulkAdd) // they make a small collection
	for i := range repeated {
		repeated[i] = rdb.Element{Name: []byte{'a' + byte(i%3)}, Value: fmt.Append(nil, i), Score: float64(-i)}
	}
	for kind, commands := range map[string][][]string{
		"set":  {{"SCARD", "k"}, {"SMISMEMBER", "k", "a", "member1", "member2"}, {"SREM", "k", "member3", "b"}, {"SADD", "k", "new"}},
		"hash": {{"HLEN", "k"}, {"HMGET", "k", "a", "member1", "member2"}, {"HDEL", "k", "member3", "b"}, {"HSET", "k", "new", "1"}},
		"zset": {{"ZCARD", "k"}, {"ZMSCORE", "k", "a", "member1", "member2"}, {"ZREM", "k", "member3", "b"}, {"ZINCRBY", "k", "1", "member4"}},
	} {
		for _, elements := range [][]rdb.Element{manyElements(), repeated} {
			old, bulk := newLocal(), newLocal()
			old.ctx.Level = agreed.BulkRestoreLevel - 1
			restore := []string{"RESTORE", "k", "0", string(rdb.DumpElements(kind, elements))}
			for _, args := range append(append([][]string{restore}, commands...), []string{"DUMP", "k"}) {
				if got, want := bulk.doWords(args...).String(), old.doWords(args...).String(); got != want {
					t.Errorf("%s of a %s from %d elements: got %.80q, want %.80q", args[0], kind, len(elements), got, want)
				}
			}
		}
	}
}

// Adding one element at a time allocates a leaf for each.
func TestBulkRestoreAllocatesLittle(t *testing.T) {
	elements := manyElements()
	for _, kind := range []string{"set", "hash", "zset"} {
		l, dump := newLocal(), string(rdb.DumpElements(kind, elements))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		l.doWords("RESTORE", "k", "0", dump)
		runtime.ReadMemStats(&after)
		if each := int(after.TotalAlloc-before.TotalAlloc) / len(elements); each > 500 {
			t.Errorf("an element of a %s allocates %d bytes", kind, each)
		}
	}
}

func TestCheckDumpAgreesWithRestore(t *testing.T) {
	dump := rdb.DumpElements("zset", manyElements())
	for _, c := range []struct {
		maxValue int
		budget   int64
		fails    bool
	}{{maxTestValue, 0, false}, {8, 0, true}, {maxTestValue, 1, true}} {
		l := newLocal()
		l.ctx.MaxValue, l.ctx.Limit.Data = c.maxValue, c.budget
		err, used := l.ctx.CheckDump(dump), l.ctx.Used
		if (err != "") != c.fails || l.ctx.Store.Len() > 0 {
			t.Errorf("%+v: %q, and %d keys", c, err, l.ctx.Store.Len())
		}
		if r := l.doWords("RESTORE", "k", "0", string(dump)); c.fails && string(r.Str) != string(err) || !c.fails && l.ctx.Used != used {
			t.Errorf("%+v: RESTORE answers %s after %v, the check %q after %v", c, r.String(), l.ctx.Used, err, used)
		}
	}
}
