package client

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"raftkv/kv"
)

// A node refuses a value above its limit with a reply. But it closes the connection instead of reading an argument that exceeds both
// alwaysRead bytes and readFactor times that limit (package inbox), and that would look like a network failure.
const (
	alwaysRead = 16 << 20
	readFactor = 4
)

// runLarge is run for a request that a node may not read.
func (c *Client) runLarge(ctx context.Context, r *request) (kv.Reply, error) {
	limit := c.maxValue(ctx)
	if limit > 0 && r.longest > readFactor*limit {
		text := fmt.Sprintf("ERR an argument of '%s' has %d bytes, the limit is %d (flag --max-value)", r.name, r.longest, limit)
		return kv.Reply{}, kv.ReplyError(text)
	}
	reply, err := c.run(ctx, r)
	if limit == 0 && errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("%w; an argument has %d bytes, which may exceed the limit (flag --max-value)", err, r.longest)
	}
	return reply, err
}

// maxValue asks a node for its limit on values. It returns 0 if the node does not answer, or if the user may not ask.
func (c *Client) maxValue(ctx context.Context) int {
	ctx, cancel := context.WithTimeout(ctx, c.routes.opts.AttemptTimeout)
	defer cancel()
	reply, err := c.Do(ctx, "CONFIG", "GET", "proto-max-bulk-len")
	if err != nil || len(reply.Elems) != 2 {
		return 0
	}
	limit, _ := strconv.Atoi(string(reply.Elems[1].Str))
	return limit
}
