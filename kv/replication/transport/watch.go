package transport

import (
	"github.com/hashicorp/raft"

	"raftkv/kv/platform/probe"
)

// Watch gets each request of Raft that a replica has answered, except for most heartbeats. The response is nil if a fault has
// discarded the request. Only the simulator sets and calls it.
var Watch func(group uint32, from string, request, response any)

func (g *Group) watchAnswered(from string, request any, payload []byte, err error) {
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
