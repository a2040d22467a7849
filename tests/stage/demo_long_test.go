//go:build long

package stage

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

// The whole demo holds, leaves a report of its run, and nothing else.
func TestDemo(t *testing.T) {
	cluster.Logfilter(t) // stands beside raftkv
	temporary, report := t.TempDir(), filepath.Join(t.TempDir(), "run.html")
	c := exec.CommandContext(t.Context(), cluster.Binary(t), "demo", "--pace", "auto", "--report", report)
	c.Env = append(os.Environ(), "TMPDIR="+temporary)
	out, err := c.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "8 of 8") {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, want := range []string{"Without a snapshot: ", "With a snapshot: ", "begins to move slots"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("it does not say %q:\n%s", want, out)
		}
	}
	t.Logf("%s", out)
	if info, err := os.Stat(report); err != nil || info.Size() < 100_000 || info.Size() > 2_000_000 {
		t.Errorf("the report: %v, %v", info, err)
	}
	if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}
