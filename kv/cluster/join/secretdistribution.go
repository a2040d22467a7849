package join

import (
	"context"
	"errors"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/security/clustersecret"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// Distribute makes sure that all nodes have the secret of this node, the leader of group 0, and creates one if there is
// none. The secret is not yet required. certified says that all nodes have node certificates.
//
// Each node fetches the secret from the leader that it knows, and replies with the fingerprint of the result. So all
// nodes have the same secret when the feature level rises, even if an earlier leader distributed another.
func (sd *SecretDistributor) Distribute(ctx context.Context, m *shard.Map, certified bool) error {
	if err := sd.keys.Generate(certified); err != nil {
		return err
	}
	own := sd.keys.Fingerprint()
	without := sd.callOthers(ctx, m, func(ctx context.Context, peer string) error {
		mark, err := sd.cluster.Transport.Call(ctx, peer, calls.SyncSecret, []byte(own))
		if err == nil && string(mark) != own {
			err = errors.New("the cluster secret is not yet synchronized with the peer; try again")
		}
		return err
	})
	if without != "" {
		return kv.Refused("the cluster's secret, which nodes need to authenticate from now on, did not reach %s", without)
	}
	return nil
}

// ServeSecret fetches the secret from the leader of group 0, unless this node's secret has the fingerprint mark.
func (sd *SecretDistributor) ServeSecret(ctx context.Context, mark []byte) ([]byte, error) {
	if sd.keys.Fingerprint() == string(mark) {
		return mark, nil
	}
	g := sd.cluster.Group(shard.Controller)
	if g == nil || g.LeaderPeer() == "" {
		return nil, calls.ErrNoController
	}
	sd.keys.Drop()
	if err := sd.cluster.Transport.Handshake(ctx, string(g.LeaderPeer())); err != nil {
		return nil, err
	}
	return []byte(sd.keys.Fingerprint()), nil
}

// Invite returns a join token for a new node. With renew it first rotates the secret, which invalidates earlier tokens.
func (sd *SecretDistributor) Invite(ctx context.Context, renew bool) (wire.Invitation, error) {
	m, err := sd.cluster.ReadMap(ctx)
	if err != nil {
		return wire.Invitation{}, kv.Down(err)
	}
	if sd.keys.Held() == nil || !sd.keys.Required() {
		return wire.Invitation{}, kv.Refused("the nodes of this cluster have no secret yet, so `raftkv serve --join` is enough; `raftkv upgrade --finish` gives them one")
	}
	if renew {
		if err := sd.rotateSecret(ctx); err != nil {
			return wire.Invitation{}, err
		}
	}
	held := sd.keys.Held()
	out := wire.Invitation{Cluster: held.Cluster}
	for _, info := range m.Nodes {
		if info.State == shard.Active { // the others may go soon
			out.Join = append(out.Join, info.Peer)
		}
	}
	out.Token = clustersecret.NewToken(*held, out.Join).String()
	return out, nil
}
