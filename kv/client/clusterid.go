package client

import (
	"context"
	"fmt"

	"raftkv/kv"
	"raftkv/kv/redis/clusterreply"
	"raftkv/kv/redis/resp"
)

// checkClusterID fails if the node belongs to another cluster, which may have taken over the address of a stopped node.
// A node that has not joined a cluster yet is accepted.
func (c *conn) checkClusterID(ctx context.Context, cluster string) error {
	reply, _, err := c.roundTrip(ctx, resp.AppendCommand(nil, "CLUSTER", "INFO"))
	if err == nil && kv.ReplyError(reply.Str) == errStandalonePort {
		reply, _, err = c.roundTrip(ctx, resp.AppendCommand(nil, "INFO", "raftkv"))
	}
	if err == nil && reply.Kind == kv.Error && clusterreply.Classify(kv.ReplyError(reply.Str)) == clusterreply.Loading {
		err = reply.Err() // the connection would serve later, unchecked
	}
	if err != nil {
		return fmt.Errorf("cannot get the cluster id: %w", err)
	}
	if id := infoField(reply, kv.ClusterField); id != "" && id != cluster {
		return fmt.Errorf("the node belongs to another cluster: %s, expected %s", id, cluster)
	}
	return nil
}
