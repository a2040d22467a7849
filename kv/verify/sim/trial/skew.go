package trial

import (
	"slices"
	"strings"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/check"
)

// timeKeepers are the sequences that neither change a clock nor delay a message.
var timeKeepers = []string{
	"restart", "crash-in-write", "crashes-in-election", "resets", fullDisks, "add-node", "drain", "remove-node", "wipe",
	moveSlot, "interrupted-move", smallLimits, burst, quiet, sampleData, blockedClients,
}

// KeepsTime is check.KeepsTime for lines and sequences.
func (f *Fault) KeepsTime() bool {
	if len(f.Lines) == 0 {
		return slices.Contains(timeKeepers, f.Sequence)
	}
	return !slices.ContainsFunc(f.Lines, func(line string) bool {
		kind, _, _ := strings.Cut(line, " ")
		return !check.KeepsTime(faultinject.Kind(kind))
	})
}

// OutvotesFastClock is check.Config.OutvotesFastClock.
func (t *Trial) OutvotesFastClock() bool {
	return t.Nodes >= 3 && t.Copies != 1 && !slices.ContainsFunc(t.Faults, func(f Fault) bool { return f.Sequence == changeCopies })
}
