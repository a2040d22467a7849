//go:build !linux

package memory

import (
	"runtime"
	"runtime/metrics"
)

func canMap(int) bool { return false }

func releasePages([]byte) {}

// Limit returns 0: no limit is known.
func Limit() uint64 { return 0 }

// Resident estimates the process's resident memory by the bytes that Go's runtime has not returned to the system.
func Resident() int64 {
	if runtime.GOARCH == "wasm" {
		return 0 // a simulated run must not depend on it
	}
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64() - samples[1].Value.Uint64())
}
