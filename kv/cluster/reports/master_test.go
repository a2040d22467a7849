package reports

import (
	"testing"

	"raftkv/kv/wire"
	"raftkv/shard"
)

// A node of an older release names the controller's node, whatever the bulletin says.
func TestMasterAgreesWithOlderReleases(t *testing.T) {
	m := &shard.Map{Nodes: []shard.Node{{ID: "n1", State: shard.Active}, {ID: "n2", State: shard.Active}, {ID: "n3", State: shard.Active}}}
	for upgraded, want := range map[bool]string{true: "n1", false: "n2"} {
		b := New(nil, func(uint64, wire.Event) {})
		b.Begin(2, &Bulletin{Master: "n1", SentinelInUse: true})
		for _, n := range m.Nodes {
			b.Enter(Report{Node: n.ID, Standalone: n.ID + ":6379", FollowsMaster: upgraded || n.ID != "n3"})
		}
		b.ChooseMaster(m, "n2", func(string) bool { return false })
		if got := b.now.Master; got != want {
			t.Errorf("n3 is upgraded: %v; the master is %s, want %s", upgraded, got, want)
		}
	}
}
