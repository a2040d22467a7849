package sim

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/platform/logline"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim/host"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/kv/verify/sim/trial"
)

// Checks of the simulator, besides those of package check.
const (
	FilesIntact = "files intact"  // no crash leaves files that a node takes for damaged
	NodesAgree  = host.NodesAgree // on the leader of each term, and on each entry and its effect
	RunEnds     = "run ends"      // the cluster starts, and the driver finishes
)

// overtime is how much longer than the clients' work a run may take.
const overtime = 10 * time.Minute

// Result is the outcome of a trial.
type Result struct {
	Trial      trial.Trial      `json:"trial"`
	Verdict    history.Result   `json:"result"`
	Hash       string           `json:"history"`   // of the history, the report and all logs
	Virtual    float64          `json:"virtual_s"` // with the start of the cluster and the final checks
	Operations int64            `json:"operations"`
	Faults     []check.Injected `json:"faults"`
	Problems   []check.Problem  `json:"problems"`
	Undecided  []string         `json:"undecided,omitempty"`
	Reached    map[string]int   `json:"reached"` // how often, by probe.State

	Survivors check.Survivors `json:"surviving_nodes,omitzero"`

	run *ScenarioRun
}

// Run runs the scenario of a trial. It fails only if ctx ends or the simulator itself cannot work.
func (m *Module) Run(ctx context.Context, t trial.Trial) (*Result, error) {
	if err := t.Check(); err != nil {
		return nil, err
	}
	s, err := scenario.Parse(scenario.ScheduleFile, scenario.FromTrial(t))
	if err != nil {
		return nil, err
	}
	run, err := m.execute(ctx, s, scenario.DefaultTimeout, t.Length)
	if err != nil {
		return nil, err
	}
	// A trial has no statement that could be wrong, so only the cluster can make one fail.
	if f := run.Failure; f != nil {
		found := problem(RunEnds, "%s: %s", f.Text, f.Error)
		if f.Error == "" {
			found = problem(check.Serving, "expected %s, but got %s", f.Expected, f.Actual)
		}
		run.Problems, run.Verdict = append(run.Problems, found), history.Violated
	}
	return &Result{
		Trial: t, Verdict: run.Verdict, Hash: run.Hash, Virtual: run.virtual.Round(time.Millisecond).Seconds(), Operations: run.answered,
		Faults: run.Faults, Problems: run.Problems, Undecided: run.Undecided, Reached: run.reached, Survivors: run.Survivors, run: run,
	}, nil
}

// runUntil runs the world until done or the deadline. Its pauses, in which it looks at ctx, do not affect the run.
func runUntil(ctx context.Context, w *host.World, deadline time.Duration, done func() bool) error {
	for w.Now() < deadline {
		finished, err := w.Run(min(w.Now()+100*time.Millisecond, deadline), done)
		if finished || err != nil {
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return nil
}

// logs returns the logs of all machines, laid out as in the folder of `raftkv up`.
func logs(w *host.World) map[string][]byte {
	files := make(map[string][]byte)
	for _, machine := range w.Machines() {
		for name, content := range w.Logs(machine) {
			files[path.Join(machine, "log", name)] = content
		}
	}
	return files
}

func hashFiles(files map[string][]byte) string {
	h := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintf(h, "%s %d\n%s", name, len(files[name]), files[name])
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
}

func problem(name, format string, args ...any) check.Problem {
	return check.Problem{Check: name, Text: fmt.Sprintf(format, args...)}
}

// unexplained returns the cause of a node's exit that no fault explains, or "".
func unexplained(exit protocol.Exit, log []byte) string {
	refused := exit.Restored && exit.Code == 1 // an old folder
	e := localcluster.Exit{Requested: exit.Code == 0 || exit.Code == protocol.ExitKilled || refused, Output: exit.Output, Log: log}
	if exit.ResumedAt > 0 {
		e.SinceResume = max(exit.At-exit.ResumedAt, 1)
	}
	return e.Unexplained()
}

// judgeNodes returns the problems that only the host sees.
func judgeNodes(w *host.World) (problems []check.Problem) {
	if v := w.Violation(); v != nil {
		problems = append(problems, problem(v.Check, "%s", v.Text))
	}
	for _, machine := range w.Machines() {
		for _, exit := range w.Exits(machine) {
			switch cause := unexplained(exit, w.Logs(machine)["node.jsonl"]); {
			case machine == trial.Driver && exit.Code != 0:
				reason, _, _ := strings.Cut(strings.TrimSpace(exit.Output), "\n")
				problems = append(problems, problem(RunEnds, "the driver exited with code %d: %s", exit.Code, reason))
			case cause != "":
				at := host.Epoch.Add(exit.At).Format("15:04:05.000")
				problems = append(problems, problem(check.NodesSurvive, "%s exited with code %d at %s: %s", machine, exit.Code, at, cause))
			}
		}
		for _, message := range []string{logline.DamagedAside, logline.DamagedClosed, logline.DamagedMap} {
			if _, rest, found := bytes.Cut(w.Logs(machine)["node.jsonl"], []byte(message)); found {
				fields, _, _ := bytes.Cut(rest, []byte("\n")) // they name the file
				problems = append(problems, problem(FilesIntact, "%s logged: %s%s", machine, message, fields))
			}
		}
	}
	return problems
}

// Save writes the trial as a scenario, the history and the logs into a folder. logfilter reads it like that of `raftkv up`.
func (r *Result) Save(dir string) error {
	if err := r.run.Save(dir); err != nil {
		return err
	}
	return saveFiles(dir, map[string][]byte{scenario.ScheduleFile: []byte(scenario.FromTrial(r.Trial))})
}

func saveFiles(dir string, files map[string][]byte) error {
	for name, content := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(file, content, 0o600); err != nil {
			return err
		}
	}
	return nil
}
