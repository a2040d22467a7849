package snapshot

import (
	"fmt"
	"time"
)

// Policy weighs the cost of a snapshot against its gain: a shorter replay, or disk space. Its methods are pure functions.
//
// Invariant: the live snapshots and the log are the bases of undo, and may be too large for the history. So deleting data
// neither makes a snapshot due nor drops one until History has passed, unless the disk is short.
// The price is that a restart in that time rebuilds the deleted data.
type Policy struct {
	Replay time.Duration // budget for replaying the log after a restart
	// Soft lets the replay exceed its budget, to bound the cost of snapshots and to preserve undo.
	Soft    bool
	History time.Duration // how long a write can be undone; 0: no history is kept
}

// Disk classifies the free space. The marks are in raftlog/space.go.
type Disk int

// From most to least free space.
const (
	DiskAmple    Disk = iota
	DiskShort         // the history is given up
	DiskFull          // writes are refused
	DiskCritical      // half of the remaining space is gone too
)

// Progress describes a replica's snapshots, and the changes since the newest one.
type Progress struct {
	Entries       uint64
	ApplyTime     time.Duration // spent applying them
	NewBytes      int64         // of these entries in the log
	LogBytes      int64         // of the whole log
	KeptBytes     int64         // of the log that a new snapshot would keep
	FreeableBytes int64         // if NearlyFull: of the log's files that a new snapshot would free
	Idle          time.Duration // since the last read or change

	StateBytes int64 // in memory
	PeakBytes  int64 // the highest StateBytes since the newest snapshot, inclusive
	// If the state has Shrunk from its peak: for how long, and the ReplayTime at that moment.
	ShrunkFor, ShrunkReplay time.Duration

	NewestBytes int64         // on disk
	OlderBytes  int64         // of the other snapshots on disk
	WriteTime   time.Duration // of the newest snapshot; 0: unknown
	Age         time.Duration // of the newest snapshot; negative if the clock was set back
	Disk        Disk
	NearlyFull  bool // the disk is full, or only a little above that mark
}

const (
	// Besides being applied, an entry is read and decoded twice: by the check of the log and by the replay.
	replayPerEntry = 15 * time.Microsecond
	replayPerMiB   = 4 * time.Millisecond

	// From 1/earlyShare of the budget on, a snapshot is due if it takes at most half as long as the replay.
	earlyShare = 3
	// In an idle group it is due from 1/idleShare on, if it takes at most idleWorth times as long. The writer mostly pauses.
	idleShare = 10
	idleWorth = 4
	idleAfter = time.Second

	// With a soft budget, snapshots that only shorten the replay run for at most 1/timeShare of the time, and write at most
	// one MiB per cooldownPerMiB. Time alone would let a fast disk be rewritten every few seconds.
	timeShare      = 5
	cooldownPerMiB = time.Second / 8

	// smallLogBytes replaces the size of a smaller state in the bound on the log.
	smallLogBytes = 32 << 20
	// minGainBytes is the least space that is worth freeing.
	minGainBytes = 4 << 20

	// The fixed costs of sending an entry and of installing a snapshot, as bytes that could be sent in the same time.
	entryCostBytes   = 1 << 10
	installCostBytes = 1 << 20
)

// FullGainBytes replaces minGainBytes on a full or nearly full disk: the data that has filled it may be spread over many replicas.
const FullGainBytes = 256 << 10

// ReplayTime estimates how long a restart would replay the log. A count says little: entries differ a thousandfold in cost.
func (p Progress) ReplayTime() time.Duration {
	return p.ApplyTime + time.Duration(p.Entries)*replayPerEntry + time.Duration(p.NewBytes>>20)*replayPerMiB
}

// Shrunk reports whether a size in bytes has fallen enough to free the difference: by half, or on a full disk by a tenth.
func Shrunk(from, to int64, disk Disk) bool {
	gain := from - to
	if disk >= DiskFull {
		return gain >= max(FullGainBytes, from/10)
	}
	return gain >= max(minGainBytes, from/2)
}

// Due reports whether a snapshot should be taken now, and gives the reason for the log.
func (c Policy) Due(p Progress) (bool, string) {
	shrunk, state := Shrunk(p.PeakBytes, p.StateBytes, p.Disk), p.StateBytes
	if shrunk {
		if !c.undoable(p.ShrunkFor, p.Disk) {
			return true, fmt.Sprintf("the state has shrunk from %d to %d KiB", p.PeakBytes>>10, p.StateBytes>>10)
		}
		state = p.PeakBytes
	}
	// A snapshot must free more than it writes. Otherwise a large kept log would make one due after each entry.
	freed, limit := p.LogBytes-p.KeptBytes, max(state, smallLogBytes)
	switch {
	case p.needsSpace() && p.FreeableBytes > state+FullGainBytes:
		return true, fmt.Sprintf("the disk is nearly full, and %d KiB of the log can be compacted", p.FreeableBytes>>10)
	case p.Entries == 0:
		return false, ""
	case p.LogBytes > 2*limit && freed > limit:
		return true, fmt.Sprintf("the log has %d MiB, the state %d MiB", p.LogBytes>>20, p.StateBytes>>20)
	case p.Disk >= DiskFull, c.Soft && p.inCooldown(): // a shorter replay is not worth the space that deletes need
		return false, ""
	case c.Soft && shrunk && p.ReplayTime()-p.ShrunkReplay <= c.Replay: // only later writes may displace the base of undo
		return false, ""
	}
	return c.dueForReplay(p)
}

// needsSpace reports whether even a small gain is worth a snapshot. Replicas share a disk: the first ones that free their logs end
// DiskFull for all, just above its mark. So the others continue there, as soon as no client has to wait for that. Further above
// the mark the log stays, as a base of undo.
func (p Progress) needsSpace() bool {
	return p.Disk >= DiskFull || p.NearlyFull && p.Idle >= idleAfter
}

func (c Policy) dueForReplay(p Progress) (bool, string) {
	var reason string
	replay := p.ReplayTime()
	switch {
	case replay > c.Replay:
		reason = fmt.Sprint("the budget is ", c.Replay)
	case replay > c.Replay/earlyShare && 2*p.WriteTime <= replay:
		reason = fmt.Sprint("and writing a snapshot only ", p.WriteTime.Round(time.Millisecond))
	case p.Idle >= idleAfter && replay > c.Replay/idleShare && p.WriteTime <= idleWorth*replay:
		reason = "and nothing else is to be done"
	default:
		return false, ""
	}
	return true, fmt.Sprintf("replaying %d entries would take about %v, %s", p.Entries, replay.Round(time.Millisecond), reason)
}

func (p Progress) inCooldown() bool {
	return p.Age >= 0 && p.Age < max((timeShare-1)*p.WriteTime, time.Duration(p.NewestBytes>>20)*cooldownPerMiB)
}

// undoable reports whether a write of this age is still to be undoable.
func (c Policy) undoable(age time.Duration, disk Disk) bool {
	return c.History > 0 && age < c.History && disk == DiskAmple
}

// DropsOlder reports whether only the newest snapshot should be kept. The older one is the base for undoing any write
// before the newest, so the age of the newest decides, not that of the deletion.
//
// On a critical disk the older one goes in any case. Until then it reserves the space for the next snapshot, which new
// data would otherwise take.
func (c Policy) DropsOlder(p Progress) bool {
	if p.Disk == DiskCritical {
		return p.OlderBytes >= FullGainBytes
	}
	return Shrunk(p.OlderBytes, p.NewestBytes, p.Disk) && !c.undoable(p.Age, p.Disk)
}

// CheaperThanLog reports whether sending the snapshot to an empty replica costs less than half as much as sending the
// entries that it covers, which have logBytes.
func (i Info) CheaperThanLog(logBytes int64) bool {
	return 2*(i.Size+installCostBytes) < logBytes+int64(i.Index)*entryCostBytes
}
