//go:build unix

package timing

import (
	"os"
	"runtime"
	"sync"
	"syscall"
)

// pipeLock is a FIFO lock. The file's own lock lets its last holder take it again, so one busy Throttle would starve the others.
var pipeLock = make(chan struct{}, 1)

// networkPollBarrier returns a function that blocks until the scheduler has polled the network. It sends a byte through a pipe
// and waits for its event, as a message of another node would. Go polls when no goroutine is runnable, or else after 10 ms, and
// then queues the caller behind the runnable ones. runtime.Gosched, the fallback, may return before either.
//
// The process has one such pipe, which is never closed.
var networkPollBarrier = sync.OnceValue(func() func() {
	r, w, err := os.Pipe()
	if err != nil {
		return runtime.Gosched
	}
	raw, err := r.SyscallConn()
	if err != nil {
		return runtime.Gosched
	}
	return func() {
		pipeLock <- struct{}{}
		defer func() { <-pipeLock }()
		var buffer [1]byte
		sent := false
		err := raw.Read(func(fd uintptr) (done bool) {
			if sent {
				_, _ = syscall.Read(int(fd), buffer[:]) // cannot fail: the byte is there
				return true
			}
			_, err := w.Write(buffer[:])
			sent = true
			return err != nil
		})
		if err != nil { // the system cannot poll pipes
			_, _ = r.Read(buffer[:])
			runtime.Gosched()
		}
	}
})
