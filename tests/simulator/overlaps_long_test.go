//go:build long

package simulator

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/tests/scenariotest"
)

// These scenarios have faults that overlap, or last longer than those of the library.
func TestLogfilterOnOverlappingFaults(t *testing.T) {
	modulePath(t)
	dir := t.ArtifactDir()
	files := must(filepath.Glob(filepath.Join("testdata", "logfilter", "*"+scenario.Extension)))(t)
	for _, r := range scenariotest.Run(t, append([]string{"--sim", "--keep", "--out", dir}, files...)...) {
		if r.Verdict != history.Correct {
			t.Fatalf("%s\n%s", r.Summary(), r.Explanation())
		}
	}
	judgeRuns(t, dir)
	storm := logfilter(t, "--why", filepath.Join(dir, "storm-seed-1-sim"))
	if !strings.Contains(storm, "of them by handover") || !strings.Contains(storm, ", the longest of ") {
		t.Errorf("want the storm as an incident, and a summary of its gaps:\n%s", storm)
	}
	t.Run("planted errors", func(t *testing.T) { testPlantedErrors(t, dir) })
}

// testPlantedErrors falsifies logfilter's output, and requires that the judge notices.
func testPlantedErrors(t *testing.T, folder string) {
	for _, c := range []struct{ name, run, from, to, want string }{
		{"a longer outage", "two-cuts", `(no leader for )\d+ms`, "${1}600ms", "the outage was"},
		{"a shorter outage", "two-cuts", `(no leader for )\d+ms`, "${1}100ms", "the outage was"},
		{"a longer reign", "frozen-leader", `(n1 leads in term \d+ for )1\d`, "${1}30", "it led"},
		{"a false leader", "frozen-leader", `▶ n1 leads`, "▶ n3 leads", "no such election"},
		{"a false crash", "cut-behind-crash", `n1 crashed`, "n2 crashed", `there was no "crash"`},
		{"a false link", "cut-behind-crash", `between n1 and n2`, "between n1 and n3", "had faults at"},
		{"a longer isolation", "two-cuts", `("kind":"cut off".*"from":"2030-01-01T00:00:)\d\d`, "${1}06", "had faults at"},
		{"a guess about clients", "two-cuts", `"clients":\[`, `$0"meanwhile n1 answered with errors",`, "lacks the figure"},
		{"an invented line", "two-cuts", `(n\d): got no heartbeat`, "n9: got no heartbeat", "no such line"},
		{"an omitted cut", "cut-behind-crash", `(?m)^\{"kind":"link".*\n`, "", "lacks the cut"},
		{"an omitted gap", "frozen-leader", `(?m)^.* no leader for 15.*\n`, "", "of the outage"},
	} {
		dir := filepath.Join(folder, c.run+"-seed-1-sim")
		j := newJudge(t, readTruth(t, dir), excerpt{period: period{0, forever}}, make(map[string]int))
		logs, planted := j.write(readLogs(t, dir)), regexp.MustCompile(c.from)
		j.timeline(planted.ReplaceAllString(logfilter(t, "--timeline", logs), c.to))
		j.why(planted.ReplaceAllString(logfilter(t, "--why", "--json", logs), c.to))
		if !slices.ContainsFunc(j.faults, func(text string) bool { return strings.Contains(text, c.want) }) {
			t.Errorf("%s: the judge says %q, want %q", c.name, j.faults, c.want)
		}
	}
}

func TestPausedNodeShutsDownAndStartsAgain(t *testing.T) {
	t.Parallel()
	r := simulate(t, `cluster --nodes 1 --groups 1
schedule
workload counter --clients 1 --think 200ms
after 0s: pause n1 for 1s
after 300ms: sequence restart for 2s seed 1
sleep 4s
wait until role(n1) == "leader"`)
	if r.Verdict != history.Correct || len(r.Faults) != 2 {
		t.Errorf("%s\n%s", r.Summary(), r.Explanation())
	}
}
