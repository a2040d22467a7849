package fsm

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/store"
	"raftkv/shard/agreed"
	"raftkv/shard/migrate"
	"raftkv/snapshot"
)

// chunkOf packs elements and values, which alternate, without sorting or merging them.
func chunkOf(words ...string) []byte {
	out := append(binary.AppendUvarint([]byte{0}, uint64(len(words)/2)), 0)
	for _, w := range words {
		out = append(binary.AppendUvarint(out, uint64(len(w))), w...)
	}
	return out
}

// unsortedCollection is a collection for key "a" whose chunks have their elements in random order, many of them twice.
type unsortedCollection struct {
	kind   store.Kind
	chunks [][]byte
	read   []string // the command that lists it
	want   string   // its reply after ordinary commands have added the same elements
}

func newUnsortedCollection(kind store.Kind) *unsortedCollection {
	u, model, random := &unsortedCollection{kind: kind}, atLevel(agreed.BoundsLevel), rand.New(rand.NewPCG(1, 2))
	for range 6 {
		var words, args []string
		for range 500 {
			name, n := fmt.Sprintf("member-%030d", random.IntN(2000)), 1+random.IntN(1000)
			switch kind {
			case store.Hash:
				words, args = append(words, name, strconv.Itoa(n)), append(args, name, strconv.Itoa(n))
			case store.SortedSet:
				score := binary.BigEndian.AppendUint64(nil, math.Float64bits(float64(n))|1<<63)
				words, args = append(words, string(score)+name, ""), append(args, strconv.Itoa(n), name)
			default:
				words, args = append(words, name, ""), append(args, name)
			}
		}
		u.chunks = append(u.chunks, chunkOf(words...))
		add := map[store.Kind]string{store.Hash: "HSET", store.List: "RPUSH", store.Set: "SADD", store.SortedSet: "ZADD"}[kind]
		model.do(1, append([]string{add, "a"}, args...)...)
	}
	u.read = strings.Fields(map[store.Kind]string{
		store.Hash: "HGETALL a", store.List: "LRANGE a 0 -1", store.Set: "SMEMBERS a", store.SortedSet: "ZRANGE a 0 -1 WITHSCORES",
	}[kind])
	u.want = text(model.do(1, u.read...))
	return u
}

func (u *unsortedCollection) step(restore string, i int) [][]byte {
	return BringCommand("a", restore, StepChunk([]byte("a"), u.chunks[i], u.kind, 0, uint64(i), i == len(u.chunks)-1))
}

// bring sends the steps from..to-1, each twice.
func (u *unsortedCollection) bring(t *testing.T, m *machine, restore string, from, to int) {
	t.Helper()
	for i := from; i < to; i++ {
		m.expect(t, "OK", u.step(restore, i))
		m.expect(t, "OK", u.step(restore, i))
	}
}

func (u *unsortedCollection) isIn(t *testing.T, m *machine) {
	t.Helper()
	if got := text(m.do(1, u.read...)); got != u.want {
		t.Errorf("%s: %.60q (%d bytes), want %.60q (%d bytes)", u.read, got, len(got), u.want, len(u.want))
	}
}

func atLevel(level int) *machine {
	m := newMachine()
	m.apply(Raise, 1, RaiseLevel(level))
	return m
}

func (m *machine) expect(t *testing.T, want string, args [][]byte) {
	t.Helper()
	if got := m.words(1, args).String(); !strings.Contains(got, want) {
		t.Fatalf("%.40q: %.200s, want %s", args, got, want)
	}
}

// A bulk-loaded set has the members of one that was filled one by one.
func TestBulkAddEqualsSingleAdds(t *testing.T) {
	for _, c := range []struct{ old, sent, distinct int }{
		{0, 8191, 8191}, {0, 8192, 8192}, {100, 20_000, 9000}, {100, 9000, 50}, {3, 9000, 5}, {5000, 9000, 9000},
	} {
		var results []string
		for _, m := range []*machine{atLevel(7), atLevel(agreed.NewestLevel)} {
			add := func(n, distinct int) kv.Reply {
				args := []string{"SADD", "k"}
				for i := range n {
					args = append(args, strconv.Itoa(i%distinct))
				}
				return m.do(1, args...)
			}
			add(c.old, c.old)
			m.do(1, "PEXPIREAT", "k", "9000")
			added, again := add(c.sent, c.distinct), add(c.sent, c.distinct)
			m = restored(t, m.snapshot(t), m.index)
			removed := m.do(1, "SREM", "k", "0", "4", "none")
			var members []string
			for _, e := range m.do(1, "SMEMBERS", "k").Elems {
				members = append(members, string(e.Str))
			}
			slices.Sort(members)
			results = append(results, fmt.Sprint(added, again, removed, m.do(1, "SCARD", "k"), m.do(1, "PEXPIRETIME", "k"), members))
		}
		if results[0] != results[1] {
			t.Errorf("%+v: %.100s instead of %.100s", c, results[1], results[0])
		}
	}
}

// settled returns the size of the store once all that is due at a time has been removed.
func (m *machine) settled(clock int64) int64 {
	for at, any := m.NextDeadline(); any && at <= clock; at, any = m.NextDeadline() {
		m.apply(Tick, clock)
	}
	return m.state.store.Bytes()
}

// handOver moves the slot of key "a" to a new group.
func handOver(t *testing.T, from *machine) *machine {
	t.Helper()
	to := &machine{FSM: New(Options{Group: 2})}
	to.apply(Raise, 1, RaiseLevel(agreed.BoundsLevel))
	must := func(m *machine, command []byte) {
		if r := m.apply(Admin, 1, command)[0]; r.Kind == kv.Error {
			t.Fatal(r)
		}
	}
	must(from, moveSteps["export"])
	must(from, moveSteps["freeze"])
	must(to, moveSteps["install"])
	view, _ := from.Export(7)
	seq := uint64(0)
	if err := view.Parts(0, func(p migrate.Part) error {
		seq++
		must(to, InstallChunk(7, 1, seq, 0, p.Bytes))
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	must(to, ActivateSlots(7, 1, view.Clock, view.Digest))
	return to
}

var untidyKinds = []store.Kind{store.Hash, store.List, store.Set, store.SortedSet}

// A collection is built in steps across a restart and a slot move. The chunks are not kept, nobody sees the
// collection early, and the entry that shows it writes no tree node.
func TestStagedCollection(t *testing.T) {
	for _, kind := range untidyKinds {
		u, m := newUnsortedCollection(kind), atLevel(agreed.BoundsLevel)
		u.bring(t, m, "r", 0, 2)
		m.expect(t, "TRYAGAIN", u.step("r", 3))
		m = restored(t, m.snapshot(t), m.index)
		u.bring(t, m, "r", 2, 4)
		m = handOver(t, m)
		u.bring(t, m, "r", 4, 6)
		if n, kept := m.do(1, "DBSIZE").Int, m.state.sessions.memory; n != 0 || kept > 4<<10 {
			t.Errorf("%s: before it is shown there are %d keys, and %d bytes in sessions", kind, n, kept)
		}
		m.expect(t, "[0]", ShowCommand("a", "r", "check"))
		before := m.state.store.Bytes()
		for range 2 {
			m.expect(t, "[1 0 0 0]", ShowCommand("a", "r", "skip"))
		}
		if grown := m.state.store.Bytes() - before; grown > 0 {
			t.Errorf("%s: showing it took %d more bytes", kind, grown)
		}
		u.bring(t, m, "r", 0, 6) // late
		m.settled(2 * agreed.PendingFor.Milliseconds())
		u.isIn(t, m)
		m.do(1, "DEL", "a")
		if left := m.settled(2 * agreed.PendingFor.Milliseconds()); left != 0 {
			t.Errorf("%s: %d bytes are left", kind, left)
		}
	}
}

// An existing key counts as the same until it changes, also if it changes behind the steps that were compared.
func TestStagedCollectionMeetsExistingKey(t *testing.T) {
	u, m := newUnsortedCollection(store.List), atLevel(agreed.BoundsLevel)
	u.bring(t, m, "first", 0, 6)
	m.expect(t, "[1 0 0 0]", ShowCommand("a", "first", "skip"))
	size := m.settled(1)

	u.bring(t, m, "same", 0, 6)
	m.expect(t, "[0]", ShowCommand("a", "same", "check"))
	m.expect(t, "[1 0 0 0]", ShowCommand("a", "same", "skip"))

	u.bring(t, m, "other", 0, 5)
	m.do(1, "LSET", "a", "700", "changed")
	u.bring(t, m, "other", 5, 6)
	m.expect(t, "[1 ", ShowCommand("a", "other", "check"))
	m.expect(t, "[0 1 0 0]", ShowCommand("a", "other", "skip"))

	u.bring(t, m, "replace", 0, 6)
	m.expect(t, "[1 0 0 0]", ShowCommand("a", "replace", "replace"))
	u.isIn(t, m)
	if now := m.settled(1); now != size {
		t.Errorf("the store has %d bytes, and had %d with the same list", now, size)
	}
}

// A collection that is not shown leaves the key as it was, and its memory comes free.
func TestStagedCollectionThatIsNotShown(t *testing.T) {
	u := newUnsortedCollection(store.SortedSet)
	for name, end := range map[string]func(m *machine) (clock int64){
		"refused step": func(m *machine) int64 {
			long := chunkOf(strings.Repeat("\x80", agreed.DefaultMaxValue+9), "")
			m.expect(t, "--max-value", BringCommand("a", "r", StepChunk([]byte("a"), long, u.kind, 0, 5, true)))
			m.expect(t, "[0 0 0 0]", ShowCommand("a", "r", "replace"))
			return 1
		},
		"dropped": func(m *machine) int64 {
			u.bring(t, m, "r", 5, 6)
			m.expect(t, "[0 0 0 0]", ShowCommand("a", "r", "drop"))
			return 1
		},
		"forgotten": func(*machine) int64 { return 2 * agreed.PendingFor.Milliseconds() },
		"flushed early": func(m *machine) int64 {
			m.do(1, "FLUSHALL")
			m.do(1, "SET", "a", "old")
			m.expect(t, "FLUSHALL", u.step("r", 5))
			return 1
		},
		"flushed late": func(m *machine) int64 {
			u.bring(t, m, "r", 5, 6)
			m.do(1, "FLUSHALL")
			m.do(1, "SET", "a", "old")
			m.expect(t, "FLUSHALL", ShowCommand("a", "r", "check"))
			m.expect(t, "[0 0 0 0]", ShowCommand("a", "r", "replace"))
			return 1
		},
	} {
		m := atLevel(agreed.BoundsLevel)
		m.do(1, "SET", "a", "old")
		size := m.settled(1)
		u.bring(t, m, "r", 0, 5)
		if now, is := m.settled(end(m)), m.do(1, "GET", "a"); now != size || string(is.Str) != "old" {
			t.Errorf("%s: the key is %s, and the store has %d bytes instead of %d", name, is, now, size)
		}
	}
}

// Chunks that an earlier program brought, before or after the level rose, are sorted and merged when they are shown.
func TestUnsortedChunks(t *testing.T) {
	for _, kind := range untidyKinds {
		u, m := newUnsortedCollection(kind), atLevel(agreed.StreamsLevel)
		m.expect(t, "ERR", u.step("r", 0))
		for i, chunk := range u.chunks {
			if i == 3 {
				m.apply(Raise, 1, RaiseLevel(agreed.BoundsLevel))
			}
			var c snapshot.Chunk
			c.Key(moveSlot, []byte("a"), chunk, uint8(kind)|snapshot.More*uint8(min(i, 1)), 0, uint64(i))
			m.expect(t, "OK", BringCommand("a", "r", c.Take()))
		}
		m.expect(t, "[1 0 0 0]", ShowCommand("a", "r", "skip"))
		u.isIn(t, m)
	}
	m := atLevel(agreed.BoundsLevel)
	m.do(1, "SADD", "a", "x", "y")
	var c snapshot.Chunk
	c.Key(moveSlot, []byte("a"), chunkOf("x", "", "x", ""), uint8(store.Set), 0, 0)
	m.expect(t, "OK", BringCommand("a", "r", c.Take()))
	m.expect(t, "[1 ", ShowCommand("a", "r", "check")) // x twice is not x and y
}
