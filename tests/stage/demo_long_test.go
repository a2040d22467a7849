//go:build long

package stage

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/admin/localcluster"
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
	for _, want := range []string{"Without a snapshot: ", "With a snapshot: ", "begins to move slots", "nothing was lost"} {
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

func TestKilledDemoLeavesNothing(t *testing.T) {
	temporary := t.TempDir()
	c := exec.CommandContext(t.Context(), cluster.Binary(t), "demo", "--pace", "1h")
	c.Env = append(os.Environ(), "TMPDIR="+temporary)
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	var nodes []localcluster.Node
	dead := func(n localcluster.Node) bool { return n.State() == localcluster.Dead }
	cluster.Eventually(t, "three nodes", func() error {
		dirs, _ := filepath.Glob(filepath.Join(temporary, "raftkv-demo-*")) // the pattern is valid
		if len(dirs) == 0 {
			return errors.New("there is no folder")
		}
		local, err := localcluster.Open(dirs[0], "")
		if err != nil {
			return err
		}
		if nodes, err = local.Nodes(); len(nodes) != 3 || slices.ContainsFunc(nodes, dead) {
			return errors.Join(errors.New("not all nodes run"), err)
		}
		return nil
	})
	if err := c.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = c.Wait() // it was killed
	cluster.Eventually(t, "the end of the cluster", func() error {
		left, err := os.ReadDir(temporary)
		if nodes = slices.DeleteFunc(nodes, dead); len(nodes) > 0 || len(left) > 0 {
			return fmt.Errorf("%d nodes and %d folders are left", len(nodes), len(left))
		}
		return err
	})
}
