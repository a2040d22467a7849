package node

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"raftkv/kv/cluster/adminops"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// A client may write to database 1 while a second group is added, with which nobody could reach that key. The group
// goes again, and if it could not, no slot leaves the first one.
func TestKeysAreNotStranded(t *testing.T) { inVirtualTime(t, testKeysAreNotStranded) }

func testKeysAreNotStranded(t *testing.T) {
	c := newNodes(t)
	n := c.open(1, t.TempDir())
	c.change(n, controller.SetBalance(false))
	conn, err := dialRedis(t, n.config.Redis)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	do := func(words ...string) {
		t.Helper()
		if r, err := conn.Do(words...); err != nil || string(r.Str) != "OK" {
			t.Fatalf("%v: %v, %v", words, r, err)
		}
	}
	reached := func() {
		t.Helper()
		cluster.Eventually(t, "the key of database 1", func() error {
			r, err := conn.Do("GET", "k")
			if err == nil && string(r.Str) != "v" {
				err = fmt.Errorf("%v", r) // the routes follow the map a little later
			}
			return err
		})
	}
	looks := 0
	orders := adminops.New(n.cluster, func(ctx context.Context) wire.Status {
		is := n.Status(ctx)
		if looks++; looks == 1 {
			do("SELECT", "1")
			do("SET", "k", "v")
		}
		return is
	}, nil)
	if reply, err := orders.AddGroup(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "database 1 has 1 keys") {
		t.Errorf("a group is added: %v, %v", reply, err)
	}
	reached()

	c.change(n, controller.AddGroup([]string{"n1"}))
	groups := n.cluster.Map().DataGroups()
	second := groups[len(groups)-1].ID
	cluster.Eventually(t, "a migration to the second group", func() error {
		_, err := n.orders.MoveSlots(t.Context(), []shard.Range{{0, 99}}, second, "a test")
		return err // until the group has a leader
	})
	cluster.Eventually(t, "its end", func() error {
		if left := n.cluster.Map().Migrations; len(left) > 0 {
			return fmt.Errorf("%v", left)
		}
		return nil
	})
	c.change(n, controller.RemoveGroup(second))
	reached()
}
