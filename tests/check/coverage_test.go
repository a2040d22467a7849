package check

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

func wantExit(t *testing.T, code int, text string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(cluster.Patient(t), cluster.Binary(t), args...)
	if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), text) {
		t.Errorf("%q: want exit code %d and %q, got %v:\n%s", args, code, text, cmd.ProcessState, out)
	}
}

func TestCheckPassesOnlyWithItsFaults(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Flags: []string{"--enable-faults"}})
	check := func(code int, text, faults string, flags ...string) {
		t.Helper()
		args := strings.Fields("check --for=2s --gap=50ms --seed=1 --clients=2 --workloads=counter --quiet")
		wantExit(t, code, text, slices.Concat(args, []string{"--data", c.Dir(), "--out", t.TempDir(), "--faults", faults}, flags)...)
	}
	check(2, `unknown node "n4"`, "isolate n4")
	check(2, "group 7 has no leader", "kill leader 7")
	check(2, "needs at least 4 nodes", "ring,kill")
	check(2, "restart cannot be used as a random fault", "restart n1")
	check(2, "no other group", "migrate")
	check(2, "on this machine", "kill n1", "--addr", c.At("n1").HTTP)
	check(2, "on this machine", "kill,partition", "--addr", c.At("n1").HTTP)
	check(2, "--standalone-addr", "none", "--workloads=order")
	check(2, "every attempt to inject the fault", "rule no-such-rule")
	check(0, `"crash-at migration-freeze" never fired`, "crash-at migration-freeze", "--for=1s")
	check(0, `unknown whether "lose-reply key none" fired`, "lose-reply key none", "--for=1s", "--addr", c.At("n1").HTTP)
	check(0, " kill\n", "kill leader", "--gap=500ms")
}

func TestExecReportsFaultsThatNeverCame(t *testing.T) {
	early := []string{"exec", "--nodes=1", "--faults=all", "--gap=1h"}
	wantExit(t, 0, "warning: the run ended before any fault", append(early, "true")...)
	wantExit(t, 125, "before any fault", append(early, "--fail-unused-faults", "true")...)
	wantExit(t, 7, "", append(early, "--fail-unused-faults", "sh", "-c", "exit 7")...)
	wantExit(t, 125, "has no follower", "exec", "--nodes=1", "--faults=kill follower,lose-reply 5%", "true")
}

func TestScenariosTakeTheNamesOfOtherTools(t *testing.T) {
	file := filepath.Join(t.TempDir(), "names.scenario")
	const text = "SET x 1\nsplit leader,follower others(leader,follower)\nheal\nkill leader 1\n" +
		"wait until events has \"fault=kill n\"\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	wantExit(t, 0, "ok", "run", "--out", t.TempDir(), file)
}

func TestScenarioNamesAFaultThatNeverFired(t *testing.T) {
	file := filepath.Join(t.TempDir(), "unfired.scenario")
	if err := os.WriteFile(file, []byte("cluster --nodes 1\ncrash-at migration-freeze\nSET x 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	wantExit(t, 0, `warning: "crash-at migration-freeze" never fired`, "run", "--out", t.TempDir(), file)
}

func TestFaultCommandsReportSilentNodes(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Flags: []string{"--enable-faults"}})
	wantExit(t, 0, "", "fault", "pause", "n3", "--data", c.Dir())
	wantExit(t, 1, "n3 has not confirmed compact", "fault", "compact", "n3", "--data", c.Dir())
	wantExit(t, 0, "n3 is running again", "fault", "heal", "pause", "n3", "--data", c.Dir())
	wantExit(t, 0, "", "fault", "kill", "n3", "--data", c.Dir())
	wantExit(t, 1, "n3 is not responding", "fault", "heal", "--addr", c.At("n1").HTTP)
}

func TestLogfilterFindsTheClusterOfExec(t *testing.T) {
	wantExit(t, 0, "", "exec", "--nodes=1", "sh", "-ec", `"$0" --count; "$0" raft --count`, cluster.Logfilter(t))
}
