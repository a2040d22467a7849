package fsm

import (
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

var largeSize = flag.Int("elements", 10_000_000, "size of the collections of BenchmarkLarge")

// BenchmarkLarge applies entries of one command to a collection of each type, when it has a thousand elements and when it has
// many. Then the collection goes, by DEL or by expiry. Times are the processor time of the thread, which other work on the
// machine changes little. Run it with -benchtime 1x.
func BenchmarkLarge(b *testing.B) {
	scattered := func(n int) string { return strconv.Itoa(int(uint32(n) * 2654435761)) }
	for _, kind := range []struct {
		add     string
		element func(n int) []string
		end     []string
	}{
		{"LPUSH", func(n int) []string { return []string{scattered(n)} }, []string{"DEL", "k"}},
		{"SADD", func(n int) []string { return []string{scattered(n)} }, []string{"PEXPIRE", "k", "1"}},
		{"HSET", func(n int) []string { return []string{scattered(n), "value"} }, []string{"DEL", "k"}},
		{"ZADD", func(n int) []string { return []string{scattered(n), strconv.Itoa(n)} }, []string{"PEXPIRE", "k", "1"}},
	} {
		b.Run(kind.add, func(b *testing.B) {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			defer debug.SetGCPercent(debug.SetGCPercent(25))
			m, size := newMachine(), 0
			m.apply(Raise, 1, RaiseLevel(Level))
			add := func(n int) []byte {
				words := []string{kind.add, "k"}
				for range n {
					words = append(words, kind.element(size)...)
					size++
				}
				return cmd(words...)
			}
			for _, want := range []int{1000, *largeSize} {
				for size < want {
					m.apply(Commands, 1, add(1000))
				}
				var took entryTimes
				for range min(want, 100_000) {
					took.apply(m, Commands, 1, add(1))
				}
				b.Logf("%s at %d elements: %s", kind.add, want, took)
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
