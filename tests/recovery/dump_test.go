package recovery

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

func TestDumpReportsMissingEntries(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1})
	fill(t, c, 0, 20, 200_000) // more than the first segment takes
	c.KillAll()
	dir := c.At("n1").Dir + "/groups/1"
	cluster.Must(t, "dump", "log", dir, "--key=none")
	segments, _ := filepath.Glob(dir + "/wal/*.wal")
	if err := os.Truncate(segments[0], 300_000); err != nil {
		t.Fatal(err)
	}
	if out, err := cluster.Run(t, "dump", "log", dir, "--key=none"); err == nil || !strings.Contains(out, "are missing") {
		t.Errorf("%v: %s", err, out)
	}
}
