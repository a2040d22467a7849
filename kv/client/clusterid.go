package client

import (
	"context"
	"errors"
	"fmt"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
)

// checkClusterID fails if the node belongs to another cluster, which may have taken over the address of a stopped node.
// Older nodes that report no cluster id are accepted.
func (c *conn) checkClusterID(ctx context.Context, cluster string) error {
	reply, _, err := c.roundTrip(ctx, resp.AppendCommand(nil, "CLUSTER", "INFO"))
	if err == nil && errors.Is(reply.Err(), errStandalonePort) {
		reply, _, err = c.roundTrip(ctx, resp.AppendCommand(nil, "INFO", "raftkv"))
		if err == nil && len(reply.Str) == 0 {
			return errors.New("this server is no node of raftkv")
		}
	}
	if err != nil {
		return fmt.Errorf("CLUSTER INFO: %w", err)
	}
	if id := infoField(reply, kv.ClusterField); id != "" && id != cluster {
		return fmt.Errorf("this is another cluster: %s, and %s is meant", id, cluster)
	}
	return nil
}
