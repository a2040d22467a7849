package node

import (
	"testing"
	"time"

	"raftkv/kv/platform/logline"
	"raftkv/shard"
	"raftkv/shard/controller"
)

// A drained node gets a new replica of group 0, which replays old maps. They must not bring back a deleted replica: it
// would have forgotten its votes and entries, and a follower with an old configuration could win with its vote.
func TestDeletedReplicaStaysDeleted(t *testing.T) { inVirtualTime(t, testDeletedReplicaStaysDeleted) }

func testDeletedReplicaStaysDeleted(t *testing.T) {
	c := newNodes(t)
	for i := range 4 {
		c.open(i+1, t.TempDir())
		time.Sleep(3 * time.Second)
	}
	time.Sleep(15 * time.Second)
	drained := c.all["n3"]
	controllerReplica, began := drained.cluster.Group(shard.Controller).Replica(), time.Now()
	c.change(c.all["n1"], controller.Drain("n3"))
	time.Sleep(20 * time.Second)
	if groups := drained.cluster.Groups(); len(groups) != 1 || groups[0].Replica() == controllerReplica {
		t.Fatalf("the drain has not ended: the node has %d replicas", len(groups))
	}
	for _, e := range lines(t, drained.config.Dir) {
		if e.Time.After(began) && (e.Msg == "the replica is open" || e.Msg == logline.NoLeader || e.Msg == logline.RaftTimeout) {
			t.Errorf("during the drain: %s %v", e.Msg, e.Attrs)
		}
	}
}
