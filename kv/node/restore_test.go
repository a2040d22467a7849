package node

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/snapshot"
	"raftkv/tests/cluster"
)

// The staged keys of a restore whose command has died are freed in all groups.
func TestDeadRestoreIsDropped(t *testing.T) { inVirtualTime(t, testDeadRestoreIsDropped) }

func testDeadRestoreIsDropped(t *testing.T) {
	c := newNodes(t)
	c.edit = func(config *Config) { config.Groups = 2 }
	n := c.open(1, t.TempDir())
	do := func(words [][]byte) {
		t.Helper()
		if reply := n.Do(t.Context(), words...); reply.Kind == kv.Error {
			t.Fatalf("%.60q: %s", words, reply)
		}
	}
	const size = 100_000
	for slot := uint16(0); slot < shard.Slots; slot += shard.Slots / 4 {
		var chunk snapshot.Chunk
		chunk.Key(slot, []byte(shard.KeyOf(slot)), bytes.Repeat([]byte("x"), size), 0, 0, 0)
		do(fsm.BringCommand(shard.KeyOf(slot), "dead", chunk.Take()))
	}
	do(fsm.ShowCommand(shard.KeyOf(fsm.DecisionSlot), "dead", "alive"))
	kept := func() (bytes int64) {
		for _, id := range []uint32{1, 2} {
			bytes += n.cluster.Group(id).State().Memory()
		}
		return bytes
	}
	heard := n.abandonDeadRestores(t.Context(), nil, time.Hour)
	if len(heard) != 1 || kept() < 4*size {
		t.Fatalf("a restore that lives is dropped: %v, %d bytes", heard, kept())
	}
	n.abandonDeadRestores(t.Context(), heard, 0)
	cluster.Eventually(t, "the memory is freed", func() error {
		if left := kept(); left > size {
			return fmt.Errorf("%d bytes are left", left)
		}
		return nil
	})
}
