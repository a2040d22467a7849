package node

import (
	"fmt"
	"testing"

	"raftkv/kv/platform/nettest"
	"raftkv/kv/redis/database"
	"raftkv/shard"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// A client of the standalone port keeps its database, and its commands on several keys, while the cluster is divided.
func TestDividingGoesUnnoticed(t *testing.T) { inVirtualTime(t, testDividingGoesUnnoticed) }

func testDividingGoesUnnoticed(t *testing.T) {
	s := &sharded{nodes: newNodes(t)}
	s.edit = func(config *Config) { config.Standalone = fmt.Sprint("127.0.0.1:", nettest.Memory.FreePorts(1)) }
	n := s.open(1, t.TempDir())
	s.change(n, controller.SetBalance(false))
	first, second := s.dial(n), s.dial(n)
	second.want("SELECT 1", "+OK")
	second.want("SET k v", "+OK")
	first.want("MSET a 1 b 2", "+OK")

	added, err := n.orders.AddGroup(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	a, db := shard.Slot([]byte("a")), database.Slot(1)
	cluster.Eventually(t, "a migration to the second group", func() error {
		_, err := n.orders.MoveSlots(t.Context(), shard.Normalize([]shard.Range{{a, a}, {db, db}}), added.Group, "a test")
		return err // until the group has a leader
	})
	cluster.Eventually(t, "its end", func() error {
		moved := n.routes.Owner(a) == added.Group && n.routes.Owner(db) == added.Group
		first.want("RENAME a c", "+OK")
		first.want("RENAME c a", "+OK")
		first.want("MGET a b", "*2 $1 1 $1 2")
		second.want("GET k", "$1 v")
		if !moved {
			return fmt.Errorf("%v", n.cluster.Map().Migrations)
		}
		return nil
	})
}
