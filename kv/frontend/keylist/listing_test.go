package keylist

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/store"
	"raftkv/kv/security/access"
	"raftkv/shard"
)

// world has groups of a range of slots each. Its states need no lock: nobody else uses them.
type world struct {
	mu     sync.Mutex // of read
	groups []*fakeGroup
	held   map[string]*Snapshot
	holds  int
	fails  int // so often the last group cannot be held
	read   int // names
}

type fakeGroup struct {
	store *store.Store
	slots shard.Range
	names Names
}

func (g *fakeGroup) RecordSet(_ uint64, key, _ string, _ store.Kind, _ int64) { g.names.Wrote(key) }
func (g *fakeGroup) RecordDelete(_ uint64, key string, _ bool)                { g.names.Removed(key) }
func (g *fakeGroup) RecordFlush(uint64)                                       { g.names.Reset() }

func newWorld(groups int) *world {
	w := &world{held: make(map[string]*Snapshot)}
	for i := range groups {
		g := &fakeGroup{store: store.New(), slots: shard.Range{uint16(i * shard.Slots / groups), uint16((i+1)*shard.Slots/groups - 1)}}
		g.store.Observe(g)
		w.groups = append(w.groups, g)
	}
	return w
}

func (w *world) of(key string) *fakeGroup {
	return w.groups[slices.IndexFunc(w.groups, func(g *fakeGroup) bool { return g.slots.Contains(shard.Slot([]byte(key))) })]
}

func (w *world) Groups() (out []uint32) {
	for i := range w.groups {
		out = append(out, uint32(i))
	}
	return out
}

func (w *world) Hold(_ context.Context, id uint32) (string, []shard.Range, error) {
	if int(id) == len(w.groups)-1 && w.fails > 0 {
		w.fails--
		return "", nil, kv.ErrNoLeader
	}
	g := w.groups[id]
	m := g.names.Snapshot(func(fn func(*store.View, []shard.Range)) { fn(g.store.Snapshot(), []shard.Range{g.slots}) })
	w.holds++
	word := fmt.Sprint("held", w.holds)
	w.held[word] = m
	return word, m.Slots, nil
}

func (w *world) Part(_ context.Context, held string, q Query) ([]kv.Listed, bool, error) {
	m := w.held[held]
	if m == nil {
		return nil, false, kv.ErrGone
	}
	keys, more := m.Part(q)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.read += len(keys)
	return keys, more, nil
}

func (w *world) Done(held string) { delete(w.held, held) }

// Pages of any size together are the keys of the moment when the first was asked for, in order,
// whatever has changed since.
func TestPages(t *testing.T) {
	for seed := range uint64(5) {
		random := rand.New(rand.NewPCG(seed, 0))
		w, truth := newWorld(1+random.IntN(3)), make(map[string]string)
		change := func(times int) {
			for range times {
				key := fmt.Sprintf("%c%d", 'a'+rune(random.IntN(3)), random.IntN(300))
				switch random.IntN(40) {
				case 0:
					for _, g := range w.groups {
						g.store.Clear()
					}
					clear(truth)
				case 1, 2, 3, 4, 5, 6, 7, 8, 9:
					w.of(key).store.Delete([]byte(key))
					delete(truth, key)
				default:
					truth[key] = fmt.Sprint(random.IntN(1000))
					w.of(key).store.Set([]byte(key), []byte(truth[key]), 0)
				}
			}
		}
		for range 10 {
			change(random.IntN(300))
			prefix, after := []string{"", "a", "b1", "zz"}[random.IntN(4)], []string{"", "b", "b15"}[random.IntN(3)]
			var want, got []string
			for _, key := range slices.Sorted(maps.Keys(truth)) {
				if strings.HasPrefix(key, prefix) && key > after {
					want = append(want, key+"="+truth[key])
				}
			}
			o := Options{Prefix: prefix, After: after, Values: true}
			for first := true; ; first = false {
				o.Limit = 1 + random.IntN(50)
				page, err := Next(t.Context(), w, o)
				if err != nil {
					t.Fatal(err)
				}
				if len(page.Keys) > o.Limit {
					t.Fatalf("%d keys, the limit is %d", len(page.Keys), o.Limit)
				}
				for _, l := range page.Keys {
					got = append(got, l.Key+"="+l.Value)
				}
				if o.Position, o.After = page.Position, ""; page.Position == "" {
					if first && len(w.held) > 0 {
						t.Fatalf("%d snapshots are held for a single page", len(w.held))
					}
					break
				}
				change(random.IntN(20))
			}
			clear(w.held)
			if !slices.Equal(got, want) {
				t.Fatalf("seed %d, prefix %q after %q:\n%q\nwant\n%q", seed, prefix, after, got, want)
			}
		}
	}
}

func TestPositions(t *testing.T) {
	w := newWorld(2)
	for i := range 10 {
		key := fmt.Sprint("k", i)
		w.of(key).store.Set([]byte(key), nil, 0)
	}
	page, err := Next(t.Context(), w, Options{Limit: 3, May: func(key string) bool { return key != "k1" }})
	if err != nil || len(page.Keys) != 2 {
		t.Fatalf("%v, %v", page, err)
	}
	for _, o := range []Options{{Position: "x"}, {Position: page.Position[1:]}, {Position: page.Position, Prefix: "other"}} {
		if _, err := Next(t.Context(), w, o); !errors.Is(err, ErrPosition) {
			t.Errorf("%+v: %v", o, err)
		}
	}
	clear(w.held)
	if _, err := Next(t.Context(), w, Options{Position: page.Position}); !errors.Is(err, kv.ErrGone) {
		t.Errorf("a position whose state is gone: %v", err)
	}
}

// A position holds the name of a key, and no client may learn that of a key that is not its own.
func TestPositionsTellNoForeignNames(t *testing.T) {
	w := newWorld(2)
	for i := range 30 {
		key := fmt.Sprintf("k%02d", i)
		w.of(key).store.Set([]byte(key), nil, 0)
	}
	own := []string{"k07", "k08", "k20"}
	var got []string
	o := Options{Limit: 1, May: func(key string) bool { return slices.Contains(own, key) }}
	for {
		page, err := Next(t.Context(), w, o)
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range page.Keys {
			got = append(got, l.Key)
		}
		if o.Position = page.Position; o.Position == "" {
			break
		}
		if at, err := parsePosition(o.Position); err != nil || !o.May(string(at.After)) {
			t.Errorf("a position tells of %q: %v", at.After, err)
		}
	}
	if !slices.Equal(got, own) {
		t.Errorf("%q are listed, want %q", got, own)
	}
}

// Who may see few keys is told of all of them, and what lies in between costs nothing.
func TestFewOwnKeys(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		w := newWorld(1 + random.IntN(3))
		name := func() string { return fmt.Sprintf("%c%03d", 'a'+rune(random.IntN(3)), random.IntN(1000)) }
		u := &access.User{Keys: []string{"a00*", "a001*", "b\x00*", "nothing*"}}
		for range 5 {
			u.Keys = append(u.Keys, name(), name()[:3]+"*")
		}
		for _, letter := range "abc" {
			for i := range 1000 {
				key := fmt.Sprintf("%c%03d", letter, i)
				w.of(key).store.Set([]byte(key), nil, 0)
			}
		}
		o := Options{Prefix: []string{"", "a", "b1", "a5"}[random.IntN(4)], Limit: 1 + random.IntN(50), Seek: u.Seek}
		o.May = func(key string) bool { return u.MayTouch([]byte(key)) }
		var want, got []string
		for _, letter := range "abc" {
			for i := range 1000 {
				if key := fmt.Sprintf("%c%03d", letter, i); o.May(key) && strings.HasPrefix(key, o.Prefix) {
					want = append(want, key)
				}
			}
		}
		for pages := 1; ; pages++ {
			w.read = 0
			page, err := Next(t.Context(), w, o)
			if err != nil {
				t.Fatal(err)
			}
			if most := len(w.groups) * o.Limit * (len(u.Keys) + 1); w.read > most {
				t.Errorf("seed %d: a page of %d keys reads %d names", seed, o.Limit, w.read)
			}
			for _, l := range page.Keys {
				got = append(got, l.Key)
			}
			if o.Position = page.Position; o.Position == "" {
				if pages == 1 && len(w.held) > 0 {
					t.Errorf("%d snapshots are held for a single page", len(w.held))
				}
				break
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("seed %d: prefix %q of %q:\n%q\nwant\n%q", seed, o.Prefix, u.Keys, got, want)
		}
	}
}

// Nodes keep few snapshots, so those that were held in vain must not push out others' lists.
func TestHoldsNothingInVain(t *testing.T) {
	w := newWorld(2)
	for _, key := range []string{"a", "b", "c"} {
		w.of(key).store.Set([]byte(key), nil, 0)
	}
	w.fails = 3
	page, err := Next(t.Context(), w, Options{Limit: 1})
	if err != nil || len(page.Keys) != 1 {
		t.Fatalf("%v, %v", page, err)
	}
	if len(w.held) > len(w.groups) {
		t.Errorf("%d snapshots are held of %d groups", len(w.held), len(w.groups))
	}
}

// The list of all names never grows: Go cannot interrupt that copy, and with millions of keys leaders step down.
func TestNamesAreListedWithoutGrowing(t *testing.T) {
	g := newWorld(1).groups[0]
	for i := range 1000 {
		g.store.Set(fmt.Append(nil, i), nil, 0)
	}
	m := Snapshot{view: g.store.Snapshot(), Slots: []shard.Range{g.slots}}
	if names := m.unsorted(); len(names) != 1000 || cap(names) != 1000 {
		t.Errorf("%d names, with room for %d", len(names), cap(names))
	}
}

// Pages are full, and cost about as many names as they have, however many groups there are and wherever the names lie.
func TestPagesOfManyGroups(t *testing.T) {
	const keys, limit = 5000, 1000
	for _, form := range []string{"k%04d", "{one}%04d"} {
		w := newWorld(32)
		for i := range keys {
			key := fmt.Sprintf(form, i)
			w.of(key).store.Set([]byte(key), nil, 0)
		}
		o := Options{Limit: limit}
		for first := 0; first < keys; first += limit {
			page, err := Next(t.Context(), w, o)
			if err != nil || len(page.Keys) != limit || page.Keys[limit-1].Key != fmt.Sprintf(form, first+limit-1) {
				t.Fatalf("%s: the page from %d on has %d keys; %v", form, first, len(page.Keys), err)
			}
			o.Position = page.Position
		}
		if w.read > 2*keys {
			t.Errorf("%s: groups have listed %d names for %d keys", form, w.read, keys)
		}
	}
}
