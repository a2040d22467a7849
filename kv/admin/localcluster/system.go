package localcluster

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
)

// System runs the nodes' processes. It is the only difference between a cluster on this machine and a simulated one. Its
// methods must be safe for concurrent use.
type System interface {
	// Start starts a node's `raftkv serve`. wait returns when the process has ended, with nil for exit code 0.
	Start(n *Node, serve *exec.Cmd) (pid int, wait func() error, err error)
	// State is that of the process n.PID, and Dead if that is not the node's.
	State(n *Node) State
	// Exiting reports whether a process that is not Dead has been killed.
	Exiting(n *Node) bool
	// Signal sends SIGKILL, SIGTERM, SIGSTOP or SIGCONT.
	Signal(n *Node, sig syscall.Signal) error
}

var (
	machine        = new(operatingSystem)
	system  System = machine
)

// UseSystem replaces the operating system. It must be called before any other function of this package.
func UseSystem(s System) { system = s }

type operatingSystem struct {
	children sync.Map // the folders of the nodes that this process has started and not reaped, by pid
}

func (s *operatingSystem) Start(n *Node, serve *exec.Cmd) (int, func() error, error) {
	if err := n.startLocked(serve); err != nil {
		return 0, nil, err
	}
	pid := serve.Process.Pid
	s.children.Store(pid, n.Dir)
	return pid, func() error {
		defer s.children.Delete(pid)
		return serve.Wait()
	}, nil
}

func (s *operatingSystem) isChild(n *Node) bool {
	dir, _ := s.children.Load(n.PID)
	return dir == n.Dir
}

func (s *operatingSystem) Signal(n *Node, sig syscall.Signal) error {
	if !s.isChild(n) && n.foreign() {
		return errors.New("cannot signal the node: its recorded PID belongs to another program; " +
			"if the node runs in a container, run the command inside the container")
	}
	if err := syscall.Kill(n.PID, sig); err != nil {
		return err
	}
	// The marker is only a fallback (Node.stopped), so its errors do not count.
	marker := filepath.Join(n.Dir, pausedMarker)
	if sig == syscall.SIGSTOP {
		_ = os.WriteFile(marker, nil, 0o600)
	} else if sig != syscall.SIGTERM {
		_ = os.Remove(marker)
	}
	return nil
}
