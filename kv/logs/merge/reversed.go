package merge

import (
	"slices"

	"raftkv/kv/logs/event"
)

// The direction of a log is decided after so many changes of the time, or so many lines.
const sampleSteps, sampleLines = 20, 5000

// OldestFirst returns the events of a log in reverse order if its newest line comes first, as with journalctl -r, and
// else unchanged. It waits for the first lines. A reversed log is held in memory.
func OldestFirst(log Log) Log {
	b := &buffered{rest: log}
	var first, last *event.Event
	rises, falls := 0, 0
	for rises+falls < sampleSteps && len(b.events) < sampleLines && b.fill() {
		e := b.events[len(b.events)-1]
		switch {
		case !e.HasTime:
			continue
		case first == nil:
			first = e
		case e.Time > last.Time:
			rises++
		case e.Time < last.Time:
			falls++
		}
		last = e
	}
	// A clock that counts from the start also falls between two runs.
	if falls > 3*rises && last.Time < first.Time && (falls > 1 || !event.Relative(last.Time)) {
		for b.rest != nil {
			b.fill()
		}
		slices.Reverse(b.events)
	}
	return b
}

// buffered is a log whose first events have been read.
type buffered struct {
	events []*event.Event
	rest   Log // nil after its end
}

// fill reads one more event, and reports whether there was one.
func (b *buffered) fill() bool {
	e := b.rest.Next()
	if e == nil {
		b.rest = nil
		return false
	}
	b.events = append(b.events, e)
	return true
}

func (b *buffered) Next() (e *event.Event) {
	if len(b.events) > 0 {
		e, b.events = b.events[0], b.events[1:]
	} else if b.rest != nil {
		e = b.rest.Next()
	}
	return e
}
