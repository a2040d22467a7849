package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"raftkv/kv/redis/collection"
	"raftkv/shard"
)

// No sequence of operations shows whether a store uses the write-back cache.
func TestWriteBackCacheIsInvisible(t *testing.T) {
	key := []byte("k")
	slot := shard.Slot(key)
	slots := []shard.Range{{slot, slot}}
	change := func(s *Store, fn func(*collection.Tree)) {
		it, _ := s.Get(key)
		c := collection.Open(it.Value, collection.Hashed, func(id uint64) collection.Storage { return s.TreeNodes(slot, id) })
		if fn(&c.Main); c.Main.Len() == 0 {
			s.Delete(key)
		} else {
			s.Keep(key, c.Record(), Hash, 0)
		}
	}
	put := func(s *Store, n int) (seen string) {
		change(s, func(t *collection.Tree) {
			for i := range n {
				t.Put(fmt.Append(nil, i*n%300), bytes.Repeat([]byte("v"), 200+n))
			}
		})
		return ""
	}
	actions := []func(s *Store, n int) (seen string){
		put, put, put,
		func(s *Store, n int) string {
			change(s, func(t *collection.Tree) { t.DeleteRange(n, 2*n) })
			return ""
		},
		func(s *Store, _ int) string { return fmt.Sprint(s.Advance(1000, s.Index()+1)) },
		func(s *Store, _ int) string { return fmt.Sprint(s.Delete(key)) },
		func(s *Store, _ int) string { s.Clear(); return "" },
		func(s *Store, _ int) (seen string) {
			s.DeleteSlots(slot, slot, func(_ []byte, it Item) bool { seen += fmt.Sprint(len(it.Value), " "); return true })
			return seen
		},
		func(s *Store, _ int) string {
			s.Untrack(1)
			s.Track(1, slots, false)
			return fmt.Sprint(s.Digest(1))
		},
		func(s *Store, _ int) string { s.Untrack(1); return "" },
		func(s *Store, _ int) string {
			var seen strings.Builder
			s.Snapshot().AscendSlot(slot+TreeNodeSlots, func(key []byte, it Item) bool {
				fmt.Fprintf(&seen, "%q %s %d %d %d\n", key, it.Value, it.Changed, it.Version, it.ExpireAt)
				return true
			})
			return seen.String()
		},
	}
	rapid.Check(t, func(t *rapid.T) {
		plain, cached := New(), New()
		plain.EnableVersions()
		cached.EnableVersions()
		cached.EnableWriteBack()
		for range 30 {
			i, n := rapid.IntRange(0, len(actions)-1).Draw(t, "action"), rapid.IntRange(1, 300).Draw(t, "n")
			if got, want := actions[i](cached, n), actions[i](plain, n); got != want {
				t.Fatalf("action %d shows %.300q, not %.300q", i, got, want)
			}
			if cached.Bytes() != plain.Bytes() {
				t.Fatalf("%d bytes after action %d, not %d", cached.Bytes(), i, plain.Bytes())
			}
		}
	})
}

// One tree stays open in a store with the cache, so that its root and its branches get indexes. The other is opened for each change.
func TestIndexedTreesHaveTheSameBytes(t *testing.T) {
	for _, order := range []collection.Order{collection.Hashed, collection.Sorted} {
		plain, cached := New(), New()
		cached.EnableWriteBack()
		open := func(s *Store, record []byte) *collection.Collection {
			return collection.Open(record, order, func(uint64) collection.Storage { return s.TreeNodes(0, 1) })
		}
		kept, random := open(cached, nil), rand.New(rand.NewPCG(3, 4))
		var record []byte
		const changes = 40_000
		for i := range changes {
			reopened := open(plain, record)
			key, value, chance := fmt.Append(nil, random.IntN(3000)), make([]byte, random.IntN(500)), random.IntN(1000)
			for _, tree := range []*collection.Tree{&kept.Main, &reopened.Main} {
				switch {
				case chance == 0:
					tree.DeleteRange(len(value), len(value)+40)
				case chance < 900*i/changes:
					tree.Delete(key)
				default:
					tree.Put(key, value)
				}
			}
			record = reopened.Record()
			if !bytes.Equal(kept.Record(), record) || cached.Bytes() != plain.Bytes() {
				t.Fatalf("order %d: the trees differ after change %d", order, i)
			}
		}
		collection.EachNode(record, plain.TreeNodes(0, 1), func(number uint64, node []byte) bool {
			if !bytes.Equal(cached.TreeNodes(0, 1).Node(number), node) {
				t.Errorf("order %d: node %d differs", order, number)
			}
			return true
		})
	}
}
