package memory

import (
	"os"
	"runtime"
	"testing"
)

// The reserve counts for the runtime, but neither for us nor for the system. So it is where it begins in
// memory that was in use before, which the runtime clears with all that follows.
func TestBallastTakesNoMemory(t *testing.T) {
	for range 10 {
		b := make([]byte, 10<<20)
		for i := 0; i < len(b); i += os.Getpagesize() {
			b[i] = 1
		}
	}
	runtime.GC()
	AllocateBallast()
	if BallastSize() == 0 {
		t.Fatal("there is no reserve")
	}
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	if stats.HeapAlloc < ballastBytes {
		t.Errorf("the runtime has %d bytes in use", stats.HeapAlloc)
	}
	if got := InUse(); got == 0 || got > ballastBytes/2 {
		t.Errorf("%d bytes are in use", got)
	}
	if got := Resident(); got == 0 || got > ballastBytes/2 {
		t.Errorf("the process takes %d bytes", got)
	}
}
