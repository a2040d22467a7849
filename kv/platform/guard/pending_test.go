package guard

import (
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"testing"
)

// The kernel gives a signal to the main thread. This keeps the test off it, so that the signal must wake another thread.
func init() { runtime.LockOSThread() }

// Otherwise the exit of a command at Ctrl-C would count as its own, and free the lock beside its children.
func TestPendingSignalSeesOneThatWasJustSent(t *testing.T) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	defer signal.Stop(signals)
	for range 10 {
		if err := syscall.Kill(os.Getpid(), syscall.SIGINT); err != nil {
			t.Fatal(err)
		}
		if s := PendingSignal(signals); s != syscall.SIGINT {
			t.Fatalf("got %v, and later %v", s, <-signals)
		}
	}
	if s := PendingSignal(signals); s != nil {
		t.Errorf("got %v, which was not sent", s)
	}
}
