package trial

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"raftkv/kv/verify/check"
)

// A group's time is the lower median of its voters' clocks, as their answers report them (kv/replication/group/clock.go).
// So it is exact unless a clock is behind, several are ahead, or answers are late.
const (
	exactSkew = 25 * time.Millisecond // for the usual latencies
	// The time recovers from an error at half speed, and a node that misses the healing keeps a fault for 5 s more.
	clockRecovery = 2*check.MaxSkew + 5*time.Second
	delayRecovery = 3 * time.Second
)

// timeKeepers are the kinds of lines, and the sequences, that neither change a clock nor delay a message.
var timeKeepers = []string{
	"kill", "kill-all", "full", "torn-write", "lost-write", "fail-fsync", "slow-fsync", "transfer-storm", "snapshot-storm",
	"restart", "crash-in-write", "crashes-in-election", "resets", fullDisks, "add-node", "drain", "remove-node", "wipe",
	moveSlot, "interrupted-move", smallLimits, burst, quiet, sampleData, blockedClients,
}

func (f *Fault) keepsTime() bool {
	if len(f.Lines) == 0 {
		return slices.Contains(timeKeepers, f.Sequence)
	}
	return !slices.ContainsFunc(f.Lines, func(line string) bool {
		kind, _, _ := strings.Cut(line, " ")
		return !slices.Contains(timeKeepers, kind)
	})
}

func (f *Fault) setsClock() bool {
	return slices.ContainsFunc(f.Lines, func(line string) bool { return strings.HasPrefix(line, "clock") })
}

var clockAhead = regexp.MustCompile(`^clock \S+ \+`)

// outvoted reports whether the only wrong clock of the trial is ahead, in groups of at least three.
func (t *Trial) outvoted() bool {
	wrong := 0
	for _, f := range t.Faults {
		if f.Sequence == changeCopies || f.setsClock() && (len(f.Lines) > 1 || !clockAhead.MatchString(f.Lines[0])) {
			return false
		}
		if f.setsClock() {
			wrong++
		}
	}
	return wrong == 1 && t.Nodes >= 3 && t.Copies != 1
}

// Skew is check.Config.Skew: the tolerance for deadlines is wide only near the faults that can disturb a group's time.
func (t *Trial) Skew(from, to time.Duration) time.Duration {
	outvoted := t.outvoted()
	for _, f := range t.Faults {
		if f.keepsTime() || f.setsClock() && outvoted {
			continue
		}
		end := f.At + f.Longest() + delayRecovery
		if f.setsClock() {
			end += clockRecovery
		}
		if f.At <= to+time.Second && from <= end {
			return check.MaxSkew
		}
	}
	return exactSkew
}
