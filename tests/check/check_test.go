// Package check tests `raftkv check` on real clusters: it must find the violation
// when a rule is broken on purpose, and none when all rules hold.
package check

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
	"raftkv/tests/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }

// tooth is a rule that is broken, and the check that finds out.
type tooth struct {
	rule   string
	groups int
	faults string
	flags  string
	finds  []string // one of these checks at least
}

var teeth = []tooth{
	{"ack-before-commit", 1, "none", "", []string{check.Linearizable}},
	{"no-fsync", 1, "kill-all", "--gap 1s", []string{check.Acknowledged, check.Counters, check.Linearizable}}, // time to elect a leader
	{"any-version", 1, "none", "--workloads version", []string{check.Linearizable}},
	{"blind-scripts", 1, "none", "--workloads lock,counter", []string{check.Counters, check.Linearizable}},
	{"forgetful-watch", 1, "none", "--workloads watch", []string{check.Watches}},
	{"lossy-queue", 1, "none", "--workload jobs", []string{check.Jobs}},
}

// TestTeeth breaks one rule after the other, and the check must find each.
// Rules whose violation takes luck in real time are left to the scenarios and planted bugs of tests/simulator.
func TestTeeth(t *testing.T) {
	for _, tooth := range teeth {
		t.Run(tooth.rule, func(t *testing.T) {
			c := cluster.Start(t, cluster.Options{Groups: tooth.groups, Flags: []string{"--enable-faults", "--unsafe=" + tooth.rule}})
			report, code := run(t, c, tooth.faults, "--for 400s --window 2s --stop-early "+tooth.flags)
			if code != 1 {
				t.Fatalf("exit code %d, want 1", code)
			}
			var found []string
			for _, ch := range report.Checks {
				if ch.Result == history.Violated {
					found = append(found, ch.Name)
				}
			}
			// What loses or hides writes may hit jobs or transactions first, and then the run stops.
			expected := append([]string{check.Jobs, check.Serializable, check.Balances}, tooth.finds...)
			if !slices.ContainsFunc(found, func(name string) bool { return slices.Contains(expected, name) }) {
				t.Errorf("what is wrong is %q, want one of %q", found, tooth.finds)
			}
			if slices.Contains(found, check.Linearizable) {
				judgeAgain(t, report)
			}
		})
	}
}

// These workloads find transactions and scripts that ignore changes of the keys that they have read.
func TestWorkloadsFindLostUpdates(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Groups: 1, Flags: []string{"--enable-faults", "--unsafe=blind-scripts"}, Standalone: true})
	finds := map[string]string{"optimistic": check.Linearizable, "list-append": check.Serializable, "bank": check.Balances}
	for workload, name := range finds {
		report, code := run(t, c, "none", "--workloads "+workload+" --for 2m --window 250ms --stop-early")
		if code != 1 || !slices.ContainsFunc(report.Problems, func(p check.Problem) bool { return p.Check == name }) {
			t.Errorf("%s: exit code %d: %+v", workload, code, report.Checks)
		}
	}
}

// judgeAgain sees that files tell the same as the run.
func judgeAgain(t *testing.T, report *check.Report) {
	cmd := exec.Command(cluster.Binary(t), "check", "--history", report.History)
	out, _ := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != 1 || !bytes.Contains(out, []byte("VIOLATED")) {
		t.Errorf("judged again: exit code %d\n%s", cmd.ProcessState.ExitCode(), out)
	}
	for _, p := range report.Problems {
		if p.Check != check.Linearizable {
			continue
		}
		if picture, err := os.ReadFile(p.Picture); err != nil || !bytes.Contains(picture, []byte("<html")) {
			t.Errorf("the picture: %v", err)
		}
		part, err := os.Open(p.File)
		if err != nil {
			t.Fatal(err)
		}
		defer part.Close()
		if ops, err := history.Read(part); err != nil || len(ops) == 0 {
			t.Errorf("the smallest part has %d operations: %v", len(ops), err)
		}
		return
	}
	t.Error("no operations are shown that cannot be")
}

// TestSafe tries the workloads that find broken rules, and all faults, on clusters without any. Some clients have no
// cluster support, and send all commands to one node, leader or not.
func TestSafe(t *testing.T) {
	runs, lasts := []tooth{{faults: "all"}}, 6*time.Second
	for _, r := range teeth { // "all" includes the faults of the teeth, but not their workloads
		if r.faults == "none" {
			runs = append(runs, r)
		}
	}
	c := cluster.Start(t, cluster.Options{Groups: 3, Flags: []string{"--enable-faults"}, Standalone: true})
	for _, r := range runs {
		report, code := runUntilProven(t, c, r, lasts)
		if code != 0 {
			t.Errorf("%s: exit code %d: %+v", r.faults, code, report.Checks)
		}
		if !proves(report) {
			t.Errorf("%s: %d operations in %d windows prove little", r.faults, report.Operations, report.Windows)
		}
		if n := writtenAnywhere(t, report); n == 0 && !slices.Contains(r.finds, check.Jobs) { // producers and workers know clusters
			t.Errorf("%s: no client wrote by way of a node that need not lead", r.faults)
		}
		for _, name := range []string{check.ConnectionOrder, check.Disconnects, check.Serializable, check.Balances} {
			made := slices.ContainsFunc(report.Checks, func(ch check.Check) bool { return ch.Name == name })
			if !made && r.faults == "none" && r.flags == "" {
				t.Errorf("the default workloads gave the check %q nothing to judge", name)
			}
		}
		if (r.faults == "none") != (len(report.Faults) == 0) {
			t.Errorf("%s: %d faults", r.faults, len(report.Faults))
		}
	}
	left, err := c.Status()
	if err != nil || len(left.Faults) > 0 {
		t.Errorf("faults are left: %+v, %v", left.Faults, err)
	}
}

// writtenAnywhere counts the writes of clients that know nothing of clusters.
func writtenAnywhere(t *testing.T, r *check.Report) (n int) {
	t.Helper()
	file, err := os.Open(r.History)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	ops, err := history.Read(file)
	if err != nil {
		t.Fatal(err)
	}
	for i := range ops {
		if ops[i].Note == "any node" && ops[i].Writes() && !ops[i].Unknown {
			n++
		}
	}
	return n
}

func proves(r *check.Report) bool { return r.Operations >= 300 && r.Windows >= 2 }

// runUntilProven runs a check for longer if it has found nothing wrong and proves little, or has no
// verdict: on a busy machine little happens in some seconds.
func runUntilProven(t *testing.T, c *cluster.Cluster, r tooth, lasts time.Duration) (report *check.Report, code int) {
	t.Helper()
	for range 3 {
		report, code = run(t, c, r.faults, fmt.Sprintf("--window 3s %s --for %v", r.flags, lasts))
		if code == 1 || code == 0 && proves(report) {
			break
		}
		t.Logf("RETRIED for longer: exit code %d after %d operations", code, report.Operations)
		lasts *= 3
	}
	return report, code
}

// A node that ends just after its fault was healed is brought back: its cluster is not
// one that does not serve.
func TestNodeEndsAfterHealing(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Flags: []string{"--enable-faults"}})
	var addrs []string
	for _, id := range c.IDs() {
		addrs = append(addrs, c.At(id).HTTP)
	}
	b := check.NewBreaker(c.Cluster, addrs, "", nodeclient.Web{})
	ctx, cancel := context.WithTimeout(t.Context(), 2*cluster.Patience)
	defer cancel()
	if err := b.Heal(ctx); err != nil {
		t.Fatal(err)
	}
	if err := c.Kill(c.Leader()); err != nil {
		t.Fatal(err)
	}
	if err := b.AwaitReady(ctx); err != nil {
		t.Errorf("the cluster does not serve: %v", err)
	}
}

// run runs `raftkv check` and returns its report and exit code.
func run(t *testing.T, c *cluster.Cluster, faults, flags string) (*check.Report, int) {
	t.Helper()
	out := filepath.Join(t.TempDir(), "out")
	cmd := exec.Command(cluster.Binary(t), append([]string{"check", "--json", "--quiet", "--within", "60s", "--gap", "200ms", "--faults", faults, "--data", c.Dir(), "--out", out}, strings.Fields(flags)...)...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	cmd.Run() // the exit code is the result
	report := new(check.Report)
	if err := json.Unmarshal(stdout.Bytes(), report); err != nil {
		t.Fatalf("%v: %s%s", err, stdout.Bytes(), stderr.Bytes())
	}
	code := cmd.ProcessState.ExitCode()
	for _, p := range report.Problems {
		t.Logf("%s: %s", p.Check, p.Text)
	}
	t.Logf("seed %d, %d operations, %d faults, %.1f s", report.Seed, report.Operations, len(report.Faults), report.Took)
	return report, code
}

// Misuse is told as such, and that there is no verdict has the same code.
func TestMisuse(t *testing.T) {
	for _, args := range [][]string{
		{"check", "--faults", "rain"},
		{"check", "--history", filepath.Join(t.TempDir(), "none")},
		{"check", "--data", t.TempDir(), "--addr", "127.0.0.1:1"},
		{"up", "--data", t.TempDir(), "--unsafe", "all"},
		{"up", "--data", t.TempDir(), "--unsafe", "no-fsync", "--enable-faults=false"},
	} {
		cmd := exec.Command(cluster.Binary(t), args...)
		out, _ := cmd.CombinedOutput()
		if code := cmd.ProcessState.ExitCode(); code != 2 {
			t.Errorf("%q: exit code %d: %s", args, code, out)
		}
	}
	cmd := exec.Command(cluster.Binary(t), "serve", "--id", "n1", "--data", t.TempDir(), "--bootstrap", "--unsafe", "no-fsync")
	if out, err := cmd.CombinedOutput(); err == nil || !bytes.Contains(out, []byte("--enable-faults")) {
		t.Errorf("a rule is broken on a node that must not be: %v: %s", err, out)
	}
}
