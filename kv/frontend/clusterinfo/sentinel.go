package clusterinfo

import (
	"net"
	"strconv"

	"raftkv/kv"
)

// Sentinel is a node's view of the cluster as a Redis Sentinel. Master and Self have the addresses of standalone ports.
type Sentinel struct {
	// InUse is set once a client has asked any node of the cluster for the master.
	InUse bool
	// Electing means that the master is unknown, and is expected within moments.
	Electing bool
	// Master is the node that clients should use. It is zero during an election, and if this node has lost the quorum.
	Master SentinelNode
	Self   SentinelNode
	Others []SentinelNode // the other Sentinels
	// Avoid means that this node cannot serve all keys promptly, and that the master can.
	Avoid bool
}

// SentinelNode is a node with a standalone port.
type SentinelNode struct {
	ID, Host, Port string
	Down           bool
}

// CutOff reports whether the node has been without a leader for longer than an election takes.
func (s Sentinel) CutOff() bool { return s.Master.ID == "" && !s.Electing }

// Unfit reports whether Sentinel clients should leave this node.
func (s Sentinel) Unfit() bool { return s.InUse && (s.CutOff() || s.Avoid) }

// MasterReply describes the master as SENTINEL MASTER does. Without a master it describes this node, as down.
func (s Sentinel) MasterReply(name string) kv.Reply {
	master := s.Master
	if master.ID == "" {
		master, master.Down = s.Self, true
	}
	return master.describe(name, "master", "role-reported", "master", "config-epoch", "0", "num-slaves", "0",
		"num-other-sentinels", strconv.Itoa(len(s.Others)), "quorum", strconv.Itoa((len(s.Others)+1)/2+1))
}

// OthersReply answers SENTINEL SENTINELS.
func (s Sentinel) OthersReply() kv.Reply {
	out := kv.ArrayReply()
	for _, n := range s.Others {
		out.Elems = append(out.Elems, n.describe(NodeID(n.ID), "sentinel"))
	}
	return out
}

// describe keeps Redis's order of the first five fields, because Predis reads them by position.
func (n SentinelNode) describe(name, flags string, more ...string) kv.Reply {
	if n.Down {
		flags = "s_down," + flags
	}
	out := kv.Reply{Kind: kv.Map}
	for _, word := range append([]string{"name", name, "ip", n.Host, "port", n.Port, "runid", NodeID(n.ID), "flags", flags}, more...) {
		out.Elems = append(out.Elems, kv.BulkString(word))
	}
	return out
}

// Addr returns host:port.
func (n SentinelNode) Addr() string { return net.JoinHostPort(n.Host, n.Port) }
