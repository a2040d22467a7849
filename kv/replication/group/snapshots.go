package group

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/diskfile"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/probe"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/raftlog"
	"raftkv/shard"
	"raftkv/snapshot"
)

// How much log stays behind a snapshot, so that a follower that is a little
// behind gets entries and not the whole state.
const (
	minTrailing = 64 // entries
	trailingMiB = 16 // the aim
	// fullDiskTrailingMiB replaces both while writes are refused: 64 large entries can fill a disk.
	fullDiskTrailingMiB = 1
	// holdBytes is how much log is held for a follower that is installing a
	// snapshot: compacting past what it will need next sends it into a loop.
	holdBytes = 512 << 20
)

// snapshotInterval is how often the need for a snapshot is looked at.
const snapshotInterval = 500 * time.Millisecond

// longestSnapshotRest is how long no snapshot is tried after some have failed: on a full disk each
// writes as much as there is room for.
const longestSnapshotRest = 30 * time.Second

// SnapshotStore keeps raft's snapshots. A snapshot appears when its sink is closed,
// whole and on disk.
type SnapshotStore interface {
	raft.SnapshotStore
	// Newest returns the newest snapshot; its Index is 0 if there is none.
	Newest() snapshot.Info
	// OlderBytes returns the size of the other snapshots, and DropOlder removes them: see snapshot.Store.
	OlderBytes() int64
	DropOlder(taken func(dir string, info snapshot.Info) bool) error
}

var _ SnapshotStore = (*snapshot.Store)(nil)

func (g *Group) openSnapshots() (SnapshotStore, error) {
	if g.config.Snapshots != nil {
		return g.config.Snapshots, nil
	}
	options := snapshot.StoreOptions{Spare: g.config.Log.Reserve()}
	if g.config.Log.Store != raftlog.BoltDB {
		g.history = archive.Open(filepath.Join(g.config.Dir, "history"), g.config.History.Enabled(), g.config.Logger)
		options.Taken = func(dir string, info snapshot.Info) bool {
			return g.history.ArchiveSnapshot(dir, info, g.config.History)
		}
	}
	if err := diskfile.MkdirAll(g.snapshotDir()); err != nil { // OpenStore would not flush the parent
		return nil, err
	}
	s, err := snapshot.OpenStore(g.snapshotDir(), options)
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (g *Group) snapshotDir() string { return filepath.Join(g.config.Dir, "snapshots") }

// snapshotLoop takes a snapshot when the policy says so and it is this replica's turn (snapshotTurns).
func (g *Group) snapshotLoop(ctx context.Context) {
	if g.config.ReplayBudget <= 0 {
		return
	}
	seen, since := g.activity(), time.Now()
	var wait *turnWait // nil: no snapshot is due
	rest, failed := snapshotInterval, time.Time{}
	policy := g.snapshotPolicy()
	var shrunk shrinkage
	every(ctx, g.pulse, func() time.Duration { return snapshotInterval }, func() {
		if now := g.activity(); now != seen {
			seen, since = now, time.Now()
		}
		paused := g.snapshotsPaused.Load()
		if !g.Replayed() || g.snapshotting.locked() || paused != nil && time.Now().Before(*paused) {
			wait = nil
			return
		}
		progress := g.snapshotProgress(time.Since(since))
		justShrunk := shrunk.observe(&progress)
		if justShrunk {
			rest = snapshotInterval // the smaller snapshot may fit
		}
		if policy.DropsOlder(progress) {
			g.dropOlderSnapshot()
		}
		due, reason := policy.Due(progress)
		// After a restart, raft refuses snapshots until a leader has confirmed the replayed entries.
		if !due || time.Since(failed) < rest || g.state.aheadOfRaft() || !g.maySnapshot() {
			wait = nil
			return
		}
		if wait == nil {
			wait = g.newTurnWait()
		}
		if !g.myTurn(ctx, wait) {
			return
		}
		wait = nil
		g.config.Logger.Info("taking a snapshot", "topic", "snapshot", "group", g.config.ID, "index", g.fsm.Applied(), "reason", reason)
		sealed := g.sealForCompaction(ctx)
		err := g.Snapshot()
		if err == nil && !sealed { // the next one would be due at once
			rest, failed = min(2*rest, longestSnapshotRest), time.Now()
			return
		}
		if err == nil {
			rest = snapshotInterval
		} else if !errors.Is(err, raft.ErrNothingNewToSnapshot) && ctx.Err() == nil {
			level := slog.LevelWarn
			if errors.Is(err, errSnapshotRuns) || strings.Contains(err.Error(), logline.RaftSnapshotLater) {
				level = slog.LevelInfo
			} else {
				rest, failed = min(2*rest, longestSnapshotRest), time.Now()
			}
			g.config.Logger.Log(ctx, level, "no snapshot was taken", "topic", "snapshot", "group", g.config.ID, "error", err)
		}
	})
}

// activity is what clients do with a group, as far as a replica sees it.
type activity struct {
	effect, reads uint64
	asked         int64 // a follower's read may need no round of the leader
}

func (g *Group) activity() activity {
	return activity{g.fsm.LastEffect(), g.readRounds(), g.asked.Load()}
}

// RestoreTook returns how long it took to take a snapshot's state over the last time; 0: never.
func (g *Group) RestoreTook() time.Duration { return g.fsm.RestoreTook() }

// Snapshot takes a snapshot now, be it this replica's turn or not, and compacts the log
// behind it. It runs beside traffic.
func (g *Group) Snapshot() error { return g.takeSnapshot(g.trailing) }

// Compact is Snapshot that keeps no log for followers that lag. It is for injected faults.
func (g *Group) Compact() error { return g.takeSnapshot(func() uint64 { return minTrailing }) }

// OrderSnapshot is Snapshot for an operator: it waits for a snapshot that is being taken, and succeeds if the newest one
// is up to date.
func (g *Group) OrderSnapshot(ctx context.Context) error {
	for {
		err := errReplayed
		if !g.state.aheadOfRaft() {
			err = g.Snapshot()
		}
		if errors.Is(err, raft.ErrNothingNewToSnapshot) {
			return nil
		}
		if !errors.Is(err, errSnapshotRuns) && !errors.Is(err, errReplayed) || ctx.Err() != nil {
			return err
		}
		timing.Pause(ctx, snapshotInterval/10)
	}
}

// PauseSnapshots suspends automatic snapshots for a time, or until the replica is opened again.
func (g *Group) PauseSnapshots(d time.Duration) {
	until := time.Now().Add(d)
	g.snapshotsPaused.Store(&until)
}

// SnapshotReceivedMS returns when the replica last installed a leader's snapshot, as Unix time; 0: not since Open.
func (g *Group) SnapshotReceivedMS() int64 { return g.received.Load() }

var (
	errSnapshotRuns = errors.New("a snapshot is being taken or installed already")
	errReplayed     = errors.New("the replica has restarted, and can take a snapshot only when its group has a leader again")
)

// takeSnapshot takes a snapshot. trailing returns how many entries the log keeps.
func (g *Group) takeSnapshot(trailing func() uint64) error {
	if !g.snapshotting.tryLockOwn(trailing) {
		return errSnapshotRuns
	}
	defer g.snapshotting.unlock()
	defer g.tellWriting()()
	start := time.Now()
	if err := ending(g, g.raft.Snapshot()).Error(); err != nil {
		if g.snapshotting.installWaits.Load() {
			return errSnapshotRuns
		}
		return fmt.Errorf("snapshot: %w", err)
	}
	if g.config.Observe.Snapshot != nil {
		g.config.Observe.Snapshot(g.snapshots.Newest().Size, time.Since(start))
	}
	return nil
}

// trailing returns how many entries the log keeps after a snapshot: at least one.
func (g *Group) trailing() uint64 {
	first, last := g.log.Bounds()
	keep := max(minTrailing, g.log.NewestEntries(trailingMiB))
	disk, state := g.log.Level(), g.fsm.Memory()
	// A follower that lags may have no room for the deleted data, but it accepts so small a snapshot. Memory omits group 0's state.
	if disk >= snapshot.DiskFull && state < snapshot.UncheckedBytes && g.config.ID != shard.Controller {
		return 1
	}
	if disk >= snapshot.DiskShort && state < trailingMiB<<20 { // it is as cheap to send, and more entries can retain a whole segment
		keep = 1
	} else if disk >= snapshot.DiskFull {
		keep = g.log.NewestEntries(fullDiskTrailingMiB)
	}
	keep = probe.Vary(probe.TrailingEntries, keep)
	if held := g.heldFor(first, last); held >= keep && g.log.BytesAfter(last-held) <= holdBytes {
		keep = held + 1 // an append names the term of the entry before it
	}
	// Without entry 1, raft sends the snapshot to an empty replica. Other followers do not need that entry.
	newest := g.snapshots.Newest()
	if first == 1 && last > 1 && newest.CheaperThanLog(g.log.SizeBytes()-g.log.BytesAfter(newest.Index)) {
		keep = min(keep, last-1)
	}
	return min(keep, 1<<20)
}

// heldFor returns how many entries a live follower still lacks.
func (g *Group) heldFor(first, last uint64) uint64 {
	term := g.serving.Load()
	if term == 0 {
		return 0
	}
	var held uint64
	for _, s := range g.Servers() {
		if s.ID == g.config.Replica {
			continue
		}
		match, heard := g.acks.match(s.ID, term)
		if time.Since(heard) < 10*g.config.Timing.Heartbeat && match < last {
			held = max(held, last-max(match, first-1))
		}
	}
	return held
}

// Writing an image takes one part in writerShare of a processor and of the disk,
// however large the state is and however slow the machine. A fixed rate does not do:
// a block of 256 KiB takes 2 ms of a processor, so three nodes on two processors that
// wrote 64 MiB a second each took all of both.
const (
	writerShare = 4
	// leastWork is worth a rest: timers are coarse.
	leastWork = time.Millisecond
	// longestRest bounds the rest after work that met something else, such as a process
	// that was stopped.
	longestRest = 100 * time.Millisecond
)

// newPace returns what leaves room for traffic while an image of the state is
// written: it is called after each block, by one goroutine, and rests. Each image has
// its own, since a digest may be taken while raft takes a snapshot.
func newPace() func() {
	resumed := time.Now()
	return func() {
		// Writing waits for the same processors and disk as traffic does: where there is
		// no room it takes longer, and so does the rest.
		work := time.Since(resumed)
		if work < leastWork {
			return
		}
		time.Sleep(min((writerShare-1)*work, longestRest))
		resumed = time.Now()
	}
}
