package memory

import (
	"runtime/metrics"
	"time"
)

// How much garbage a server may have before it is collected. A collection costs some milliseconds at any size, since the
// collector does not look into the state (kv/redis/store). So the room for garbage is what the process allocates
// in collectEvery, within bounds, or a share of a large state. With Go's fixed 100 % a small state is collected many times a
// second, and a large one takes twice its size.
const (
	collectEvery = time.Second
	leastGarbage = 16 << 20 // bytes
	mostGarbage  = 64 << 20
	leastPercent = 10
	mostPercent  = 800
)

// GarbagePercent returns Go's setting for a process with so many bytes in use, which allocates so many a second. The setting
// is a share of what is in use with the reserve.
func GarbagePercent(inUse, reserved, rate uint64) int {
	garbage := min(max(uint64(float64(rate)*collectEvery.Seconds()), leastGarbage), mostGarbage)
	garbage = min(max(garbage, inUse*leastPercent/100), max(inUse, 1)*mostPercent/100)
	all := max(inUse+reserved, 1)
	return int(max((garbage*100+all/2)/all, 1))
}

// Meter tells how fast the process allocates.
type Meter struct {
	bytes uint64
	at    time.Time
}

// NewMeter returns a meter that begins now.
func NewMeter() *Meter { return &Meter{allocated(), time.Now()} }

// Rate returns the bytes a second since the last call.
func (m *Meter) Rate() uint64 {
	before := *m
	*m = *NewMeter()
	return uint64(float64(m.bytes-before.bytes) / max(m.at.Sub(before.at), time.Millisecond).Seconds())
}

// Rests tells whether a process has come to rest that allocates so many bytes a second now, and did so many before. The one
// that leads the cluster allocates about 1 MiB a second without any client.
func Rests(now, before uint64) bool { return now < min(max(before/4, 256<<10), 2<<20) }

func allocated() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
