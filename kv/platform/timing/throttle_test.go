package timing

import (
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Each client computes for at least a fifth of a slice. So a slow machine only lowers the number that pass a message.
func TestThrottleLetsMessagesPassACrowd(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const clients, sentAt, mostPassing = 300, 20, 20
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	var served atomic.Int64
	var all sync.WaitGroup
	throttle := NewThrottle()
	for range clients {
		all.Go(func() {
			throttle.Wait()
			for start := time.Now(); time.Since(start) < ThrottleSlice/5; {
			}
			if served.Add(1) == sentAt {
				w.Write([]byte{0})
			}
		})
	}
	r.Read(make([]byte, 1))
	if passed := served.Load() - sentAt; passed > mostPassing {
		t.Errorf("the message has waited for %d clients", passed)
	}
	all.Wait()
}
