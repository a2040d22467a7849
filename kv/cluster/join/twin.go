package join

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"raftkv/kv/cluster/calls"
	"raftkv/shard"
)

// A copy of a data folder has the identity of the original. Two processes with one identity would vote twice, and acknowledge
// entries for each other, which loses committed writes.
//
// Invariant: a node takes over no address while another process with its identity, its twin, answers at the recorded one.
// The node checks the address in its node.json before it opens a group (RefuseCopy). That address may be outdated, so the
// cluster checks too where it accepts a new one: in the shard map (refuseTwin), and in gossip (staysAt).
//
// A twin that is down or cannot be reached looks like a real move. If it returns, it is the one that is refused.

// errTwin identifies the refusal of a twin. Its text must not change: only error texts cross the network.
var errTwin = errors.New("another process runs with the same identity")

func twinError(node, addr string) error { return fmt.Errorf("%w: node %s at %s", errTwin, node, addr) }

// explainTwin adds advice for the operator to the refusal of this node.
func (me *Member) explainTwin(refusal error) error {
	return fmt.Errorf("%w. One of the data folders is a copy, and running both would lose writes. To move the node to %s, "+
		"stop the other process first. For a second cluster with the same data, use `raftkv backup` and `raftkv restore`", refusal, me.Folder.Dir)
}

// Process returns a random id of this run of the node.
func (me *Member) Process() string { return me.process }

// identify returns the node that answers at an address, or the zero value. Injected faults do not hide it.
func (me *Member) identify(ctx context.Context, addr string) (there calls.HelloReply) {
	ctx, cancel := context.WithTimeout(ctx, calls.HelloTimeout)
	defer cancel()
	answer, err := me.Cluster.Transport.Control(ctx, addr, calls.Hello, nil)
	if err != nil || json.Unmarshal(answer, &there) != nil {
		return calls.HelloReply{}
	}
	return there
}

// RefuseCopy fails if a twin answers at the address in node.json. bound is where this process listens. The announced address
// may be unchanged: a copy of a whole machine announces that of the original.
func (me *Member) RefuseCopy(ctx context.Context, bound string) error {
	id := me.Folder.Identity()
	if id.Cluster == "" || id.Peer == "" || id.Peer == bound {
		return nil
	}
	if there := me.identify(ctx, id.Peer); there.Incarnation == id.Incarnation && there.Process != me.process {
		return me.explainTwin(twinError(id.ID, id.Peer))
	}
	return nil
}

// refuseTwin protects a live node from another one with its id, which was started with an empty folder or with a copy.
func (me *Member) refuseTwin(ctx context.Context, m *shard.Map, info shard.Node) error {
	old := m.Node(info.ID)
	switch {
	case old == nil:
	case old.Incarnation != info.Incarnation:
		if old.ID == me.Cluster.Self || me.identify(ctx, old.Peer).Incarnation == old.Incarnation {
			return fmt.Errorf("a node with id %s is running at %s: choose another --id", old.ID, old.Peer)
		}
	case old.ID == me.Cluster.Self && info.Peer != me.Cluster.Peer:
		return twinError(old.ID, me.Cluster.Peer)
	case me.staysAt(ctx, old.ID, old.Peer, info.Peer):
		return twinError(old.ID, old.Peer)
	}
	return nil
}

// staysAt reports whether a node that is said to have moved still answers at its old address. That address may also lead to the
// moved process, which then announces the new one, or to a node with the same name and an empty folder.
func (me *Member) staysAt(ctx context.Context, node, from, to string) bool {
	if from == "" || from == to {
		return false
	}
	there := me.identify(ctx, from)
	return there.Node == node && there.Cluster == me.Folder.Cluster() && there.Peer != "" && there.Peer != to
}
