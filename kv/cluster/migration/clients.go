package migration

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/shard"
)

// askTimeout is how long a node may take to tell how its clients are. Who needs longer has no time to spare.
const askTimeout = 100 * time.Millisecond

// clientsSuffer asks the nodes that work for a migration whether their clients are worse off than before it began. A node
// that is down has none.
func (mo *Mover) clientsSuffer(ctx context.Context, x shard.Migration, began time.Time) bool {
	ago := time.Since(began) // clocks may differ
	if mo.Suffer(ago) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	peers := slices.Concat(mo.Cluster.CopiesOf(x.From), mo.Cluster.CopiesOf(x.To))
	slices.Sort(peers)
	var some atomic.Bool
	var asking sync.WaitGroup
	for _, peer := range slices.Compact(peers) {
		asking.Go(func() {
			suffer := false
			if err := mo.Cluster.Ask(ctx, peer, calls.Suffer, ago, &suffer); suffer || calls.Unknown(err) || ctx.Err() != nil {
				some.Store(true)
			}
		})
	}
	asking.Wait()
	return some.Load()
}

// ServeSuffer answers clientsSuffer of another node.
func (mo *Mover) ServeSuffer(payload []byte) ([]byte, error) {
	var ago time.Duration
	if err := json.Unmarshal(payload, &ago); err != nil {
		return nil, fmt.Errorf("a question about clients: %w", err)
	}
	return json.Marshal(mo.Suffer(ago))
}
