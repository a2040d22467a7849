package join

// With --bootstrap and --join together, all nodes have the same settings, and a node without a cluster asks the listed
// nodes whether there is one. Invariants:
//
//   - Only the first node of the list begins a cluster, and only if all others have answered in one round that they know none.
//   - An answer counts only for the address that its node announces: a stale name may lead to another, empty node.
//   - A node that has seen any sign of a cluster only joins, and does not answer "none".
//
// Nodes outside the list are not asked. If no listed node has a folder of the cluster, they prevent a second one only if
// they dial a listed node in time.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"raftkv/kv/cluster/calls"
)

// clusterSign is evidence that a cluster exists.
type clusterSign struct{ cluster, source string }

func (me *Member) sign() clusterSign {
	if held := me.Keys.Held(); held != nil { // the handshake stores the secret before the node is admitted
		return clusterSign{held.Cluster, "its secret is in the data folder"}
	}
	return *cmp.Or(me.firstSign.Load(), new(clusterSign))
}

// KnownCluster returns the id of a cluster that this node belongs to or has had contact with, or "".
func (me *Member) KnownCluster() string { return cmp.Or(me.Folder.Cluster(), me.sign().cluster) }

// NoteCluster records that the node at addr has named a cluster. It ignores "".
func (me *Member) NoteCluster(cluster, node, addr string) {
	if cluster != "" {
		me.firstSign.CompareAndSwap(nil, &clusterSign{cluster, fmt.Sprintf("node %q at %s has named it", node, addr)})
	}
}

// findCluster returns nil once there is a cluster to ask for a place, which this node may have begun just now.
// Otherwise the error names the nodes that it waits for.
func (me *Member) findCluster(ctx context.Context) error {
	if me.Founder == "" || me.KnownCluster() != "" {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(me.Join), func(peer string) bool { return peer == me.Cluster.Peer })
	err := errors.Join(calls.FanOut(others, func(peer string) error { return me.askForCluster(ctx, peer) })...)
	switch {
	case me.KnownCluster() != "":
		return nil
	case err != nil:
		return fmt.Errorf("cannot check whether the nodes in --join already belong to a cluster: %w", err)
	case me.Founder != me.Cluster.Peer:
		return fmt.Errorf("waiting for %s, the first node in --join, to create the cluster", me.Founder)
	}
	me.Log.Info("no node of --join has a cluster, so this node begins one", "topic", "membership")
	if err := me.Begin(); err != nil {
		me.Fail(fmt.Errorf("cannot create the cluster: %w", err))
		return err
	}
	return nil
}

// askForCluster notes the cluster that peer knows. It returns an error unless the answer would be valid as "none".
func (me *Member) askForCluster(ctx context.Context, peer string) error {
	reply, err := me.Cluster.Hello(ctx, peer)
	if me.permanentRefusal(err) != nil {
		return err
	}
	if err != nil {
		return me.joinError(peer, err, false)
	}
	me.NoteCluster(cmp.Or(reply.Cluster, reply.KnownCluster), reply.Node, peer)
	switch {
	case isOlder(reply):
		return errors.New(olderPeer(reply.Node, peer))
	case reply.Peer != peer:
		return fmt.Errorf("%s: address mismatch: node %s advertises the peer address %s; correct --join or the DNS record",
			peer, reply.Node, reply.Peer)
	case reply.Founder != "" && reply.Founder != me.Founder:
		return fmt.Errorf("%s: the --join list starts with %s on the peer, but with %s on this node: give all nodes the same list",
			peer, reply.Founder, me.Founder)
	}
	return nil
}

// explainLostCluster adds to a failed request for a place why no new cluster begins.
func (me *Member) explainLostCluster(err error) error {
	if err == nil || me.Founder == "" || me.Folder.Cluster() != "" {
		return err
	}
	sign := me.sign()
	return fmt.Errorf("cannot join the existing cluster %s (%s) yet: %w\n"+
		"To create a new cluster instead (all data will be lost), stop all nodes, then empty all their folders",
		sign.cluster, sign.source, err)
}
