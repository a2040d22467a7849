package node

import (
	"context"
	"encoding/binary"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/replication/faultinject"
	"raftkv/shard"
)

// resolveAfter is the age at which locks are taken to have lost their coordinator or its message. A request that comes
// too early is harmless: the coordinator serves it between two transactions.
const resolveAfter = 100 * time.Millisecond

// resolveLocks asks the coordinator to commit or abort the stalled transactions of the groups that this node leads.
func (n *Node) resolveLocks(ctx context.Context) {
	for _, g := range n.cluster.Groups() {
		locks := g.Locks()
		if locks == nil || !g.Serving() || time.Since(locks.Since) < resolveAfter {
			continue
		}
		payload := binary.BigEndian.AppendUint32(nil, g.ID())
		here := func() ([]byte, error) { return n.serveCoordinator(ctx, calls.Resolve, payload) }
		_, err := n.cluster.CallController(ctx, calls.Resolve, payload, here)
		n.retryLog.Record("locked slots wait for the coordinator of their transaction", g.ID(), err)
	}
}

// reachPhase lets faults and tests act between the steps of the coordinator.
func (n *Node) reachPhase(p txn.Phase) {
	switch p {
	case txn.BeforeDecision:
		n.faults.ReachStep(faultinject.StepTransactionPrepared, shard.Controller)
	case txn.AfterDecision:
		n.faults.ReachStep(faultinject.StepTransactionDecided, shard.Controller)
	}
	if n.config.onPhase != nil {
		n.config.onPhase(p)
	}
}

// PauseTransactions has the coordinator wait before its next transaction; see txn.Coordinator.Pause.
func (n *Node) PauseTransactions(ctx context.Context, d time.Duration) error {
	payload := binary.BigEndian.AppendUint32(nil, uint32(min(d, txn.MaxPause).Milliseconds()))
	here := func() ([]byte, error) { return n.serveCoordinator(ctx, calls.PauseTransactions, payload) }
	_, err := n.cluster.CallController(ctx, calls.PauseTransactions, payload, here)
	return err
}

func (n *Node) serveCoordinator(ctx context.Context, method uint8, payload []byte) ([]byte, error) {
	redis := n.answering.Load()
	switch {
	case redis == nil:
		return nil, calls.ErrStarting
	case method == calls.Resolve:
		return nil, redis.Coordinator().ServeResolve(payload)
	}
	return nil, redis.Coordinator().ServePause(ctx, payload)
}
