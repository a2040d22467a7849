package slottable

import (
	"context"
	"sync"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/replication/group"
	"raftkv/kv/replication/transport"
	"raftkv/shard"
)

const (
	// leaderCallTimeout exceeds the time after which a leader reports a timeout of its own. Each MiB sent adds a second.
	leaderCallTimeout = calls.ChangeTimeout + time.Second
	// leaderCallCheck is how often a pending call checks whether its node still leads.
	leaderCallCheck = 50 * time.Millisecond
)

// LocalReplica returns this node's replica of a group, or nil.
func (ro *Routes) LocalReplica(id uint32) *group.Group { return ro.Cluster.Group(id) }

// FeatureLevel returns the level of group 0 on this node. It is not known yet while that replica is missing, replays its
// log, or has not received the entry that created it.
func (ro *Routes) FeatureLevel() (level int, known bool) {
	g := ro.Cluster.Group(shard.Controller)
	known = g != nil && g.Replayed() && g.State().Map().Epoch >= shard.CreationEpoch(string(g.Replica()))
	return ro.Cluster.FeatureLevel(), known // in this order, because the replica raises the level as it catches up
}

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
	ctx, cancel := context.WithTimeout(ctx, leaderCallTimeout+time.Duration(len(payload)>>20)*time.Second)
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
	answer, _, err := ro.Cluster.Transport.CallDedicated(ctx, peer, transport.ShortCall, method, payload)
	return answer, err
}
