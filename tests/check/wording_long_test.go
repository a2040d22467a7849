//go:build long

package check

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

// Slow links make the clients hang up on their pops, which is no failure of the cluster.
func TestPassingReportReadsAsAPass(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Groups: 3, Standalone: true, Flags: []string{"--enable-faults"}})
	dir := t.TempDir()
	out, err := cluster.StartCommand(t, "check", "--data", c.Dir(), "--for", "6s", "--faults", "delay 80ms", "--gap", "100ms",
		"--workloads", "jobs,expiry,order,append", "--quiet", "--out", dir).Wait()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	report, _, passed := strings.Cut(out, "PASS: ")
	alarming := regexp.MustCompile(`(?i)\b(lost|refused|outage|crash|violat|fail|uncertain|tolerance)`)
	if word := alarming.FindString(strings.ReplaceAll(report, dir, "")); word != "" || !passed {
		t.Errorf("the report has %q:\n%s", word, out)
	}
	details, err := os.ReadFile(filepath.Join(dir, "report.json"))
	for _, kept := range []string{`"lost answers"`, "tolerance"} {
		if !strings.Contains(string(details), kept) {
			t.Errorf("report.json lacks %s: %v", kept, err)
		}
	}
}
