package script

import (
	"sync"

	lua "github.com/yuin/gopher-lua"

	"raftkv/kv/platform/memory"
)

// Invariants:
//
//   - A script is ended for the memory that it holds itself: if that exceeds the limit for one script, or if all scripts together exceed
//     theirs and it is the largest.
//   - Measuring a script is slow, so it happens only when the process has grown by as much as the script had left. The growth may be
//     that of other clients, and decides nothing else.
//   - A script is measured only under run.executing, which its goroutine holds except while it waits for a command or its turn.

// Limits on memory, in bytes.
const (
	// MaxMemory is how much one script may hold.
	MaxMemory = 256 << 20
	// MaxTotalMemory is how much all running scripts may hold. In a container they get an eighth of the node's share, if that is less,
	// but at least MinTotalMemory.
	MaxTotalMemory = 2 * MaxMemory
	MinTotalMemory = 32 << 20

	// largeCopy is the size from which a copy is checked before it is made. The timer of the run sees smaller ones in time.
	largeCopy = 1 << 20
)

// memoryLimits returns the limits for one script and for all.
func memoryLimits() (one, all int) {
	all = MaxTotalMemory
	if share := memory.Enforced(); share > 0 {
		all = int(min(max(share/8, MinTotalMemory), MaxTotalMemory))
	}
	return min(MaxMemory, all), all
}

// measured has the last footprint of each running script that has been measured. It is global because the heap is.
var measured = footprints{of: make(map[*run]int)}

type footprints struct {
	mu    sync.Mutex
	of    map[*run]int
	total int
}

// record notes a footprint, and ends the largest scripts while the total exceeds limit. It returns the room that is left.
func (f *footprints) record(r *run, bytes, limit int) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r.Err() == nil { // otherwise it may have been forgotten already
		f.total += bytes - f.of[r]
		f.of[r] = bytes
	}
	for f.total > limit {
		var largest *run
		for other, size := range f.of {
			if largest == nil || size > f.of[largest] {
				largest = other
			}
		}
		largest.cancel(ErrMemory)
		f.total -= f.of[largest]
		delete(f.of, largest)
	}
	return limit - f.total
}

// forget removes a run that has been canceled.
func (f *footprints) forget(r *run) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.total -= f.of[r]
	delete(f.of, r)
}

// needsMeasuring reports whether the process, with extra more bytes, has grown so much that the script may be over its limit.
func (r *run) needsMeasuring(extra int) bool {
	now := int64(memory.InUse()) //nolint:gosec // a size
	one, _ := memoryLimits()
	// Memory that others have freed since is no allowance for this script.
	if next, latest := r.measureAt.Load(), now+int64(one); next == 0 || latest < next {
		r.measureAt.CompareAndSwap(next, latest)
	}
	return now+int64(extra) > r.measureAt.Load()
}

// measure ends the run if the script, with extra more bytes, holds too much. The caller must hold r.executing.
func (r *run) measure(extra int) {
	defer r.measureDue.Store(false)
	if r.machine == nil || r.Err() != nil {
		return
	}
	one, all := memoryLimits()
	own := extra + r.machine.footprint(one-extra)
	if own > one {
		r.cancel(ErrMemory)
		return
	}
	r.wasMeasured = true
	room := min(one-own, measured.record(r, own, all))
	// The least step keeps a script near its limit from being measured all the time.
	r.measureAt.Store(int64(memory.InUse()) + int64(extra+max(room, one/8))) //nolint:gosec // a size
}

// watchMemory has the script measured if that is due. A script that waits cannot do it itself.
func (r *run) watchMemory() {
	switch {
	case !r.needsMeasuring(0):
	case r.executing.TryLock():
		defer r.executing.Unlock()
		r.measure(0)
	default:
		r.measureDue.Store(true)
	}
}

// hold makes a value count that only a Go function refers to, until the matching call of drop.
func (r *run) hold(v lua.LValue) { r.held = append(r.held, v) }

func (r *run) drop() {
	r.held[len(r.held)-1] = nil
	r.held = r.held[:len(r.held)-1]
}

// reserve ends the run if a copy of so many bytes would take it over its limit. A function that copies many values
// calls it first: the same string may be among them thousands of times, and no timer interrupts the function.
func (m *machine) reserve(l *lua.LState, bytes int) {
	if bytes < largeCopy || !m.run.needsMeasuring(bytes) {
		return
	}
	m.run.measure(bytes)
	if m.run.Err() != nil {
		m.abort(l, ErrMemory) // an earlier cause stays
	}
}

// reserveArguments is reserve for a copy of all arguments of a function.
func (m *machine) reserveArguments(l *lua.LState) {
	bytes := 0
	for i := range l.GetTop() {
		text, _ := l.Get(i + 1).(lua.LString)
		bytes += len(text)
	}
	m.reserve(l, bytes)
}
