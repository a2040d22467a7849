package client

import (
	"context"
	"fmt"

	"raftkv/kv"
)

// DoAt sends a command to the node at this Redis address only. It is for commands without keys, which a node answers
// for itself and the slots that it leads. Redirects are returned, not followed. Writes are not retried.
func (c *Client) DoAt(ctx context.Context, addr string, args ...string) (kv.Reply, error) {
	r, err := c.parse(args)
	if err != nil {
		return kv.Reply{}, err
	}
	ctx, cancel := c.bound(ctx, r.effect)
	defer cancel()
	n := c.routes.node(addr)
	reply, sent, err := n.do(ctx, r)
	if err != nil && r.effect == reads && ctx.Err() == nil {
		reply, sent, err = n.do(ctx, r) // the pooled connection may predate a restart of the node
	}
	switch {
	case err == nil:
		return reply, reply.Err()
	case sent && r.effect != reads:
		return kv.Reply{}, fmt.Errorf("%w: %s: %w", ErrUncertain, r.name, err)
	}
	return kv.Reply{}, fmt.Errorf("%s failed and had no effect: %w", r.name, err)
}
