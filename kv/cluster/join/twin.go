package join

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/datadir"
	"raftkv/kv/replication/transport"
	"raftkv/shard"
)

// A copy of a data folder has the identity of the original. Two processes with one identity would vote twice, and acknowledge
// entries for each other, which loses committed writes.
//
// Invariant: a node takes over no address while another process with its identity, its twin, answers at the recorded one.
// The node checks the address in its node.json before it opens a group (RefuseCopy). That address may be outdated, so the
// cluster checks too where it accepts a new one: in the shard map (refuseTwin), and in gossip (staysAt).
//
// Invariant: a refused folder never runs again by itself, because its twin goes on acknowledging writes. The refusal is recorded in
// the folder, and checked before the node listens (CheckRefusal): its answers could get the twin refused too.
//
// A twin that is down or cannot be reached looks like a real move. If it returns, it is the one that is refused.

// errTwin identifies the refusal of a twin. Its text must not change: only error texts cross the network.
var errTwin = errors.New("another process runs with the same identity")

func twinError(node, addr string) error { return fmt.Errorf("%w: node %s at %s", errTwin, node, addr) }

// isTwinError recognizes a twinError, also from another node.
func isTwinError(err error) bool {
	remote, _ := errors.AsType[transport.RemoteError](err)
	return errors.Is(err, errTwin) || strings.Contains(string(remote), errTwin.Error())
}

// recordTwin marks this node's folder as refused, and returns the error for the operator.
func (me *Member) recordTwin(refusal error) error {
	id, dir := me.Folder.Identity(), me.Folder.Dir
	if err := id.RecordRefusal(dir, fmt.Sprintf("%s: %v", me.Now().UTC().Format(time.DateTime+" MST"), refusal)); err != nil {
		return fmt.Errorf("%w. One of the two data folders is a copy. Do not start %s again, which can lose writes: "+
			"the refusal could not be recorded there (%v)", refusal, dir, err)
	}
	return fmt.Errorf("%w. %s", refusal, twinAdvice(&id, dir))
}

// CheckRefusal fails if a node was refused in this folder because of a twin.
func CheckRefusal(id *datadir.Identity, dir string) error {
	reason, refused, err := id.Refusal(dir)
	if !refused {
		return err
	}
	return fmt.Errorf("an earlier start was refused (%s). %s", cmp.Or(reason, errTwin.Error()), twinAdvice(id, dir))
}

// twinAdvice covers both cases, because a node cannot tell whether its folder is the copy. Even the original lacks what the twin
// has acknowledged, so it may run again only if no other node has the data.
func twinAdvice(id *datadir.Identity, dir string) string {
	wayBack := "keep the other nodes running, stop the copy, set this folder aside, and start the node with an empty folder and " +
		"--join: it gets the data from the others"
	if len(id.Peers) == 0 {
		wayBack = fmt.Sprintf("each folder may have writes that the other lacks: stop the copy's clients, save its data with "+
			"`raftkv backup`, stop it for good, and only then delete %s", id.RefusalPath(dir))
	}
	return fmt.Sprintf("One of the two data folders is a copy. %s lacks the other's later writes, so it stays refused, also after the "+
		"other process has stopped. To move the node here, stop that process, and copy its folder again, into an empty one. "+
		"If this folder is the original, %s. For a second cluster with the same data, use `raftkv backup` and `raftkv restore`", dir, wayBack)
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
		return me.recordTwin(twinError(id.ID, id.Peer))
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
