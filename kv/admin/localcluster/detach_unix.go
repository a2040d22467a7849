//go:build unix

package localcluster

import (
	"os"
	"os/exec"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// Detach gives a command a session of its own: a Ctrl-C at the terminal does not reach it, and it may outlive this process.
// It gets no descriptor above standard error, because it would keep the locks and pipes of this process's caller open.
func Detach(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	// A nil entry is closed in the child only. The commands of `raftkv exec` and `raftkv lock` still inherit everything.
	cmd.ExtraFiles = make([]*os.File, highestInheritable()-unix.Stderr)
}

// highestInheritable returns the highest descriptor that stays open across an exec, and at least standard error.
func highestInheritable() int {
	highest := unix.Stderr
	for _, fd := range possibleDescriptors() {
		if flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0); err == nil && flags&unix.FD_CLOEXEC == 0 {
			highest = max(highest, fd)
		}
	}
	return highest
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
