package collection

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// memoryStorage keeps nodes, and fails if one is asked for that is gone.
type memoryStorage struct {
	t     interface{ Fatalf(string, ...any) }
	nodes map[uint64][]byte
}

func (s *memoryStorage) ID() uint64 { return 7 }

func (s *memoryStorage) Node(number uint64) []byte {
	b, found := s.nodes[number]
	if !found {
		s.t.Fatalf("node %d is lost", number)
	}
	return b
}

func (s *memoryStorage) SetNode(number uint64, b []byte) { s.nodes[number] = bytes.Clone(b) }

func (s *memoryStorage) IndexedNode(number uint64) ([]byte, *SkipIndex) { return s.Node(number), nil }
func (s *memoryStorage) SetCounts(number uint64, b []byte)              { s.SetNode(number, b) }

func (s *memoryStorage) DropNode(number uint64) {
	below := s.Node(number)
	delete(s.nodes, number)
	EachChild(below, s.DropNode)
}

// reachable returns how many nodes are below a node.
func (s *memoryStorage) reachable(n []byte) (count int) {
	EachChild(n, func(number uint64) { count += 1 + s.reachable(s.Node(number)) })
	return count
}

// modelledTree is a tree beside a list that should hold the same.
type modelledTree struct {
	order   Order
	storage *memoryStorage
	want    []string
}

func (p *modelledTree) check(t *rapid.T, c *Collection) {
	var got []string
	c.Main.Ascend(0, func(key, value []byte) bool {
		got = append(got, string(key))
		if p.order != Listed && !bytes.Equal(value, valueOf(key)) {
			t.Fatalf("%.20q has the value %.20q", key, value)
		}
		return true
	})
	want := p.want
	if p.order == Hashed {
		got, want = slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))
	}
	if !slices.Equal(got, want) || c.Main.Len() != len(want) {
		t.Fatalf("the tree has %d entries and says %d, not %d:\n%.300q\n%.300q", len(got), c.Main.Len(), len(want), got, want)
	}
	if n := p.storage.reachable(c.Main.root); n != len(p.storage.nodes) {
		t.Fatalf("%d of %d nodes are in use", n, len(p.storage.nodes))
	}
	var back []string
	c.Main.Descend(c.Main.Len()-1, func(key, _ []byte) bool {
		back = append(back, string(key))
		return true
	})
	if slices.Reverse(back); p.order != Hashed && !slices.Equal(back, want) {
		t.Fatal("backwards it is another one")
	}
}

func valueOf(key []byte) []byte { return append([]byte("of "), key[max(len(key)-9, 0):]...) }

func TestTreesHoldWhatTheyWereGiven(t *testing.T) {
	for name, order := range map[string]Order{"list": Listed, "hash": Hashed, "sorted": Sorted} {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				p := &modelledTree{order: order, storage: &memoryStorage{t, map[uint64][]byte{}}}
				var record []byte
				long := rapid.SampledFrom([]int{3, 60, 300, 1100}).Draw(t, "length")
				for range rapid.IntRange(1, 30).Draw(t, "commands") {
					c := Open(record, order, func(uint64) Storage { return p.storage })
					for range rapid.SampledFrom([]int{1, 10, 300}).Draw(t, "times") {
						p.change(t, &c.Main, long)
					}
					p.check(t, c)
					record = c.Record()
				}
			})
		})
	}
}

func (p *modelledTree) change(t *rapid.T, tree *Tree, long int) {
	n := rapid.IntRange(0, 2000).Draw(t, "n")
	key := fmt.Appendf(nil, "%0*d", 4+long, n) // which begin alike
	action := rapid.IntRange(0, 9).Draw(t, "action")
	pos := 0
	if len(p.want) > 0 {
		pos = n % len(p.want)
	}
	switch {
	case action == 9 && len(p.want) > 0:
		to := min(pos+1+n/4, len(p.want))
		if p.order == Hashed {
			to = pos + 1 // which it is, only the tree knows
			gone, _ := tree.At(pos)
			p.want = slices.DeleteFunc(p.want, func(s string) bool { return s == string(gone) })
		} else {
			p.want = slices.Delete(p.want, pos, to)
		}
		tree.DeleteRange(pos, to)
	case p.order == Listed && action == 8 && len(p.want) > 0:
		tree.Replace(pos, key)
		p.want[pos] = string(key)
	case p.order == Listed:
		pos = []int{0, len(p.want), pos}[action%3]
		tree.Insert(pos, key)
		p.want = slices.Insert(p.want, pos, string(key))
	case action > 6:
		at := slices.Index(p.want, string(key))
		if value, found := tree.Delete(key); found != (at >= 0) || found && !bytes.Equal(value, valueOf(key)) {
			t.Fatalf("Delete(%.20q) = %.20q, %t", key, value, found)
		}
		if at >= 0 {
			p.want = slices.Delete(p.want, at, at+1)
		}
	default:
		at, there := slices.BinarySearch(p.want, string(key))
		if p.order == Hashed {
			there = slices.Contains(p.want, string(key))
		} else if rank, found := tree.Rank(key); rank != at || found != there {
			t.Fatalf("Rank(%.20q) = %d, %t, not %d, %t", key, rank, found, at, there)
		}
		if _, found := tree.Get(key); found != there {
			t.Fatalf("Get(%.20q) says %t", key, found)
		}
		if added := tree.Put(key, valueOf(key)); added == there {
			t.Fatalf("Put(%.20q) says %t", key, added)
		}
		if !there {
			p.want = slices.Insert(p.want, at, string(key))
		}
	}
}

// Damaged bytes end a collection early, and nothing panics.
func FuzzOpen(f *testing.F) {
	s := &memoryStorage{f, map[uint64][]byte{}}
	c := Open(nil, Sorted, func(uint64) Storage { return s })
	for i := range 100 {
		c.Main.Put(fmt.Appendf(nil, "%0100d", i), nil)
	}
	f.Add(c.Record())
	f.Add([]byte{small, 200, 1, 0, 3, 'a'})
	f.Fuzz(func(t *testing.T, record []byte) {
		none := &discardStorage{}
		c := Open(record, Sorted, func(uint64) Storage { return none })
		c.Main.Get([]byte("a"))
		c.Main.Ascend(0, func([]byte, []byte) bool { return true })
		Roots(record)
	})
}

// discardStorage has lost all nodes.
type discardStorage struct{ emptyStorage }

// A wrong count in a record must not spread into branches, where it could make a walk endless.
func TestSplitIgnoresCorruptCount(t *testing.T) {
	s := &memoryStorage{t, map[uint64][]byte{}}
	list := &Open(nil, Listed, func(uint64) Storage { return s }).Main
	pushed := 0
	for ; list.root.height() < 2; pushed++ {
		list.count = min(list.count, 10)
		list.Insert(0, make([]byte, nodeBytes))
	}
	if _, entries := list.root.skip(1, 2); entries != pushed {
		t.Errorf("the children of the root count %d entries, not %d", entries, pushed)
	}
}
