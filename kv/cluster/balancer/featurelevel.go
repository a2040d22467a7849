package balancer

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/replication/group"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// ServeRaise raises the cluster's feature level, on the controller's leader, and returns it.
func (co *Controller) ServeRaise(ctx context.Context, payload []byte) ([]byte, error) {
	g, err := co.Cluster.ControllerIfLeader()
	if err != nil {
		return nil, err
	}
	if len(payload) != 1 {
		return nil, fmt.Errorf("malformed request to enable new cluster features: got %d bytes, want 1", len(payload))
	}
	if err := co.raiseLevel(ctx, g, int(payload[0])); err != nil {
		return nil, err
	}
	return []byte{byte(g.State().Level())}, nil
}

// raiseLevel raises the level of group 0, which this node leads, after checking that all nodes support it.
func (co *Controller) raiseLevel(ctx context.Context, g *group.Group, level int) error {
	if g.State().Level() >= level && co.HasSecret() {
		return nil
	}
	if err := g.ReadIndex(ctx, group.Linearizable); err != nil {
		return err
	}
	var without []string
	if level > agreed.NewestLevel {
		without = append(without, fmt.Sprintf("%s knows level %d", co.Cluster.Self, agreed.NewestLevel))
	}
	helloCtx, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	others := co.Cluster.OtherNodes(g.State().Map())
	replies := calls.FanOut(others, func(info shard.Node) *calls.HelloReply {
		reply := new(calls.HelloReply)
		answer, err := co.Cluster.Transport.Call(helloCtx, info.Peer, calls.Hello, nil)
		if err != nil || json.Unmarshal(answer, reply) != nil {
			return nil
		}
		return reply
	})
	certified := co.HasNodeCert()
	for i, reply := range replies {
		switch {
		case reply == nil:
			without = append(without, others[i].ID+" does not answer")
		case reply.Level < level:
			without = append(without, fmt.Sprintf("%s knows level %d", others[i].ID, reply.Level))
		case !reply.Certified:
			certified = false
		}
	}
	if len(without) > 0 {
		return kv.Refused("the feature level cannot be raised to %d: %s. Upgrade and start these nodes first, or remove them", level, strings.Join(without, ", "))
	}
	if level >= agreed.SecretLevel {
		if err := co.DistributeSecret(ctx, g.State().Map(), certified); err != nil {
			return err
		}
	}
	co.Log.Info("the feature level is raised", "topic", "membership", "group", shard.Controller, "level", level)
	return g.Raise(level)
}
