package localcluster

import (
	"errors"
	"path/filepath"
	"slices"
	"time"

	"raftkv/kv/cluster/calls"
)

// cluster.json records the faults that have killed or paused each node, because the command that injects a fault may die, and so
// may all nodes that know of it.
//
//   - A fault is written before its signal is sent, and the file stays locked until the signal has taken effect.
//   - Commands that bring nodes back wait for that lock, so they cannot miss a fault whose signal is still to come.
//   - A node keeps its faults, also those that have ended, until it runs again. A running node has none.

// Fault is a fault that has killed or paused a node.
type Fault struct {
	ID     string    `json:"id,omitempty"`
	Line   string    `json:"fault"`
	Pauses bool      `json:"pauses,omitempty"` // otherwise it kills
	Until  time.Time `json:"until,omitzero"`   // zero: until it is ended
	Ended  bool      `json:"ended,omitempty"`

	// ByNode makes InjectFault set ReviveOnce together with the record, so that a heal that is just ending cannot clear it.
	ByNode bool `json:"-"`
}

// Active reports whether the fault keeps its node down.
func (f Fault) Active() bool { return !f.Ended && (f.Until.IsZero() || time.Now().Before(f.Until)) }

// ErrHeld means that a node was not started because of an active fault.
var ErrHeld = errors.New("another injected fault is keeping the node down")

// Held reports whether an active fault keeps the node down.
func (n *Node) Held() bool { return slices.ContainsFunc(n.Faults, Fault.Active) }

// DownByFault reports whether the node is paused, or a Fault has killed it.
func (n *Node) DownByFault() bool {
	return n.State() == Paused || slices.ContainsFunc(n.Faults, func(f Fault) bool { return !f.Pauses })
}

// InjectFault records a fault, and kills or pauses nodes at the same time. Without ids it affects all nodes but those that have
// exited for another reason. A duration of 0 is unlimited. It is no error to pause a dead node.
//
// If beforeSignal is not nil, it is called once the fault is recorded. It holds the lock, so it must return within a few seconds.
func (c *Cluster) InjectFault(fault Fault, ids []string, duration time.Duration, beforeSignal func()) error {
	signal := c.Kill
	if fault.Pauses {
		signal = c.Pause
	}
	return c.update(func(f *file) error {
		if duration > 0 {
			fault.Until = time.Now().Add(duration)
		}
		if len(ids) == 0 {
			for _, n := range f.Nodes {
				if n.State() != Dead || n.DownByFault() {
					ids = append(ids, n.ID)
				}
			}
		}
		for _, id := range ids {
			n, err := f.node(id)
			if err != nil {
				return err
			}
			n.Faults = append(n.Faults, fault)
		}
		if fault.ByNode {
			f.setRevival(ReviveOnce)
		}
		if err := f.write(filepath.Join(c.dir, fileName)); err != nil {
			return err
		}
		if beforeSignal != nil {
			beforeSignal()
		}
		errs := calls.FanOut(ids, signal)
		return errors.Join(slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, ErrNotRunning) })...)
	})
}

// AwaitFault waits for a fault that is being injected. It does not fail for lack of the lock: the folder may be read-only, and the
// holder may be a paused node that the caller is about to resume.
func (c *Cluster) AwaitFault() {
	if _, err := c.read(); err == nil { // a folder without a cluster gets no lock file
		_ = c.withLock(func() error { return nil })
	}
}

// SettledNodes is Nodes after AwaitFault.
func (c *Cluster) SettledNodes() ([]Node, error) {
	c.AwaitFault()
	return c.Nodes()
}

// EndFaults marks the selected faults as ended on some nodes, or without ids on all, and returns all nodes. The caller starts or
// resumes those that are not Held.
func (c *Cluster) EndFaults(selected func(Fault) bool, ids ...string) ([]Node, error) {
	nodes, err := c.SettledNodes()
	if err != nil || !slices.ContainsFunc(nodes, func(n Node) bool { return slices.ContainsFunc(n.Faults, selected) }) {
		return nodes, err
	}
	err = c.update(func(f *file) error {
		nodes = f.Nodes
		for _, n := range nodes {
			for i, fault := range n.Faults {
				n.Faults[i].Ended = fault.Ended || selected(fault) && (len(ids) == 0 || slices.Contains(ids, n.ID))
			}
		}
		return nil
	})
	return nodes, err
}
