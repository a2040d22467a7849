package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/datadir"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/probe"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// openAll opens the replicas that the folder has, before the network serves; those that
// are empty are openPlaced's. The node that begins a cluster makes the controller's group here.
func (n *Node) openAll() error {
	ids, err := n.folder.Groups()
	if err != nil {
		return err
	}
	n.opening.Store(int32(len(ids)))
	file, err := n.folder.LoadReplica(shard.Controller, n.folder.Replica(shard.Controller))
	if damaged(err) && n.knowsOthers() {
		n.keepHurt("", err)
		err = nil
	}
	if err != nil {
		return n.explain(err)
	}
	if file == nil && n.folder.Identity().Bootstrap && n.hurt == nil {
		if err := n.keys.Create(n.hasNodeCert()); err != nil {
			return err
		}
		file = &datadir.ReplicaFile{Replica: n.beginner()}
		if err := datadir.WriteReplica(n.folder.Group(shard.Controller), *file); err != nil {
			return err
		}
	}
	if file != nil && !file.Lost {
		if err := n.folder.RecordReplica(shard.Controller, file.Replica); err != nil {
			return err
		}
		if err := n.openController(file.Replica); err != nil {
			return err
		}
	}
	for _, id := range ids {
		if id == shard.Controller {
			continue
		}
		switch err := n.openKept(id); {
		case err == nil:
		case errors.Is(err, group.ErrEmpty):
			// It may be a founder that a crash has kept from founding, which needs the map.
		case damaged(err) && n.knowsOthers():
			// Whether others have the data, the map tells, which must come first.
			n.log.Error(logline.DamagedClosed,
				"topic", "store", "group", id, "error", err)
		default:
			return n.explain(err)
		}
	}
	return nil
}

// openKept opens the replica that a group's folder has.
func (n *Node) openKept(id uint32) error {
	file, err := datadir.ReadReplica(n.folder.Group(id))
	if err != nil || file == nil || file.Lost {
		return err
	}
	if err := n.folder.RecordReplica(id, file.Replica); err != nil {
		return err
	}
	config := n.groupConfig(id, file.Replica, nil)
	config.NotEmpty = true
	g, err := group.Open(config)
	if err != nil {
		return err
	}
	if n.knowsOthers() {
		n.slotChecker.Hold(g)
	}
	n.addGroup(g)
	return nil
}

// openController opens this node's replica of group 0.
func (n *Node) openController(replica string) error {
	g, err := group.Open(n.groupConfig(shard.Controller, replica, n.controllerFounders(replica)))
	switch {
	case err == nil:
		n.member.SetReplica(replica)
		n.addGroup(g)
		return nil
	case damaged(err) && n.knowsOthers():
		n.member.SetReplica("") // member.Keep asks for another id
		n.keepHurt(replica, err)
		return nil
	}
	return n.explain(err)
}

// beginner returns the id of the replica with which a cluster begins on this node: the controller's
// group gives its first node this very one.
func (n *Node) beginner() string { return n.config.ID + ".1" }

// controllerFounders returns with whom a replica of group 0 begins that group, nil if it joins it.
func (n *Node) controllerFounders(replica string) []raft.Server {
	if !n.folder.Identity().Bootstrap || replica != n.beginner() { // ids are never used again
		return nil
	}
	return []raft.Server{{ID: raft.ServerID(replica), Address: raft.ServerAddress(n.config.Peer)}}
}

func (n *Node) addGroup(g *group.Group) {
	n.cluster.Add(g)
	n.nudge()
}

// alignReplicas opens the replicas that the map places here, and closes and
// deletes those that it no longer does. It is the only one to do so while the
// node runs.
func (n *Node) alignReplicas(ctx context.Context) {
	n.closeDiverged()
	n.alignController(ctx)
	m := n.cluster.Map()
	if n.member.Recorded(m) {
		for _, g := range n.cluster.Groups() {
			if g.ID() != shard.Controller {
				n.retryLog.Record("a replica is not closed yet", g.ID(), n.closeGone(ctx, m, g))
			}
		}
		for i := range m.Groups {
			g := &m.Groups[i]
			if r := g.On(n.config.ID); r != nil && g.ID != shard.Controller && n.cluster.Group(g.ID) == nil {
				n.retryLog.Record("a replica is not open yet", g.ID, n.openPlaced(ctx, g, r.ID))
				n.routes.Follow() // it may lead before the next one is open
			}
		}
	}
	n.routes.Follow()
}

// alignController opens the replica of group 0 that member.Keep has asked for.
func (n *Node) alignController(ctx context.Context) {
	want := n.member.Replica()
	g := n.cluster.Group(shard.Controller)
	if want == "" || g != nil && string(g.Replica()) == want {
		return
	}
	if g != nil {
		n.log.Warn("the replica of the controller's group was replaced while this node was away: it starts empty",
			"topic", "membership", "group", shard.Controller, "replica", g.Replica(), "successor", want)
		if err := n.removeGroup(g); err != nil {
			n.retryLog.Record("a replica is not closed yet", shard.Controller, err)
			return
		}
	}
	var err error
	if n.hurt != nil {
		if err = n.folder.Quarantine(shard.Controller, n.hurt.replica, n.hurt.reason); err == nil {
			n.hurt = nil
			n.damages.Delete(shard.Controller)
		}
	}
	if err == nil {
		err = n.folder.CreateReplica(shard.Controller, want)
	}
	if err == nil {
		err = n.openController(want)
	}
	n.retryLog.Record("a replica is not open yet", shard.Controller, err)
}

// closeGone closes a replica and deletes its folder, if the map says that it is
// gone and the group has let it go.
//
// Even an old map may be believed in this: a replica id is in all maps from the
// epoch that made it until it is gone, and never again. So one that is missing
// from a map of that epoch or a later one will never be needed.
func (n *Node) closeGone(ctx context.Context, m *shard.Map, g *group.Group) error {
	id := string(g.Replica())
	group := m.Group(g.ID())
	if m.Epoch < shard.CreationEpoch(id) {
		return nil
	}
	if group != nil {
		if r := group.On(n.config.ID); r != nil && r.ID == id {
			return nil
		}
		// While raft counts on the replica, it must go on: the quorum may need it.
		if g.Serving() {
			return nil
		}
		servers, err := n.cluster.SettledMembers(ctx, g.ID())
		if err != nil || slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == g.Replica() }) {
			return err
		}
	}
	probe.Reached(probe.ReplicaMoved)
	n.log.Info(logline.MovedAway, "topic", "membership", "group", g.ID(), "replica", id, "epoch", m.Epoch)
	return n.removeGroup(g)
}

// removeGroup closes a replica and deletes its folder.
func (n *Node) removeGroup(g *group.Group) error {
	n.closeReplica(g)
	return n.folder.Delete(g.ID())
}

// closeReplica closes a replica, and lets go of what the node keeps for it in memory. Its folder stays.
func (n *Node) closeReplica(g *group.Group) {
	n.cluster.Remove(g)
	n.routes.Follow() // no command begins here any more
	if err := g.Close(); err != nil {
		n.log.Warn("a replica was not closed in order", "topic", "membership", "group", g.ID(), "error", err)
	}
	n.subscriptions.RemoveObserver(g.ID())
	n.metrics.Forget(g.ID())
}

// openPlaced opens the replica that the map places here under an id. What keeps it from that may pass, as
// when the disk is full or there are no file descriptors left, and concerns no other replica: so the node
// goes on, and the caller tries again.
func (n *Node) openPlaced(ctx context.Context, placed *shard.Group, replica string) error {
	id := placed.ID
	file, err := n.folder.LoadReplica(id, replica)
	if damaged(err) {
		return n.recoverDamaged(ctx, placed, replica, err)
	}
	if err != nil {
		return err
	}
	if file != nil && file.Replica != replica && shard.CreationEpoch(file.Replica) > shard.CreationEpoch(replica) {
		return nil // the map is older than the folder: a newer one is on its way
	}
	if file != nil && file.Replica == replica && file.Lost {
		return n.replaceLost(ctx, id, replica)
	}
	if closed := n.diverged[id]; closed.replica == replica {
		return n.recoverDamaged(ctx, placed, replica, closed.reason)
	}
	founders, err := n.founders(ctx, placed, replica, file != nil && file.Replica == replica)
	if err != nil {
		return err
	}
	if err := n.folder.CreateReplica(id, replica); err != nil {
		return err
	}
	g, err := group.Open(n.groupConfig(id, replica, founders))
	if damaged(err) {
		return n.recoverDamaged(ctx, placed, replica, err)
	}
	if err != nil {
		return err
	}
	n.log.Info("the replica is open", "topic", "membership", "group", id, "replica", replica, "founder", len(founders) > 0)
	n.damages.Delete(id) // its files have been put back
	n.addGroup(g)
	return nil
}

// founders returns with whom a replica begins a group that has not been founded,
// nil if it has.
//
// A group that was founded must not be founded again: that would be a second group
// of the same number, and an empty one. While a node starts it may read an old
// map, in which a group that has long moved away from here is still to be founded.
// So the map is asked for as it is now.
//
// The same holds for every replica that has no folder yet: an old map may list one that was deleted. It would come back
// without its votes and entries, and could elect a follower that lacks committed entries.
func (n *Node) founders(ctx context.Context, g *shard.Group, replica string, hasFolder bool) ([]raft.Server, error) {
	if g.Founded && hasFolder {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	m, err := n.cluster.ReadMap(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot read the current shard map: %w", err)
	}
	g = m.Group(g.ID)
	if g == nil || g.On(n.config.ID) == nil || g.On(n.config.ID).ID != replica {
		return nil, fmt.Errorf("replica %s is not in the map any more", replica)
	}
	if g.Founded {
		return nil, nil
	}
	// Invariant: all founders write the same members as entry 1, because Raft would not notice a difference. The current map may
	// have dropped a replica since the first of them did, so the members are those of the map that added the group.
	first, err := n.cluster.MapAt(shard.CreationEpoch(replica))
	if err != nil {
		return nil, fmt.Errorf("read the map that added replica %s: %w", replica, err)
	}
	g = first.Group(g.ID)
	if g == nil || !slices.Contains(g.Replicas, shard.Replica{Node: n.config.ID, ID: replica, Voter: true}) {
		return nil, nil // it was added later, as a learner
	}
	var out []raft.Server
	for _, r := range g.Replicas {
		node := cmp.Or(m.Node(r.Node), first.Node(r.Node))
		out = append(out, raft.Server{ID: raft.ServerID(r.ID), Address: raft.ServerAddress(node.Peer)})
	}
	return out, nil
}
