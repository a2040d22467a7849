package settings

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/kv/security/access"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// Users are kept by group 0, of which every node has a replica: each node asks its own.

// catchUpTimeout bounds how long the login of an unknown user waits for group 0.
const catchUpTimeout = time.Second

// UsersLease is how long a node trusts its copy of the users without confirming it. It bounds how long a revoked
// permission stays valid on a partitioned node.
const UsersLease = 5 * time.Second

// CatchUp waits until the replica here has all users that other nodes have.
func (k *ClusterSettings) CatchUp() { _ = k.syncUsers(context.Background()) } // without an answer, Fresh tells

func (k *ClusterSettings) syncUsers(ctx context.Context) error {
	g := k.Cluster.Group(shard.Controller)
	if g == nil {
		return calls.ErrStarting
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	began := time.Now()
	err := g.ReadIndex(ctx, group.Linearizable)
	if err == nil {
		k.syncedAt.Store(&began)
	}
	return err
}

// Fresh reports whether the local users were confirmed within UsersLease.
func (k *ClusterSettings) Fresh() bool {
	heard := k.syncedAt.Load()
	return heard != nil && time.Since(*heard) < UsersLease
}

// SyncUsersLoop renews the lease while there are users, and notifies stale nodes again, until ctx ends.
func (k *ClusterSettings) SyncUsersLoop(ctx context.Context) {
	for ctx.Err() == nil {
		if users := k.Users(); users != nil && len(*users) > 0 {
			_ = k.syncUsers(ctx) // it is asked again
		}
		k.retryStaleNodes(ctx)
		timing.Pause(ctx, UsersLease/5)
	}
}

// Users returns the users as the replica here has them, or nil if there is none.
func (k *ClusterSettings) Users() *access.Users {
	g := k.Cluster.Group(shard.Controller)
	if g == nil {
		return nil
	}
	list, _ := g.State().Users()
	return list
}

// changeTimeout bounds a change of the users, not counting the notification of other nodes.
const changeTimeout = 5 * time.Second

// ChangeUsers stores the result of change in group 0. If that may revoke a permission, it waits until every node has
// applied the change or its lease has expired.
func (k *ClusterSettings) ChangeUsers(ctx context.Context, change func(access.Users) (access.Users, error)) error {
	lose := false // by any try: one whose answer was lost may have been the one that counts
	err := k.changeUsers(ctx, func(now access.Users) (access.Users, error) {
		next, err := change(now)
		lose = lose || err == nil && now.MayLosePermissions(next)
		return next, err
	})
	if err == nil && lose {
		k.notifyNodes(ctx)
	}
	return err
}

// notifyNodes waits until each node has acknowledged a change of the users, or UsersLease has passed.
func (k *ClusterSettings) notifyNodes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, UsersLease)
	defer cancel()
	k.Review()
	var asked sync.WaitGroup
	for _, node := range k.Cluster.Map().Nodes {
		if node.ID == k.Cluster.Self {
			continue
		}
		asked.Go(func() {
			for ctx.Err() == nil {
				if k.notifyNode(ctx, node) {
					return
				}
				timing.Pause(ctx, calls.RetryInterval)
			}
			k.staleNodes.Store(node.ID, true)
			k.Cluster.Log.Warn("a node has not heard that users have changed; it lets no user in until it has", "topic", "server", "peer", node.ID)
		})
	}
	asked.Wait()
}

// notifyNode reports whether a node has acknowledged all changes of the users.
func (k *ClusterSettings) notifyNode(ctx context.Context, node shard.Node) bool {
	_, err := k.Cluster.Transport.Spread(ctx, node.Peer, calls.SyncUsers, nil)
	if err != nil {
		return false
	}
	k.staleNodes.Delete(node.ID)
	return true
}

// retryStaleNodes makes one short attempt to notify the nodes that notifyNodes gave up on.
func (k *ClusterSettings) retryStaleNodes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, UsersLease/5)
	defer cancel()
	var asked sync.WaitGroup
	k.staleNodes.Range(func(id, _ any) bool {
		if node := k.Cluster.Map().Node(id.(string)); node != nil {
			asked.Go(func() { k.notifyNode(ctx, *node) })
		} else {
			k.staleNodes.Delete(id)
		}
		return true
	})
	asked.Wait()
}

// LacksUsers reports whether a node has not acknowledged a change of the users that was made here. Such a node refuses
// logins.
func (k *ClusterSettings) LacksUsers(node string) bool {
	_, lacks := k.staleNodes.Load(node)
	return lacks
}

// ServeSyncUsers catches up with the users and enforces revoked permissions on open connections.
func (k *ClusterSettings) ServeSyncUsers(ctx context.Context) error {
	err := k.syncUsers(ctx)
	if err == nil {
		k.Review()
	}
	return err
}

func (k *ClusterSettings) changeUsers(ctx context.Context, change func(access.Users) (access.Users, error)) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	for tries := new(calls.Attempts); ; {
		err := k.tryChangeUsers(ctx, change)
		var known kv.ReplyError
		switch {
		case err == nil:
			return nil
		case errors.As(err, &known) && known.Code() == fsm.ErrStale:
			continue // a concurrent change came first
		case errors.As(err, &known) && known.Code() == "ERR":
			if tries.Uncertain { // it may be refused only because an earlier try was carried out
				return kv.Uncertain(known)
			}
			return known
		}
		tries.Record(err)
		if timing.Pause(ctx, calls.RetryInterval); ctx.Err() != nil {
			return tries.Outcome(err)
		}
	}
}

func (k *ClusterSettings) tryChangeUsers(ctx context.Context, change func(access.Users) (access.Users, error)) error {
	g := k.Cluster.Group(shard.Controller)
	if g == nil {
		return calls.ErrStarting
	}
	if err := g.ReadIndex(ctx, group.Linearizable); err != nil {
		return err
	}
	if level := g.Level(); level < agreed.UsersLevel {
		if isNew(g) {
			return kv.ErrNotBegun
		}
		return kv.ReplyError(fmt.Sprintf("ERR users need feature level %d and the cluster has %d: "+
			"when all nodes run the new program, end the upgrade (raftkv upgrade --finish)", agreed.UsersLevel, level))
	}
	old, version := g.State().Users()
	next, err := change(*old)
	if err == nil {
		err = next.Check()
	}
	if err != nil {
		return kv.ReplyError("ERR " + err.Error())
	}
	restricted := slices.ContainsFunc(next, func(u access.User) bool { return u.Restricted() })
	if level := g.Level(); level < agreed.RestrictionsLevel && restricted {
		return kv.Refused("-@dangerous, -@admin and resetchannels need feature level %d and the cluster has %d: "+
			"when all nodes run the new program, end the upgrade (raftkv upgrade --finish)", agreed.RestrictionsLevel, level)
	}
	command := fsm.SetUsers(version, next)
	if _, err := k.Cluster.CallController(ctx, calls.Users, command, func() ([]byte, error) { return k.ServeUsers(command) }); err != nil {
		return err
	}
	return waitApplied(ctx, g)
}

// ServeUsers puts a change of the users into the log, on the leader of group 0.
func (k *ClusterSettings) ServeUsers(change []byte) ([]byte, error) {
	g, err := k.Cluster.ControllerIfLeader()
	if err != nil {
		return nil, err
	}
	if g.Level() < agreed.UsersLevel {
		return nil, calls.ErrNoController // the sender has seen a higher one, and so will this node
	}
	reply, err := g.Admin(change)
	if err == nil {
		err = reply.Err()
	}
	return nil, err
}
