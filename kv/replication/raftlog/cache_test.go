package raftlog

import (
	"testing"

	"github.com/hashicorp/raft"
)

// A leader replicates entries from the cache before they are on its disk.
func TestShrinkKeepsEntriesThatAreNotDurable(t *testing.T) {
	var c cache
	for index := range uint64(6) {
		c.add([]*raft.Log{{Index: index + 1, Data: make([]byte, 900<<10)}})
	}
	for _, step := range []struct{ durable, first uint64 }{{0, 1}, {2, 3}, {6, 5}} {
		c.shrink(smallCacheBytes, step.durable)
		if !c.get(step.first, new(raft.Log)) || c.get(step.first-1, new(raft.Log)) {
			t.Errorf("with %d durable entries the cache does not begin at %d", step.durable, step.first)
		}
	}
}
