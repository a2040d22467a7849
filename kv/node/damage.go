package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/logline"
	"raftkv/kv/replication/raftlog"
	"raftkv/shard"
	"raftkv/shard/controller"
	"raftkv/snapshot"
)

// damaged tells whether err says that a replica's files cannot be trusted.
func damaged(err error) bool {
	return errors.Is(err, raftlog.ErrDamaged) || errors.Is(err, raftlog.ErrHole) || errors.Is(err, snapshot.ErrDamaged)
}

// knowsOthers tells whether the cluster has other nodes, as far as the folder
// remembers.
func (n *Node) knowsOthers() bool { return len(n.folder.Identity().Peers) > 0 }

// explain says what to do about damaged files that nobody else has.
func (n *Node) explain(err error) error {
	if !damaged(err) {
		return err
	}
	return fmt.Errorf("%w: no other node is known that has the data; restore the file from a copy, or save what is whole with `raftkv recover`", err)
}

// recoverDamaged sets a damaged replica aside and asks for another one, if the group
// has others; else the node stops.
func (n *Node) recoverDamaged(ctx context.Context, placed *shard.Group, replica string, err error) error {
	switch alone, unknown := n.alone(ctx, placed); {
	case unknown != nil:
		return unknown
	case alone:
		n.fail(n.explain(err))
		return err
	}
	// A folder that is missing may come back, too.
	if unserved := n.servedElsewhere(ctx, placed.ID); unserved != nil {
		n.damages.Store(placed.ID, true)
		return fmt.Errorf("%w; %s (%w)", err, lastCopy, unserved)
	}
	if err := n.folder.Quarantine(placed.ID, replica, err); err != nil {
		return err
	}
	n.damages.Delete(placed.ID)
	return n.replaceLost(ctx, placed.ID, replica)
}

// lastCopy says why damaged files are left alone, and what to do.
const lastCopy = "they may be the last copy, so they stay as they are and the replica stays closed until the other nodes serve its group: " +
	"start those; if their files are damaged, too, restore one node's from a copy, or save what is whole in all of them with `raftkv recover --also`"

// servedElsewhere returns nil if a quorum of other replicas has a group's data now.
func (n *Node) servedElsewhere(ctx context.Context, id uint32) error {
	_, err := n.cluster.SettledMembers(ctx, id)
	return err
}

// hurt is a replica of group 0 whose files are damaged. They are left alone until the
// controller has given the node another one: then a quorum of others has the data.
type hurt struct {
	replica string
	reason  error
}

func (n *Node) keepHurt(replica string, reason error) {
	n.hurt = &hurt{replica, reason}
	n.damages.Store(shard.Controller, true)
	n.log.Error(logline.DamagedMap+lastCopy, "topic", "store", "group", shard.Controller, "replica", replica, "error", reason)
}

// closedCopies lists the groups whose replica here is damaged, and stays closed until others serve the
// group.
func (n *Node) closedCopies() []uint32 {
	var out []uint32
	m := n.cluster.Map()
	n.damages.Range(func(id, _ any) bool {
		if g := m.Group(id.(uint32)); g == nil || g.On(n.config.ID) != nil { // else it has moved away
			out = append(out, id.(uint32))
		}
		return true
	})
	slices.Sort(out)
	return out
}

// alone tells whether nobody but this node has a group. While a node starts it may read
// an old map, from before others came; so the map is asked for as it is now.
func (n *Node) alone(ctx context.Context, placed *shard.Group) (bool, error) {
	if len(placed.Replicas) > 1 {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	m, err := n.cluster.ReadMap(ctx)
	if err != nil {
		return false, fmt.Errorf("cannot find out whether other nodes have the data of the damaged files: %w", err)
	}
	g := m.Group(placed.ID)
	return g != nil && len(g.Replicas) < 2, nil
}

// replaceLost asks for a new id for a replica whose files are lost. The map
// brings it.
func (n *Node) replaceLost(ctx context.Context, group uint32, replica string) error {
	_, err := n.cluster.ChangeMap(ctx, controller.Because("its files are lost or damaged", controller.ReplaceReplica(group, replica)))
	return err
}
