package node

import (
	"os"
	"testing"
	"time"

	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/slottable"
	"raftkv/shard"
)

// Usually the map follows within milliseconds. Here it never comes, because the node has lost group 0 and is alone.
func TestCommandsWaitForTheMapAfterRestart(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 3)
		old := c.all["n3"]
		for _, id := range []string{"n1", "n2", "n3"} {
			c.stop(c.all[id])
		}
		if err := os.RemoveAll(old.folder.Group(shard.Controller)); err != nil {
			t.Fatal(err)
		}
		routes := c.start(3, old.config.Dir).routes
		for _, waits := range []bool{true, false} {
			for _, table := range []routing.Table{routes, slottable.Standalone{Routes: routes}} {
				if route := table.Route(0); route.Moving != waits || route.LeaderAddr != nil {
					t.Errorf("%T has the route %+v; want no owner, and waiting: %v", table, route, waits)
				}
			}
			time.Sleep(routing.HandoverTimeout)
		}
	})
}
