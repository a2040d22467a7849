package node

import (
	"testing"
	"time"

	"raftkv/shard"
)

func TestStoppingLeaderAvoidsAFullNode(t *testing.T) {
	for full, healthy := range map[string]string{"n1": "n3", "n3": "n1"} {
		t.Run(full, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := startCluster(t, 3, 1, 3)
				c.lead("n2", shard.Controller)
				c.lead("n2", 1)
				c.fault("full " + full)
				c.fault("delay n2 " + full + " 5ms") // it is heard last, which breaks the tie
				time.Sleep(3*time.Second + 50*time.Millisecond)
				term := c.all["n2"].cluster.Group(1).Term()
				c.stop(c.all["n2"])
				time.Sleep(time.Second)
				if got := c.all[healthy].cluster.Group(1).Term(); got != term+1 {
					t.Errorf("%s serves in term %d, want %d", healthy, got, term+1)
				}
			})
		})
	}
}
