package host

import (
	"maps"
	"slices"
	"time"

	"raftkv/kv/verify/sim/protocol"
)

// network behaves as TCP does: each direction of a connection delivers in order, perhaps late, until it is reset. All
// machines share one space of addresses. Buffers have no limit, so writes never block.
type network struct {
	world   *World
	latency time.Duration // the longest usual one
	ports   map[string]*port
	pipes   []*pipe // in order of their creation
	opened  int     // connections so far

	impairments []impairment
	impaired    int // impairments so far
}

type impairment struct {
	protocol.Order
	opened int // connections before it
}

func (i *impairment) affects(p *pipe) bool {
	return p.matches(i.Links) && (!i.Links.Existing || p.number <= i.opened)
}

// port is an address on which a machine listens or has listened.
type port struct {
	machine  string
	listener *Process // nil: connections are refused
}

// pipe is one direction of a connection.
type pipe struct {
	from, to string // machines
	dialer   string
	number   int // of the connection
	back     *pipe
	receiver *Process // nil before the connection is accepted, and after the receiver has closed it
	id       uint32   // the receiver's for the connection
	queue    []segment
	lastAt   time.Duration // when the newest segment arrives
	trickles bool          // its queue is timed for a limited rate
}

type segment struct {
	at   time.Duration
	kind protocol.Kind
	data []byte
}

func (p *pipe) matches(l protocol.Links) bool {
	return (l.From == nil || slices.Contains(l.From, p.from)) && (l.To == nil || slices.Contains(l.To, p.to)) &&
		(l.Dialer == "" || l.Dialer == p.dialer)
}

// handle executes a process's message about a socket.
func (n *network) handle(p *Process, kind protocol.Kind, id uint32, data []byte) {
	switch out := p.conns[id]; {
	case kind == protocol.Listen:
		n.ports[string(data)] = &port{p.machine.name, p}
	case kind == protocol.Unlisten:
		n.ports[string(data)] = &port{machine: p.machine.name}
	case kind == protocol.Dial:
		n.dial(p, id, data)
	case out == nil: // it was refused or reset
	case kind == protocol.Data:
		n.write(out, data)
	case kind == protocol.Close:
		delete(p.conns, id)
		out.back.receiver = nil
		n.send(out, protocol.Close, nil)
	}
}

func (n *network) dial(p *Process, id uint32, addr []byte) {
	from, to := p.machine.name, ""
	if port := n.ports[string(addr)]; port != nil {
		to = port.machine
	}
	n.opened++
	out := &pipe{from: from, to: to, dialer: from, number: n.opened}
	out.back = &pipe{from: to, to: from, dialer: from, number: n.opened, back: out, receiver: p, id: id}
	p.conns[id] = out
	if n.opened%64 == 0 {
		n.pipes = slices.DeleteFunc(n.pipes, func(p *pipe) bool {
			return p.receiver == nil && p.back.receiver == nil && len(p.queue)+len(p.back.queue) == 0
		})
	}
	n.pipes = append(n.pipes, out, out.back)
	n.send(out, protocol.Dial, addr)
}

// write sends data, sometimes in two segments, so that readers meet incomplete messages.
func (n *network) write(p *pipe, data []byte) {
	if rate := n.rate(p); rate > 0 {
		n.trickle(p, data, rate)
		return
	}
	if chance := n.world.chance; len(data) > 1 && chance.IntN(32) == 0 {
		cut := 1 + chance.IntN(len(data)-1)
		n.send(p, protocol.Data, data[:cut])
		data = data[cut:]
	}
	n.send(p, protocol.Data, data)
}

// rate returns a pipe's limit in bytes a second, or 0.
func (n *network) rate(p *pipe) int {
	for _, i := range n.impairments {
		if i.Rate > 0 && i.affects(p) {
			return i.Rate
		}
	}
	return 0
}

// trickle sends data at a rate, in segments of a quarter of a second. Each connection has the whole rate, so heartbeats
// overtake a large entry, as they do when TCP shares a slow link.
func (n *network) trickle(p *pipe, data []byte, rate int) {
	p.trickles = true
	for piece := range slices.Chunk(data, max(rate/4, 1)) {
		p.lastAt = max(p.lastAt, n.world.now) + time.Duration(len(piece))*time.Second/time.Duration(rate)
		n.send(p, protocol.Data, piece)
	}
}

func (n *network) send(p *pipe, kind protocol.Kind, data []byte) {
	w := n.world
	at := w.now + n.latency/8 + w.upTo(n.latency)
	for i := range n.impairments {
		if imp := &n.impairments[i]; imp.Delay > 0 && imp.affects(p) {
			at += imp.Delay/2 + w.upTo(imp.Delay)
		}
	}
	p.lastAt = max(p.lastAt, at)
	p.queue = append(p.queue, segment{p.lastAt, kind, data})
	w.at(p.lastAt, func() { n.deliver(p) })
}

// deliver passes on the segments that have arrived, unless the pipe is held.
func (n *network) deliver(p *pipe) {
	for i := range n.impairments {
		if imp := &n.impairments[i]; imp.Hold && imp.affects(p) {
			return
		}
	}
	for len(p.queue) > 0 && p.queue[0].at <= n.world.now {
		s := p.queue[0]
		p.queue = p.queue[1:]
		switch {
		case s.kind == protocol.Dial:
			n.accept(p, s.data)
		case p.receiver != nil:
			p.receiver.post(s.kind, p.id, s.data)
			if s.kind == protocol.Reset || s.kind == protocol.Refused {
				delete(p.receiver.conns, p.id)
				p.receiver = nil
			}
		case s.kind == protocol.Data:
			n.send(p.back, protocol.Reset, nil)
		}
	}
}

// accept completes a handshake. The kernel does that, so it also succeeds for a paused process.
func (n *network) accept(p *pipe, addr []byte) {
	port := n.ports[string(addr)]
	if port == nil || port.listener == nil {
		n.send(p.back, protocol.Refused, nil)
		return
	}
	p.to, p.back.from = port.machine, port.machine // unknown at the dial if the port has opened since
	p.receiver, p.id = port.listener, port.listener.newID()
	p.receiver.conns[p.id] = p.back
	p.receiver.post(protocol.Accepted, p.id, addr)
	n.send(p.back, protocol.Connected, nil)
}

// disconnect closes the sockets of a process that has ended. Data that it sent before still arrives.
func (n *network) disconnect(p *Process) {
	for _, port := range n.ports {
		if port.listener == p {
			port.listener = nil
		}
	}
	for _, id := range slices.Sorted(maps.Keys(p.conns)) {
		out := p.conns[id]
		out.back.receiver = nil
		out.lastAt = max(out.lastAt, n.world.now+n.world.ResetDelay)
		n.send(out, protocol.Reset, nil)
	}
}

func (n *network) impair(o protocol.Order) (id int) {
	n.impaired++
	o.ID = n.impaired
	n.impairments = append(n.impairments, impairment{o, n.opened})
	return o.ID
}

// repair ends an impairment. Held connections resume one by one, as after retransmissions.
func (n *network) repair(id int) {
	n.impairments = slices.DeleteFunc(n.impairments, func(i impairment) bool { return i.ID == id })
	for _, p := range n.pipes {
		if p.trickles && n.rate(p) == 0 { // its backlog must not outlast the fault
			p.trickles, p.lastAt = false, n.world.now
			for i := range p.queue {
				p.queue[i].at = n.world.now
			}
		}
		if len(p.queue) > 0 {
			n.world.at(n.world.now+n.world.upTo(4*n.latency), func() { n.deliver(p) })
		}
	}
}

// breakLinks resets connections at both ends at once, past any impairment.
func (n *network) breakLinks(links protocol.Links) {
	for _, p := range n.pipes {
		if !p.matches(links) {
			continue
		}
		for _, end := range []*pipe{p, p.back} {
			if end.queue = nil; end.receiver != nil {
				end.receiver.post(protocol.Reset, end.id, nil)
				delete(end.receiver.conns, end.id)
				end.receiver = nil
			}
		}
	}
}
