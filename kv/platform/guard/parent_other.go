//go:build !linux

package guard

import "syscall"

// adoptOrphans fails: this kernel gives all orphans to process 1.
func adoptOrphans() bool { return false }

// EndsWithParent does nothing: this kernel has no parent-death signal.
func EndsWithParent(a *syscall.SysProcAttr) *syscall.SysProcAttr { return a }
