package group

import (
	"errors"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/snapshot"
	"raftkv/tests/cluster"
)

// fullStore takes no snapshots.
type fullStore struct {
	snapshot.Store
	mu    sync.Mutex
	tries []time.Time
}

var errFull = errors.New("full")

func (s *fullStore) Create(raft.SnapshotVersion, uint64, uint64, raft.Configuration, uint64, raft.Transport) (raft.SnapshotSink, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tries = append(s.tries, time.Now())
	return nil, errFull
}
func (s *fullStore) List() ([]*raft.SnapshotMeta, error) { return nil, nil }
func (s *fullStore) Open(string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	return nil, nil, errFull
}

// A snapshot that fails is still due, and is tried more and more rarely.
func TestFailedSnapshotsBackOff(t *testing.T) { synctest.Test(t, testFailedSnapshotsBackOff) }

func testFailedSnapshotsBackOff(t *testing.T) {
	store := new(fullStore)
	g := openAloneIn(t, t.TempDir(), func(c *Config) { c.Snapshots, c.ReplayBudget = store, time.Nanosecond })
	defer g.Close()
	cluster.Eventually(t, "three tries", func() error {
		store.mu.Lock()
		defer store.mu.Unlock()
		if len(store.tries) < 3 {
			return errors.New("there are fewer")
		}
		return nil
	})
	if again := store.tries[2].Sub(store.tries[1]); again < 4*snapshotInterval {
		t.Errorf("the third try came %v after the second", again)
	}
}

// The 64 entries that a snapshot keeps are above the limit of the log's size by themselves.
func TestKeptEntriesMakeNoSnapshotDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var taken atomic.Int64
		g := openAloneIn(t, t.TempDir(), func(c *Config) {
			c.ReplayBudget = time.Hour
			c.Observe.Snapshot = func(int64, time.Duration) { taken.Add(1) }
		})
		defer g.Close()
		if _, err := g.Admin(fsm.OwnSlots(1, shard.All)); err != nil {
			t.Fatal(err)
		}
		value := strings.Repeat("x", 1200<<10)
		for range 105 {
			wantAccepted(t, true, g, "SET", "k", value)
			time.Sleep(snapshotInterval / 5)
		}
		if taken.Load() != 1 {
			t.Errorf("%d snapshots were taken, want 1", taken.Load())
		}
	})
}
