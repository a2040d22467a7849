package migration

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/shard"
)

// latencyTimeout bounds the latency query. A node that takes longer counts as overloaded.
const latencyTimeout = 100 * time.Millisecond

// anyLatencyRose reports whether client latency has risen since the migration began, on any node that takes part in it.
// A node that is down has no clients, and does not count.
func (mo *Mover) anyLatencyRose(ctx context.Context, x shard.Migration, began time.Time) bool {
	ago := time.Since(began) // clocks may differ
	if mo.LatencyRose(ago) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, latencyTimeout)
	defer cancel()
	peers := slices.Concat(mo.Cluster.ReplicaPeers(x.From), mo.Cluster.ReplicaPeers(x.To))
	slices.Sort(peers)
	return slices.Contains(calls.FanOut(slices.Compact(peers), func(peer string) (rose bool) {
		_ = mo.Cluster.CallJSON(ctx, peer, calls.LatencyRose, ago, &rose) // a node that is down has no clients
		return rose || ctx.Err() != nil
	}), true)
}

// ServeLatencyRose handles the RPC of anyLatencyRose.
func (mo *Mover) ServeLatencyRose(payload []byte) ([]byte, error) {
	var ago time.Duration
	if err := json.Unmarshal(payload, &ago); err != nil {
		return nil, fmt.Errorf("malformed latency request: %w", err)
	}
	return json.Marshal(mo.LatencyRose(ago))
}
