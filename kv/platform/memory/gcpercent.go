package memory

import (
	"runtime/metrics"
	"time"
)

// Bounds on the garbage between two collections. A collection takes a few milliseconds at any heap size, because the
// store holds no pointers (kv/redis/store). So the allowance is the amount allocated in targetGCInterval, within these
// bounds, or a percentage of a large heap. With the default GOGC of 100, a small heap would be collected many times a
// second, and a large one would take twice its size.
const (
	targetGCInterval = time.Second
	minGarbage       = 16 << 20 // bytes
	maxGarbage       = 64 << 20
	minGCPercent     = 10
	maxGCPercent     = 800
)

// Thousands of clients are the exception: their stacks and connections take hundreds of milliseconds to scan. With a small allowance
// the collector would run all the time, and make each goroutine that allocates help it, also those of Raft. So the allowance grows
// with the goroutines and connections, by about twice their size. The scannable heap would be the wrong measure: it includes the
// tables of a script, whose memory limit is checked only after a collection.
const garbagePerTask = 12 << 10

// GCPercent returns the GOGC value for a live heap of inUse bytes, a ballast of reserved bytes, an allocation rate in bytes a second,
// and the number of goroutines and connections. GOGC is relative to the live heap including the ballast.
func GCPercent(inUse, reserved, rate uint64, tasks int) int {
	garbage := min(max(uint64(float64(rate)*targetGCInterval.Seconds()), minGarbage), maxGarbage)
	garbage = min(max(garbage, inUse*minGCPercent/100, uint64(tasks)*garbagePerTask), max(inUse, 1)*maxGCPercent/100)
	all := max(inUse+reserved, 1)
	return int(max((garbage*100+all/2)/all, 1))
}

// AllocMeter measures the process's allocation rate.
type AllocMeter struct {
	bytes uint64
	at    time.Time
}

// NewAllocMeter starts a measurement.
func NewAllocMeter() *AllocMeter { return &AllocMeter{allocated(), time.Now()} }

// Rate returns the bytes a second since the last call.
func (m *AllocMeter) Rate() uint64 {
	before := *m
	*m = *NewAllocMeter()
	return uint64(float64(m.bytes-before.bytes) / max(m.at.Sub(before.at), time.Millisecond).Seconds())
}

// BecameIdle reports whether a drop of the allocation rate from before to now, in bytes a second, means that the
// process is idle. The leader of group 0 allocates about 1 MiB a second even without clients.
func BecameIdle(now, before uint64) bool { return now < min(max(before/4, 256<<10), 2<<20) }

func allocated() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
