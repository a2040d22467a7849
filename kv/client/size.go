package client

import (
	"context"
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

// checkSize refuses a request that a node would not read.
func (c *Client) checkSize(ctx context.Context, r *request) error {
	if r.longest <= alwaysRead {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, c.routes.opts.AttemptTimeout)
	defer cancel()
	reply, _ := c.Do(ctx, "CONFIG", "GET", "proto-max-bulk-len") // without the limit, the node decides
	if len(reply.Elems) != 2 {
		return nil
	}
	if limit, err := strconv.Atoi(string(reply.Elems[1].Str)); err == nil && r.longest > readFactor*limit {
		return kv.ReplyError(fmt.Sprintf("ERR an argument of '%s' has %d bytes, the limit is %d (flag --max-value)", r.name, r.longest, limit))
	}
	return nil
}
