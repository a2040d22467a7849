package client

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"raftkv/kv"
	"raftkv/kv/redis/clusterreply"
	"raftkv/kv/redis/resp"
)

// errStandalonePort is the answer of a standalone port to CLUSTER.
const errStandalonePort kv.ReplyError = "ERR This instance has cluster support disabled"

// askStandalone discovers nodes through a standalone port, which serves all slots. The other standalone ports become
// fallbacks. It avoids Sentinel commands, because they change how nodes treat all their clients.
func (c *Client) askStandalone(n *node) error {
	info, err := c.question(n, "INFO", "raftkv")
	if err != nil {
		return err
	}
	for addr := range strings.SplitSeq(infoField(info, "standalone_addrs"), ",") {
		if host, port, ok := kv.SplitAddr(addr); ok {
			c.routes.add(clusterreply.Addr(host, port, n.addr), infoField(info, kv.ClusterField))
		}
	}
	return nil
}

func (n *node) isFallback() bool { return n.fallbackOf != "" }

// dial connects to the node. Behind a port mapping, a fallback address may lead to an unrelated server. So a fallback must
// report the expected cluster id, and its error replies count as connection failures, which are retried.
func (n *node) dial(ctx context.Context) (*conn, error) {
	c, err := dial(ctx, n.addr, n.opts)
	if !n.isFallback() {
		return c, err
	}
	if err != nil {
		return nil, errors.New(err.Error())
	}
	ctx, cancel := context.WithTimeout(ctx, n.opts.AttemptTimeout)
	defer cancel()
	info, _, err := c.roundTrip(ctx, resp.AppendCommand(nil, "INFO", "raftkv"))
	if err != nil || infoField(info, kv.ClusterField) != n.fallbackOf {
		c.close()
		return nil, errors.Join(fmt.Errorf("cannot verify that %s is a node of cluster %s", n.addr, n.fallbackOf), err)
	}
	return c, nil
}

// infoField returns a value from the reply to INFO, or "".
func infoField(info kv.Reply, name string) string {
	for line := range strings.Lines(string(info.Str)) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(line), name+":"); ok {
			return value
		}
	}
	return ""
}
