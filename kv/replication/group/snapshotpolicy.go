package group

import (
	"time"

	"raftkv/kv/replication/archive"
	"raftkv/snapshot"
)

// This file measures the inputs of snapshot.Policy, and frees the space of deleted data.
//
// Freeing has three steps: a snapshot of the smaller state, the compaction of the log, and the removal of the older
// snapshot. Each is decided from the files and the replayed state alone, so a replica continues after a crash at any step.
// Only the time of the deletion is lost, which prolongs undo.

func (g *Group) snapshotPolicy() snapshot.Policy {
	policy := snapshot.Policy{Replay: g.config.ReplayBudget, Soft: g.config.SoftBudget}
	if g.history != nil && g.config.History.Enabled() {
		policy.History = g.config.History.Age
	}
	return policy
}

// snapshotProgress measures the replica. shrinkage.observe adds the remaining fields.
func (g *Group) snapshotProgress(idle time.Duration) snapshot.Progress {
	newest, applied := g.snapshots.Newest(), g.fsm.Applied()
	_, last := g.log.Bounds()
	return snapshot.Progress{
		Entries:     applied - min(newest.Index, applied),
		ApplyTime:   g.fsm.BusySinceSnapshot(),
		NewBytes:    g.log.BytesAfter(newest.Index),
		LogBytes:    g.log.SizeBytes(),
		KeptBytes:   g.log.BytesAfter(min(applied, last-min(g.trailing(), last))),
		Idle:        idle,
		StateBytes:  g.fsm.Memory(),
		PeakBytes:   g.fsm.PeakSinceSnapshot(),
		NewestBytes: newest.Size,
		OlderBytes:  g.snapshots.OlderBytes(),
		WriteTime:   newest.Took,
		Age:         time.Since(newest.At),
		Disk:        g.diskLevel(),
	}
}

func (g *Group) diskLevel() snapshot.Disk {
	switch free, minFree := uint64(g.log.Free()), g.config.Log.MinFree; {
	case free < minFree/2: // see raftlog.Log.Deletable
		return snapshot.DiskCritical
	case free < minFree:
		return snapshot.DiskFull
	case free/archive.MinFreeFactor < minFree:
		return snapshot.DiskShort
	}
	return snapshot.DiskAmple
}

// shrinkage remembers when the state last shrank a lot. The zero value means that it is near its peak.
type shrinkage struct {
	at        time.Time
	replay    time.Duration // estimated at that time
	peakBytes int64         // of the state since then
}

// observe fills in p.ShrunkFor and p.ShrunkReplay, and reports whether the state has just shrunk. Each further shrinking
// starts the time again, so that a flush is undoable for the whole history even if it follows other deletions.
func (s *shrinkage) observe(p *snapshot.Progress, now time.Time) bool {
	if !snapshot.Shrunk(p.PeakBytes, p.StateBytes, p.Disk) {
		*s = shrinkage{}
		return false
	}
	fresh := s.at.IsZero() || snapshot.Shrunk(s.peakBytes, p.StateBytes, p.Disk)
	if s.at.IsZero() { // only once: a queue that fills and drains must not postpone snapshots for ever
		s.replay = p.ReplayTime()
	}
	if fresh {
		s.at, s.peakBytes = now, 0
	}
	s.peakBytes = max(s.peakBytes, p.StateBytes)
	p.ShrunkFor, p.ShrunkReplay = now.Sub(s.at), s.replay
	return fresh
}

// dropOlderSnapshot removes the older snapshot. The history takes it only if a backup may be reading it.
func (g *Group) dropOlderSnapshot() {
	log := g.config.Logger.With("topic", "snapshot", "group", g.config.ID, "bytes", g.snapshots.OlderBytes())
	err := g.snapshots.DropOlder(func(dir string, info snapshot.Info) bool {
		return g.history != nil && g.history.ArchiveSnapshot(dir, info, archive.Limits{})
	})
	if err != nil {
		log.Warn("the older snapshot was not removed", "error", err)
		return
	}
	log.Info("removed the older snapshot to free disk space")
}
