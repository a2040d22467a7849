package join

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"raftkv/kv/cluster/datadir"
	"raftkv/kv/cluster/view"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/kv/replication/transport"
	"raftkv/kv/security/clustersecret"
	"raftkv/shard"
)

// removedText identifies the refusal of a removed node. It must not change: only error texts cross the network.
const removedText = " was removed from the cluster"

// refuseRemoved refuses a former member. A node that has had a replica of group 0 was in every map from that replica's
// creation epoch until its removal. So if a later map lacks the node, it was removed.
func refuseRemoved(m *shard.Map, request Request) error {
	had := cmp.Or(request.Had, request.Replica)
	record := m.Node(request.Node.ID)
	if had == "" || m.Epoch < shard.CreationEpoch(had) || record != nil && record.Incarnation == request.Node.Incarnation {
		return nil
	}
	return fmt.Errorf("node %s%s: start it with an empty data folder to let it join again", request.Node.ID, removedText)
}

// unlessVoting postpones the refusal of a removed node while Raft counts its vote in group 0: the node stops on a refusal.
func unlessVoting(g *group.Group, request Request, refusal error) error {
	servers, err := g.SettledServers()
	if err != nil {
		return err
	}
	if slices.Contains(view.Voters(servers), raft.ServerID(request.Replica)) {
		return fmt.Errorf("node %s cannot rejoin: its removal from the cluster is still in progress", request.Node.ID)
	}
	return refusal
}

// permanentRefusal returns an error for the operator if a join request has failed for good, and nil if it may be
// retried.
func (me *Member) permanentRefusal(err error) error {
	if isTwinError(err) { // recordTwin adds the advice
		return err
	}
	var remote transport.RemoteError
	if !errors.As(err, &remote) {
		return nil
	}
	payload := func(text string) bool { return strings.Contains(string(remote), text) }
	switch {
	case payload(removedText):
		return fmt.Errorf("node %s was removed from the cluster, so its data folder %s can no longer be used: "+
			"to rejoin, start the node with an empty folder and either --join or a join token", me.Cluster.Self, me.Folder.Dir)
	case me.Folder.Cluster() != "":
		// The node has joined before, so a wrong password may be a password change in progress.
	case payload(clustersecret.ErrNoPassword.Error()):
		return errors.New(datadir.NoPassword)
	case payload(clustersecret.ErrOtherPassword.Error()):
		return errors.New(datadir.OtherPassword)
	case payload(fsm.UpgradeAdvice):
		return errors.New(string(remote))
	}
	return nil
}
