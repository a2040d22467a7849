package client

import (
	"strings"

	"raftkv/kv"
	"raftkv/kv/redis/clusterreply"
)

// errStandalonePort is the answer of a standalone port to CLUSTER.
const errStandalonePort kv.ReplyError = "ERR This instance has cluster support disabled"

// askStandalone is ask for a standalone port, which serves all slots. The other such ports become fallbacks. It does not ask as a
// Sentinel client, because that changes how nodes treat all their clients.
func (c *Client) askStandalone(n *node) error {
	info, err := c.question(n, "INFO", "raftkv")
	if err != nil {
		return err
	}
	for addr := range strings.SplitSeq(infoField(info, "standalone_addrs"), ",") {
		if host, port, ok := kv.SplitAddr(addr); ok {
			c.routes.addFallback(clusterreply.Addr(host, port, n.addr), infoField(info, kv.ClusterField))
		}
	}
	return nil
}

// addFallback adds a node for the time when the given ones fail. Behind a port mapping its address may be out of reach, or that
// of another server, so its cluster is checked.
func (t *routes) addFallback(addr, cluster string) {
	opts := *t.opts
	opts.Cluster = cluster
	t.add(addr, &opts, true)
}

// infoField returns a value from the reply to INFO or CLUSTER INFO, or "".
func infoField(info kv.Reply, name string) string {
	for line := range strings.Lines(string(info.Str)) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(line), name+":"); ok {
			return value
		}
	}
	return ""
}
