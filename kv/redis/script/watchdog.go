package script

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	lua "github.com/yuin/gopher-lua"

	"raftkv/kv"
	"raftkv/kv/platform/timing"
)

// Limits of one run.
const (
	// MaxTime is how long a script may run.
	MaxTime = 5 * time.Second
	// TimePerKey is added to MaxTime for each distinct key that a script uses, so that the host's limit on sizes decides
	// whether a script over a large backlog succeeds, and not the speed of the machine.
	TimePerKey = 40 * time.Microsecond
	// MaxString bounds each string that a script makes.
	MaxString = 64 << 20

	// timeSlice is how long a script runs before it yields to others.
	timeSlice = 10 * time.Millisecond
	// blockedSlices is the number of time slices without an instruction after which a script counts as blocked. A command that only
	// computes is rarely so long.
	blockedSlices = 10
)

// Errors by which runs are ended. Nothing of the script is done then.
const (
	ErrTime   kv.ReplyError = "ERR the script ran for longer than 5 seconds and was ended; nothing of it was done"
	ErrMemory kv.ReplyError = "ERR the script took too much memory and was ended; nothing of it was done"
)

// longRunSlots is a semaphore for scripts that have used up their first time slice. It keeps endless scripts, however
// many, from taking all processors. A script loses its slot while it is blocked, for example on another node or on the locks of
// a script that waits for the slot.
var longRunSlots = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))

// run is the context of one execution. gopher-lua polls it before each instruction.
type run struct {
	context.Context
	cancel       context.CancelCauseFunc
	since        time.Time
	sliceExpired atomic.Bool  // set by the timer
	measureAt    atomic.Int64 // the size of the heap above which the script is measured; 0: not yet known
	measureDue   atomic.Bool  // set by the timer
	keys         atomic.Int64 // see TimePerKey
	holdsSlot    atomic.Bool  // one of longRunSlots
	steps        int          // see goOn
	doneCalls    int          // how often Done was called
	worker       timing.Yielder

	executing   sync.Mutex   // guards the Lua state and these fields; see memory.go
	machine     *machine     // nil before and after the execution
	held        []lua.LValue // see hold
	buffered    int          // bytes in the buffers of library functions that are calling back into Lua
	wasMeasured bool

	mu         sync.Mutex // keeps watch from seeing timer before it is set
	timer      *time.Timer
	idleSlices int // in a row
}

func begin(parent context.Context) *run {
	r := &run{since: time.Now()}
	r.Context, r.cancel = context.WithCancelCause(parent)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.timer = time.AfterFunc(timeSlice, r.watch)
	return r
}

// watch checks the limits after each time slice.
func (r *run) watch() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.watchMemory()
	switch {
	case time.Since(r.since) > MaxTime+time.Duration(r.keys.Load())*TimePerKey:
		r.cancel(ErrTime)
	case r.Err() == nil:
		r.idleSlices++
		if !r.sliceExpired.Swap(true) {
			r.idleSlices = 0
		} else if r.idleSlices >= blockedSlices {
			r.release()
		}
		r.timer.Reset(timeSlice)
	}
}

// Done must be called only by the script's goroutine, under r.executing. It is also the point at which the script yields.
func (r *run) Done() <-chan struct{} {
	if r.doneCalls++; r.doneCalls&0x1ff == 0 {
		r.worker.Yield()
	}
	if r.sliceExpired.Load() {
		r.awaitTurn()
		if r.measureDue.Load() {
			r.measure(0)
		}
	}
	return r.Context.Done()
}

// awaitTurn yields the slot to waiting scripts. The timer can measure the script meanwhile, so the total does not lag by a round of turns.
func (r *run) awaitTurn() {
	r.executing.Unlock()
	defer r.executing.Lock()
	r.release()
	select {
	case longRunSlots <- struct{}{}:
		r.sliceExpired.Store(false) // the wait was not its turn
		r.holdsSlot.Store(true)
	case <-r.Context.Done():
	}
}

func (r *run) release() {
	if r.holdsSlot.Swap(false) {
		<-longRunSlots
	}
}

func (r *run) stop() {
	r.timer.Stop()
	r.cancel(nil)
	r.release()
	if r.wasMeasured {
		measured.forget(r)
	}
}

func runOf(l *lua.LState) *run { return l.Context().(*run) }

// checkCanceled raises a Lua error if the run has ended. Long-running library functions call it in their loops.
func checkCanceled(l *lua.LState) {
	r := runOf(l)
	if r.steps++; r.steps&0xfff != 0 {
		return
	}
	select {
	case <-r.Done():
		l.RaiseError("%s", r.Err().Error())
	default:
	}
}
