package client

import (
	"raftkv/kv"
	"raftkv/kv/redis/clusterreply"
	"raftkv/shard"
)

// errStandalonePort is the answer of a standalone port to CLUSTER.
const errStandalonePort kv.ReplyError = "ERR This instance has cluster support disabled"

// askStandalone is ask for a standalone port, which serves all slots, and names the other such ports as a Sentinel.
func (c *Client) askStandalone(n *node) error {
	masters, err := c.question(n, "SENTINEL", "MASTERS")
	if err != nil || len(masters.Elems) == 0 {
		return err
	}
	name := fieldOf(masters.Elems[0], "name")
	others, err := c.question(n, "SENTINEL", "SENTINELS", name)
	if err != nil {
		return err
	}
	for _, other := range others.Elems {
		c.routes.node(clusterreply.Addr(fieldOf(other, "ip"), fieldOf(other, "port"), n.addr))
	}
	// This fails at a node without a quorum. Otherwise the client stays: the other addresses may be out of its reach.
	if _, err := c.question(n, "SENTINEL", "MASTER", name); err != nil {
		return err
	}
	for slot := range uint16(shard.Slots) {
		c.routes.setOwner(slot, n)
	}
	return nil
}

// fieldOf returns a value from a reply in which names and values alternate.
func fieldOf(r kv.Reply, name string) string {
	for i := 0; i+1 < len(r.Elems); i += 2 {
		if string(r.Elems[i].Str) == name {
			return string(r.Elems[i+1].Str)
		}
	}
	return ""
}
