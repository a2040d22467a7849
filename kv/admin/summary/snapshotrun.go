package summary

import (
	"fmt"
	"time"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// SnapshotRun is an experiment with the snapshots of one node.
type SnapshotRun struct {
	Button  string `json:"button"` // that started it
	Node    string `json:"node"`
	Running bool   `json:"running"`
	Failed  bool   `json:"failed,omitempty"`
	Untimed bool   `json:"untimed,omitempty"` // computing takes no time in the simulator, so only entries are compared
	Writes  int64  `json:"writes,omitempty"`  // that its clients have made; an entry has many
	// Text and Detail describe the current step, or the result.
	Text   string `json:"text"`
	Detail string `json:"more"`
	// Restarts are those measured so far: first without a new snapshot, then with one.
	Restarts []Restart `json:"restarts"`
}

// Restart is the work with which a node rebuilt its keys from its own files.
type Restart struct {
	Entries uint64 `json:"entries"` // of all groups
	// RestoreUS and ApplyUS are those of the slowest group, because a node rebuilds its groups concurrently.
	RestoreUS int64 `json:"restore_us"`
	ApplyUS   int64 `json:"apply_us"`
}

// MeasureRestart sums up a node's report. It returns false while a replica is still replaying.
func MeasureRestart(past *wire.Past) (r Restart, complete bool) {
	for _, g := range past.Groups {
		if g.ID == shard.Controller {
			continue
		}
		if g.Replay == nil {
			return r, false
		}
		complete = true
		r.Entries += g.Replay.Entries
		if g.Replay.RestoreUS+g.Replay.ApplyUS > r.RestoreUS+r.ApplyUS {
			r.RestoreUS, r.ApplyUS = g.Replay.RestoreUS, g.Replay.ApplyUS
		}
	}
	return r, complete
}

// Took returns the time for the snapshot and the entries together.
func (r Restart) Took() time.Duration { return time.Duration(r.RestoreUS+r.ApplyUS) * time.Microsecond }

// String returns, for example, "4,012 entries replayed, 0.31 s in total".
func (r Restart) String() string {
	entries := humanize.Comma(int(r.Entries)) + " entries"
	if r.Entries == 1 {
		entries = "1 entry"
	}
	return fmt.Sprintf("%s replayed, %s in total", entries, exactly(r.Took()))
}

func exactly(d time.Duration) string {
	switch {
	case d < 10*time.Millisecond:
		return fmt.Sprintf("%.1f ms", d.Seconds()*1000)
	case d < 100*time.Millisecond:
		return fmt.Sprintf("%.0f ms", d.Seconds()*1000)
	}
	return lasted(d.Round(10 * time.Millisecond).Milliseconds())
}

// clearGain is the factor from which a difference between two single measurements is not taken for noise.
const clearGain = 2

// Faster reports whether both restarts are measured, and the one with a snapshot was clearly faster.
func (x *SnapshotRun) Faster() bool {
	return len(x.Restarts) == 2 && x.Restarts[0].Took() > clearGain*x.Restarts[1].Took()
}

// ConcludeRace sets the result from the two restarts.
func (x *SnapshotRun) ConcludeRace() {
	if x.Untimed {
		x.Text = fmt.Sprintf("Entries that %s replayed: %s with a snapshot, %s without.", x.Node,
			humanize.Comma(int(x.Restarts[1].Entries)), humanize.Comma(int(x.Restarts[0].Entries)))
		x.Detail = "A log grows with every write; a snapshot is only as large as the keys. Only a real cluster can time that."
		return
	}
	without, with := x.Restarts[0].Took(), x.Restarts[1].Took()
	if x.Faster() {
		x.Text = fmt.Sprintf("With a snapshot %s rebuilt its keys %.0f times as fast: %s instead of %s.",
			x.Node, float64(without)/float64(max(with, time.Microsecond)), exactly(with), exactly(without))
		x.Detail = "A log grows with every write; a snapshot is only as large as the keys."
		return
	}
	x.Text = fmt.Sprintf("The snapshot brought %s no clear gain this time: %s with it, %s without.", x.Node, exactly(with), exactly(without))
	x.Detail = "A snapshot pays when the log is much larger than the keys. A busy machine also distorts short times."
}
