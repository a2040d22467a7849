package timing

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv/platform/probe"
)

// Window paces the batches of a pipeline: it decides when the next one may begin while earlier ones are in flight.
//
// A batch spends some of its time on the network, and the rest on disks and processors. Only the rest must not overlap, because
// more batches would only queue there. If a batch takes 23 ms, of which 20 ms are the round trip, the next one begins after 3 ms.
// A slower disk or a busy node lengthens that gap, and so makes batches larger.
//
// The window only sets the pace. Its users must be correct with any number of batches in flight. Invariants:
//
//   - Between near nodes the window is closed: one batch is in flight.
//   - No batch begins behind one that has taken twice the usual time, so a hung quorum makes few writes UNCERTAIN.
//   - At most MaxInFlight batches are in flight.
//
// The zero value is always closed. Only one goroutine at a time may call Wait and then Begin.
type Window struct {
	// NetworkTime returns the time that a batch spends on the network. It must not block.
	NetworkTime func() time.Duration
	// Overlap is the state that the simulator counts when batches overlap.
	Overlap probe.State

	took       RecentMin
	overlapped atomic.Uint64

	mu       sync.Mutex
	inFlight []time.Time // when the batches began, oldest first
	ended    Bell
}

const (
	// MaxInFlight bounds the batches of a Window.
	MaxInFlight = 16
	// usualInFlight is the most batches that begin in the usual time of one.
	usualInFlight = 12
	// minNetworkTime is the least time on the network that opens a window.
	minNetworkTime = time.Millisecond
)

// pace returns the gap between batches, and the age from which one holds up the next. Both are 0 if the window is closed.
func (w *Window) pace() (gap, overdue time.Duration) {
	took, least := w.took.Value(), probe.Vary(probe.WindowDistance, minNetworkTime)
	if w.NetworkTime == nil || took < least {
		return 0, 0
	}
	network := w.NetworkTime()
	if least < minNetworkTime && network > 0 { // the simulator opens the window on its short links
		network = took
	}
	if network < max(least, took/3) {
		return 0, 0
	}
	return max(took-network, took/usualInFlight), 2 * took
}

// Open reports whether batches may overlap.
func (w *Window) Open() bool {
	_, overdue := w.pace()
	return overdue > 0
}

// Wait returns when the next batch may begin. Unless the window is open, no batch is in flight then.
func (w *Window) Wait() (open bool) {
	for {
		n, oldest, newest, ended := w.state()
		gap, overdue := w.pace()
		if n == 0 {
			return overdue > 0
		}
		switch left := gap - time.Since(newest); {
		case n >= MaxInFlight || time.Since(oldest) >= overdue:
			<-ended
		case left <= 0:
			return true
		default:
			due := time.After(left)
			wakePoller(left) // an idle process would round the wait up to a millisecond
			select {
			case <-ended:
			case <-due:
			}
		}
	}
}

// Drain waits until no batch is in flight, or for the timeout, which may be nil. It reports whether none is.
func (w *Window) Drain(timeout <-chan time.Time) bool {
	for n, _, _, ended := w.state(); n > 0; n, _, _, ended = w.state() {
		select {
		case <-ended:
		case <-timeout:
			return false
		}
	}
	return true
}

func (w *Window) state() (n int, oldest, newest time.Time, ended <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n = len(w.inFlight)
	if n > 0 {
		oldest, newest, ended = w.inFlight[0], w.inFlight[n-1], w.ended.Next()
	}
	return n, oldest, newest, ended
}

// Begin counts a batch as in flight until End is called with the result.
func (w *Window) Begin() (began time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.inFlight) > 0 {
		w.overlapped.Add(1)
		probe.Reached(w.Overlap)
	}
	began = time.Now()
	w.inFlight = append(w.inFlight, began)
	return began
}

// End ends a batch. Batches may end in any order, on any goroutine.
func (w *Window) End(began time.Time) {
	w.took.Observe(time.Since(began))
	w.mu.Lock()
	defer w.mu.Unlock()
	i := slices.Index(w.inFlight, began)
	w.inFlight = slices.Delete(w.inFlight, i, i+1)
	w.ended.Ring()
}

// Overlapped returns the number of batches that have begun while another one was in flight.
func (w *Window) Overlapped() uint64 { return w.overlapped.Load() }

// RecentMin is the least of the last eight durations. It is 0 until there have been eight.
type RecentMin struct {
	mu   sync.Mutex
	last [8]time.Duration
	next int
}

// Observe adds a duration.
func (m *RecentMin) Observe(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last[m.next], m.next = d, (m.next+1)%len(m.last)
}

// Value returns the least.
func (m *RecentMin) Value() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Min(m.last[:])
}
