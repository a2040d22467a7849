package eventlog

import "time"

// An idle cluster still sends heartbeats and empty appends. Their lines would push the evidence of a fault out of the trace within hours.

const (
	// idleSample is the number of such messages for each one that is traced. Both ends choose it by the message's number.
	idleSample = 256
	// WatchLease is how long a call of Watch lasts.
	WatchLease = 15 * time.Second
)

// Watch keeps the trace of idle messages for WatchLease, because the picture of a failover needs those before it.
func (t *Tracer) Watch() {
	if t != nil {
		t.watched.Store(new(time.Now()))
	}
}

// SkipsIdle reports whether the heartbeat or empty append of that number is left out of the trace.
func (t *Tracer) SkipsIdle(number uint64) bool {
	if t == nil {
		return true
	}
	if number%idleSample == 0 || t.Sample() == 1 {
		return false
	}
	watched := t.watched.Load()
	return watched == nil || time.Since(*watched) > WatchLease
}
