package settings

import (
	"context"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// Loaded scripts are stored in group 0, of which every node has a replica. Below the feature level for that, each
// node caches only its own.

// KeepScript has all nodes know a script; see redisserver.Node.
func (k *ClusterSettings) KeepScript(ctx context.Context, text string) error {
	if _, found := k.Script(ctx, command.ScriptSHA(text)); found {
		return nil
	}
	return k.changeScripts(ctx, fsm.StoreScript(text))
}

// ForgetScripts has group 0 forget all scripts, and waits until the replica here has.
func (k *ClusterSettings) ForgetScripts(ctx context.Context) error {
	if err := k.changeScripts(ctx, fsm.FlushScripts()); err != nil {
		return err
	}
	if g := k.Cluster.Group(shard.Controller); g != nil {
		return waitApplied(ctx, g)
	}
	return nil
}

// ScriptEra changes when all scripts are forgotten.
func (k *ClusterSettings) ScriptEra() uint64 {
	if g := k.Cluster.Group(shard.Controller); g != nil {
		return g.State().ScriptGeneration()
	}
	return 0
}

// Script returns the text of a script that group 0 keeps. It asks the leader how far the log
// is only if the replica here does not have it.
func (k *ClusterSettings) Script(ctx context.Context, sha string) (text string, found bool) {
	g := k.Cluster.Group(shard.Controller)
	if g == nil {
		return "", false
	}
	if text, found = g.State().Script(sha); found {
		return text, true
	}
	if g.ReadIndex(ctx, group.Linearizable) != nil {
		return "", false // the client then sends the script again
	}
	return g.State().Script(sha)
}

// scriptTimeout bounds how long a change of the scripts waits for a leader of group 0.
const scriptTimeout = 3 * time.Second

// changeScripts puts a command into the log of group 0, wherever its leader is. Both of the
// commands may be repeated.
func (k *ClusterSettings) changeScripts(ctx context.Context, change []byte) error {
	ctx, cancel := context.WithTimeout(ctx, scriptTimeout)
	defer cancel()
	for tries := new(calls.Attempts); ; {
		_, err := k.Cluster.CallController(ctx, calls.Scripts, change, func() ([]byte, error) { return k.ServeScripts(change) })
		if err == nil {
			return nil
		}
		tries.Record(err)
		if timing.Pause(ctx, calls.RetryInterval); ctx.Err() != nil {
			return tries.Outcome(err)
		}
	}
}

// ServeScripts is changeScripts on the leader of group 0.
func (k *ClusterSettings) ServeScripts(change []byte) ([]byte, error) {
	g, err := k.Cluster.ControllerIfLeader()
	if err != nil {
		return nil, err
	}
	if g.State().Level() < agreed.ScriptsLevel {
		if isNew(g) {
			return nil, kv.ErrNotBegun
		}
		return nil, nil
	}
	reply, err := g.Admin(change)
	if err == nil {
		err = reply.Err()
	}
	return nil, err
}
