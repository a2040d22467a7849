package group

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/faultinject"
)

// Invariant: a replica takes or installs one snapshot at a time. Raft notes the one that ends last as its newest. If that
// is an own one, older than an installed one, the follower refuses all further entries (hashicorp/raft issue 248).

// snapshotLock is held until raft has finished with a snapshot.
type snapshotLock struct {
	held         chan struct{} // capacity 1
	own          atomic.Bool   // it is held for the replica's own snapshot
	installWaits atomic.Bool   // the own snapshot is to give up
	trailing     func() uint64 // of the own snapshot, see takeSnapshot
}

func (l *snapshotLock) tryLockOwn(trailing func() uint64) bool {
	select {
	case l.held <- struct{}{}:
		l.trailing = trailing
		l.own.Store(true)
		return true
	default:
		return false
	}
}

// lockForInstall cancels the replica's own snapshot and waits for its end. The transport makes one call at a time.
func (l *snapshotLock) lockForInstall(ctx context.Context) error {
	l.installWaits.Store(true)
	defer l.installWaits.Store(false)
	select {
	case l.held <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *snapshotLock) unlock() {
	l.own.Store(false)
	<-l.held
}

func (l *snapshotLock) locked() bool { return len(l.held) > 0 }

// ownImage wraps the image of the replica's own snapshot, which raft writes while takeSnapshot holds the lock.
func (g *Group) ownImage(image raft.FSMSnapshot) raft.FSMSnapshot { return ownImage{image, g} }

type ownImage struct {
	raft.FSMSnapshot
	group *Group
}

func (i ownImage) Persist(sink raft.SnapshotSink) error {
	g := i.group
	if err := i.FSMSnapshot.Persist(ownSink{sink, g}); err != nil {
		return err
	}
	g.config.Transport.Reach(faultinject.StepSnapshotStored)
	// Raft counts the entries to keep from the end of the log, which has grown while the snapshot was written.
	keep := g.snapshotting.trailing()
	return g.reload(func(c *raft.ReloadableConfig) { c.TrailingLogs = keep })
}

type ownSink struct {
	raft.SnapshotSink
	group *Group
}

var errSuperseded = errors.New("the local snapshot was superseded by a newer snapshot from the leader")

func (s ownSink) Write(b []byte) (int, error) {
	if s.group.snapshotting.installWaits.Load() {
		return 0, errSuperseded
	}
	return s.SnapshotSink.Write(b)
}

func (s ownSink) Close() error {
	s.group.config.Transport.Reach(faultinject.StepSnapshotWritten)
	return s.SnapshotSink.Close()
}
