package backup

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/snapshot"
	"raftkv/tests/cluster"
)

// The command of a restore dies when it has committed one of two slots.
func TestBackupWaitsForTheEndOfARestore(t *testing.T) {
	for _, groups := range []int{1, 3} {
		c := cluster.Start(t, cluster.Options{Nodes: 1, Groups: groups})
		conn := cluster.MustDial(t, c.At("n1").Redis)
		do := func(args [][]byte) {
			var words []string
			for _, arg := range args {
				words = append(words, string(arg))
			}
			mustDo(t, conn, words...)
		}
		var slots []string
		for _, key := range []string{"b", "a"} {
			var chunk snapshot.Chunk
			slot := shard.Slot([]byte(key))
			chunk.Key(slot, []byte(key), []byte("v"), 0, 0, 0)
			do(fsm.BringCommand(key, "test", chunk.Take()))
			slots = append(slots, fmt.Sprint(slot))
		}
		do(fsm.ShowCommand(shard.KeyOf(fsm.DecisionSlot), "test", "decide", "skip", strings.Join(slots, ",")))
		do(fsm.ShowCommand("a", "test", "skip"))
		if out := cluster.Must(t, "backup", filepath.Join(t.TempDir(), "backup"), "--data", c.Dir()); !strings.Contains(out, ": 2 keys") {
			t.Errorf("%d groups: %s", groups, out)
		}
	}
}
