package recovery

import (
	"errors"
	"path/filepath"
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/datadir"
	"raftkv/kv/security/clustersecret"
	"raftkv/shard"
)

// LostCluster is what data folders hold of a cluster that has lost most of its nodes for good. It
// keeps the folders locked until it is closed.
type LostCluster struct {
	*folders
	dir          string
	id           *datadir.Identity // of the first folder's node
	newClusterID string            // id of the cluster to create
	copies       *Survivors
}

// RemainingGroup says what is left of a group.
type RemainingGroup struct {
	ID    uint32        `json:"id"`
	Slots []shard.Range `json:"slots"` // that it goes on with
	Keys  int64         `json:"keys"`
	// Newest is when the last entry of the copy was written; zero: never.
	Newest time.Time `json:"newest"`
	// Dir is the folder of the copy; empty: there is none.
	Dir string `json:"dir,omitempty"`
	// Nodes had a copy, by the newest map that is left.
	Nodes []string `json:"nodes,omitempty"`
	// Behind is set if that map lists the copy as a non-voter, which may not have caught up.
	Behind bool `json:"behind,omitempty"`
	// Damaged says why copies in the folders could not be read.
	Damaged []string `json:"damaged,omitempty"`
	// Missing says what the copy lacks since files are damaged, none of which has all.
	Missing string `json:"missing,omitempty"`
}

// OpenLostCluster reads the surviving data in the data folder dir, and in other nodes' folders or copies of them. No
// node may be using them. It changes nothing.
func OpenLostCluster(dir string, also ...string) (*LostCluster, error) {
	dirs := append([]string{dir}, also...)
	locked, err := lockFolders(dirs)
	if err != nil {
		return nil, err
	}
	r := &LostCluster{folders: locked, dir: dir, id: locked.ids[0], newClusterID: kv.RandomHex(8)}
	if r.copies, err = ReadSurvivors(dirs, r.newClusterID); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// Node returns the name of the node that begins the new cluster.
func (r *LostCluster) Node() string { return r.id.ID }

// Cluster returns the id of the cluster that was lost.
func (r *LostCluster) Cluster() string { return r.id.Cluster }

// Nodes lists the nodes that the cluster had, by the newest map that is left.
func (r *LostCluster) Nodes() (out []string) {
	for _, n := range r.copies.Map.Nodes {
		out = append(out, n.ID)
	}
	return out
}

// LostSlots lists the slots whose data is in no folder.
func (r *LostCluster) LostSlots() []shard.Range { return r.copies.Lost }

// StaleSlots lists the slots that have only an incomplete copy, or one from before they moved to a lost group.
func (r *LostCluster) StaleSlots() []shard.Range {
	return shard.Normalize(slices.Concat(r.copies.Stale, r.copies.Partial))
}

// Groups describes all groups that the cluster had, the controller's first.
func (r *LostCluster) Groups() []RemainingGroup {
	var out []RemainingGroup
	ids := append([]uint32{shard.Controller}, r.copies.Groups()...)
	for _, g := range r.copies.Map.Groups {
		if !slices.Contains(ids, g.ID) {
			ids = append(ids, g.ID)
		}
	}
	slices.Sort(ids)
	for _, id := range ids {
		g := RemainingGroup{ID: id, Slots: []shard.Range{}}
		for _, err := range r.copies.Unreadable[id] {
			g.Damaged = append(g.Damaged, err.Error())
		}
		placed := r.copies.Map.Group(id)
		if placed != nil {
			for _, p := range placed.Replicas {
				g.Nodes = append(g.Nodes, p.Node)
			}
		}
		if c := r.copies.Copies[id]; c != nil {
			g.Dir, g.Newest, g.Missing = c.Dir, c.At(), c.Missing
			keys := c.State.SlotKeys()
			for slot, owner := range r.copies.Owner {
				if owner == id && id != shard.Controller {
					g.Slots = append(g.Slots, shard.Range{uint16(slot), uint16(slot)})
					g.Keys += int64(keys[slot])
				}
			}
			g.Slots = shard.Normalize(g.Slots)
			if own, err := datadir.ReadReplica(c.Dir); err == nil && own != nil && placed != nil {
				g.Behind = slices.ContainsFunc(placed.Replicas, func(p shard.Replica) bool { return p.ID == own.Replica && !p.Voter }) && id != shard.Controller
			}
		} else if placed != nil {
			g.Slots = r.copies.Map.SlotsOf(id)
		}
		out = append(out, g)
	}
	return out
}

// ForceNewCluster turns the first folder into the only node of a new cluster with the surviving data. The caller must have
// accepted the Losses. Other nodes join as usual, but not with folders of the old cluster. A crash leaves
// either the old folder or the complete new cluster. It returns the new location of the old files.
func (r *LostCluster) ForceNewCluster() (aside string, err error) {
	old, err := clustersecret.Read(r.dir)
	if err != nil {
		old = nil // a new one is made anyway
	}
	next := *r.id
	next.Cluster, next.Incarnation = r.newClusterID, kv.RandomHex(8)
	next.Peers, next.Bootstrap = nil, false
	next.Initial.Nodes = 1
	return Replace(r.dir, func(to string) error {
		record := shard.Node{ID: next.ID, Redis: next.Redis, HTTP: next.HTTP, Peer: next.Peer, Incarnation: next.Incarnation, State: shard.Active}
		var err error
		next.Replicas, err = r.copies.Write(filepath.Join(to, "groups"), record, func(dir, replica string) error {
			return datadir.WriteReplica(dir, datadir.ReplicaFile{Replica: replica})
		})
		if err != nil {
			return err
		}
		held := clustersecret.Held{Cluster: next.Cluster, Secret: clustersecret.New(), Required: true, Certified: old != nil && old.Certified}
		return errors.Join(clustersecret.Write(to, held), next.Write(to))
	})
}
