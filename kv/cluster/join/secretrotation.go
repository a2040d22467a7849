package join

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/timing"
	"raftkv/kv/security/clustersecret"
	"raftkv/shard"
)

// The leader of group 0 rotates the cluster secret in three phases: every node accepts the new secret in addition to
// the old one, every node switches to the new one, and all connections are reopened. See clustersecret.Offer.

// rotationStep is the request for one step of a rotation. At most one field is set. If none is, it asks the leader of
// group 0 to start a rotation.
type rotationStep struct {
	Key   bool                 `json:"key,omitempty"`   // return a key to encrypt the new secret with
	Offer *clustersecret.Offer `json:"offer,omitempty"` // accept the new secret
	Use   string               `json:"use,omitempty"`   // switch to the secret with this fingerprint
	Era   bool                 `json:"era,omitempty"`   // close connections opened with the old secret
}

// rotateSecret rotates the cluster secret, and returns when this node has the new one.
func (sd *SecretDistributor) rotateSecret(ctx context.Context) error {
	g := sd.cluster.Group(shard.Controller)
	if g == nil {
		return kv.Down(calls.ErrStarting)
	}
	var err error
	if leader := string(g.LeaderPeer()); g.Serving() || leader == "" || leader == sd.cluster.Peer {
		err = sd.leadRotation(ctx)
	} else {
		_, err = sd.sendRotationStep(ctx, leader, rotationStep{})
	}
	var known kv.ReplyError
	if err != nil && !errors.As(err, &known) {
		return kv.Uncertain(fmt.Errorf("cannot confirm that the cluster secret was renewed: %w; run the command again", err))
	}
	return err
}

func (sd *SecretDistributor) ServeRotation(ctx context.Context, payload []byte) ([]byte, error) {
	var r rotationStep
	if err := json.Unmarshal(payload, &r); err != nil {
		return nil, fmt.Errorf("malformed request to renew the secret: %w", err)
	}
	switch {
	case r.Key:
		return sd.keys.Key()
	case r.Offer != nil:
		return nil, sd.keys.Accept(*r.Offer)
	case r.Use != "":
		return nil, sd.keys.Use(r.Use)
	case r.Era:
		sd.keys.NewEra()
		return nil, nil
	}
	return nil, sd.leadRotation(ctx)
}

// leadRotation runs a rotation on the leader of group 0.
func (sd *SecretDistributor) leadRotation(ctx context.Context) error {
	if _, err := sd.cluster.ControllerIfLeader(); err != nil {
		return err
	}
	if !sd.rotating.TryLock() {
		return kv.Refused("another renewal of the secret is in progress")
	}
	defer sd.rotating.Unlock()
	m, err := sd.cluster.ReadMap(ctx)
	if err != nil {
		return err
	}
	for {
		// The secret of an interrupted rotation may already be in use, and may have leaked since. Complete that
		// rotation first, then run another.
		next, before := sd.keys.Next()
		if err := sd.replaceSecret(ctx, m, next); err != nil {
			return err
		}
		if !before {
			if err := sd.reconnect(ctx, m); err != nil {
				return err
			}
			sd.log.Info("the cluster has another secret", "topic", "membership", "group", shard.Controller)
			return nil
		}
	}
}

func (sd *SecretDistributor) replaceSecret(ctx context.Context, m *shard.Map, next clustersecret.Secret) error {
	if err := sd.keys.SetNext(sd.keys.Fingerprint(), next); err != nil {
		return err
	}
	without := sd.callOthers(ctx, m, func(ctx context.Context, peer string) error {
		key, err := sd.sendRotationStep(ctx, peer, rotationStep{Key: true})
		if err != nil {
			return err
		}
		offer, err := sd.keys.Offer(next, key)
		if err == nil {
			_, err = sd.sendRotationStep(ctx, peer, rotationStep{Offer: &offer})
		}
		return err
	})
	if without != "" {
		return kv.Refused("the secret is unchanged, because the new one did not reach %s. "+
			"Start or upgrade these nodes first, or remove them", without)
	}
	mark := clustersecret.FingerprintOf(next)
	without = sd.callOthers(ctx, m, func(ctx context.Context, peer string) error {
		_, err := sd.sendRotationStep(ctx, peer, rotationStep{Use: mark})
		return err
	})
	if err := sd.keys.Use(mark); err != nil {
		return err
	}
	if without != "" {
		return kv.Refused("the secret is renewed, but the old one is still valid at %s: run the command again when they answer", without)
	}
	return nil
}

// broadcastTimeout bounds an RPC to all other nodes.
const broadcastTimeout = 10 * time.Second

// reconnectPause gives peers time to reconnect to one node before the next node closes its connections.
const reconnectPause = time.Second

// reconnect closes all connections that were authenticated with the old secret, one node at a time. This node is last,
// because its reply to the caller may use such a connection.
func (sd *SecretDistributor) reconnect(ctx context.Context, m *shard.Map) error {
	for _, info := range sd.cluster.OtherNodes(m) {
		if _, err := sd.sendRotationStep(ctx, info.Peer, rotationStep{Era: true}); err != nil {
			return kv.Refused("the secret is renewed, but %s may still have old connections (%v): run the command again", info.ID, err)
		}
		timing.Pause(ctx, reconnectPause)
	}
	sd.keys.NewEra()
	return ctx.Err()
}

func (sd *SecretDistributor) sendRotationStep(ctx context.Context, peer string, r rotationStep) ([]byte, error) {
	payload, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	return sd.cluster.Transport.Call(ctx, peer, calls.RotateSecret, payload)
}

// callOthers calls all other nodes concurrently. It returns a list of the failures, or "".
func (sd *SecretDistributor) callOthers(ctx context.Context, m *shard.Map, ask func(ctx context.Context, peer string) error) string {
	ctx, cancel := context.WithTimeout(ctx, broadcastTimeout)
	defer cancel()
	failed := calls.FanOut(sd.cluster.OtherNodes(m), func(info shard.Node) string {
		if err := ask(ctx, info.Peer); err != nil {
			return fmt.Sprintf("%s (%v)", info.ID, err)
		}
		return ""
	})
	failed = slices.DeleteFunc(failed, func(text string) bool { return text == "" })
	slices.Sort(failed)
	return strings.Join(failed, ", ")
}
