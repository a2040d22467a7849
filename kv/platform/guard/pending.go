package guard

import (
	"os"
	"os/signal"
	"syscall"
)

// PendingSignal returns a signal for the channel that was sent to this process before the call, or nil. Its number must be below that
// of SIGWINCH.
func PendingSignal(signals <-chan os.Signal) os.Signal {
	// The thread that the kernel has chosen for a signal may not have run yet. Whichever takes this one first takes all lower numbers.
	barrier := make(chan os.Signal, 1)
	signal.Notify(barrier, syscall.SIGWINCH)
	if err := syscall.Kill(os.Getpid(), syscall.SIGWINCH); err == nil {
		<-barrier
	}
	awaitHandlers()
	signal.Stop(barrier) // it waits until the runtime has passed on all signals that it has received
	select {
	case s := <-signals:
		return s
	default:
		return nil
	}
}
