package node

import (
	"errors"
	"testing"

	"raftkv/kv/cluster/migration"
	"raftkv/shard"
	"raftkv/tests/cluster"
)

// There is a lull until clients come: to this node, or to any that reports them.
func TestLull(t *testing.T) {
	c := newNodes(t)
	n := c.open(1, t.TempDir())
	c.do(n, "SET", "a", "1")
	l := &migration.Lull{Load: n.Load, Commands: n.redis.Stats.Commands.Load}
	begins := func() {
		t.Helper()
		cluster.Eventually(t, "a lull", func() error {
			if !l.Here(t.Context()) {
				return errors.New("there is none")
			}
			return nil
		})
	}
	begins()
	cluster.Eventually(t, "the end of the lull", func() error {
		n.redis.Stats.Commands.Add(migration.LullOps) // each time: what came before the last question does not count
		if l.Here(t.Context()) {
			return errors.New("clients have come here, and there is a lull")
		}
		return nil
	})
	begins()
	cluster.Eventually(t, "the end of the lull", func() error {
		for range 100 * migration.LullOps {
			n.cluster.Group(1).Heat().Write(shard.Slot([]byte("a")), 10)
		}
		if l.Here(t.Context()) {
			return errors.New("clients ask other nodes, and there is a lull")
		}
		return nil
	})
}
