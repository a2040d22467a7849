package sim

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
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
	FilesIntact = "files intact" // no crash leaves files that a node takes for damaged
	NodesAgree  = "nodes agree"  // on the leader of each term, and on each entry and its effect
	RunEnds     = "run ends"     // the cluster starts, and the driver finishes
)

const (
	// overtime is how much longer than the clients' work a run may take.
	overtime = 10 * time.Minute
	// searchTimeout bounds, in real time, the search for an order of the operations on one set of keys.
	searchTimeout = time.Minute
)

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

	files map[string][]byte // by relative path
}

// Run runs a trial and judges it. It fails only if ctx ends or the simulator itself cannot work.
func (m *Module) Run(ctx context.Context, t trial.Trial) (*Result, error) {
	if err := t.Check(); err != nil {
		return nil, err
	}
	w := host.New(m, t.Seed^t.Timing<<40)
	defer w.Close()
	startDriver(w, trial.ModeCheck, t)
	stop := sync.OnceFunc(func() { w.Do(protocol.Order{Op: protocol.Stop, Machine: trial.Driver}, func(protocol.Result) {}) })
	finished := func() bool {
		if w.Conflict() != "" { // the rest of the run would only show consequences
			stop()
		}
		return !w.Running(trial.Driver)
	}
	if err := runUntil(ctx, w, t.Length+overtime, finished); err != nil {
		return nil, err
	}
	r := &Result{Trial: t, Virtual: w.Now().Round(time.Millisecond).Seconds(), Problems: []check.Problem{}, files: logs(w)}
	for _, name := range []string{"history.jsonl", "report.json"} {
		r.files[name] = w.ReadFile(trial.Driver, path.Join(trial.OutDir, name))
	}
	r.Hash, r.Reached = hashFiles(r.files), w.Reached()
	r.judgeProcesses(w)
	if err := r.judgeHistory(ctx); err != nil {
		return nil, err
	}
	check.Attribute(r.Problems, r.Faults)
	switch r.Verdict = history.Correct; {
	case len(r.Problems) > 0:
		r.Verdict = history.Violated
	case len(r.Undecided) > 0:
		r.Verdict = history.Undecided
	}
	return r, ctx.Err()
}

func startDriver(w *host.World, mode string, input any) {
	encoded, _ := json.Marshal(input) // plain data always encodes
	w.Do(protocol.Order{Op: protocol.Start, Machine: trial.Driver, Args: []string{mode, string(encoded)}}, func(protocol.Result) {})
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

func (r *Result) problem(name, format string, args ...any) {
	r.Problems = append(r.Problems, check.Problem{Check: name, Text: fmt.Sprintf(format, args...)})
}

// unexplained returns the cause of a node's exit that no fault explains, or "".
func unexplained(exit protocol.Exit, log []byte) string {
	e := localcluster.Exit{Requested: exit.Code == 0 || exit.Code == protocol.ExitKilled, Output: exit.Output, Log: log}
	if exit.ResumedAt > 0 {
		e.SinceResume = max(exit.At-exit.ResumedAt, 1)
	}
	return e.Unexplained()
}

func (r *Result) judgeProcesses(w *host.World) {
	r.judgeNodes(w)
	if w.Running(trial.Driver) {
		r.problem(RunEnds, "the run has not ended %v after the clients' work", overtime)
	}
}

func (r *Result) judgeNodes(w *host.World) {
	if conflict := w.Conflict(); conflict != "" {
		r.problem(NodesAgree, "%s", conflict)
	}
	for _, machine := range w.Machines() {
		for _, exit := range w.Exits(machine) {
			switch cause := unexplained(exit, w.Logs(machine)["node.jsonl"]); {
			case machine == trial.Driver && exit.Code != 0:
				reason, _, _ := strings.Cut(strings.TrimSpace(exit.Output), "\n")
				r.problem(RunEnds, "the driver exited with code %d: %s", exit.Code, reason)
			case cause != "":
				at := host.Epoch.Add(exit.At).Format("15:04:05.000")
				r.problem(check.NodesSurvive, "%s exited with code %d at %s: %s", machine, exit.Code, at, cause)
			}
		}
		for _, message := range []string{logline.DamagedAside, logline.DamagedClosed, logline.DamagedMap} {
			if bytes.Contains(w.Logs(machine)["node.jsonl"], []byte(message)) {
				r.problem(FilesIntact, "%s logged: %s", machine, message)
			}
		}
	}
}

// judgeHistory adds the driver's report, and the search for an order of the operations that the driver left out.
func (r *Result) judgeHistory(ctx context.Context) error {
	if r.files["report.json"] == nil {
		return nil // judgeProcesses has the reason
	}
	var report check.Report
	if err := json.Unmarshal(r.files["report.json"], &report); err != nil {
		return fmt.Errorf("the driver's report: %w", err)
	}
	ops, err := history.Read(bytes.NewReader(r.files["history.jsonl"]))
	if err != nil {
		return fmt.Errorf("the driver's history: %w", err)
	}
	r.Faults, r.Operations = report.Faults, report.Operations
	if r.Operations == 0 {
		r.Undecided = append(r.Undecided, "no operation was answered")
	}
	for _, part := range []*check.Report{check.Rejudge(ctx, ops, searchTimeout, r.Trial.Workloads...), &report} {
		r.Problems = append(r.Problems, part.Problems...)
		for _, c := range part.Checks {
			if c.Result == history.Undecided {
				r.Undecided = append(r.Undecided, c.Name+": "+c.Detail)
			}
		}
	}
	return nil
}

// Save writes the trial as a scenario, the history and the logs into a folder. logfilter reads it like that of `raftkv up`.
func (r *Result) Save(dir string) error {
	files := maps.Clone(r.files)
	delete(files, "report.json") // it lacks the search
	files[scenario.ScheduleFile] = []byte(scenario.FromTrial(r.Trial))
	return saveFiles(dir, files)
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
