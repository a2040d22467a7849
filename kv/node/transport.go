package node

import (
	"cmp"
	"time"

	"raftkv/kv/replication/raftlog"
	"raftkv/kv/replication/transport"
)

func (n *Node) transportOptions() transport.Options {
	o := transport.Options{
		Addr: n.config.Peer, Listen: n.config.listenAt(n.config.Peer), Node: n.config.ID, Cluster: func() string { return cmp.Or(n.folder.Cluster(), n.config.invited) }, Handle: n.serveCall, Guard: n.keys, Pulse: n.pulse, Logger: n.log, Trace: n.trace,
		Network: n.config.Network, OnHello: n.member.NoteCluster,
	}
	if n.credentials != nil {
		server, client := n.credentials.Peers(n.keys.Certified)
		server.Time, client.Time = n.config.Now, n.config.Now
		o.Network = transport.TLS(o.Network, server, client)
	}
	n.faults.WrapTransport(&o)
	return o
}

// now returns the node's time, including injected skew.
func (n *Node) now() time.Time { return n.faults.Clock() }

// diskFaults returns the fault hooks for a group's disk, or nil.
func (n *Node) diskFaults(group uint32) raftlog.Faults {
	if n.config.DiskFaults != nil {
		return n.config.DiskFaults
	}
	return n.faults.Disk(group)
}
