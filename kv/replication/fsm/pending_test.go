package fsm

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/collection"
	"raftkv/kv/redis/store"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/snapshot"
	"raftkv/tests/seeded"
)

// words executes a command given as package restore gives it.
func (m *machine) words(clock int64, args [][]byte) kv.Reply {
	words := make([]string, len(args))
	for i, a := range args {
		words[i] = string(a)
	}
	return m.do(clock, words...)
}

// What a restore brings is seen when it is shown, and not before; each step may come again. It is in
// snapshots, but no client's session.
func TestPendingRestore(t *testing.T) {
	m := newMachine()
	slot := shard.Slot([]byte("{a}"))
	m.do(1, "SET", "{a}old", "here")
	m.do(1, "RAFTKV.ONCE", "{a}", "ahead", "9", "INCR", "{a}n")
	var c snapshot.Chunk
	c.Key(slot, []byte("{a}new"), []byte("1"), 0, 0, 0)
	c.Key(slot, []byte("{a}old"), []byte("2"), 0, 0, 0)
	c.Key(slot, []byte("{a}soon"), []byte("3"), 0, 50, 0)
	c.Session(slot, "client", 4, 0, []byte(":7\r\n"))
	c.Session(slot, "ahead", 3, 0, []byte(":8\r\n"))
	chunk := c.Take()
	step := func(want string, args [][]byte) {
		t.Helper()
		for range 2 {
			if got := m.words(100, args); got.String() != want {
				t.Errorf("%.60q: %s, want %s", args, got, want)
			}
		}
	}
	ok := kv.OK.String()
	step(ok, BringCommand("{a}", "r", chunk))
	if reply := m.do(100, "EXISTS", "{a}new"); reply.Int != 0 {
		t.Error("it is seen before it is shown")
	}
	step(kv.ArrayReply(kv.IntReply(1), kv.BulkString("{a}old")).String(), ShowCommand("{a}", "r", "check"))
	step(ok, ShowCommand(shard.KeyOf(DecisionSlot), "r", "decide", "skip", "0-1,7"))

	var stored bytes.Buffer
	if err := m.image().write(&stored); err != nil {
		t.Fatal(err)
	}
	if err := m.Restore(io.NopCloser(&stored)); err != nil {
		t.Fatal(err)
	}
	if got := m.Decisions(); len(got) != 1 || got[0].Restore != "r" || got[0].How != "skip" || len(got[0].Slots) != 2 {
		t.Errorf("decisions after a restart: %+v", got)
	}
	step(restoreCounts{1, 1, 1, 1}.reply().String(), ShowCommand("{a}", "r", "skip"))
	step(ok, ShowCommand(shard.KeyOf(DecisionSlot), "r", "end"))
	if got := m.Decisions(); len(got) != 0 {
		t.Errorf("decisions in the end: %+v", got)
	}
	step(ok, BringCommand("{a}", "r", chunk)) // late
	m.do(100, "DEL", "{a}new")
	step(restoreCounts{1, 1, 1, 1}.reply().String(), ShowCommand("{a}", "r", "skip"))
	for command, want := range map[string]string{
		"GET {a}new":                         "(nil)",
		"GET {a}old":                         "here",
		"RAFTKV.ONCE {a} client 4 INCR {a}n": "7",
		"RAFTKV.ONCE {a} ahead 9 INCR {a}n":  "1",
	} {
		reply := m.do(100, strings.Fields(command)...)
		if got := reply.String(); !strings.Contains(got, want) && (want != "(nil)" || reply.Kind != kv.Nil) {
			t.Errorf("%s: %s, want %s", command, got, want)
		}
	}

	b, err := m.Backup([]shard.Range{shard.All}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if footer, err := b.Copy(io.Discard); err != nil || footer.Sessions != 2 {
		t.Errorf("a backup has %d sessions, %v", footer.Sessions, err)
	}
	m.apply(Tick, 100+agreed.SessionIdle.Milliseconds()+agreed.PendingFor.Milliseconds())
	if n := m.Sessions(); n != 0 {
		t.Errorf("%d sessions are left after a day", n)
	}
}

// A large collection comes in collection chunks, in snapshot chunks of any size, and is the same then.
func TestPendingCollections(t *testing.T) {
	m := newMachine()
	m.apply(Raise, 1, RaiseLevel(agreed.CollectionsLevel))
	slot := shard.Slot([]byte("{a}"))
	number := uint64(0)
	var chunks [][]byte
	var c snapshot.Chunk
	for _, name := range []string{"{a}first", "{a}second", "{a}third"} {
		words := []string{"RPUSH", name}
		for i := range 5000 {
			words = append(words, fmt.Sprint(name, " ", i))
		}
		m.do(1, words...)
		more := uint8(0)
		m.View(func(st *store.Store) {
			it, _ := st.Get([]byte(name))
			id, _, _ := collection.Roots(it.Value)
			list := collection.Open(it.Value, collection.Listed, func(uint64) collection.Storage { return st.TreeNodes(slot, id) })
			list.Main.Chunks(20_000, func(part []byte) bool {
				c.Key(slot, []byte(name), bytes.Clone(part), uint8(store.List)|more, 0, number)
				if number++; number%3 == 1 {
					chunks = append(chunks, c.Take())
				}
				more = snapshot.More
				return true
			})
		})
	}
	chunks = append(chunks, c.Take())
	rnd := seeded.Rand(t)
	bring := func() {
		for _, i := range rnd.Perm(len(chunks)) {
			if got := m.words(100, BringCommand("{a}", "r", chunks[i])); got.Kind == kv.Error {
				t.Fatal(got)
			}
		}
	}
	before := m.do(100, "LRANGE", "{a}second", "0", "-1").String()
	bring()
	if got := m.words(100, ShowCommand("{a}", "r", "check")); got.Elems[0].Int != 0 {
		t.Errorf("lists that are as they were count as others: %s", got)
	}
	m.do(100, "DEL", "{a}first", "{a}second")
	m.do(100, "RPUSH", "{a}third", "more")
	if got := m.words(100, ShowCommand("{a}", "r", "skip")); got.String() != (restoreCounts{2, 1, 0, 0}).reply().String() {
		t.Errorf("shown: %s", got)
	}
	if m.do(100, "LRANGE", "{a}second", "0", "-1").String() != before {
		t.Error("a list came back otherwise")
	}
	var bad snapshot.Chunk
	bad.Key(slot, []byte("{a}x"), []byte("1"), 15, 0, 0)
	if got := m.words(100, BringCommand("{a}", "r", bad.Take())); got.Kind != kv.Error {
		t.Error("a value of no kind is taken")
	}
}

// Fields come back with their deadlines, but not after them, and not to a group that may have older replicas.
func TestPendingDeadlinesOfFields(t *testing.T) {
	from := newMachine()
	from.apply(Raise, 1, RaiseLevel(agreed.StreamsLevel))
	from.do(1, "HSET", "{a}", "never", "1", "soon", "2", "later", "3")
	from.do(1, "HPEXPIREAT", "{a}", "50", "FIELDS", "1", "soon")
	from.do(1, "HPEXPIREAT", "{a}", "500", "FIELDS", "1", "later")
	var c snapshot.Chunk
	view := from.state.store.Snapshot()
	it, _ := view.Get([]byte("{a}"))
	view.Open([]byte("{a}"), it).FieldChunks(1, CollectionChunkBytes, func(part []byte) bool {
		c.Key(shard.Slot([]byte("{a}")), []byte("{a}"), part, uint8(store.Hash), 0, 0)
		return true
	})
	chunk, m := c.Take(), newMachine()
	m.apply(Raise, 1, RaiseLevel(agreed.CollectionsLevel))
	if got := m.words(100, BringCommand("{a}", "r", chunk)); got.Kind != kv.Error {
		t.Error("feature level 6 takes deadlines of fields")
	}
	m.apply(Raise, 1, RaiseLevel(agreed.StreamsLevel))
	m.words(100, BringCommand("{a}", "r", chunk))
	m.words(100, ShowCommand("{a}", "r", "skip"))
	if got := m.do(100, "HPEXPIRETIME", "{a}", "FIELDS", "3", "never", "soon", "later").String(); got != "[-1 -2 500]" {
		t.Errorf("the deadlines are %s", got)
	}
	m = restored(t, m.snapshot(t), m.index)
	if at, _ := m.NextDeadline(); at != 500 {
		t.Errorf("after a restart something is due at %d", at)
	}
	m.apply(Tick, 500)
	if _, any := m.NextDeadline(); any {
		t.Error("a field stays that nobody asks for")
	}
}

// What was brought and is not to be seen leaves nothing, and replaces nothing.
func TestDroppedRestore(t *testing.T) {
	m := newMachine()
	slot := shard.Slot([]byte("a"))
	var c snapshot.Chunk
	c.Key(slot, []byte("a"), []byte("1"), 0, 0, 0)
	chunk := c.Take()
	m.words(1, BringCommand("a", "r", chunk))
	m.words(1, ShowCommand("a", "r", "drop"))
	m.words(1, BringCommand("a", "r", chunk)) // late
	m.words(1, ShowCommand("a", "r", "replace"))
	if reply := m.do(1, "EXISTS", "a"); reply.Int != 0 {
		t.Error("it is seen although it was dropped")
	}
	for _, wrong := range [][][]byte{
		BringCommand("b", "r", chunk), BringCommand("a", "r", []byte("x")), BringCommand("a", "", chunk), BringCommand("a", "r s", chunk),
		ShowCommand("a", "r", "what"), ShowCommand("a", "r", "decide", "skip", "1"), ShowCommand(shard.KeyOf(DecisionSlot), "r", "decide", "skip", "x"),
		slices.Concat(ShowCommand("a", "r"), nil),
	} {
		if reply := m.words(1, wrong); reply.Kind != kv.Error {
			t.Errorf("%.60q: %s", wrong, reply)
		}
	}
}

// A restore whose signs of life have ended is dropped, and whoever goes on with it too late is told so.
// One that has given another sign meanwhile, or was decided, is not.
func TestAbandonedRestore(t *testing.T) {
	m := newMachine()
	at := shard.KeyOf(DecisionSlot)
	var c snapshot.Chunk
	c.Key(shard.Slot([]byte("a")), []byte("a"), []byte("1"), 0, 0, 0)
	m.words(1, BringCommand("a", "r", c.Take()))
	steps := func(restore string, steps ...[]string) {
		t.Helper()
		for _, how := range steps {
			want := kv.OK.String()
			if how[0] == "refused" {
				how, want = how[1:], errAbandoned.Error()
			}
			if got := m.words(1, ShowCommand(at, restore, how...)); got.String() != kv.SimpleReply(want).String() && !strings.Contains(got.String(), want) {
				t.Errorf("%s, %q: %s, want %s", restore, how, got, want)
			}
		}
	}
	steps("r", []string{"alive"}, []string{"alive"}, []string{"abandon", "1"})
	if got := m.RestoreHeartbeats(); len(m.Decisions()) != 0 || got["r"] != 2 {
		t.Errorf("abandoned in spite of a sign of life: %v, %v", m.Decisions(), got)
	}
	steps("r", []string{"abandon", "2"}, []string{"refused", "alive"}, []string{"refused", "decide", "skip", "1"})
	if got := m.Decisions(); len(got) != 1 || got[0].How != "drop" || !slices.Equal(got[0].Slots, []shard.Range{shard.All}) || len(m.RestoreHeartbeats()) != 0 {
		t.Errorf("decisions after it was abandoned: %v", got)
	}
	steps("r", []string{"end"}, []string{"refused", "alive"}, []string{"refused", "decide", "skip", "1"}, []string{"end"}, []string{"abandon", "2"})
	steps("s", []string{"alive"}, []string{"decide", "skip", "1"}, []string{"abandon", "1"}, []string{"alive"})
	if got := m.Decisions(); len(got) != 1 || got[0].Restore != "s" || got[0].How != "skip" {
		t.Errorf("decisions in the end: %v", got)
	}
	steps("s", []string{"end"}, []string{"alive"}, []string{"decide", "skip", "1"})
	if got := m.Decisions(); len(got) != 0 || len(m.RestoreHeartbeats()) != 0 {
		t.Errorf("a restore begins again: %v", got)
	}
}
