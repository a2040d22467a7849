package node

import (
	"context"
	"fmt"
	"time"

	"raftkv/kv"
	"raftkv/shard"
)

// TakeSnapshots takes a snapshot of each of this node's replicas that hold keys.
func (n *Node) TakeSnapshots(ctx context.Context) error {
	for _, g := range n.cluster.Groups() {
		if g.ID() == shard.Controller {
			continue
		}
		if err := g.OrderSnapshot(ctx); err != nil {
			return kv.ReplyError(fmt.Sprintf("ERR group %d: %v", g.ID(), err))
		}
	}
	return nil
}

// PauseSnapshots suspends the automatic snapshots of this node's present replicas.
func (n *Node) PauseSnapshots(d time.Duration) {
	for _, g := range n.cluster.Groups() {
		g.PauseSnapshots(d)
	}
}
