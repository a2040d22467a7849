package node

import (
	"testing"
	"time"
)

// A strict budget makes a large, busy group write one snapshot after the other.
func TestOnlyTheDefaultReplayBudgetIsSoft(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		for budget, soft := range map[time.Duration]bool{0: true, DefaultReplayBudget: false} {
			c := newNodes(t)
			c.edit = func(config *Config) { config.ReplayBudget = budget }
			if got := c.open(1, t.TempDir()).groupConfig(99, "n1.99", nil).SoftBudget; got != soft {
				t.Errorf("with --replay-budget %v the budget is soft: %v", budget, got)
			}
		}
	})
}
