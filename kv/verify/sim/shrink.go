package sim

import (
	"context"
	"errors"

	"raftkv/kv/verify/scenario"
)

// Shrink is scenario.Shrink for a failed trial. It calls progress, which may be nil, with each smaller failure. When ctx
// ends it returns the smallest one so far.
func (m *Module) Shrink(ctx context.Context, failed *Result, budget int, progress func(*Result)) *Result {
	schedule, err := scenario.Parse(scenario.ScheduleFile, scenario.FromTrial(failed.Trial))
	if err != nil {
		return failed // it is beyond the limits of a scenario
	}
	best, last := failed, failed
	scenario.Shrink(schedule, failed.run.Result, budget, func(s *scenario.Scenario) (_ *scenario.Result, err error) {
		t, ok := s.Trial()
		if !ok {
			return nil, errors.New("internal error: the simulator cannot run the minimized fault schedule")
		}
		if last, err = m.Run(ctx, t); err != nil {
			return nil, err
		}
		return last.run.Result, nil
	}, func(*scenario.Scenario, *scenario.Result) {
		if best = last; progress != nil {
			progress(best)
		}
	})
	return best
}
