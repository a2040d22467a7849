//go:build wasip1

package module

import (
	"fmt"
	"slices"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/processfault"
	"raftkv/kv/verify/sim/protocol"
)

// processes is a simulated cluster as package processfault controls it.
type processes struct {
	*cluster
	kill protocol.Op // how a fault ends a process: Kill, PowerLoss, Wipe, Restore or Stop
}

var _ processfault.Cluster = processes{}

// hold is a fault's hold on a node. That of a Stop only keeps the node from starting: a paused node must resume in order to shut down.
type hold struct {
	fault   string
	orderly bool
}

func (p processes) Strike(id string, f faultinject.Fault) error {
	op := p.kill
	if f.Kind == faultinject.Pause {
		op = protocol.Pause
	}
	for _, name := range p.targets(f) {
		p.locked(func() {
			p.holds[name] = append(p.holds[name], hold{id, op == protocol.Stop})
			p.paused[name] = op == protocol.Pause || op == protocol.Stop && p.paused[name]
		})
		p.control(op, name)
	}
	return nil
}

func (c *cluster) targets(f faultinject.Fault) []string {
	if len(f.Nodes) == 0 {
		return c.names()
	}
	return f.Nodes
}

func (c *cluster) control(op protocol.Op, name string) {
	if op == protocol.Wipe || op == protocol.Restore {
		c.count(c.wiped, name, 1)
	}
	order(protocol.Order{Op: op, Machine: name})
}

func (c *cluster) Release(selected func(id string) bool, names []string) error {
	for _, name := range names {
		c.locked(func() {
			c.holds[name] = slices.DeleteFunc(c.holds[name], func(h hold) bool { return selected(h.fault) })
		})
	}
	return nil
}

// Held is true for ever of a node that has left the cluster.
func (c *cluster) Held(name string) (held bool) {
	c.locked(func() {
		held = slices.ContainsFunc(c.holds[name], func(h hold) bool { return !h.orderly || !c.paused[name] })
	})
	return held || c.isGone(name)
}

func (c *cluster) Running(name string) bool {
	return order(protocol.Order{Op: protocol.Inspect, Machine: name}).Running
}

func (c *cluster) Paused(name string) (paused bool) {
	c.locked(func() { paused = c.paused[name] })
	return paused
}

func (c *cluster) Start(name string) error {
	var join []string
	if c.number(name) > 1 || c.count(c.wiped, name, 0) > 0 {
		join = slices.DeleteFunc(c.addresses(peerPort), func(addr string) bool { return addr == address(peerPort, c.number(name)) })
	}
	c.launch(name, join)
	return nil
}

func (c *cluster) Resume(name string) error {
	c.locked(func() { c.paused[name] = false })
	c.control(protocol.Resume, name)
	return nil
}

func (c *cluster) Wipe(name string) error {
	c.control(protocol.Wipe, name)
	return nil
}

// ownFault begins the IDs of the faults that begin carries out, as opposed to those of a scenario's statements.
const ownFault = "simulator "

// begin carries out a fault of processes.
func (p processes) begin(f faultinject.Fault) (undo func(), err error) {
	f.Nodes = p.targets(f)
	id := fmt.Sprint(ownFault, p.count(p.taken, ownFault, 1))
	return func() {
		_ = p.Release(func(other string) bool { return other == id }, f.Nodes) // no method of processes fails
		_, _ = processfault.Revive(p, f.Nodes)
	}, processfault.Begin(p, id, f)
}

// end ends a node's process by one of the operations of processes.kill.
func (c *cluster) end(name string, op protocol.Op) (restart func()) {
	restart, _ = processes{c, op}.begin(faultinject.Fault{Kind: faultinject.Kill, Nodes: []string{name}}) // a kill never fails
	return restart
}
