package node

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// An idle node, too, must let go of deleted logs: their disk space is not free before that.
func TestIdleNodeOpensDeletedLogsAgain(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c, dir := newNodes(t), t.TempDir()
		c.open(1, dir)
		time.Sleep(5 * time.Minute)
		if err := os.RemoveAll(filepath.Join(dir, "log")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		_, errLog := os.Stat(filepath.Join(dir, "log", "node.jsonl"))
		_, errTrace := os.Stat(filepath.Join(dir, "log", "trace.jsonl"))
		if err := errors.Join(errLog, errTrace); err != nil {
			t.Error(err)
		}
	})
}
