package slottable

import (
	"context"
	"sync"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/replication/group"
)

const (
	// leaderCallTimeout exceeds the time after which a leader reports a timeout of its own.
	leaderCallTimeout = calls.ChangeTimeout + time.Second
	// leaderCallCheck is how often a pending call checks whether its node still leads.
	leaderCallCheck = 50 * time.Millisecond
)

// LocalReplica returns this node's replica of a group, or nil.
func (ro *Routes) LocalReplica(id uint32) *group.Group { return ro.Cluster.Group(id) }

// CallLeader makes one RPC to the leader of a group on another node. It gives up as soon as another leader is known, so
// the call must be harmless if it arrives late.
func (ro *Routes) CallLeader(ctx context.Context, id uint32, method uint8, payload []byte) ([]byte, error) {
	node := ro.Cluster.LeaderOf(id)
	peer := ro.Cluster.PeerOf(node)
	if peer == "" || peer == ro.Cluster.Peer {
		return nil, routing.ErrUndelivered
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithTimeout(ctx, leaderCallTimeout)
	defer cancel()
	watching.Go(func() {
		ticker := time.NewTicker(leaderCallCheck)
		defer ticker.Stop()
		for ro.Cluster.LeaderOf(id) == node {
			select {
			case <-ticker.C:
			case <-ctx.Done():
				return
			}
		}
		cancel()
	})
	answer, _, err := ro.Cluster.Transport.CallDedicated(ctx, peer, method, payload)
	return answer, err
}
