package reign

import (
	"bytes"
	"fmt"
	"strconv"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/gotest"
)

// verdictResolution is that of the coarsest tester.
const verdictResolution = 100 * time.Millisecond

// checkTicks compares the span of a test's lines with the duration in the tester's verdict, if their clock counts ticks. Lines do not
// name the unit. They may cover only a part of the test, so a short span counts only if milliseconds would fit.
func (r *Reader) checkTicks(t *test, e *event.Event, tester bool) {
	if !tester {
		if !t.ticks && e.HasTime && event.Relative(e.Time) && e.Time >= 100*format.Tick {
			t.ticks = bytes.Contains(e.Raw, strconv.AppendInt(nil, e.Time/format.Tick, 10))
		}
		return
	}
	took, span := gotest.Duration(string(e.Raw)), time.Duration(t.to-t.from)
	if !t.ticks || t.compared || took == 0 || r.tickWarning != "" {
		return
	}
	t.compared = true // later verdicts are of the whole package
	advice := ""
	switch ratio := took.Seconds() / span.Seconds(); {
	case took >= verdictResolution && ratio > 9 && ratio < 25:
		advice = "if they are milliseconds, all times here are ten times too short"
	case (took + verdictResolution).Seconds() < 0.4*span.Seconds():
		advice = "if they are a smaller unit, all times here are too long"
	default:
		return
	}
	r.tickWarning = fmt.Sprintf("the tester reports %s, but its lines span %s if their ticks are 100 µs; %s", took, event.Short(span), advice)
}

// TickWarning doubts the unit of a lab's clock, or returns "".
func (r *Reader) TickWarning() string { return r.tickWarning }
