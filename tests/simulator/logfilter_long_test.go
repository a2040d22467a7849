//go:build long

package simulator

import (
	"archive/zip"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"raftkv/kv/platform/logline"
	"raftkv/kv/verify/history"
	"raftkv/kv/verify/sim"
	"raftkv/kv/verify/sim/host"
	"raftkv/tests/cluster"
)

var (
	newSeeds  = flag.Uint64("seeds", 0, "TestLogfilterOnSeeds searches and judges so many new seeds instead of the committed runs")
	firstSeed = flag.Uint64("first-seed", 1, "the first of -seeds")
)

// TestLogfilterOnSeeds judges logfilter on committed runs of the default search, so that a change of the server does not change its input.
// TestScenariosInTheSimulator judges the scenarios. RUNS names a folder with saved runs to judge instead.
func TestLogfilterOnSeeds(t *testing.T) {
	if dir := os.Getenv("RUNS"); dir != "" {
		judgeRuns(t, dir)
		return
	}
	if *newSeeds > 0 {
		judgeRuns(t, searchAndSave(t))
		return
	}
	runs, dir := must(zip.OpenReader("testdata/runs.zip"))(t), t.TempDir()
	defer runs.Close()
	if err := os.CopyFS(dir, runs); err != nil {
		t.Fatal(err)
	}
	judgeRuns(t, dir)
}

// searchAndSave runs the new seeds, and returns the folder with their logs.
func searchAndSave(t *testing.T) string {
	m, dir := load(t), t.ArtifactDir()
	t.Run("search", func(t *testing.T) {
		for seed := *firstSeed; seed < *firstSeed+*newSeeds; seed++ {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				result := must(m.Run(t.Context(), plan(t, seed, "--for=30s")))(t)
				if result.Verdict != history.Correct {
					t.Errorf("the verdict is %v: %v %v", result.Verdict, result.Problems, result.Undecided)
				}
				if err := result.Save(filepath.Join(dir, fmt.Sprint("seed-", seed))); err != nil {
					t.Fatal(err)
				}
			})
		}
	})
	return dir
}

// firstCauses has the first cause that --why must name in some scenarios. Its node is judged like any statement.
var firstCauses = map[string]string{
	"failover": "crashed", "script-failover": "crashed", "blocked-pop": "crashed", "snapshot-install": "crashed",
	"no-quorum": "2 of 3 nodes were down", "sick-leader": "resigned", "pre-vote": "got no heartbeat|cut off|link",
	"stale-leader": "lost contact with a majority|got no heartbeat|cut off", "two-leaders": "two leaders.*voted twice",
	"two-cuts": "n3 was cut off from n1 and n2", "cut-behind-crash": "link between n1 and n2", "cut-and-pause": "no majority was left",
	"split": "split: n1 and n2 on one side", "paused-write": "n1 hung", "cut-behind-restarts": "link between n1 and n2",
}

// excerpt selects lines of a run's logs.
type excerpt struct {
	period
	missing  string // a node
	noFaults bool   // as in production, no line announces a fault
	noFacts  bool   // as in releases up to 1.4, no line tells the end of a leadership
}

func (e excerpt) complete() bool { return e.period == period{0, forever} && e.missing == "" }

// judgeRuns compares the statements of --timeline and --why with the ground truth of each run in a folder.
func judgeRuns(t *testing.T, folder string) {
	files := must(filepath.Glob(filepath.Join(folder, "*", sim.TruthFile)))(t)
	counts := make(map[string]int)
	for _, file := range files {
		dir := filepath.Dir(file)
		t.Run(filepath.Base(dir), func(t *testing.T) { judgeLogs(t, dir, counts, excerpts) })
	}
	if t.Logf("%d runs: %v", len(files), counts); counts["leaders"] == 0 || counts["incidents"] == 0 {
		t.Error("no statement was judged")
	}
}

// judgeLogs judges logfilter on some excerpts of the logs of one run, and counts its statements.
func judgeLogs(t *testing.T, dir string, counts map[string]int, choose func([]logLine) []excerpt) {
	facts, logs := readTruth(t, dir), readLogs(t, dir)
	name, _, _ := strings.Cut(filepath.Base(dir), "-seed-")
	for _, e := range choose(logs) {
		j := newJudge(t, facts, e, counts)
		copied := j.write(logs)
		if j.end == 0 {
			continue
		}
		j.timeline(logfilter(t, "--timeline", copied))
		first := j.why(logfilter(t, "--why", "--json", copied))
		if e.complete() && !regexp.MustCompile(firstCauses[name]).MatchString(first) {
			j.wrong(first, "want the cause %q", firstCauses[name])
		}
		for _, text := range j.faults {
			t.Errorf("logs of %v, without %q, no facts %v, no faults %v: %s", e.period, e.missing, e.noFacts, e.noFaults, text)
		}
	}
}

func logfilter(t *testing.T, args ...string) string {
	code, stdout, stderr := run(t, cluster.Logfilter(t), append(args, "--utc")...)
	if code != 0 {
		t.Fatalf("logfilter %v: exit code %d: %s", args, code, stderr)
	}
	return stdout
}

type logLine struct {
	T                time.Time
	Node, Topic, Msg string
	Group            uint32
	Term             uint64
	text             string
}

func (l logLine) at() time.Duration { return l.T.Sub(host.Epoch) }

func readLogs(t *testing.T, dir string) (all []logLine) {
	for _, file := range must(filepath.Glob(filepath.Join(dir, "n*", "log", "node.jsonl")))(t) {
		for text := range strings.Lines(string(must(os.ReadFile(file))(t))) {
			line := logLine{text: text}
			if json.Unmarshal([]byte(text), &line) == nil { // a crash may tear a line
				all = append(all, line)
			}
		}
	}
	return all
}

// excerpts cuts at the times of random lines, because most lines are written around faults.
func excerpts(logs []logLine) []excerpt {
	random := rand.New(rand.NewPCG(uint64(len(logs)), 0))
	moment := func() time.Duration { return logs[random.IntN(len(logs))].T.Sub(host.Epoch) }
	whole := period{0, forever}
	all := []excerpt{{period: whole}, {period: whole, noFaults: true}, {period: whole, noFacts: true}, {period: period{moment(), forever}}}
	for _, node := range []string{"n1", "n2", "n3"} {
		all = append(all, excerpt{period: whole, missing: node}, excerpt{period: period{0, moment()}, missing: node},
			excerpt{period: period{0, moment()}}, excerpt{period: period{0, moment()}, noFaults: true})
	}
	return all
}

// write returns a folder with the excerpt, and sets j.end.
func (j *judge) write(logs []logLine) string {
	dir, files := j.t.TempDir(), make(map[string][]byte)
	for _, l := range logs {
		hidden := j.noFaults && l.Topic == "fault" || j.noFacts && (l.Msg == logline.LeadershipEnds || l.Msg == logline.FollowingEnds)
		if at := l.at(); j.touches(period{at, at}) && l.Node != j.missing && !hidden {
			files[l.Node], j.end = append(files[l.Node], l.text...), max(j.end, at)
			j.lines[loggedAt{l.Node, at.Truncate(time.Microsecond)}] = true
		}
	}
	for node, text := range files {
		if err := os.WriteFile(filepath.Join(dir, node+".jsonl"), text, 0o600); err != nil {
			j.t.Fatal(err)
		}
	}
	return dir
}
