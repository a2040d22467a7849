package host

import (
	"path"

	"raftkv/kv/verify/sim/protocol"
)

// machine outlives its processes, of which it has one at a time.
type machine struct {
	name    string
	disk    *disk
	backup  *disk    // see protocol.Backup
	process *Process // nil: none runs
	logs    map[string][]byte
	exits   []protocol.Exit

	ignoreSync string // see protocol.IgnoreSync; empty: the disk is honest
	crashPath  string // see protocol.CrashAfter
	crashAfter int
}

func (w *World) machine(name string) *machine {
	m := w.machines[name]
	if m == nil {
		m = &machine{name: name, disk: newDisk(), logs: make(map[string][]byte)}
		w.machines[name] = m
	}
	return m
}

// Do executes an order. It calls reply once: at once, or for protocol.Ask and Await when the process has answered or ended.
func (w *World) Do(o protocol.Order, reply func(protocol.Result)) {
	switch o.Op {
	case protocol.Impair:
		o.ID = w.network.impair(o)
		reply(protocol.Result{ID: o.ID})
	case protocol.Repair:
		w.network.repair(o.ID)
		reply(protocol.Result{})
	case protocol.Break:
		w.network.breakLinks(o.Links)
		reply(protocol.Result{})
	case protocol.Inspect:
		log := w.Logs(o.Machine)[o.Path]
		reply(protocol.Result{Running: w.Running(o.Machine), Payload: log[max(len(log)-o.Count, 0):]})
	case protocol.LastExit:
		var r protocol.Result
		if exits := w.Exits(o.Machine); len(exits) > 0 && !w.Running(o.Machine) {
			r.Exit = &exits[len(exits)-1]
		}
		reply(r)
	case protocol.Ask:
		w.machine(o.Machine).ask(o.Payload, func(answer []byte) { reply(protocol.Result{Payload: answer}) })
	case protocol.Await:
		if p := w.machine(o.Machine).process; p != nil {
			p.requests[p.newID()] = func([]byte) { reply(protocol.Result{Payload: p.stderr}) }
			return
		}
		reply(protocol.Result{})
	default:
		w.control(w.machine(o.Machine), o)
		reply(protocol.Result{})
	}
	switch o.Op {
	case protocol.Impair, protocol.Repair, protocol.Break, protocol.Pause, protocol.Resume, protocol.Stop:
		w.record(protocol.Change{Kind: protocol.Ordered, Machine: o.Machine, Order: &o})
	}
}

// control executes an order about a machine.
func (w *World) control(m *machine, o protocol.Order) {
	switch p := m.process; o.Op {
	case protocol.Start:
		if p == nil {
			m.process = w.newProcess(m, o.Args)
		}
	case protocol.Kill:
		p.end(protocol.ExitKilled)
	case protocol.PowerLoss:
		p.end(protocol.ExitKilled)
		m.disk.losePower(w.chance)
	case protocol.Wipe:
		p.end(protocol.ExitKilled)
		m.disk = newDisk()
	case protocol.Backup:
		m.backup = &disk{root: m.disk.root.clone(), inodes: m.disk.inodes, restored: true}
	case protocol.Restore:
		if p.end(protocol.ExitKilled); m.backup != nil {
			m.disk, m.backup = m.backup, nil
		}
	case protocol.Stop:
		p.post(protocol.Terminate, 0, nil)
	case protocol.Pause, protocol.Resume:
		p.setPaused(o.Op == protocol.Pause)
	case protocol.CrashAfter:
		m.crashPath, m.crashAfter = o.Path, o.Count
	case protocol.Mount:
		if m.disk.find(protocol.DataDir) == nil {
			m.disk.root.setEntry(path.Base(protocol.DataDir), m.disk.newInode(true))
		}
		if folder := w.machine(protocol.Driver).disk.find(path.Dir(o.Path)); folder != nil && folder.entries != nil {
			folder.setEntry(path.Base(o.Path), m.disk.find(protocol.DataDir))
		}
	case protocol.IgnoreSync:
		m.ignoreSync = o.Path
	}
}

func (m *machine) ask(payload []byte, reply func([]byte)) {
	p := m.process
	if p == nil {
		reply(nil)
		return
	}
	id := p.newID()
	p.requests[id] = reply
	p.post(protocol.Request, id, payload)
}
