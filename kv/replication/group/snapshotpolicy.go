package group

import (
	"context"
	"time"

	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/raftlog"
	"raftkv/snapshot"
)

// This file measures the inputs of snapshot.Policy, and frees the space of deleted data.
//
// Freeing has four steps: on a short disk the sealing of the log's newest segment, then a snapshot of the smaller state, the
// compaction of the log, and the removal of the older snapshot. Each is decided from the files and the replayed state alone,
// so a replica continues after a crash at any step.

func (g *Group) snapshotPolicy() snapshot.Policy {
	policy := snapshot.Policy{Replay: g.config.ReplayBudget, Soft: g.config.SoftBudget}
	if g.history != nil && g.config.History.Enabled() {
		policy.History = g.config.History.Age
	}
	return policy
}

// snapshotProgress measures the replica. shrinkage.observe adds ShrunkReplay.
func (g *Group) snapshotProgress(idle time.Duration) snapshot.Progress {
	newest, applied := g.snapshots.Newest(), g.fsm.Applied()
	_, last := g.log.Bounds()
	compacted := min(applied, last-min(g.trailing(), last)) // by a snapshot now
	disk, freeable := g.log.Level(), int64(0)
	nearlyFull := g.log.NearlyFull()
	if nearlyFull {
		freeable = g.log.Freeable(compacted+1, g.maySeal())
	}
	return snapshot.Progress{
		Entries:       applied - min(newest.Index, applied),
		ApplyTime:     g.fsm.BusySinceSnapshot(),
		NewBytes:      g.log.BytesAfter(newest.Index),
		LogBytes:      g.log.SizeBytes(),
		KeptBytes:     g.log.BytesAfter(compacted),
		FreeableBytes: freeable,
		Idle:          idle,
		StateBytes:    g.fsm.Memory(),
		PeakBytes:     g.fsm.PeakSinceSnapshot(),
		ShrunkFor:     g.Now().Sub(g.fsm.ShrunkAt()),
		NewestBytes:   newest.Size,
		OlderBytes:    g.snapshots.OlderBytes(),
		WriteTime:     newest.Took,
		Age:           time.Since(newest.At),
		Disk:          disk,
		NearlyFull:    nearlyFull,
	}
}

// shrinkage remembers the estimated replay at the time when the state shrank. The zero value means that it is near its peak.
type shrinkage struct {
	replay    time.Duration
	fromBytes int64 // the size from which the next shrinking counts
}

// observe fills in p.ShrunkReplay, and reports whether the state has just shrunk, or shrunk further.
func (s *shrinkage) observe(p *snapshot.Progress) bool {
	if !snapshot.Shrunk(p.PeakBytes, p.StateBytes, p.Disk) {
		*s = shrinkage{}
		return false
	}
	first := s.replay == 0
	if first { // only once: a queue that fills and drains must not postpone snapshots for ever
		s.replay = p.ReplayTime()
	}
	p.ShrunkReplay = s.replay
	if !first && !snapshot.Shrunk(s.fromBytes, p.StateBytes, p.Disk) {
		return false
	}
	s.fromBytes = p.StateBytes
	return true
}

// fillerCommand gets an entry into the log and changes nothing: all releases answer it with an error. A follower cannot ask for a tick.
const fillerCommand = "*1\r\n$3\r\nDEL\r\n"

// fitsUnlessEmpty reports whether so many bytes leave the space of a class. The snapshot of a state without keys may use any space.
func (g *Group) fitsUnlessEmpty(class raftlog.Class, bytes int64) bool {
	return g.fsm.Keys() == 0 || g.log.Space().Fits(class, uint64(bytes)) //nolint:gosec // not negative
}

// maySnapshot reports whether all replicas on the disk can write the unchecked part of a snapshot, and leave the space for deletes.
func (g *Group) maySnapshot() bool {
	return g.fitsUnlessEmpty(raftlog.Delete, min(g.fsm.Memory(), snapshot.UncheckedBytes))
}

// maySeal reports whether the log's newest segment may be sealed early. A whole snapshot must fit: only that gives back the space of
// a new segment. A preallocated segment keeps reads working while keys expire without a free byte. So it stays until data is deleted,
// or until the space of all such segments would end the refusal of writes.
func (g *Group) maySeal() bool {
	state := g.fsm.Memory()
	deleted := g.fsm.Keys() == 0 || snapshot.Shrunk(g.fsm.PeakSinceSnapshot(), state, g.log.Level())
	return (deleted || !g.log.Preallocated() || g.sealingMakesRoom()) && g.fitsUnlessEmpty(raftlog.CatchUp, state)
}

// sealingMakesRoom reports whether the disk is full, and would not be if all logs on it gave up their newest segments.
func (g *Group) sealingMakesRoom() bool {
	gain := g.SealableBytes
	if g.config.SealableOnDisk != nil {
		gain = g.config.SealableOnDisk
	}
	space := g.log.Space()
	return space.Free < space.MinFree && space.Free+gain() >= space.MinFree
}

// SealableBytes returns the disk space that giving up the log's newest segment would free.
func (g *Group) SealableBytes() uint64 { return g.log.SealableBytes() }

// sealForCompaction lets the next compaction on a short disk free the log's newest segment too. It returns false if that failed.
func (g *Group) sealForCompaction(ctx context.Context) bool {
	if g.log.Level() == snapshot.DiskAmple || g.trailing() > 1 || !g.maySeal() {
		return true
	}
	err := g.log.SealEarly(func() error {
		p := NewProposal()
		p.Add([]byte(fillerCommand))
		g.forwarder.Propose(p)
		p.Wait()
		if p.index == 0 {
			return p.Replies[0].Err()
		}
		ctx, cancel := context.WithTimeout(ctx, readTimeout)
		defer cancel()
		// Otherwise an idle follower learns of the commit only after Timing.Commit, which may exceed the timeout.
		if err := g.ReadIndex(ctx, Linearizable); err != nil {
			return err
		}
		return g.fsm.WaitApplied(ctx, p.index)
	})
	if err != nil {
		g.config.Logger.Info("the newest segment of the log cannot be freed yet", "topic", "snapshot", "group", g.config.ID, "error", err)
	}
	return err == nil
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
