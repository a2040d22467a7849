package localcluster

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"raftkv/kv/platform/diskfile"
)

// A process lock is an empty, locked file that a node's process inherits as its standard input. The kernel releases the lock when
// the process exits. This works with the program of any release.
//
// Invariants:
//
//   - The file is locked before the process exists, and gets its name, which has the pid, only afterwards. So a test of the lock
//     never competes with a start, and a held lock confirms the pid.
//   - The file lies in the cluster's folder. It moves with that folder, and outlasts the node's. A copy of it is not locked.
//   - Nodes do not pass their standard input on to other processes.

func (n *Node) processLockPath() string { return n.processLockOf(n.PID) }

func (n *Node) processLockOf(pid int) string {
	return filepath.Join(filepath.Dir(n.Dir), fmt.Sprintf(".%s.%d.lock", n.ID, pid))
}

// removeProcessLock removes the file of a dead process, if there is one.
func (n *Node) removeProcessLock() { _ = os.Remove(n.processLockPath()) }

// startLocked starts a process of the node with a process lock.
func (n *Node) startLocked(serve *exec.Cmd) error {
	lock, err := os.CreateTemp(filepath.Dir(n.Dir), ".starting-*")
	if err != nil {
		return err
	}
	defer lock.Close()
	giveToOwner(lock)
	defer os.Remove(lock.Name()) // unless it was renamed
	if err := diskfile.TryLock(lock); err != nil {
		return fmt.Errorf("cannot lock %s: %w", lock.Name(), err)
	}
	serve.Stdin = lock
	if err := StartDetached(serve); err != nil {
		return err
	}
	if err := os.Rename(lock.Name(), n.processLockOf(serve.Process.Pid)); err != nil {
		return errors.Join(err, serve.Process.Kill(), serve.Wait()) // no other process could find it
	}
	return nil
}

// lockState reports whether a file is locked exclusively, and whether it can be opened at all.
func lockState(path string) (held, found bool) {
	f, err := os.Open(path)
	if err != nil {
		return false, false
	}
	defer f.Close()
	return isLocked(f), true
}
