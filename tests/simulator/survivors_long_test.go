//go:build long

package simulator

import (
	"testing"

	"raftkv/kv/verify/history"
)

func TestErrorsAtSurvivingNodes(t *testing.T) {
	t.Parallel()
	const head = "cluster --groups 2\nschedule\nworkload counter,http,order,bank --clients 6 --think 20ms\n"
	const inTurn = `after 500ms: kill LEADER for 1s seed 1
after 3s: pause LEADER for 1s seed 2
after 5s: isolate LEADER for 1s seed 3
sleep 7s`
	r := simulate(t, head+inTurn)
	if r.Verdict != history.Correct || r.Survivors.Replies < 100 || r.Survivors.Errors > 0 {
		t.Errorf("%s; %v\n%s", r.Summary(), r.Survivors, r.Explanation())
	}

	const together = "after 500ms: sequence resets for 2s seed 1\nafter 1s: kill LEADER for 1s seed 1\nsleep 3s"
	r = simulate(t, head+together)
	if r.Verdict != history.Correct || r.Survivors.Replies > 0 {
		t.Errorf("beside a sequence: %s; %v\n%s", r.Summary(), r.Survivors, r.Explanation())
	}
}
