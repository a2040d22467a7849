package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"time"

	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim/host"
	"raftkv/kv/verify/sim/trial"
)

// ScenarioRun is the outcome of a scenario in the simulator.
type ScenarioRun struct {
	*scenario.Result
	// Save writes the history and the logs into a folder, which logfilter reads like that of `raftkv up`.
	Save func(dir string) error
}

// RunScenario runs a scenario and judges it. timeout is scenario.Options.Timeout. It fails only if ctx ends or the
// simulator itself cannot work.
func (m *Module) RunScenario(ctx context.Context, s *scenario.Scenario, timeout time.Duration) (*ScenarioRun, error) {
	if s.Recording != nil {
		return m.replay(ctx, s)
	}
	if t, schedule := s.Trial(); schedule {
		r, err := m.Run(ctx, t)
		if err != nil {
			return nil, err
		}
		return &ScenarioRun{r.asScenario(s), r.Save}, nil
	}
	w := host.New(m, s.Seed^s.Timing<<40)
	defer w.Close()
	startDriver(w, trial.ModeScenario, scenario.Job{Code: s.Code(), Setup: s.Setup, Timeout: timeout})
	if err := runUntil(ctx, w, trial.MaxLength+overtime, func() bool { return !w.Running(trial.Driver) }); err != nil {
		return nil, err
	}
	record, written := scenario.Aborted(s), w.ReadFile(trial.Driver, path.Join(trial.OutDir, scenario.RecordFile))
	if written != nil { // otherwise judgeProcesses has the reason
		if err := json.Unmarshal(written, record); err != nil {
			return nil, fmt.Errorf("the driver's record: %w", err)
		}
	}
	var processes Result
	processes.judgeProcesses(w)
	files := logs(w)
	files[scenario.RecordFile] = written
	record.Locate(s)
	record.Simulated, record.Hash = true, hashFiles(files)
	record.Problems = append(record.Problems, processes.Problems...)
	delete(files, scenario.RecordFile)
	return &ScenarioRun{record.Judge(ctx), func(dir string) error {
		if err := saveFiles(dir, files); err != nil {
			return err
		}
		return record.WriteHistory(dir)
	}}, ctx.Err()
}

// asScenario returns the result of a trial as that of its schedule. Both share their problems.
func (r *Result) asScenario(s *scenario.Scenario) *scenario.Result {
	result := &scenario.Aborted(s).Result
	result.Verdict, result.Simulated, result.Hash, result.Took = r.Verdict, true, r.Hash, r.Virtual
	result.Problems, result.Undecided, result.Operations = r.Problems, r.Undecided, int(r.Operations)
	result.Faults = append(result.Faults, r.Faults...)
	return result
}
