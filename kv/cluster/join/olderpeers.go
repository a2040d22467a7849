package join

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/release"
	"raftkv/kv/replication/transport"
	"raftkv/shard"
)

// A node works only with peers from release.OldestPeer on. The handshake cannot carry a version, because that release authenticates
// only the fields that it knows. So a node asks its peers: before it opens a group, and after each new connection.

// isOlder reports whether a node has answered, and runs a release before release.OldestPeer.
func isOlder(there calls.HelloReply) bool { return there.Node != "" && there.Process == "" }

func olderPeer(node, addr string) string {
	return fmt.Sprintf("node %s at %s runs a release before %s, with which this program does not work: %s",
		node, addr, release.OldestPeer, release.OlderPeerAdvice)
}

// FailBesideOlderPeer fails if one of the known peers runs an older release. It must be called before the node opens a group.
func (me *Member) FailBesideOlderPeer(ctx context.Context) error {
	peers := me.Peers()
	answers := calls.FanOut(peers, func(peer string) calls.HelloReply { return me.identify(ctx, peer) })
	if at := slices.IndexFunc(answers, isOlder); at >= 0 {
		return errors.New(olderPeer(answers[at].Node, peers[at]))
	}
	return nil
}

// olderPeers is used only by RefuseOlderPeers.
type olderPeers struct {
	connections uint64 // transport.Transport.Connections before the last check
	refused     []transport.Refusal
}

// RefuseOlderPeers has the transport refuse the nodes that run an older release, until they stop or are upgraded. A node that has not
// joined yet fails instead.
func (me *Member) RefuseOlderPeers(ctx context.Context) {
	connections := me.Cluster.Transport.Connections()
	if connections == me.older.connections && len(me.older.refused) == 0 {
		return
	}
	others := me.Cluster.OtherNodes(me.Cluster.Map())
	if len(others) == 0 { // the map may still be loading, so the connections stay unchecked
		me.failIfUnjoined(ctx)
		return
	}
	var refused []transport.Refusal
	for i, there := range calls.FanOut(others, func(n shard.Node) calls.HelloReply { return me.identify(ctx, n.Peer) }) {
		if !isOlder(there) {
			continue
		}
		r := transport.Refusal{Node: there.Node, Addr: others[i].Peer, Reason: olderPeer(there.Node, others[i].Peer)}
		if !slices.Contains(me.older.refused, r) {
			me.Log.Warn("a node of an older release is refused", "topic", "membership", "peer", r.Node, "error", r)
		}
		refused = append(refused, r)
	}
	me.older = olderPeers{connections, refused}
	me.Cluster.Transport.Refuse(refused)
}

func (me *Member) failIfUnjoined(ctx context.Context) {
	if me.Folder.Cluster() != "" {
		return
	}
	if err := me.FailBesideOlderPeer(ctx); err != nil {
		me.Fail(err)
	}
}
