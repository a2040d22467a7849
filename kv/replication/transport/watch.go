package transport

import (
	"bytes"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/probe"
)

// Watch gets each request of Raft that a replica has answered, except for most heartbeats. The response is nil if a fault has
// discarded the request. Only the simulator sets and calls it.
var Watch func(group uint32, from string, request, response any)

// WatchRPC gets the progress of requests, so that the playground can draw those in flight. Only the simulator sets and calls it.
var WatchRPC func(RPCProgress)

// WatchAck gets each append or heartbeat that a peer has answered in its term. Only the simulator sets and calls it.
var WatchAck func(group uint32, peer raft.ServerID, term uint64, sent time.Time)

// RPCProgress says how far a request has got. Its sender and Number identify the request.
type RPCProgress struct {
	Phase             RPCPhase
	Group             uint32
	Number            uint64
	Peer              string // the other node or replica; empty at RPCEnded
	Request, Response any    // as far as they are known; none at RPCEnded
}

// RPCPhase is a point on the way of a request and its response.
type RPCPhase string

// The phases, in their order. The sender reports the first and the last one, and the receiver the others.
const (
	RPCSent     RPCPhase = "sent"
	RPCReceived RPCPhase = "received"
	RPCAnswered RPCPhase = "answered"
	RPCEnded    RPCPhase = "ended" // by the response, or by a failure
)

func watchRPC(p RPCProgress) {
	if probe.Enabled && WatchRPC != nil {
		WatchRPC(p)
	}
}

// watchSent takes the parts of an encoded frame.
func (x *exchange) watchSent(m method, parts [][]byte) {
	if !probe.Enabled || WatchRPC == nil || m >= methodCall {
		return
	}
	if target, request, _, err := decodeRequest(m, bytes.Join(parts, nil)[frameHeader:]); err == nil {
		WatchRPC(RPCProgress{Phase: RPCSent, Group: x.group, Number: x.id, Peer: string(target), Request: request})
	}
}

func (x *exchange) watchEnded() { watchRPC(RPCProgress{Phase: RPCEnded, Group: x.group, Number: x.id}) }

func (g *Group) watchAnswered(number uint64, from string, request any, payload []byte, err error) {
	if !probe.Enabled || Watch == nil || err != nil {
		return
	}
	var response any
	switch request.(type) {
	case *raft.AppendEntriesRequest:
		r := new(raft.AppendEntriesResponse)
		response, err = r, decodeAppendAnswer(payload, r)
	case *raft.RequestVoteRequest:
		r := new(raft.RequestVoteResponse)
		response, err = r, decodeVoteAnswer(payload, r)
	case *raft.RequestPreVoteRequest:
		r := new(raft.RequestPreVoteResponse)
		response, err = r, decodePreVoteAnswer(payload, r)
	case *raft.InstallSnapshotRequest:
		r := new(raft.InstallSnapshotResponse)
		response, err = r, decodeSnapshotAnswer(payload, r)
	default:
		response = new(raft.TimeoutNowResponse)
	}
	if err == nil {
		watchRPC(RPCProgress{Phase: RPCAnswered, Group: g.id, Number: number, Peer: from, Request: request, Response: response})
		Watch(g.id, from, request, response)
	}
}

func watchDiscarded(from string, f frame) {
	if !probe.Enabled || Watch == nil {
		return
	}
	if _, request, _, err := decodeRequest(f.method, f.payload); err == nil {
		Watch(f.group, from, request, nil)
	}
}
