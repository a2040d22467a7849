//go:build unix

package descriptor

import (
	"os"
	"os/exec"
	"strconv"
	"sync"

	"golang.org/x/sys/unix"
)

// Invariant: while closeOnExec is not held, exactly the descriptors from the caller lack the flag FD_CLOEXEC. They could not have
// survived the exec with it, and Go sets it on all that it opens.
var closeOnExec sync.Mutex

// inherited reports whether this process got a descriptor from its caller.
func inherited(fd int) bool {
	closeOnExec.Lock()
	defer closeOnExec.Unlock()
	return survivesExec(fd)
}

func survivesExec(fd int) bool {
	flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
	return err == nil && flags&unix.FD_CLOEXEC == 0
}

// StartWithout starts a command that inherits none of the caller's descriptors above standard error.
//
// Nil entries in cmd.ExtraFiles would close them too, but Go needs free numbers above that list, and the limit on open files may
// leave none.
func StartWithout(cmd *exec.Cmd) error {
	closeOnExec.Lock()
	defer closeOnExec.Unlock()
	for _, fd := range possibleDescriptors() {
		if fd > unix.Stderr && survivesExec(fd) {
			unix.CloseOnExec(fd)
			defer unix.FcntlInt(uintptr(fd), unix.F_SETFD, 0) //nolint:errcheck // it fails only for a closed descriptor
		}
	}
	return cmd.Start()
}

// StartWith starts a command that inherits all of the caller's descriptors. Unlike cmd.Start, it may run concurrently with
// StartWithout.
func StartWith(cmd *exec.Cmd) error {
	closeOnExec.Lock()
	defer closeOnExec.Unlock()
	return cmd.Start()
}

// possibleDescriptors lists the open descriptors. Without /dev/fd, as in a chroot, it lists all below the usual limit.
func possibleDescriptors() (fds []int) {
	const usualLimit = 1024
	if dir, err := os.Open("/dev/fd"); err == nil {
		defer dir.Close()
		names, _ := dir.Readdirnames(0) // os.ReadDir may stat the entries, which fails on macOS
		for _, name := range names {
			if fd, err := strconv.Atoi(name); err == nil {
				fds = append(fds, fd)
			}
		}
	}
	if len(fds) == 0 {
		for fd := range usualLimit {
			fds = append(fds, fd)
		}
	}
	return fds
}
