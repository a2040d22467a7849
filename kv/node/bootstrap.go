package node

// A cluster begins with three writes: node.json with the cluster's id, the secret, and the replica of group 0. The first
// one decides, and openAll repeats the others after a crash. No node is admitted before the last one, and so none without
// the secret.

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"raftkv/kv"
	"raftkv/kv/cluster/datadir"
	"raftkv/shard/agreed"
)

// founder returns the peer address of the only node that may begin the cluster, or "" unless both Bootstrap and Join are set.
func (c *Config) founder() string {
	if !c.Bootstrap || len(c.Join) == 0 {
		return ""
	}
	return c.Join[0]
}

// fillInitialNodes sets the default of InitialNodes, and refuses a Join that omits some of them: they would not be asked.
func (c *Config) fillInitialNodes() error {
	if c.founder() == "" {
		c.InitialNodes = cmp.Or(c.InitialNodes, 1)
		return nil
	}
	listed := len(slices.Compact(slices.Sorted(slices.Values(c.Join))))
	c.InitialNodes = cmp.Or(c.InitialNodes, listed)
	if listed < c.InitialNodes {
		return fmt.Errorf("with --bootstrap, --join must list all %d initial nodes, but it lists only %d", c.InitialNodes, listed)
	}
	if listed == 1 {
		return errors.New("with --bootstrap, --join must list all initial nodes; for a single-node cluster, omit --join")
	}
	return nil
}

// newCluster makes id the identity of a new cluster's first node.
func (c *Config) newCluster(id *datadir.Identity) {
	id.Cluster, id.Bootstrap, id.Peers = kv.RandomHex(8), true, nil
	id.Initial = datadir.Initial{Groups: c.Groups, Nodes: c.InitialNodes, Level: cmp.Or(c.level, agreed.NewestLevel), Copies: c.Copies}
}

// beginCluster begins a cluster on a running node that has none.
func (n *Node) beginCluster() error {
	if err := n.folder.Update(n.config.newCluster); err != nil {
		return err
	}
	if err := n.keys.Create(n.hasNodeCert()); err != nil {
		return err
	}
	n.member.SetReplica(n.beginner()) // alignController opens it
	n.nudge()
	return nil
}
