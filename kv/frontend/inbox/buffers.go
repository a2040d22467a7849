package inbox

import (
	"math/bits"
	"sync"

	"raftkv/kv/platform/rawio"
)

// largeBuffers are read buffers of more than keepBuffer that no connection uses now, by the power
// of two that they have. They go with the next garbage collections.
var largeBuffers [32]sync.Pool

// newBuffer returns an empty buffer of n bytes, which is a power of two.
func newBuffer(n int) []byte {
	class := bits.Len(uint(n)) - 1
	if 1<<class <= keepBuffer || class >= len(largeBuffers) {
		return make([]byte, 0, 1<<class)
	}
	if b, ok := largeBuffers[class].Get().(*[]byte); ok {
		return (*b)[:0]
	}
	return rawio.AllocNoZero(1 << class)[:0]
}

// freeBuffer returns a buffer to its pool. No reference to it may remain.
func freeBuffer(b []byte) {
	class := bits.Len(uint(cap(b))) - 1
	if cap(b) > keepBuffer && class < len(largeBuffers) && cap(b) == 1<<class {
		largeBuffers[class].Put(&b)
	}
}
