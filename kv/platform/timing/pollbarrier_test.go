package timing

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
)

// A saturated event loop calls the barrier again without sleeping in between.
func TestBusyCallerOfTheBarrierStarvesNoOther(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const most = 100
	poll, rounds := networkPollBarrier(), 0
	var passed atomic.Bool
	var other sync.WaitGroup
	other.Go(func() {
		poll()
		passed.Store(true)
	})
	for ; rounds < most && !passed.Load(); rounds++ {
		poll()
	}
	other.Wait()
	if rounds == most {
		t.Errorf("one caller passed the barrier %d times while another waited", rounds)
	}
}
