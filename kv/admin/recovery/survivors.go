package recovery

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/hashicorp/raft"

	"raftkv/kv/cluster/datadir"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/shard"
	"raftkv/shard/controller"
	"raftkv/snapshot"
)

// Survivors are the surviving copies of a cluster's groups.
type Survivors struct {
	SlotAssignment
	Map    *shard.Map // of the old cluster, as the newest copy has it
	Copies map[uint32]*Copy
	// Unreadable says, by group, which copies cannot be used, and why.
	Unreadable map[uint32][]error
}

// ReadSurvivors reads the copies of groups in data folders, which no node may have open, and keeps the newest copy of
// each group. cluster is the id of the new cluster.
func ReadSurvivors(dirs []string, cluster string) (*Survivors, error) {
	r := &Survivors{Copies: make(map[uint32]*Copy), Unreadable: make(map[uint32][]error)}
	folders := make(map[uint32][]string)
	ends := make(map[uint32]logEnds)
	store := "" // a node has one log store for all groups, and the first folder's node will open them
	for _, dir := range dirs {
		if store == "" {
			store = storeOfGroups(filepath.Join(dir, "groups"))
		}
		entries, err := os.ReadDir(filepath.Join(dir, "groups"))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			group, ok := datadir.GroupOf(e)
			if !ok {
				continue
			}
			folder := filepath.Join(dir, "groups", e.Name())
			folders[group] = append(folders[group], folder)
			c, err := Read(folder, group, cluster)
			if ends[group] == nil {
				ends[group] = make(logEnds)
			}
			ends[group].add(folder, err)
			switch {
			case errors.Is(err, errEmpty):
			case errors.Is(err, raftlog.ErrNewer), errors.Is(err, snapshot.ErrNewer), errors.Is(err, fsm.ErrVersion):
				return nil, fmt.Errorf("cannot read %s (run the recovery with the raftkv release that wrote it): %w", folder, err)
			case errors.Is(err, os.ErrPermission): // salvage would skip intact files
				return nil, fmt.Errorf("cannot read %s (run the recovery as the user that owns it): %w", folder, err)
			case err != nil:
				r.Unreadable[group] = append(r.Unreadable[group], err)
			case c.newerThan(r.Copies[group]):
				r.Copies[group] = c
			}
		}
	}
	for group := range r.Unreadable {
		switch c, err := salvage(folders[group], group, cluster); {
		case err != nil:
		case c.newerThan(r.Copies[group]):
			r.Copies[group] = c
		case c.lost.last.index > r.Copies[group].Index && c.lost.last.term >= r.Copies[group].Term: // the intact copy had lagged
			r.Copies[group].lost = c.lost
		}
	}
	root := r.Copies[shard.Controller]
	if root == nil {
		return nil, errors.Join(append([]error{fmt.Errorf("no readable shard map (group 0) in %q: "+
			"pass the data folder of another node", dirs)}, r.Unreadable[shard.Controller]...)...)
	}
	r.Map = root.State.Map()
	r.finishTransactions()
	held := make(map[uint32]claims)
	for id, c := range r.Copies {
		c.store = store
		c.lost.endLost = ends[id].mayLackWrites(r.Map.Group(id))
		if id != shard.Controller {
			held[id] = c.State.SlotOwnerships()
		}
	}
	r.SlotAssignment = assignSlots(r.Map, held)
	return r, nil
}

// finishTransactions applies the prepared transactions that any copy knows to have committed. Write aborts the others.
func (r *Survivors) finishTransactions() {
	var commits []fsm.Commit
	for _, c := range r.Copies {
		commits = append(commits, c.State.Commits()...)
	}
	for _, c := range r.Copies {
		c.State.CommitPrepared(commits)
	}
}

// Groups lists the groups that go on: those that are left and have slots, or are in the map.
func (r *Survivors) Groups() []uint32 {
	var out []uint32
	for _, id := range slices.Sorted(maps.Keys(r.Copies)) {
		if id != shard.Controller && (r.Map.Group(id) != nil || slices.Contains(r.Owner[:], id)) {
			out = append(out, id)
		}
	}
	return out
}

// Write writes the groups as those of a cluster whose only node is record, into the folder
// dir. Slots that are gone begin empty. replicas are the ids of the groups' replicas, which the
// node is to have.
func (r *Survivors) Write(dir string, record shard.Node, describe func(dir, replica string) error) (replicas map[uint32]string, err error) {
	groups := r.Groups()
	if len(groups) > 0 {
		r.assignUnowned(groups)
	}
	root := r.Copies[shard.Controller]
	after := uint64(0)
	for _, c := range r.Copies {
		after = max(after, c.State.Epoch())
	}
	if err := root.State.Rebuild(controller.Survivor{Node: record, Groups: groups, Owner: r.Owner}, after); err != nil {
		return nil, err
	}
	m := root.State.Map()
	replicas = make(map[uint32]string)
	for _, id := range append([]uint32{shard.Controller}, groups...) {
		if id != shard.Controller {
			r.Copies[id].State.ResetOwnership(m.Epoch, func(slot uint16) bool { return r.Owner[slot] == id })
		}
		replica := m.Group(id).On(record.ID).ID
		to := filepath.Join(dir, strconv.FormatUint(uint64(id), 10))
		if err := describe(to, replica); err != nil {
			return nil, err
		}
		if err := r.Copies[id].write(to, raft.Server{ID: raft.ServerID(replica), Address: raft.ServerAddress(record.Peer)}); err != nil {
			return nil, fmt.Errorf("group %d: %w", id, err)
		}
		replicas[id] = replica
	}
	return replicas, nil
}

// Replace puts new files in the place of those of a data folder, whose lock the caller has.
// write writes them into the folder that it is given. A crash leaves the old ones or the new
// ones. It returns where the old ones lie now.
func Replace(dir string, write func(to string) error) (aside string, err error) {
	to, err := datadir.BeginRecovery(dir)
	if err != nil {
		return "", err
	}
	if err := write(to); err != nil {
		return "", errors.Join(err, os.RemoveAll(to))
	}
	if err := datadir.CommitRecovery(dir, to); err != nil {
		return "", err
	}
	return datadir.FinishRecovery(dir)
}
