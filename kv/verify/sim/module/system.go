//go:build wasip1

package module

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/kv/verify/sim/trial"
)

// simulatedSystem runs the nodes of a localcluster.Cluster on simulated machines. Each node's folder is mounted at the
// path where the cluster expects it.
type simulatedSystem struct {
	shape   trial.Cluster
	audited bool // see recording.Setup

	mu     sync.Mutex                 // guards the rest; never held while waiting
	states map[int]localcluster.State // by process ID
}

var _ localcluster.System = (*simulatedSystem)(nil)

// firstPID is above the ID that Go gives every simulated process, and that nodes write into their lock files.
const firstPID = 100

func (s *simulatedSystem) Start(n *localcluster.Node, serve *exec.Cmd) (pid int, wait func() error, err error) {
	spec := nodeSpec{Cluster: s.shape, Addresses: &nodeAddresses{n.Redis, n.HTTP, n.Peer, n.Standalone}}
	spec.Watched, spec.Audited, spec.Sampled = !s.audited, s.audited, !s.audited && !s.shape.Trace
	if spec.Number, err = strconv.Atoi(strings.TrimPrefix(n.ID, "n")); err != nil {
		return 0, nil, err
	}
	if spec.Number > trial.MaxNodes { // a shared run could otherwise add nodes until the memory is used up
		return 0, nil, fmt.Errorf("the simulator supports at most %d nodes", trial.MaxNodes)
	}
	spec.Restarts = !slices.Contains(serve.Args, "--bootstrap")
	for _, arg := range serve.Args {
		if members, ok := strings.CutPrefix(arg, "--join="); ok {
			spec.Join = strings.Split(members, ",")
		}
	}
	if !n.HasJoined() { // its folder may have been deleted, which the machine's undo logs do not know
		order(protocol.Order{Op: protocol.Wipe, Machine: n.ID})
	}
	order(protocol.Order{Op: protocol.Mount, Machine: n.ID, Path: n.Dir})
	order(protocol.Order{Op: protocol.Start, Machine: n.ID, Args: []string{modeNode, string(encode(spec))}})
	s.mu.Lock()
	defer s.mu.Unlock()
	pid = firstPID + len(s.states)
	s.states[pid] = localcluster.Running
	id, dir := n.ID, n.Dir
	return pid, func() error {
		appendToConsole(dir, order(protocol.Order{Op: protocol.Await, Machine: id}).Payload)
		nodeNews{Node: id, Process: "down"}.show()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.states[pid] = localcluster.Dead
		return errors.New("the simulated process of node " + id + " exited")
	}, nil
}

// appendToConsole puts a process's last output where localcluster looks for the cause of its exit.
func appendToConsole(dir string, output []byte) {
	console, err := os.OpenFile(filepath.Join(dir, "console.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return // the node was wiped
	}
	defer console.Close()
	_, _ = console.Write(output) // simulated disks have room
}

func (s *simulatedSystem) State(n *localcluster.Node) localcluster.State {
	s.mu.Lock()
	defer s.mu.Unlock()
	if state, known := s.states[n.PID]; known {
		return state
	}
	return localcluster.Dead
}

func (*simulatedSystem) Exiting(*localcluster.Node) bool { return false }

func (s *simulatedSystem) Signal(n *localcluster.Node, sig syscall.Signal) error {
	if s.State(n) == localcluster.Dead {
		return syscall.ESRCH
	}
	ops := map[syscall.Signal]protocol.Op{
		syscall.SIGKILL: protocol.Kill, syscall.SIGTERM: protocol.Stop, syscall.SIGSTOP: protocol.Pause, syscall.SIGCONT: protocol.Resume,
	}
	orderWithoutWaiting(protocol.Order{Op: ops[sig], Machine: n.ID})
	s.mu.Lock()
	defer s.mu.Unlock()
	switch state := s.states[n.PID]; {
	case sig == syscall.SIGKILL:
		// The exit is reported too, but after steps of other nodes. localcluster would wait for it, and delay the next fault.
		s.states[n.PID] = localcluster.Dead
		nodeNews{Node: n.ID, Process: "down"}.show()
	case sig == syscall.SIGSTOP && state == localcluster.Running:
		s.states[n.PID] = localcluster.Paused
		nodeNews{Node: n.ID, Process: "paused"}.show()
	case sig == syscall.SIGCONT && state == localcluster.Paused:
		s.states[n.PID] = localcluster.Running
		nodeNews{Node: n.ID, Process: "running"}.show()
	}
	return nil
}

// startLocal starts a simulated cluster under the management of package localcluster.
func startLocal(ctx context.Context, shape trial.Cluster, audited bool) (*localcluster.Cluster, error) {
	localcluster.UseSystem(&simulatedSystem{shape: shape, audited: audited, states: make(map[int]localcluster.State)})
	c, err := localcluster.Open("/raftkv-data", "/raftkv")
	if err != nil {
		return nil, err
	}
	err = c.Create(localcluster.Spec{
		Nodes: shape.Nodes, Groups: shape.Groups, Copies: shape.Copies, RedisPort: redisPort + 1, HTTPPort: httpPort + 1, PeerPort: peerPort + 1,
	})
	if err == nil {
		err = c.Standalone(standalonePort + 1)
	}
	if err == nil {
		_, err = c.BringUp(ctx, nil, (*localcluster.Node).Ready, nil)
	}
	return c, err
}
