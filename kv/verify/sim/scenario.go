package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"sync"
	"time"

	"raftkv/kv/platform/probe"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim/audit"
	"raftkv/kv/verify/sim/host"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/kv/verify/sim/trial"
)

// TruthFile is among the saved files of a run. It has the protocol.Change items as a JSON array.
const TruthFile = "ground.truth"

// ScenarioRun is the outcome of a scenario in the simulator.
type ScenarioRun struct {
	*scenario.Result
	// Save writes the history and the logs into a folder, which logfilter reads like that of `raftkv up`.
	Save func(dir string) error
	// Entries is nil unless the scenario has `cluster --trace`.
	Entries map[audit.EntryID]audit.Entry

	virtual  time.Duration  // with the start of the cluster
	answered int64          // operations
	reached  map[string]int // how often, by probe.State
}

// RunScenario runs a scenario and judges it. timeout is scenario.Options.Timeout. It fails only if ctx ends or the
// simulator itself cannot work.
func (m *Module) RunScenario(ctx context.Context, s *scenario.Scenario, timeout time.Duration) (*ScenarioRun, error) {
	if s.Recording != nil {
		return m.replay(ctx, s)
	}
	run, err := m.execute(ctx, s, timeout, trial.MaxLength)
	if run != nil && s.Schedule { // the figures of `raftkv sim`, whose run it repeats
		run.Operations, run.Took = int(run.answered), run.virtual.Round(time.Millisecond).Seconds()
	}
	return run, err
}

// execute runs a scenario whose statements take at most length.
func (m *Module) execute(ctx context.Context, s *scenario.Scenario, timeout, length time.Duration) (*ScenarioRun, error) {
	w := host.New(m, s.Seed^s.Timing<<40)
	defer w.Close()
	auditor := audit.New(w)
	auditor.KeepData = s.Trace
	w.OnSync, w.OnEvent = auditor.Synced, auditor.Observe
	w.Expected = expectedViolations(s)
	job, _ := json.Marshal(scenario.Job{Code: s.Code(), Setup: s.Setup, Timeout: timeout}) // plain data always encodes
	order := func(op protocol.Op, args ...string) {
		w.Do(protocol.Order{Op: op, Machine: trial.Driver, Args: args}, func(protocol.Result) {})
	}
	order(protocol.Start, trial.ModeScenario, string(job))
	stop := sync.OnceFunc(func() { order(protocol.Stop) })
	err := runUntil(ctx, w, length+overtime, func() bool {
		if w.Violation() != nil { // the rest of the run would only show consequences
			stop()
		}
		return !w.Running(trial.Driver)
	})
	if err != nil {
		return nil, err
	}
	record, err := readRecord(w, s)
	if err != nil {
		return nil, err
	}
	files := logs(w)
	files[TruthFile], _ = json.Marshal(w.Truth()) // plain data always encodes
	run := &ScenarioRun{Result: record.Judge(ctx), virtual: w.Now(), reached: w.Reached(), Save: func(dir string) error {
		if err := saveFiles(dir, files); err != nil {
			return err
		}
		return record.WriteHistory(dir)
	}}
	if s.Trace {
		run.Entries = auditor.Entries()
	}
	for i := range record.History {
		if op := &record.History[i]; !op.Unknown && !op.Aborted {
			run.answered++
		}
	}
	return run, ctx.Err()
}

// expectedViolations implements host.World.Expected. The built-in scenario two-leaders asserts that its planted bug takes effect, so
// the double vote must not end it. Any other scenario with that bug fails.
func expectedViolations(s *scenario.Scenario) func(check, text string) bool {
	builtin, err := scenario.Builtin("two-leaders")
	if err != nil || s.Unsafe != builtin.Unsafe || s.Code() != builtin.Code() {
		return nil
	}
	return func(check, text string) bool {
		return check == audit.OneVote || check == NodesAgree && strings.Contains(text, string(probe.LeaderOfTerm))
	}
}

// readRecord returns what the driver has left, with the findings of the host.
func readRecord(w *host.World, s *scenario.Scenario) (*scenario.Record, error) {
	record, files := scenario.Aborted(s), logs(w)
	files[scenario.RecordFile] = w.ReadFile(trial.Driver, path.Join(trial.OutDir, scenario.RecordFile))
	if files[scenario.RecordFile] != nil { // otherwise the driver has failed
		if err := json.Unmarshal(files[scenario.RecordFile], record); err != nil {
			return nil, fmt.Errorf("cannot decode the simulation's result: %w", err)
		}
	}
	if record.Workload != nil {
		files["workload"] = w.ReadFile(trial.Driver, record.Workload.History)
		if err := record.AddWorkload(files["workload"]); err != nil {
			return nil, fmt.Errorf("cannot decode the client operations recorded during the simulation: %w", err)
		}
	}
	record.Locate(s)
	record.Simulated, record.Hash = true, hashFiles(files)
	if v := w.Violation(); v != nil {
		record.ViolatedAt = v.At - record.Began.Sub(host.Epoch)
		record.Undecided = nil // the run was cut short on purpose
	}
	record.Problems = append(judgeNodes(w), record.Problems...)
	if w.Running(trial.Driver) {
		record.Problems = append(record.Problems, problem(RunEnds, "the run has not ended %v after the clients' work", overtime))
	}
	return record, nil
}
