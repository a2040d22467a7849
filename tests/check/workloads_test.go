package check

import (
	"os"
	"path/filepath"
	"testing"

	"raftkv/tests/cluster"
)

func TestCheckPassesOnlyWithItsWorkloads(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Flags: []string{"--enable-faults"}})
	out := t.TempDir()
	earlier := filepath.Join(out, "violation-x.jsonl")
	if err := os.WriteFile(earlier, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	check := func(code int, text, workloads, length string) {
		t.Helper()
		wantExit(t, code, text, "check", "--faults=none", "--quiet", "--data", c.Dir(), "--out", out, "--workloads", workloads, "--for", length)
	}
	wantExit(t, 0, "", "fault", "uncertain-lost", "INCR", "--data", c.Dir())
	check(2, "no write was acknowledged", "counter", "200ms")
	check(2, "the defining operation of counter never succeeded", "counter,register", "1s")
	check(0, "active before the run: uncertain-lost", "cas", "2s")
	if _, err := os.Stat(earlier); err == nil {
		t.Error("the violation of an earlier run is still there")
	}
}
