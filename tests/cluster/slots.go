package cluster

import (
	"fmt"

	"raftkv/shard"
)

// BeginMove begins to move a third of all slots in a cluster of three groups. Each round takes the next third, and
// each third goes to the next group.
func (c *Cluster) BeginMove(round int) {
	c.t.Helper()
	const groups = 3
	third := round % groups
	slots := fmt.Sprintf("%d-%d", third*shard.Slots/groups, (third+1)*shard.Slots/groups-1)
	to := fmt.Sprint(1 + (third+1+round/groups)%groups)
	RunWithRetries(c.t, "slots", "move", "--slots", slots, "--to", to, "--wait=false", "--data", c.Dir())
}
