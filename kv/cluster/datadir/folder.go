package datadir

import (
	"log/slog"
	"maps"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// Folder is the data folder of a running node. It is safe for concurrent use, except that only one goroutine may
// create, quarantine and delete the folders of replicas.
type Folder struct {
	Dir string
	Log *slog.Logger

	mu sync.Mutex               // serializes updates; held while node.json is written
	id atomic.Pointer[Identity] // the current identity; copy on write

	dirty     atomic.Bool // node.json is older than id; set under mu
	lastWrite time.Time   // of the last attempt, successful or not
}

// flushRetryInterval is the minimum time between two attempts of Flush: a full disk stays full for a while.
const flushRetryInterval = time.Second

// New returns the folder dir, whose node.json holds id.
func New(dir string, id *Identity, log *slog.Logger) *Folder {
	f := &Folder{Dir: dir, Log: log}
	f.id.Store(id)
	return f
}

// Identity returns the current identity. The caller must not modify its map and slices. It never waits for the disk,
// because every request and every RPC calls it.
func (f *Folder) Identity() Identity { return *f.id.Load() }

// Cluster returns the id of the node's cluster, or "" until it is in one.
func (f *Folder) Cluster() string { return f.Identity().Cluster }

// Update applies change to the identity and writes node.json. If the write fails, the identity stays unchanged.
func (f *Folder) Update(change func(*Identity)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := *f.id.Load()
	change(&next)
	if err := next.Write(f.Dir); err != nil {
		return err
	}
	f.dirty.Store(false)
	f.id.Store(&next)
	return nil
}

// UpdateBestEffort is like Update, but the change takes effect in memory even if the write fails. The next successful
// write persists it: see Flush.
func (f *Folder) UpdateBestEffort(change func(*Identity)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := *f.id.Load()
	change(&next)
	f.id.Store(&next)
	return f.write(&next)
}

// Flush retries a failed write of UpdateBestEffort. It is cheap to call often.
func (f *Folder) Flush() error {
	if !f.dirty.Load() {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.dirty.Load() || time.Since(f.lastWrite) < flushRetryInterval {
		return nil
	}
	return f.write(f.id.Load())
}

// write must be called with mu held.
func (f *Folder) write(id *Identity) error {
	err := id.Write(f.Dir)
	f.dirty.Store(err != nil)
	f.lastWrite = time.Now()
	return err
}

// Replica returns the replica of a group that node.json has, or "".
func (f *Folder) Replica(group uint32) string { return f.Identity().Replicas[group] }

// RecordReplica records in node.json which replica a group's folder belongs to; "" removes the record. A replica is
// recorded after its folder is created and before it runs, and the record is removed before the folder is deleted. So a
// record without a folder always means data loss.
func (f *Folder) RecordReplica(group uint32, replica string) error {
	if f.Replica(group) == replica {
		return nil
	}
	return f.Update(withReplica(group, replica))
}

// withReplica returns the change that records a replica, or none for "".
func withReplica(group uint32, replica string) func(*Identity) {
	return func(id *Identity) {
		next := make(map[uint32]string)
		maps.Copy(next, id.Replicas)
		if next[group] = replica; replica == "" {
			delete(next, group)
		}
		id.Replicas = next
	}
}

// Group returns the folder of this node's replica of a group.
func (f *Folder) Group(group uint32) string { return GroupDir(f.Dir, group) }

// GroupDir returns the folder of a group's replica in a data folder.
func GroupDir(dir string, group uint32) string {
	return filepath.Join(dir, "groups", strconv.FormatUint(uint64(group), 10))
}
