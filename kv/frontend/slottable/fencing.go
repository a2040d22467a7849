package slottable

import (
	"context"
	"encoding/binary"
	"errors"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/probe"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/forward"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// Fencing of requests that a node without a replica forwards to a group's leader.
//
// A request whose response is lost may still be in a socket buffer, or in a paused process, when its client sends the
// next one. It must not take effect after that one. Three rules ensure this:
//
//   - A request names a group and a term. Only the leader of that term proposes it, and only to that group. So it
//     precedes everything that a later leader executes.
//   - A request carries a fencing token: its sender's generation (forward.Sender.Since), which rises before UNCERTAIN.
//     The leader proposes nothing of a generation below the highest that it has seen. This orders requests within a
//     term.
//   - Once a part of a request is rejected, the rest is rejected too, so that the sender can retry in order.
//
// The proposer checks the rules just before it builds an entry (group.Proposal.Valid).
//
// A request of calls.Fenced is a fenceHeader and the inner request. The response starts with one byte: answerServed is
// followed by the inner response, answerNotLeader by the term (8 bytes) and the leader's node, if known.
const (
	answerServed    = 0
	answerNotLeader = 1
)

// fenceHeader is encoded in the order of its fields, big endian. The node has a length of 2 bytes.
type fenceHeader struct {
	group                    uint32
	term, sender, generation uint64
	method                   uint8
	node                     string // the sender's
}

const fenceHeaderSize = 4 + 3*8 + 1 + 2 // without the node

func (h fenceHeader) append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, h.group)
	for _, n := range [...]uint64{h.term, h.sender, h.generation} {
		dst = binary.BigEndian.AppendUint64(dst, n)
	}
	dst = binary.BigEndian.AppendUint16(append(dst, h.method), uint16(len(h.node)))
	return append(dst, h.node...)
}

func readFenceHeader(src []byte) (h fenceHeader, rest []byte, ok bool) {
	if len(src) < fenceHeaderSize {
		return h, nil, false
	}
	be := binary.BigEndian
	end := fenceHeaderSize + int(be.Uint16(src[29:]))
	if len(src) < end {
		return h, nil, false
	}
	return fenceHeader{be.Uint32(src), be.Uint64(src[4:]), be.Uint64(src[12:]), be.Uint64(src[20:]), src[28], string(src[fenceHeaderSize:end])}, src[end:], true
}

// decodeFenced returns the inner answer, or routing.ErrUndelivered and the leader that the other node knows.
func decodeFenced(answer []byte) (inner []byte, leader reports.Leading, err kv.ReplyError) {
	switch {
	case len(answer) >= 1 && answer[0] == answerServed:
		return answer[1:], leader, ""
	case len(answer) >= 9 && answer[0] == answerNotLeader:
		return nil, reports.Leading{Term: binary.BigEndian.Uint64(answer[1:]), Node: string(answer[9:])}, routing.ErrUndelivered
	}
	return nil, leader, kv.Uncertain(errors.New("cannot decode the leader's reply to a forwarded request"))
}

// ServeFenced answers calls.Fenced. It calls serve with the inner request if this node leads in the request's term.
func (ro *Routes) ServeFenced(ctx context.Context, payload []byte, serve func(f *Fence, method uint8, request []byte) ([]byte, error)) ([]byte, error) {
	h, request, ok := readFenceHeader(payload)
	if !ok {
		return nil, errors.New("malformed forwarded request: truncated header")
	}
	g := ro.Cluster.Group(h.group)
	if g == nil {
		return nil, routing.ErrUndelivered
	}
	for until := time.Now().Add(routing.HandoverTimeout); g.Settling() && ctx.Err() == nil && time.Now().Before(until); {
		timing.Pause(ctx, routing.PollInterval)
	}
	var sender *forward.Peer
	if term := g.Term(); term != 0 && term == h.term {
		sender = g.Fence().Raise(h.term, h.sender, h.generation)
	}
	if sender == nil {
		probe.Reached(probe.ForwardFenced)
		return notLeader(g), nil
	}
	f := &Fence{ctx: ctx, routes: ro, group: g, header: h, sender: sender, arrived: time.Now()}
	f.fenced = routing.WithFence(g, f.Valid)
	if h.method == calls.TaggedProxy && len(request) >= 8 {
		f.origin = fsm.Origin{Sender: h.sender, Seq: binary.BigEndian.Uint64(request)}
		h.method, request = calls.Proxy, request[8:]
	}
	answer, err := serve(f, h.method, request)
	if err != nil {
		return nil, err
	}
	return append([]byte{answerServed}, answer...), nil
}

func notLeader(g *group.Group) []byte {
	term, leader := g.CurrentTerm(), g.Leader() // in this order: a term that is too old is corrected by the next answer
	if leader == "" {
		return binary.BigEndian.AppendUint64([]byte{answerNotLeader}, 0)
	}
	return append(binary.BigEndian.AppendUint64([]byte{answerNotLeader}, term), shard.NodeOf(leader)...)
}

// Fence is the routing.Fence of one request.
type Fence struct {
	ctx     context.Context // ends when the sender closes the connection
	routes  *Routes
	group   *group.Group
	fenced  routing.Group
	header  fenceHeader
	sender  *forward.Peer
	origin  fsm.Origin
	arrived time.Time
	revoked atomic.Bool
}

var _ routing.Fence = (*Fence)(nil)

// Group implements routing.Fence.
func (f *Fence) Group() uint32 { return f.header.group }

// Origin implements routing.Fence.
func (f *Fence) Origin() fsm.Origin { return f.origin }

// Barrier implements routing.Fence.
func (f *Fence) Barrier() error {
	_, err := f.group.Barrier(f.header.term)
	return err
}

// Valid implements routing.Fence.
func (f *Fence) Valid() bool {
	if f.ctx.Err() != nil || f.group.Term() != f.header.term || !f.sender.Valid(f.header.generation) {
		f.revoked.Store(true) // a leader serves the same term again after a failed handover
	}
	return !f.revoked.Load()
}

// Route is routing.Table.Route for the commands of the request. A command that the group cannot serve under the fence
// is returned to the sender, and so are all commands after it.
func (f *Fence) Route(slot uint16) routing.Route {
	unknown := func() string { return "" }
	switch {
	case !f.Valid():
	case f.group.Serves(slot):
		return routing.Route{Group: f.fenced, Leader: true}
	case f.routes.Owner(shard.First(slot)) == f.header.group:
		return routing.Route{LeaderAddr: unknown, Moving: true}
	}
	f.revoked.Store(true)
	return routing.Route{LeaderAddr: unknown, Remote: remoteClient{routes: f.routes, group: f.header.group}}
}

// Confirm implements routing.Fence. After one timeout it fails at once for all earlier requests of the same sender:
// each of them would otherwise withhold an element from other clients for a whole timeout.
func (f *Fence) Confirm(ctx context.Context, waiter uint64) bool {
	if probe.Planted(probe.UnconfirmedPop) {
		return true
	}
	if silent := f.sender.Silent.Load(); silent != nil && f.arrived.Before(*silent) {
		f.revoked.Store(true)
		return false
	}
	limited, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	cluster := f.routes.Cluster
	answer, err := cluster.Transport.Call(limited, cluster.PeerOf(f.header.node), calls.ClientWaiting, binary.BigEndian.AppendUint64(nil, waiter))
	if err != nil && ctx.Err() == nil {
		f.sender.Silent.Store(new(time.Now()))
	}
	if err != nil || len(answer) != 1 || answer[0] != 1 {
		probe.Reached(probe.PopRefused)
		f.revoked.Store(true)
	}
	return f.Valid()
}
