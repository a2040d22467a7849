package diagnostics

import (
	"sync"
	"time"

	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/logline"
)

// diskLatency accumulates the write latency of all Raft logs on this node.
type diskLatency struct {
	mu             sync.Mutex
	writes         int
	total, slowest time.Duration
}

const (
	// The disk is slow if minWritesForAverage writes average slowAverageWrite, so that a few of them fill an election
	// timeout, or if one write takes slowSingleWrite.
	slowAverageWrite    = 50 * time.Millisecond
	minWritesForAverage = 3
	slowSingleWrite     = 500 * time.Millisecond
)

func (d *diskLatency) record(took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.writes++
	d.total += took
	d.slowest = max(d.slowest, took)
}

// take returns and resets the statistics.
func (d *diskLatency) take() (writes int, average, slowest time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	writes, slowest = d.writes, d.slowest
	average = d.total / time.Duration(max(writes, 1))
	d.writes, d.total, d.slowest = 0, 0, 0
	return writes, average, slowest
}

func (hm *HealthMonitor) checkDisk(t *alerts) {
	about := []any{"topic", eventlog.TopicStore}
	for _, g := range hm.Cluster.Groups() {
		if took := hm.awake.limit(g.Writing(), time.Now()); took >= slowSingleWrite {
			hm.disk.record(took) // a write in progress may hang for ever
		}
	}
	writes, average, slowest := hm.disk.take()
	if slowest >= slowSingleWrite || writes >= minWritesForAverage && average >= slowAverageWrite {
		t.raise(alertKey{message: logline.SlowDisk}, logline.SlowDiskOver, time.Now().Add(-checkInterval), about,
			[]any{"slowest", slowest.Round(time.Millisecond).String(), "average", average.Round(time.Millisecond).String(), "writes", writes})
	}
	if hm.Failed() {
		return // the failure is logged elsewhere
	}
	if why := hm.WriteRefusal(); why != "" {
		t.raise(alertKey{message: logline.NoWrites}, logline.NoWritesOver, time.Now(), about, []any{"error", why})
	}
}
