//go:build long

package check

import (
	"testing"

	"raftkv/tests/cluster"
)

func TestCheckCountsErrorsAtSurvivingNodes(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Groups: 2, Standalone: true, Flags: []string{"--enable-faults"}})
	report, code := run(t, c, "pause LEADER", "--for 6s --window 2s --workloads counter,http,order,bank")
	if code != 0 || report.Survivors.Replies == 0 || report.Survivors.Uncertain > 0 { // a busy machine may prolong an election
		t.Errorf("exit code %d, %v: %+v", code, report.Survivors, report.Checks)
	}
}
