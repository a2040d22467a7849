package snapshot

import (
	"testing"
	"time"
)

func TestDue(t *testing.T) {
	const ms, s, mib = time.Millisecond, time.Second, 1 << 20
	for _, c := range []struct {
		name         string
		p            Progress
		strict, soft bool
	}{
		{"nothing new", Progress{ApplyTime: time.Hour, LogBytes: 1 << 40}, false, false},
		{"little", Progress{Entries: 1000, ApplyTime: 100 * ms, LogBytes: 1 << 20}, false, false},
		{"cheap to write", Progress{Entries: 1000, ApplyTime: 400 * ms, WriteTime: 100 * ms}, true, true},
		{"dear to write", Progress{Entries: 1000, ApplyTime: 400 * ms, WriteTime: 300 * ms}, false, false},
		{"cheap, but there is nothing to gain", Progress{Entries: 1000, ApplyTime: 100 * ms, WriteTime: ms}, false, false},
		{"little, and idle", Progress{Entries: 1000, ApplyTime: 110 * ms, WriteTime: 400 * ms, Idle: time.Second}, true, true},
		{"idle, but dear to write", Progress{Entries: 1000, ApplyTime: 110 * ms, WriteTime: time.Second, Idle: time.Hour}, false, false},
		{"idle, but there is nothing to gain", Progress{Entries: 1000, ApplyTime: 50 * ms, Idle: time.Hour}, false, false},
		{"slow entries", Progress{Entries: 10, ApplyTime: 1100 * ms}, true, true},
		{"many small entries", Progress{Entries: 100_000, ApplyTime: 10 * ms, LogBytes: 10 << 20}, true, true},
		{"a log larger than a small state", Progress{Entries: 100, LogBytes: 129 << 20, StateBytes: 1 << 20}, true, true},
		{"a large state", Progress{Entries: 100, LogBytes: 129 << 20, StateBytes: 1 << 30}, false, false},
		{"a kept log", Progress{Entries: 1, LogBytes: 129 * mib, KeptBytes: 100 * mib}, false, false},

		{"soon after a slow one", Progress{Entries: 1, ApplyTime: 2 * s, WriteTime: 3 * s, Age: 11 * s}, true, false},
		{"long after a slow one", Progress{Entries: 1, ApplyTime: 2 * s, WriteTime: 3 * s, Age: 12 * s}, true, true},
		{"soon after a large one", Progress{Entries: 1, ApplyTime: 2 * s, NewestBytes: 200 * mib, Age: 24 * s}, true, false},
		{"long after a large one", Progress{Entries: 1, ApplyTime: 2 * s, NewestBytes: 200 * mib, Age: 25 * s}, true, true},
		{"idle soon after one", Progress{Entries: 1, ApplyTime: 500 * ms, WriteTime: s, Age: 2 * s, Idle: s}, true, false},
		{"a large log soon after one", Progress{Entries: 1, LogBytes: 65 * mib, WriteTime: s, Age: ms}, true, true},
		{"the clock was set back", Progress{Entries: 1, ApplyTime: 2 * s, WriteTime: s, Age: -time.Hour}, true, true},

		{"just flushed", Progress{Entries: 1, PeakBytes: 200 * mib, LogBytes: 300 * mib}, false, false},
		{"flushed, and the log grows", Progress{Entries: 1, PeakBytes: 200 * mib, LogBytes: 401 * mib}, true, true},
		{"flushed after many writes", Progress{Entries: 1, PeakBytes: 200 * mib, ApplyTime: 3 * s, ShrunkReplay: 3 * s}, true, false},
		{"flushed before many writes", Progress{Entries: 1, PeakBytes: 200 * mib, ApplyTime: 5 * s, ShrunkReplay: 3 * s}, true, true},
		{"flushed long ago", Progress{Entries: 1, PeakBytes: 200 * mib, ShrunkFor: time.Hour}, true, true},
		{"flushed on a short disk", Progress{Entries: 1, PeakBytes: 200 * mib, Disk: DiskShort, WriteTime: s, Age: ms}, true, true},
		{"a small state flushed", Progress{Entries: 1, PeakBytes: 3 * mib, Disk: DiskShort}, false, false},
		{"a small state flushed on a full disk", Progress{Entries: 1, PeakBytes: 3 * mib, Disk: DiskFull}, true, true},
		{"slow entries on a full disk", Progress{Entries: 10, ApplyTime: 2 * s, Disk: DiskFull}, false, false},
		{"a quarter deleted", Progress{Entries: 1, PeakBytes: 200 * mib, StateBytes: 150 * mib, Disk: DiskShort}, false, false},
		{"a quarter deleted on a full disk", Progress{Entries: 1, PeakBytes: 200 * mib, StateBytes: 150 * mib, Disk: DiskFull}, true, true},
		{"a disk full of log", Progress{FreeableBytes: 2 * mib, StateBytes: mib, Disk: DiskFull}, true, true},
		{"a nearly full disk", Progress{FreeableBytes: 2 * mib, StateBytes: mib, Disk: DiskShort, NearlyFull: true}, false, false},
		{"the same, and idle", Progress{FreeableBytes: 2 * mib, StateBytes: mib, Disk: DiskShort, NearlyFull: true, Idle: s}, true, true},
		{"a critical disk", Progress{FreeableBytes: 40 * mib, StateBytes: mib, Disk: DiskCritical}, true, true},
		{"a log hardly larger than its snapshot", Progress{FreeableBytes: mib + 1, StateBytes: mib, Disk: DiskFull}, false, false},
		{"a disk full of data", Progress{Entries: 1, FreeableBytes: 40 * mib, StateBytes: 50 * mib, Disk: DiskFull}, false, false},
	} {
		if c.p.Age == 0 {
			c.p.Age = time.Minute
		}
		for soft, want := range map[bool]bool{false: c.strict, true: c.soft} {
			due, reason := Policy{Replay: s, Soft: soft, History: time.Hour}.Due(c.p)
			if due != want || due != (reason != "") {
				t.Errorf("%s, soft %v: %v, %q", c.name, soft, due, reason)
			}
		}
	}
}

func TestDropsOlder(t *testing.T) {
	for name, c := range map[string]struct {
		history time.Duration
		p       Progress
		want    bool
	}{
		"no history":         {0, Progress{}, true},
		"of a similar size":  {0, Progress{NewestBytes: 60 << 20}, false},
		"a base of undo":     {time.Hour, Progress{Age: 59 * time.Minute}, false},
		"beyond the history": {time.Hour, Progress{Age: time.Hour}, true},
		"a short disk":       {time.Hour, Progress{Disk: DiskShort}, true},
		"a full disk":        {time.Hour, Progress{NewestBytes: 60 << 20, Disk: DiskFull}, true},
		"writes are refused": {time.Hour, Progress{NewestBytes: 100 << 20, Disk: DiskFull}, false},
		"a critical disk":    {time.Hour, Progress{NewestBytes: 100 << 20, Disk: DiskCritical}, true},
	} {
		c.p.OlderBytes = 100 << 20
		if got := (Policy{History: c.history}).DropsOlder(c.p); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestSmallOlderSnapshotGoesOnACriticalDisk(t *testing.T) {
	if !(Policy{}).DropsOlder(Progress{OlderBytes: 1 << 20, NewestBytes: 1 << 20, Disk: DiskCritical}) {
		t.Error("it stays")
	}
}

func TestCheaperThanLog(t *testing.T) {
	for name, c := range map[string]struct {
		snapshot Info
		logBytes int64
		want     bool
	}{
		"a counter":            {Info{Index: 15000, Size: 393}, 1 << 20, true},
		"a short log":          {Info{Index: 200, Size: 393}, 20 << 10, false},
		"an overwritten value": {Info{Index: 12, Size: 1 << 20}, 10 << 20, true},
		"values written once":  {Info{Index: 12, Size: 10 << 20}, 10 << 20, false},
	} {
		if got := c.snapshot.CheaperThanLog(c.logBytes); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
