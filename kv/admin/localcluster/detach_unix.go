//go:build unix

package localcluster

import (
	"os/exec"
	"syscall"

	"raftkv/kv/platform/descriptor"
)

// StartDetached starts a command in a session of its own: a Ctrl-C at the terminal does not reach it, and it may outlive this process.
// It gets no descriptor above standard error, because it would keep the locks and pipes of this process's caller open.
func StartDetached(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	return descriptor.StartWithout(cmd)
}
