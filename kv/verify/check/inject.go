package check

import (
	"context"
	"time"
)

// InjectFaults follows the schedule of a Config's Seed and Classes until ctx ends, without clients and without a
// verdict. It calls OnFault, and heals nothing at the end: see Breaker.Heal.
func InjectFaults(ctx context.Context, config Config) ([]Injected, error) {
	if err := config.fill(); err != nil {
		return nil, err
	}
	r := &run{config: config, began: time.Now()}
	r.current.Store(newWindow(config.Seed, 1, config.Keys, false)) // its slots decide which group's leader is LEADER
	r.breakThings(ctx)
	return r.report.Faults, nil
}
