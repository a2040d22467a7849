package observe

import (
	"sync"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/transport"
	"raftkv/shard"
)

// RPC is the progress of a request that the playground draws on a link. From and Number identify the request.
type RPC struct {
	Phase  transport.RPCPhase `json:"phase"`
	Group  uint32             `json:"group"`
	From   string             `json:"from"`
	Number uint64             `json:"number,string"`
	To     string             `json:"to,omitempty"`
	Text   string             `json:"text,omitempty"` // of the request, or of the response once it is answered
}

// RPCs returns a node's transport.WatchRPC. It leaves out the controller, and appends without entries.
func RPCs(node string, report func(RPC)) func(transport.RPCProgress) {
	var open sync.Map // the numbers of the node's own reported requests
	return func(p transport.RPCProgress) {
		rpc := RPC{Phase: p.Phase, Group: p.Group, From: node, Number: p.Number, Text: requestText(p.Request)}
		switch {
		case p.Phase == transport.RPCEnded:
			if _, ok := open.LoadAndDelete(p.Number); !ok {
				return
			}
		case p.Group == shard.Controller || rpc.Text == "":
			return
		case p.Phase == transport.RPCSent:
			open.Store(p.Number, nil)
			rpc.To = shard.NodeOf(p.Peer)
		case p.Phase == transport.RPCReceived:
			rpc.From = p.Peer
		default:
			rpc.From, rpc.Text = p.Peer, string(answerOf(p.Response))
		}
		report(rpc)
	}
}

func requestText(request any) string {
	switch r := request.(type) {
	case *raft.AppendEntriesRequest:
		if len(r.Entries) == 1 {
			return "entry " + indexes(r.Entries)
		}
		if len(r.Entries) > 1 {
			return "entries " + indexes(r.Entries)
		}
	case *raft.RequestPreVoteRequest:
		return "PreVote"
	case *raft.RequestVoteRequest:
		return "RequestVote"
	case *raft.InstallSnapshotRequest:
		return "snapshot"
	case *raft.TimeoutNowRequest:
		return "TimeoutNow"
	}
	return ""
}
