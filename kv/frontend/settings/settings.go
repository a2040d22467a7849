package settings

import (
	"context"
	"errors"
	"fmt"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// Settings that hold for all nodes are kept by group 0, of which every node has a replica.

// Setting returns such a setting as the replica here has it, or "".
func (k *ClusterSettings) Setting(name string) string {
	if g := k.Cluster.Group(shard.Controller); g != nil {
		return (*g.State().Settings())[name]
	}
	return ""
}

// KeyEvents returns the enabled keyspace notifications. It is called for each log entry.
func (k *ClusterSettings) KeyEvents() pubsub.KeyEvents {
	return pubsub.KeyEvents(k.Setting(pubsub.NotifySetting))
}

// ChangeSetting has all nodes know a setting, and waits until this one does.
func (k *ClusterSettings) ChangeSetting(ctx context.Context, name, value string) error {
	for tries := new(calls.Attempts); ; {
		err := k.tryChangeSetting(ctx, fsm.ChangeSetting(name, value))
		var known kv.ReplyError
		if err == nil || errors.As(err, &known) && known.Code() == "ERR" {
			return err
		}
		tries.Record(err)
		if timing.Pause(ctx, calls.RetryInterval); ctx.Err() != nil {
			return tries.Outcome(err)
		}
	}
}

func (k *ClusterSettings) tryChangeSetting(ctx context.Context, change []byte) error {
	g := k.Cluster.Group(shard.Controller)
	if g == nil {
		return calls.ErrStarting
	}
	if err := g.ReadIndex(ctx, group.Linearizable); err != nil {
		return err
	}
	if level := g.Level(); level < agreed.SettingsLevel {
		if isNew(g) {
			return kv.ErrNotBegun
		}
		return kv.ReplyError(fmt.Sprintf("ERR settings of the whole cluster need feature level %d and the cluster has %d: "+
			"when all nodes run the new program, end the upgrade (raftkv upgrade --finish)", agreed.SettingsLevel, level))
	}
	if _, err := k.Cluster.CallController(ctx, calls.Setting, change, func() ([]byte, error) { return k.ServeSetting(change) }); err != nil {
		return err
	}
	return waitApplied(ctx, g)
}

// isNew reports whether the cluster has no data group yet, and so may not have its initial feature level. g is group 0.
func isNew(g *group.Group) bool { return len(g.State().Map().DataGroups()) == 0 }

// waitApplied waits until the local replica has applied a committed change. On failure the outcome is uncertain.
func waitApplied(ctx context.Context, g *group.Group) error {
	if err := g.ReadIndex(ctx, group.Linearizable); err != nil {
		return kv.Uncertain(err)
	}
	return nil
}

// ServeSetting puts a change of the settings into the log, on the leader of group 0.
func (k *ClusterSettings) ServeSetting(change []byte) ([]byte, error) {
	g, err := k.Cluster.ControllerIfLeader()
	if err != nil {
		return nil, err
	}
	if g.Level() < agreed.SettingsLevel {
		return nil, calls.ErrNoController // the sender has seen a higher one, and so will this node
	}
	reply, err := g.Admin(change)
	if err == nil {
		err = reply.Err()
	}
	g.Publish() // the others should not learn of it later than their clients
	return nil, err
}
