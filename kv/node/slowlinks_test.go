package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"raftkv/shard"
)

// moveKey begins to move a key's slot to the other of two groups, which n1 leads. n2 leads the source, which is returned.
func (c *nodes) moveKey(key string, before func(source uint32)) (source uint32) {
	slot := shard.Slot([]byte(key))
	source = c.all["n1"].routes.Owner(slot)
	c.lead("n1", shard.Controller)
	c.lead("n1", 3-source)
	c.lead("n2", source)
	before(source)
	c.order("POST", "/v1/migrations", fmt.Sprintf(`{"slots":[[%d,%d]],"to":%d}`, slot, slot, 3-source))
	return source
}

// The value needs longer than the first timeout of a migration's command.
func TestLargeValueMovesOverNarrowLinks(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 2, 3, withStandalone, func(config *Config) { config.Network = narrowNetwork{config.Network} })
		source := c.moveKey("a", func(uint32) {
			_ = c.try("n2", "SET", "a", strings.Repeat("x", 384<<10)) // it commits later
			time.Sleep(15 * time.Second)
		})
		time.Sleep(2 * time.Minute)
		c.migrationsEnd("n1")
		if got := c.do(c.all["n1"], "GET", "a"); len(got) != 384<<10 || c.all["n1"].routes.Owner(shard.Slot([]byte("a"))) == source {
			t.Errorf("the slot has not moved, or has %d bytes", len(got))
		}
	})
}

// Each part needs longer to commit than the target's leader waits for an entry.
func TestSeveralLargeValuesMoveOverNarrowLinks(t *testing.T) {
	for _, leader := range []string{"n1", "n2"} { // of the source; n1 leads the target
		t.Run(leader, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := startCluster(t, 3, 2, 3, withStandalone, func(config *Config) { config.Network = narrowNetwork{config.Network} })
				keys := []string{"{a}1", "{a}2", "{a}3"}
				source := c.moveKey("a", func(source uint32) {
					c.lead(leader, source)
					for _, key := range keys {
						_ = c.try(leader, "SET", key, strings.Repeat("x", 384<<10)) // it commits later
						time.Sleep(15 * time.Second)
					}
				})
				time.Sleep(4 * time.Minute)
				c.migrationsEnd("n1")
				for _, key := range keys {
					if got := c.do(c.all["n1"], "GET", key); len(got) != 384<<10 || c.all["n1"].routes.Owner(shard.Slot([]byte(key))) == source {
						t.Errorf("%s has not moved, or has %d bytes", key, len(got))
					}
				}
			})
		})
	}
}

// The source's leader reaches the target's only through another node, which must wait long enough too.
func TestLargeValueMovesThroughRelay(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 5, 2, 3, withStandalone, func(config *Config) { config.Network = narrowNetwork{config.Network} })
		c.lead("n2", shard.Controller)
		c.lead("n1", 1)
		c.lead("n4", 2)
		_ = c.try("n1", "SET", "b", strings.Repeat("x", 384<<10)) // it commits later
		time.Sleep(15 * time.Second)
		c.fault("cut n1 n4")
		c.order("POST", "/v1/migrations", `{"slots":[[3300,3300]],"to":2}`)
		time.Sleep(5 * time.Minute)
		c.migrationsEnd("n2")
		if got, owner := len(c.do(c.all["n4"], "GET", "b")), c.all["n4"].routes.Owner(3300); got != 384<<10 || owner != 2 {
			t.Errorf("b has %d bytes, in group %d", got, owner)
		}
	})
}

// The migration's driver waits for an entry that never commits, and the leader cannot hand over.
func TestLeaderWithoutProgressShutsDown(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 2, 3, withStandalone)
		defer c.all["n1"].faults.Heal(t.Context(), "")
		c.moveKey("a", func(source uint32) { c.fault(fmt.Sprint("discard entries group ", source)) })
		time.Sleep(time.Second)
		began := time.Now()
		if c.stop(c.all["n2"]); time.Since(began) > commandGrace+time.Second {
			t.Errorf("the shutdown takes %v", time.Since(began))
		}
	})
}

// The tries of a large part would take minutes together.
func TestCancelEndsTriesOfLargePart(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 2, 3, withStandalone, func(config *Config) { config.Network = narrowNetwork{config.Network} })
		c.moveKey("a", func(uint32) {
			_ = c.try("n2", "SET", "a", strings.Repeat("x", 768<<10)) // it commits later
			time.Sleep(30 * time.Second)
		})
		time.Sleep(2 * time.Second)
		c.order("DELETE", fmt.Sprint("/v1/migrations/", c.all["n1"].cluster.Map().Migrations[0].Epoch), "")
		c.migrationsEnd("n1")
	})
}
