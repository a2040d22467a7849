package node

import (
	"strings"
	"testing"

	"raftkv/kv/cluster/join"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// A program that does not know the cluster's feature level gets no place.
func TestTooOldProgramIsRefused(t *testing.T) { inVirtualTime(t, testTooOldProgramIsRefused) }

func testTooOldProgramIsRefused(t *testing.T) {
	c := newNodes(t)
	n := c.open(1, t.TempDir())
	old := join.Request{Node: shard.Node{ID: "n2", Peer: c.addr(2, 2), Incarnation: "i"}, Level: agreed.NewestLevel - 1}
	_, err := n.member.Admit(t.Context(), old)
	if err == nil || !strings.Contains(err.Error(), "upgrade raftkv on this node") || len(n.cluster.Map().Nodes) != 1 {
		t.Fatalf("%v; the cluster has %v", err, n.cluster.Map().Nodes)
	}
}
