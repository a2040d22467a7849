package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/cluster/datadir"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/snapshot"
)

// errEmpty means that a folder has neither log nor snapshot.
var errEmpty = errors.New("the replica has no Raft log or snapshot")

// Copy is one node's copy of a group, with its whole log applied. That includes entries not known to be committed,
// because that can no longer be determined.
type Copy struct {
	Group uint32
	Dir   string // the group's folder
	State *fsm.FSM
	// Index and Term are those of the last entry. Of two copies of a group the one with the
	// higher term, and then index, has all that the other one has.
	Index, Term uint64
	// Missing describes the data lost to damaged files; empty: none.
	Missing string

	lost        lostEntries
	store       string // the log store that write uses
	currentTerm uint64 // the replica's current term
}

// Read reads the copy in a group's folder, which no node may have open. It changes nothing, except for the repairs that
// every start makes.
func Read(dir string, group uint32, cluster string) (_ *Copy, err error) {
	c := &Copy{Group: group, Dir: dir}
	log, newest, err := openLog(dir)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	c.State = fsm.New(fsm.Options{Group: group, Cluster: cluster})
	if c.Index, c.Term = newest.Index, newest.Term; c.Index > 0 {
		source, err := os.Open(newest.Path)
		if err == nil {
			err = c.State.Restore(source)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", newest.Path, err)
		}
	}
	if err := c.replay(log); err != nil {
		return nil, err
	}
	if c.Index == 0 {
		return nil, errEmpty
	}
	if c.currentTerm, err = currentTerm(log); err != nil {
		return nil, err
	}
	c.currentTerm = max(c.currentTerm, c.Term)
	return c, nil
}

// storeOf returns the log store that a group's folder uses. Opening a folder without a log creates one, which must fit
// the node's other groups.
func storeOf(dir string) string {
	if store := raftlog.StoreOf(dir); store != "" {
		return store
	}
	return storeOfGroups(filepath.Dir(dir))
}

// storeOfGroups returns the log store of the node that has this folder of groups, or "" if it has no log.
func storeOfGroups(groups string) string {
	entries, _ := os.ReadDir(groups) // reading the groups reports the error
	for _, e := range entries {
		if _, ok := datadir.GroupOf(e); !ok {
			continue
		}
		if store := raftlog.StoreOf(filepath.Join(groups, e.Name())); store != "" {
			return store
		}
	}
	return ""
}

// openLog opens and checks the log in a group's folder, and returns it with the newest snapshot.
func openLog(dir string) (_ *raftlog.Log, newest snapshot.Info, err error) {
	snapshots, err := snapshot.OpenStore(filepath.Join(dir, "snapshots"), snapshot.StoreOptions{})
	if err != nil {
		return nil, newest, err
	}
	log, err := raftlog.Open(raftlog.Options{Dir: dir, Store: storeOf(dir)})
	if err != nil {
		return nil, newest, err
	}
	newest = snapshots.Newest()
	if err = log.Check(newest.Index); err == nil {
		err = log.DiscardIfDiverged(newest.Index, newest.Term)
	}
	if err != nil {
		return nil, newest, errors.Join(err, log.Close())
	}
	return log, newest, nil
}

// currentTerm returns the term that a replica is in.
func currentTerm(log *raftlog.Log) (uint64, error) {
	term, err := log.GetUint64(keyTerm)
	if err != nil && err.Error() == "not found" { // raft's error for a missing key
		return 0, nil
	}
	return term, err
}

// keyTerm is raft's key for the term that a replica is in.
var keyTerm = []byte("CurrentTerm")

// replay applies all entries behind the snapshot.
func (c *Copy) replay(log *raftlog.Log) error {
	first, last := log.Bounds()
	if last <= c.Index {
		return nil
	}
	state := c.State.NewReplay()
	err := log.Each(max(first, c.Index+1), last, func(l *raft.Log) error {
		c.apply(state, l)
		return c.State.Err()
	})
	state.Flush()
	return cmp.Or(c.State.Err(), err)
}

// apply applies an entry, unless it is Raft's own.
func (c *Copy) apply(state *fsm.Replay, l *raft.Log) {
	if l.Type == raft.LogCommand || l.Type == raft.LogConfiguration {
		state.Apply(l)
		c.Index, c.Term = l.Index, l.Term
	}
}

// At returns the group's time when the last entry was written; zero if it had none yet.
func (c *Copy) At() time.Time {
	if clock := c.State.Clock(); clock > 0 {
		return time.UnixMilli(clock)
	}
	return time.Time{}
}

// newerThan reports whether the copy has entries that another one of its group lacks.
func (c *Copy) newerThan(than *Copy) bool {
	return than == nil || cmp.Or(cmp.Compare(c.Term, than.Term), cmp.Compare(c.Index, than.Index)) > 0
}

// write writes the state as that of a group whose only member is server, into a new folder.
func (c *Copy) write(dir string, server raft.Server) error {
	// The log first: without one a folder that has a snapshot has lost its votes.
	log, err := raftlog.Open(raftlog.Options{Dir: dir, Store: c.store})
	if err != nil {
		return err
	}
	// A new term must be above those of the entries.
	if err := errors.Join(log.Check(0), log.SetUint64(keyTerm, c.currentTerm), log.Close()); err != nil {
		return err
	}
	snapshots, err := snapshot.OpenStore(filepath.Join(dir, "snapshots"), snapshot.StoreOptions{})
	if err != nil {
		return err
	}
	image, err := c.State.Snapshot()
	if err != nil {
		return err
	}
	defer image.Release()
	members := raft.Configuration{Servers: []raft.Server{server}}
	sink, err := snapshots.Create(1, c.Index, c.Term, members, 1, nil)
	if err != nil {
		return err
	}
	return image.Persist(sink)
}
