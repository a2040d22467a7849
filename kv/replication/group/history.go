package group

import (
	"context"
	"fmt"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/kv/wire"
	"raftkv/snapshot"
)

// replicaFiles exposes the replica's live snapshots and log segments to its archive.
type replicaFiles struct{ *Group }

var _ archive.Files = replicaFiles{}

// Snapshots implements archive.Files.
func (o replicaFiles) Snapshots() []snapshot.Info {
	infos, _ := snapshot.Infos(o.snapshotDir()) // an error surfaces when a snapshot is needed
	return infos
}

// Segments implements archive.Files.
func (o replicaFiles) Segments() []raftlog.Segment { return o.log.Segments() }

// History returns the replica's past, or nil if it keeps none.
func (g *Group) History() *archive.History { return g.history }

func (g *Group) historyStatus() wire.HistoryStatus {
	if g.history == nil {
		return wire.HistoryStatus{}
	}
	r := g.history.Coverage()
	return wire.HistoryStatus{SinceMS: unixMilli(r.Since), Index: r.Index, Whole: r.Whole, Bytes: r.Bytes}
}

// Past returns the snapshot and entries that rebuild the state at a past moment. They include every write up to that
// moment that was acknowledged before the call. The stream must be written or closed.
func (g *Group) Past(ctx context.Context, moment archive.Moment) (*archive.Stream, error) {
	if g.history == nil {
		return nil, fmt.Errorf("%w: --log-store boltdb keeps no history of past writes", archive.ErrTooOld)
	}
	if err := g.ReadIndex(ctx, Linearizable); err != nil {
		return nil, err
	}
	// A transaction with an earlier timestamp can still be prepared until the group's clock has passed the moment.
	if ahead := time.UnixMilli(moment.AtMS + 1).Sub(g.Now()); moment.Rest && ahead > 0 && ahead < readTimeout {
		timing.Pause(ctx, ahead)
		if err := g.ReadIndex(ctx, Linearizable); err != nil {
			return nil, err
		}
	}
	if locks := g.Locks(); moment.Slot != nil && locks.Has(*moment.Slot) { // the transaction may be acknowledged
		if err := locks.Wait(ctx, time.Now().Add(fsm.LockTimeout)); err != "" {
			return nil, err
		}
	}
	return g.history.Open(g.config.ID, moment, g.fsm.Applied())
}
