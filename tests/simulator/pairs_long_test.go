//go:build long

package simulator

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/verify/sim"
	"raftkv/kv/verify/sim/recording"
)

var pairSeed = flag.Uint64("pair-seed", 1, "the seed of each run of TestFaultPairs")

// pairFaults are the faults that are combined, each with the place of its node.
var pairFaults = []struct{ name, line string }{
	{"kill", "kill %s"}, {"freeze", "pause %s"}, {"cut", "isolate %s"}, {"disk", "slow-fsync %s 300ms"}, {"clock", "clock %s +30s"},
}

// pairStep is a fault on the leader or on a follower of group 1.
type pairStep struct{ name, line, role string }

func pairSteps() (all []pairStep) {
	for _, f := range pairFaults {
		for _, role := range []string{"leader", "follower"} {
			all = append(all, pairStep{f.name + "-" + role, f.line, role})
		}
	}
	return all
}

// TestFaultPairs judges the page's scenes, `status` and logfilter under every ordered pair of faults.
func TestFaultPairs(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		for _, first := range pairSteps() {
			for _, second := range pairSteps() {
				t.Run(fmt.Sprintf("%d-%s-%s", nodes, first.name, second.name), func(t *testing.T) {
					t.Parallel()
					judgePair(t, nodes, first, second)
				})
			}
		}
	}
}

// TestFrozenLeaderWithoutSuccessor is the pair of TestFaultPairs that the gate runs. It also plants errors, which the judge must find.
func TestFrozenLeaderWithoutSuccessor(t *testing.T) {
	t.Parallel()
	steps := pairSteps()
	named := func(name string) pairStep {
		return steps[slices.IndexFunc(steps, func(s pairStep) bool { return s.name == name })]
	}
	run, facts := judgePair(t, 3, named("cut-follower"), named("freeze-leader"))
	for name, c := range map[string]struct {
		plant func(s *summary.Scene)
		want  string
	}{
		"an erased outage": {func(s *summary.Scene) { s.Gaps = nil }, "lacks the outage"},
		"a shorter outage": {func(s *summary.Scene) {
			for i := range s.Gaps {
				s.Gaps[i].FromMS = max(s.Gaps[i].FromMS, s.Gaps[i].ToMS-500)
			}
		}, "the gaps were"},
		"a longer reign":     {func(s *summary.Scene) { s.Reigns[0].ToMS = 0 }, "it led"},
		"an untouched node":  {func(s *summary.Scene) { s.Headline.Text = "n1, n2 and n3 are back." }, "had no fault"},
		"a false figure":     {func(s *summary.Scene) { s.Headline.Detail = "No leader for 2.5 s." }, "the newest gaps were"},
		"an unknown opinion": {func(s *summary.Scene) { s.Headline.Detail = "Clients are happy." }, "not understood"},
	} {
		j := newSceneJudge(t, facts, run.logs)
		last := run.scenes[len(run.scenes)-1]
		last.Gaps, last.Reigns = slices.Clone(last.Gaps), slices.Clone(last.Reigns)
		c.plant(&last)
		j.scene(&last)
		if !slices.ContainsFunc(j.faults, func(text string) bool { return strings.Contains(text, c.want) }) {
			t.Errorf("%s: the judge says %q, want %q", name, j.faults, c.want)
		}
	}
}

// judgePair injects the second fault 3 s after the first, and ends it first.
func judgePair(t *testing.T, nodes int, first, second pairStep) (*pageRun, truth) {
	run := startPage(t, nodes)
	run.advance(5 * time.Second)
	victim := run.inject(first, "", 13*time.Second)
	run.advance(1500 * time.Millisecond)
	run.command("status")
	run.advance(1500 * time.Millisecond)
	run.inject(second, victim, 6*time.Second)
	for range 3 { // during both faults, after the second one, and after both
		run.advance(4 * time.Second)
		run.command("status")
	}
	run.advance(3 * time.Second)

	dir := run.save()
	facts := readTruth(t, dir)
	run.logs = readLogs(t, dir)
	j := newSceneJudge(t, facts, run.logs)
	for i := range run.scenes {
		j.scene(&run.scenes[i])
	}
	for _, s := range run.statuses {
		j.status(s)
	}
	for _, text := range j.faults {
		t.Error(text)
	}
	if len(run.statuses) != 4 || j.counts["sentences"] == 0 {
		t.Errorf("%d answers to status, and these statements: %v", len(run.statuses), j.counts)
	}
	whole, duringBoth := period{0, forever}, period{0, 13 * time.Second}
	judgeLogs(t, dir, make(map[string]int), func([]logLine) []excerpt {
		return []excerpt{{period: whole}, {period: whole, noFaults: true}, {period: whole, missing: victim}, {period: duringBoth}}
	})
	return run, facts
}

// pageRun is a run of the playground, with all that its page has shown.
type pageRun struct {
	t        *testing.T
	session  *recording.Session
	now      time.Duration
	scenes   []summary.Scene
	asked    map[string]time.Duration // when `status` was typed, by the name of its answer
	statuses []statusOutput
	logs     []logLine
}

// statusOutput is the output of `status`, and the time in which it ran.
type statusOutput struct {
	period
	text string
}

func startPage(t *testing.T, nodes int) *pageRun {
	run := &pageRun{t: t, asked: make(map[string]time.Duration)}
	setup := recording.Setup{Nodes: nodes, Seed: *pairSeed, Audited: true}
	run.session = recording.Start(load(t), recording.Recording{Setup: setup}, run.show)
	t.Cleanup(func() { run.session.World.Close() })
	return run
}

func (r *pageRun) show(output []byte) {
	name, body, _ := bytes.Cut(output, []byte("\n"))
	var err error
	if text, is := bytes.CutPrefix(body, []byte("data: ")); is && string(name) == recording.OutputStream {
		r.scenes = append(r.scenes, summary.Scene{})
		err = json.Unmarshal(text, &r.scenes[len(r.scenes)-1])
	} else if asked, is := r.asked[string(name)]; is {
		var answer struct{ Text string }
		err = json.Unmarshal(body, &answer)
		r.statuses = append(r.statuses, statusOutput{period{asked, r.session.World.Now()}, answer.Text})
	}
	if err != nil {
		r.t.Errorf("%v: %s", err, output)
	}
}

// advance lets time pass in steps of half a second. They write to the groups in turn, which is cheaper than the test clients.
func (r *pageRun) advance(d time.Duration) {
	for range d / (time.Second / 2) {
		r.now += time.Second / 2
		must(r.session.Run(r.now, nil))(r.t)
		if len(r.scenes) < 3 { // they start with the second scene
			continue
		}
		if r.scenes[len(r.scenes)-1].Traffic.On {
			must(r.session.Add("traffic", `{"on":false}`))(r.t)
		}
		r.command(fmt.Sprintf("SET %c 1", 'a'+r.now/(time.Second/2)%3))
	}
}

func (r *pageRun) command(line string) {
	number := must(r.session.Add("command", fmt.Sprintf(`{"line":%q}`, line)))(r.t)
	if line == "status" {
		r.asked[fmt.Sprint(number, " 200")] = r.now
	}
}

// inject begins a fault, and returns its node. A follower is never the node to spare.
func (r *pageRun) inject(step pairStep, spare string, length time.Duration) (node string) {
	s := &r.scenes[len(r.scenes)-1]
	node = s.Leader(1)
	if node == "" {
		r.t.Fatalf("group 1 has no leader: %+v", s.Headline)
	}
	if step.role == "follower" {
		node = s.Nodes[slices.IndexFunc(s.Nodes, func(n summary.Node) bool { return n.ID != node && n.ID != spare })].ID
	}
	line := fmt.Sprintf(step.line+" for %v", node, length)
	r.t.Log(r.now, line)
	r.command(line)
	return node
}

// save writes the logs and the truth as sim.ScenarioRun does.
func (r *pageRun) save() (dir string) {
	dir, w := r.t.ArtifactDir(), r.session.World
	files := map[string][]byte{sim.TruthFile: must(json.Marshal(w.Truth()))(r.t)}
	for _, machine := range w.Machines() {
		files[filepath.Join(machine, "log", "node.jsonl")] = w.Logs(machine)["node.jsonl"]
	}
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			r.t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			r.t.Fatal(err)
		}
	}
	return dir
}
