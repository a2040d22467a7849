package join

import (
	"context"
	"fmt"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/transport"
)

// wrongClusterInterval is the time between two probes of the --join addresses.
const wrongClusterInterval = time.Second

// FailIfWrongCluster stops a node that is the only member of a cluster which it bootstrapped, while --join names a
// different cluster. It would otherwise serve, and its lack of replication would go unnoticed. A node that has peers
// keeps running, whichever cluster now owns the --join addresses.
func (me *Member) FailIfWrongCluster(ctx context.Context) {
	id := me.Folder.Identity()
	alone := id.Cluster != "" && len(id.Peers) == 0
	for alone && len(me.Join) > 0 && ctx.Err() == nil && len(me.Cluster.Map().Nodes) <= 1 {
		for _, peer := range me.Join {
			if peer == me.Cluster.Peer {
				continue
			}
			asking, cancel := context.WithTimeout(ctx, calls.Timeout)
			_, err := me.Cluster.Transport.Control(asking, peer, calls.Hello, nil)
			cancel()
			if transport.OtherCluster(err) {
				me.Fail(fmt.Errorf("cannot join another cluster: the data folder %s already holds a single-node cluster; "+
					"use an empty --data folder, or omit --join (%w)", me.Folder.Dir, err))
				return
			}
		}
		timing.Pause(ctx, wrongClusterInterval)
	}
}
