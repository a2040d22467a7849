package timing

import "time"

const (
	// yieldInterval is the working time between two sleeps.
	yieldInterval = time.Millisecond
	// yieldSleep is the requested sleep. The system's timers make it somewhat longer.
	yieldSleep = 20 * time.Microsecond
)

// Yielder lets a long computation yield the processor to short requests. The zero value is ready for use.
//
// Go preempts a goroutine only after 10 ms, and polls the network when no goroutine is runnable. On a single processor
// a client's command would wait that long several times: for the socket, the log, and the followers' replies. A short
// sleep lets all of them run at once.
type Yielder struct{ since time.Time }

// Yield sleeps briefly after each yieldInterval of work. Call it often.
func (w *Yielder) Yield() {
	switch now := time.Now(); {
	case w.since.IsZero():
		w.since = now
	case now.Sub(w.since) > yieldInterval:
		wakePoller(2 * yieldSleep)
		time.Sleep(yieldSleep)
		w.since = time.Now()
	}
}
