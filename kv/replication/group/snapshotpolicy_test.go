package group

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/snapshot"
)

func mustSucceed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func defaultBudget(c *Config) { c.ReplayBudget, c.SoftBudget = time.Second, true }

// openFilled opens a replica with so many incompressible values of one MiB, at the keys "0", "1" and so on.
func openFilled(t *testing.T, values int, change ...func(*Config)) *Group {
	t.Helper()
	g := openAloneIn(t, t.TempDir(), append(change, defaultBudget)...)
	t.Cleanup(func() { g.Close() })
	_, err := g.Admin(fsm.OwnSlots(1, shard.All))
	mustSucceed(t, err)
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, 1<<20)
	for i := range values {
		_, err := random.Read(value)
		mustSucceed(t, err, run(g, "SET", fmt.Sprint(i), string(value)))
	}
	return g
}

// wantSnapshotMiB checks the size of all files in the folder of snapshots.
func wantSnapshotMiB(t *testing.T, g *Group, want int64) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(g.snapshotDir(), "*", "*"))
	mustSucceed(t, err)
	var size int64
	for _, path := range paths {
		file, err := os.Stat(path)
		mustSucceed(t, err)
		size += file.Size()
	}
	if size>>20 != want {
		t.Errorf("the snapshots have %d MiB, want %d", size>>20, want)
	}
}

func TestExpiryFreesSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := openFilled(t, 6)
		mustSucceed(t, g.Snapshot())
		for i := range 5 {
			mustSucceed(t, run(g, "EXPIRE", fmt.Sprint(i), "5"))
		}
		mustSucceed(t, g.Snapshot())
		time.Sleep(4 * time.Second)
		wantSnapshotMiB(t, g, 12)
		time.Sleep(4 * time.Second)
		wantSnapshotMiB(t, g, 1)
	})
}

// wantUndo checks the number of keys before an entry, as rebuilt from a snapshot after the history was trimmed.
func wantUndo(t *testing.T, g *Group, before uint64, wantKeys int64) {
	t.Helper()
	archive.Trim([]*archive.History{g.history}, g.config.History, 0, time.Now())
	moment := archive.Moment{Before: before}
	stream, err := g.Past(t.Context(), moment)
	mustSucceed(t, err)
	var sent bytes.Buffer
	mustSucceed(t, stream.Write(&sent))
	past, err := archive.NewReplayer(&sent, 1, "c", false)
	mustSucceed(t, err)
	mustSucceed(t, past.Replay(moment.Excludes))
	if past.State.Keys() != wantKeys || g.history.Coverage().Whole {
		t.Errorf("%d keys before entry %d, want %d from a snapshot: %+v", past.State.Keys(), before, wantKeys, g.history.Coverage())
	}
}

const historyAge = 20 * time.Second

func smallHistory(c *Config) { c.History = archive.Limits{Age: historyAge, Bytes: 1 << 20} }

// executeAt runs a command and returns the index of its entry.
func executeAt(t *testing.T, g *Group, args ...string) uint64 {
	t.Helper()
	mustSucceed(t, run(g, args...))
	return g.fsm.Applied()
}

func TestUndoOfAFlushLargerThanTheHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := openFilled(t, 6, smallHistory)
		mustSucceed(t, g.takeSnapshot(func() uint64 { return 1 }))
		flush := executeAt(t, g, "FLUSHALL")
		time.Sleep(historyAge - time.Second)
		wantUndo(t, g, flush, 6)
		mustSucceed(t, run(g, "SET", "k", "v"))
		del := executeAt(t, g, "DEL", "k") // just before the snapshot of the small state
		time.Sleep(historyAge - time.Second)
		wantUndo(t, g, del, 1)
		wantSnapshotMiB(t, g, 6)
		time.Sleep(5 * time.Second)
		wantSnapshotMiB(t, g, 0)
	})
}

// The wait for the small snapshot counts from the last large deletion: neither from the first, nor from later writes or a restart.
func TestUndoAfterASecondFlushWritesAndARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := openFilled(t, 12, smallHistory)
		mustSucceed(t, g.takeSnapshot(func() uint64 { return 1 }))
		large, first := g.snapshots.Newest().Index, executeAt(t, g, "FLUSHALL")
		time.Sleep(historyAge / 2)
		mustSucceed(t, run(g, "SET", "k", strings.Repeat("v", 5<<20)))
		second, due := executeAt(t, g, "FLUSHALL"), time.Now().Add(historyAge)
		time.Sleep(historyAge / 4)
		mustSucceed(t, run(g, "SET", "k", "v"), g.Close())
		g = openAloneIn(t, g.config.Dir, smallHistory, defaultBudget)
		defer g.Close()

		time.Sleep(time.Until(due) - time.Second)
		wantUndo(t, g, first, 12)
		wantUndo(t, g, second, 1)
		before := g.snapshots.Newest().Index
		time.Sleep(2 * time.Second)
		if after := g.snapshots.Newest().Index; before != large || after <= second {
			t.Errorf("the newest snapshot is at entry %d before the wait ends, and at %d after it", before, after)
		}
	})
}

// hookedStore calls a function before and after each change of a store.
type hookedStore struct {
	*snapshot.Store
	reach func(step string)
}

func (s hookedStore) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64,
	network raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.Store.Create(version, index, term, members, membersIndex, network)
	s.reach("created")
	return hookedSink{sink, s.reach}, err
}

func (s hookedStore) DropOlder(taken func(string, snapshot.Info) bool) error {
	s.reach("compacted")
	defer s.reach("dropped")
	return s.Store.DropOlder(taken)
}

type hookedSink struct {
	raft.SnapshotSink
	reach func(step string)
}

func (s hookedSink) Close() error {
	s.reach("written")
	defer s.reach("stored")
	return s.SnapshotSink.Close()
}

// A copy of the running replica's folder stands for a crash. From each copy a replica must start with the right keys, and
// free the rest of the space without any further write.
func TestCrashAtEachStepOfFreeingSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, crashes, steps := new(smallDisk), t.TempDir(), make(chan string, 100)
		disk.free.Store(1 << 30)
		onDisk := func(c *Config) {
			c.Log.Faults, c.Log.MinFree, c.History = disk, 1<<20, archive.Limits{Age: time.Hour, Bytes: 1}
		}
		g := openFilled(t, 8, onDisk, func(c *Config) {
			store, err := snapshot.OpenStore(filepath.Join(c.Dir, "snapshots"), snapshot.StoreOptions{})
			mustSucceed(t, err)
			c.Snapshots = hookedStore{store, func(step string) {
				dir := filepath.Join(crashes, step)
				if _, err := os.Stat(dir); err == nil || disk.free.Load() == 1<<30 {
					return
				}
				if err := os.CopyFS(dir, os.DirFS(c.Dir)); err != nil {
					t.Error(err)
				}
				steps <- step
			}}
		})
		mustSucceed(t, g.Snapshot(), run(g, "FLUSHALL"), run(g, "INCR", "n"))
		large := filepath.Base(filepath.Dir(g.snapshots.Newest().Path))
		disk.free.Store(1 << 19)
		time.Sleep(5 * time.Second)
		mustSucceed(t, g.Close())
		if len(steps) != 5 {
			t.Fatalf("%d of 5 steps were reached", len(steps))
		}
		truncate := func(dir string) error { return os.Truncate(filepath.Join(dir, "state.snap"), 5<<20) }
		for step, interrupt := range map[string]func(dir string) error{ // within DropOlder; a power cut can lose the rename
			"renamed and truncated": func(dir string) error { return errors.Join(truncate(dir), os.Rename(dir, dir+".tmp")) },
			"only truncated":        truncate,
			"only meta removed":     func(dir string) error { return os.Remove(filepath.Join(dir, "meta.json")) },
		} {
			dir := filepath.Join(crashes, step)
			mustSucceed(t, os.CopyFS(dir, os.DirFS(filepath.Join(crashes, "compacted"))), interrupt(filepath.Join(dir, "snapshots", large)))
			steps <- step
		}
		close(steps)
		for step := range steps {
			t.Log("crash at:", step)
			g := openAloneIn(t, filepath.Join(crashes, step), onDisk, defaultBudget)
			time.Sleep(5 * time.Second)
			(&replicaSet{t: t, running: map[raft.ServerID]*Group{g.Replica(): g}}).expectCounter(1)
			wantSnapshotMiB(t, g, 0)
			if g.fsm.Keys() != 1 || g.log.SizeBytes() > 3<<20 {
				t.Errorf("%d keys, and %d MiB of log", g.fsm.Keys(), g.log.SizeBytes()>>20)
			}
			mustSucceed(t, g.Close())
		}
	})
}

func TestOnlyANewCopyGetsTheSnapshot(t *testing.T) {
	withThreeVoters(t, func(s *replicaSet, leader, follower, _ *Group) {
		away, added := follower.Replica(), s.newServer()
		s.stop(away)
		for range 2 * minTrailing {
			s.must(run(leader, "SET", "k", strings.Repeat("x", 32<<10)))
		}
		s.must(run(leader, "INCR", "n"))
		s.must(leader.Snapshot())
		s.start(away)
		s.start(added.ID)
		s.must(leader.AddNonvoter(s.t.Context(), added.ID, added.Address))
		time.Sleep(15 * time.Second)
		s.expectCounter(1)
		for id, g := range s.running {
			if installed := g.SnapshotReceivedMS() != 0; installed != (id == added.ID) {
				s.t.Errorf("%s has installed a snapshot: %v", id, installed)
			}
		}
	})
}

func TestRestartIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		logged := func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) }
		g := openFilled(t, 0, logged)
		mustSucceed(t, g.Snapshot(), run(g, "INCR", "n"), run(g, "INCR", "n"), run(g, "INCR", "n"), g.Close())
		mustSucceed(t, openAloneIn(t, g.config.Dir, logged).Close())
		newest := g.snapshots.Newest()
		want := regexp.MustCompile(fmt.Sprintf( // the last entry is not known to be committed
			`topic=snapshot group=1 snapshot_index=%d snapshot_bytes=%d load_time=\S+ replayed_entries=2 replay_time=`,
			newest.Index, newest.Size))
		if !want.Match(log.Bytes()) || strings.Count(log.String(), "restored the state") != 1 {
			t.Errorf("want one line with %s:\n%s", want, &log)
		}
	})
}

func TestOlderSnapshotGoesOnACriticalDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const minFree = 1 << 20
		disk := new(smallDisk)
		disk.free.Store(1 << 30)
		g := openFilled(t, 5, func(c *Config) { c.Log.Faults, c.Log.MinFree = disk, minFree })
		mustSucceed(t, g.Snapshot(), run(g, "INCR", "n"), g.Snapshot())
		disk.free.Store(minFree / 2)
		time.Sleep(2 * time.Second)
		wantSnapshotMiB(t, g, 10)
		disk.free.Store(minFree/2 - 1)
		time.Sleep(2 * time.Second)
		wantSnapshotMiB(t, g, 5)
	})
}

func TestBackupOutlivesItsDroppedSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits := archive.Limits{Age: 2 * time.Second, Bytes: 1}
		g := openFilled(t, 5, func(c *Config) { c.History = limits })
		trim := func() { archive.Trim([]*archive.History{g.history}, limits, 0, time.Now()) }
		mustSucceed(t, g.takeSnapshot(func() uint64 { return 1 }), run(g, "FLUSHALL"))
		moment := archive.Moment{Before: g.fsm.Applied()}
		time.Sleep(time.Second)
		trim()
		stream, err := g.Past(t.Context(), moment)
		mustSucceed(t, err)
		time.Sleep(3 * limits.Age)
		trim()
		wantSnapshotMiB(t, g, 0)
		var sent bytes.Buffer
		mustSucceed(t, stream.Write(&sent))
		past, err := archive.NewReplayer(&sent, 1, "c", false)
		mustSucceed(t, err)
		mustSucceed(t, past.Replay(moment.Excludes))
		trim()
		if keys, kept := past.State.Keys(), g.history.Coverage().Bytes; keys != 5 || kept != 0 {
			t.Errorf("the backup has %d of 5 keys, and the history keeps %d bytes", keys, kept)
		}
	})
}

// A disk usually becomes full by the allocation of a segment, so the last writes straddle two segments.
func TestFlushOnAFullDiskLeavesOneSegment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := new(smallDisk)
		disk.free.Store(1 << 30)
		g := openFilled(t, 17, func(c *Config) { c.Log.Faults, c.Log.MinFree = disk, 1<<20 })
		mustSucceed(t, run(g, "FLUSHALL"))
		disk.free.Store(1 << 19)
		time.Sleep(3 * time.Second)
		segments, err := filepath.Glob(filepath.Join(g.config.Dir, "wal", "*.wal"))
		if err != nil || len(segments) != 1 {
			t.Errorf("want one segment: %v, %v", segments, err)
		}
	})
}
