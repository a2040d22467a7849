//go:build long

package simulator

import (
	"testing"

	"raftkv/kv/platform/probe"
	"raftkv/kv/verify/history"
)

// paths narrows the search for each rare state, so that a few short seeds reach it.
var paths = map[probe.State]string{
	probe.SnapshotInstalled:     "--workloads=counter --faults=lagging-follower,move-slot",
	probe.InstalledInMigration:  "--workloads=counter --faults=lagging-follower,move-slot",
	probe.MigrationTakenOver:    "--workloads=append --faults=interrupted-move",
	probe.MigrationCanceled:     "--workloads=append --faults=interrupted-move",
	probe.ForwardAcrossElection: "--workloads=order --faults=election",
	probe.ForwardFenced:         "--workloads=order --faults=late-requests",
	probe.OtherTermRefused:      "--workloads=counter --faults=stalled-leader",
	probe.PopRefused:            "--workloads=disconnect --faults=late-requests,held-packets",
	probe.EntriesOverwritten:    "--workloads=counter --faults=unsynced-leader",
	probe.TornWrite:             "--workloads=counter --faults=crash-in-write",
	probe.EntryRefused:          "--workloads=counter --faults=failing-disk",
	probe.TransactionConflict:   "--workloads=bank --faults=racing-transactions",
	probe.SessionRepeated:       "--workloads=session --faults=resets,disk",
	probe.KeysEvicted:           "--workloads=register --faults=eviction",
	probe.ReplicaMoved:          "--workloads=counter --faults=add-node,wipe",
	probe.WriteDeferred:         "--workloads=counter --faults=stalled-transaction",
	probe.DecisionUncertain:     "--workloads=counter --faults=uncertain-decision",
	probe.TransactionRecovered:  "--workloads=counter --faults=uncertain-decision",
	probe.EntriesOverlap:        "--workloads=order --faults=contended-keys",
	probe.ForwardsOverlap:       "--workloads=order --faults=contended-keys",
	probe.ReadRoundsOverlap:     "--workloads=order --faults=contended-keys",
	probe.AppendsMerged:         "--workloads=order --faults=contended-keys",
	probe.SeveralUnsynced:       "--workloads=order --faults=contended-keys",
}

// All of these runs must also be correct.
func TestReachesEveryRareState(t *testing.T) {
	load(t)
	t.Parallel()
	reached := make(map[string]int)
	for _, state := range probe.States {
		for seed := uint64(1); reached[string(state)] == 0; seed++ {
			if paths[state] == "" || seed > 40 {
				t.Errorf("%q is not reached with %q", state, paths[state])
				break
			}
			search := "--for=8s " + paths[state]
			r := must(load(t).Run(t.Context(), plan(t, seed, search)))(t)
			if r.Verdict != history.Correct {
				t.Fatalf("raftkv sim --seed=%d %s is %s: %v %v", seed, search, r.Verdict, r.Problems, r.Undecided)
			}
			for name, n := range r.Reached {
				reached[name] += n
			}
			t.Log(seed, search, r.Reached)
		}
	}
}
