package main

import (
	"context"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/node"
	"raftkv/kv/platform/memory"
)

// memoryShare finds the memory that a node's process may use. The nodes of a local cluster divide it evenly. Each counts them in
// cluster.json, so the shares are right whichever command has started a node. Stopped nodes count too, because they may start again.
type memoryShare struct {
	total func() memory.Share
	local *localcluster.Cluster // nil: the node is alone
	nodes int                   // as last read
}

func (m *memoryShare) read() memory.Share {
	if m.local == nil {
		return m.total()
	}
	if nodes, err := m.local.Nodes(); err == nil {
		m.nodes = len(nodes)
	}
	return m.total().Among(m.nodes)
}

// follow applies changes of an enforced share until ctx ends: nodes are added and removed, and containers are resized.
func (m *memoryShare) follow(ctx context.Context, n *node.Node, last memory.Share) {
	if !last.Enforced {
		return
	}
	ticker := time.NewTicker(reloadEach)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		// A limit that cannot be read, as without free file descriptors, looks like none. So the last one stays.
		if now := m.read(); now.Enforced && now != last {
			last = now
			memory.SetSoftLimit(now)
			n.SetMemory(now)
		}
	}
}
