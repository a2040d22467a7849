package fsm

import (
	"encoding/binary"
	"flag"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"raftkv/kv/redis/collection"
	"raftkv/kv/redis/store"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

var largeSize = flag.Int("elements", 10_000_000, "size of the collections of BenchmarkLarge")

// BenchmarkLarge applies entries of one command to a collection of each type, when it has a thousand elements and when it has
// many. Then the collection goes, by DEL or by expiry. Times are the processor time of the thread, which other work on the
// machine changes little. Run it with -benchtime 1x.
func BenchmarkLarge(b *testing.B) {
	for _, kind := range []struct {
		kind    store.Kind
		add     string
		element func(n int) []string
		end     []string
	}{
		{store.List, "LPUSH", func(n int) []string { return []string{scattered(n)} }, []string{"DEL", "k"}},
		{store.Set, "SADD", func(n int) []string { return []string{scattered(n)} }, []string{"PEXPIRE", "k", "1"}},
		{store.Hash, "HSET", func(n int) []string { return []string{scattered(n), "value"} }, []string{"DEL", "k"}},
		{store.SortedSet, "ZADD", func(n int) []string { return []string{strconv.Itoa(n * 7919 % *largeSize), scattered(n)} }, []string{"PEXPIRE", "k", "1"}},
	} {
		b.Run(kind.add, func(b *testing.B) {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			var m *machine
			for _, size := range []int{1000, *largeSize} {
				m = machineWith(kind.kind, size)
				var took entryTimes
				for n := range min(size, 50_000) {
					took.apply(m, Commands, 1, cmd(append([]string{kind.add, "k"}, kind.element(size+n)...)...))
				}
				b.Logf("%s at %d elements: %s", kind.add, size, took)
			}
			var took entryTimes
			took.apply(m, Commands, 1, cmd(kind.end...))
			for _, more := m.NextDeadline(); more; _, more = m.NextDeadline() {
				took.apply(m, Tick, 2)
			}
			b.Logf("%s and what follows: %s", kind.end[0], took)
			if m.Memory() != 0 {
				b.Errorf("%d bytes are left", m.Memory())
			}
		})
	}
}

// machineWith returns a state machine whose key k has so many elements. To add them one by one would take minutes.
func machineWith(kind store.Kind, size int) *machine {
	m := newMachine()
	m.apply(Raise, 1, RaiseLevel(agreed.NewestLevel))
	key := []byte("k")
	c := collection.Open(nil, kind.Order(), func(id uint64) collection.Storage { return m.state.store.TreeNodes(shard.Slot(key), id) })
	score := func(n int) []byte { return binary.BigEndian.AppendUint64(nil, math.Float64bits(float64(n))|1<<63) }
	build := func(t *collection.Tree, entry func(n int, name []byte) (key, value []byte)) {
		t.Build(func(add func(key, value []byte)) {
			for n := range size {
				add(entry(n, []byte(scattered(n))))
			}
		})
	}
	switch kind {
	case store.SortedSet:
		build(&c.Main, func(n int, name []byte) (_, _ []byte) { return append(score(n), name...), nil })
		build(&c.Index, func(n int, name []byte) (_, _ []byte) { return name, score(n) })
	case store.Hash:
		build(&c.Main, func(_ int, name []byte) (_, _ []byte) { return name, []byte("value") })
	default:
		build(&c.Main, func(_ int, name []byte) (_, _ []byte) { return name, nil })
	}
	m.state.store.Keep(key, c.Record(), kind, 0)
	runtime.GC()
	return m
}

// entryTimes are the processor times of entries.
type entryTimes []time.Duration

func (t *entryTimes) apply(m *machine, kind EntryKind, clock int64, commands ...[]byte) {
	before := threadTime()
	m.apply(kind, clock, commands...)
	*t = append(*t, threadTime()-before)
}

func (t entryTimes) String() string {
	slices.Sort(t)
	return fmt.Sprintf("%d entries, median %v, longest %v", len(t), t[len(t)/2], t[len(t)-1])
}

func threadTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // every Linux has this clock
	return time.Duration(t.Nano())
}
