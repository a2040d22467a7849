package diskfile

import (
	"errors"
	"os"
	"syscall"
	"time"
)

// Lock is TryLock that waits for up to timeout while another process has the lock.
func Lock(f *os.File, timeout time.Duration) error {
	for deadline := time.Now().Add(timeout); ; time.Sleep(time.Millisecond) {
		err := TryLock(f)
		if !errors.Is(err, syscall.EAGAIN) || time.Now().After(deadline) {
			return err
		}
	}
}
