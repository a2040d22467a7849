package cluster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"raftkv/shard"
)

// BeginMove begins to move a third of all slots in a cluster of three groups. Each round takes the next third, and
// each third goes to the next group. The balancer pauses meanwhile, because a slot that it is moving cannot be moved again.
func (c *Cluster) BeginMove(round int) {
	c.t.Helper()
	const groups = 3
	third := round % groups
	first, last := third*shard.Slots/groups, (third+1)*shard.Slots/groups-1
	slots := fmt.Sprintf("%d-%d", first, last)
	to := fmt.Sprint(1 + (third+1+round/groups)%groups)
	RunWithRetries(c.t, "balance", "off", "--data", c.Dir())
	defer RunWithRetries(c.t, "balance", "on", "--data", c.Dir())
	c.Eventually("earlier moves of slots "+slots+" have ended", func() error {
		var m shard.Map
		client := http.Client{Timeout: callTimeout}
		response, err := client.Get("http://" + c.nodes()[0].HTTP + "/v1/map")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("GET /v1/map: %s", response.Status)
		}
		if err := json.NewDecoder(response.Body).Decode(&m); err != nil {
			return err
		}
		for _, x := range m.Migrations {
			if slices.ContainsFunc(x.Slots, func(r shard.Range) bool { return int(r.From()) <= last && int(r.To()) >= first }) {
				return fmt.Errorf("migration %d is running", x.Epoch)
			}
		}
		return nil
	})
	RunWithRetries(c.t, "slots", "move", "--slots", slots, "--to", to, "--wait=false", "--data", c.Dir())
}
