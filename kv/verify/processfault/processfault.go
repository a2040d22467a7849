// Package processfault carries out faults of processes for checks, scenarios and the simulator.
//
// Faults overlap: a node stays dead or paused while any active fault holds it. Each cluster has one record of these faults, which all
// injectors share. It is cluster.json for real processes (Local), and in the driver's memory for simulated ones.
package processfault

import (
	"errors"
	"fmt"

	"raftkv/kv/replication/faultinject"
)

// Cluster has the processes of nodes, and the record of the faults that hold them. Its methods are safe for concurrent use, and do
// nothing if a node is in the wanted state already.
type Cluster interface {
	// Strike records that a fault holds its nodes, or all nodes if it names none. It then pauses them if the fault is a pause, and
	// otherwise kills them.
	Strike(id string, f faultinject.Fault) error
	// Release records that the selected faults no longer hold some nodes. It brings none back: see Revive.
	Release(selected func(id string) bool, nodes []string) error
	// Held reports whether an active fault holds a node.
	Held(node string) bool

	// Running reports whether a node has a process, which may be paused.
	Running(node string) bool
	Paused(node string) bool
	// Start starts a process, and does not wait until it answers.
	Start(node string) error
	Resume(node string) error
	// Wipe deletes the data of a dead node.
	Wipe(node string) error
}

// Any selects all faults.
func Any(string) bool { return true }

// Begin carries out a fault. It holds its nodes until it is released, which for a restart the caller does at once.
func Begin(c Cluster, id string, f faultinject.Fault) error {
	switch f.Kind {
	case faultinject.Kill, faultinject.KillAll, faultinject.Pause, faultinject.Restart:
		return c.Strike(id, f)
	case faultinject.Wipe:
		if err := c.Strike(id, f); err != nil {
			return err
		}
		return c.Wipe(f.Nodes[0])
	}
	return fmt.Errorf("%s: %w", f.Kind, errors.ErrUnsupported)
}

// Revive resumes or starts those of some nodes that no fault holds, also if they have exited by themselves.
func Revive(c Cluster, nodes []string) (started []string, err error) {
	for _, node := range nodes {
		running := c.Running(node) // first, because it may wait while another fault begins
		switch {
		case c.Held(node):
		case !running:
			started, err = append(started, node), errors.Join(err, c.Start(node))
		case c.Paused(node):
			err = errors.Join(err, c.Resume(node))
		}
	}
	return started, err
}
