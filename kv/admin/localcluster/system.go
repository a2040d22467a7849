package localcluster

import (
	"os/exec"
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

var system System = operatingSystem{}

// UseSystem replaces the operating system. It must be called before any other function of this package.
func UseSystem(s System) { system = s }

type operatingSystem struct{}

func (operatingSystem) Start(_ *Node, serve *exec.Cmd) (int, func() error, error) {
	Detach(serve)
	if err := serve.Start(); err != nil {
		return 0, nil, err
	}
	return serve.Process.Pid, serve.Wait, nil
}

func (operatingSystem) Signal(n *Node, sig syscall.Signal) error { return syscall.Kill(n.PID, sig) }
