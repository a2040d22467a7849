//go:build unix

package localcluster

import (
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// Detach gives a command a session of its own: a Ctrl-C at the terminal does not reach it, and it may outlive this process.
func Detach(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }

// awaitLock takes an exclusive lock on a file until it is closed.
func awaitLock(f *os.File) error { return unix.Flock(int(f.Fd()), unix.LOCK_EX) }
