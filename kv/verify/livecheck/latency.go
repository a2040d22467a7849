package livecheck

import (
	"slices"
	"sync"
	"time"

	"raftkv/kv/admin/summary"
)

// latencies keeps the durations of the commands that ended within summary.LatencyWindow. It is safe for concurrent use.
type latencies struct {
	mu      sync.Mutex
	samples []summary.LatencySample // oldest first
}

func (l *latencies) add(slot uint16, write bool, took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expire()
	l.samples = append(l.samples, summary.LatencySample{Slot: slot, Write: write, Ended: time.Now(), Took: took})
}

func (l *latencies) recent() []summary.LatencySample {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expire()
	return slices.Clone(l.samples)
}

func (l *latencies) expire() {
	for len(l.samples) > 0 && time.Since(l.samples[0].Ended) > summary.LatencyWindow {
		l.samples = l.samples[1:]
	}
}
