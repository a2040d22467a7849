package check

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
	"raftkv/tests/cluster"
)

// A node crashes during a check, which starts it again. The check runs under exec, which must notice the crash, too.
func TestCrashFailsCheckAndExec(t *testing.T) {
	t.Parallel()
	const script = `
		"$0" check --json --quiet --for 10m --gap 200ms --faults 'delay 1ms' --workloads register --out out >report.json &
		check=$! crashed=$(cat "$RAFTKV_DATA/n3/lock")
		until grep -q '"fault":"delay' "$RAFTKV_DATA/n1/log/node.jsonl"; do kill -0 $check || exit 9; sleep 0.1; done
		kill -SEGV $crashed
		while [ "$(tr -dc 0-9 <"$RAFTKV_DATA/n3/lock")" = $crashed ]; do kill -0 $check || exit 9; sleep 0.1; done
		kill $check
		wait`
	cmd := exec.Command(cluster.Binary(t), "exec", "--", "sh", "-c", script, cluster.Binary(t))
	cmd.Dir = t.TempDir()
	out, _ := cmd.CombinedOutput()
	if code := cmd.ProcessState.ExitCode(); code != 125 || !strings.Contains(string(out), "SIGSEGV") {
		t.Errorf("exec: exit code %d\n%s", code, out)
	}
	var report check.Report
	text, err := os.ReadFile(filepath.Join(cmd.Dir, "report.json"))
	if err == nil {
		err = json.Unmarshal(text, &report)
	}
	named := slices.ContainsFunc(report.Problems, func(p check.Problem) bool {
		return p.Check == check.NodesSurvive && strings.HasPrefix(p.Text, "n3 ")
	})
	if err != nil || report.Result != history.Violated || !named {
		t.Errorf("check: %v\n%s", err, text)
	}
}
