// Package memory measures the process's memory and tunes Go's garbage collector.
//
// Go's runtime returns memory to the system once it holds a tenth more than was live at the last collection. With large
// values the heap fluctuates, so returned pages are soon faulted in again. In some virtual machines that costs 10 us a
// page, and took a quarter of all processor time. The remedy is a heap ballast: an allocation that counts as live but
// is never written. It takes no physical memory, and lets the runtime retain an additional tenth of its size.
package memory

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
)

// The ballast is allocated in chunks: the runtime zeroes memory that it has used before, and would touch all of a large
// allocation whose first page was used.
const (
	ballastBytes      = 512 << 20
	ballastChunkBytes = 4 << 20
)

var ballast atomic.Pointer[[][]byte]

// AllocateBallast allocates the ballast if the system permits that much virtual memory. It runs a garbage collection.
func AllocateBallast() {
	if ballast.Load() != nil || !canMap(ballastBytes) {
		return
	}
	softLimit.update(func() { softLimit.ballast = ballastBytes })
	// Each doubling of the heap would start a collection, just when the clients of a restarted node connect.
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	pieces := make([][]byte, ballastBytes/ballastChunkBytes)
	for i := range pieces {
		pieces[i] = make([]byte, ballastChunkBytes)
		releasePages(pieces[i])
	}
	ballast.Store(&pieces)
	runtime.GC() // the live heap now includes the ballast
}

// softLimit holds the parts of the runtime's soft memory limit.
var softLimit limitParts

type limitParts struct {
	enforced atomic.Int64 // see Enforced

	mu      sync.Mutex
	ballast int64
}

// codeBytes is the resident part of the program's file.
const codeBytes = 32 << 20

// SetSoftLimit sets the runtime's soft memory limit below an enforced share, unless GOMEMLIMIT is set. It leaves a tenth, or
// codeBytes in a small share, for memory that the runtime does not count.
func SetSoftLimit(share Share) {
	if share.Enforced {
		softLimit.update(func() { softLimit.enforced.Store(share.Bytes) })
	}
}

// Enforced returns the bytes of the last enforced share that SetSoftLimit was given, or 0.
func Enforced() int64 { return softLimit.enforced.Load() }

func (p *limitParts) update(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
	if bytes := p.enforced.Load(); bytes > 0 && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(bytes - max(bytes/10, min(codeBytes, bytes/4)) + p.ballast)
	}
}

// BallastSize returns the size of the ballast, which the runtime's statistics count as live.
func BallastSize() uint64 {
	if pieces := ballast.Load(); pieces != nil {
		return uint64(len(*pieces)) * ballastChunkBytes
	}
	return 0
}

// InUse returns the live heap as of the last collection, without the ballast.
func InUse() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64() - min(BallastSize(), sample[0].Value.Uint64())
}
