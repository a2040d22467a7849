package node

import (
	"context"
	"time"

	"raftkv/kv/platform/probe"
)

// retryInterval is how long a loop waits before it retries a failed step.
const retryInterval = 200 * time.Millisecond

// backgroundLoops returns all of the node's loops. Each runs on its own goroutine, owned by n.loops, until ctx ends at
// the latest. It fills n.wakes, so it must be called before any goroutine can call nudge.
func (n *Node) backgroundLoops() []func(context.Context) {
	n.reportWake = n.newWake()
	return []func(context.Context){
		n.reconciler(n.member.Keep),   // this node's record in the shard map, and its replica of group 0
		n.reconciler(n.alignReplicas), // the open replicas and the routes
		n.reconciler(n.tend),          // slots and members of the groups that this node leads
		n.reconciler(n.control.Step),  // the controller's decisions
		n.reconciler(n.moves.Drive),   // migrations out of the groups that this node leads
		n.reconciler(n.followMap),     // events for changes of the map
		n.reconciler(n.resolveLocks),  // transactions that have lost their coordinator
		n.reconciler(n.slotChecker.Check),
		n.reconciler(n.checkRoutes),
		n.reconciler(n.detectLostLeaders),
		n.reconciler(func(context.Context) { n.redis.FollowMaster() }),
		n.reconciler(n.member.DiscoverPeers),
		n.reconciler(n.member.RefuseOlderPeers),
		n.reportLoop,
		n.health.WatchStalls,
		n.watchDataDir,
		n.trimHistories,
		n.finishRestores,
		func(context.Context) { n.subscriptions.Run() },
		n.evictor.Run,
		n.health.Run,
		n.certificate.Watch,
		n.watchPasswordFile,
		n.settings.SyncUsersLoop,
		n.faults.Learn,
		n.member.FailIfWrongCluster,
	}
}

func (n *Node) tend(ctx context.Context) {
	probe.Stall(probe.Tending)
	if n.config.noTending == nil || !n.config.noTending() {
		n.tender.Tend(ctx)
	}
}

// reconciler returns a reconciliation loop, which calls step after each nudge and every retryInterval. A step moves one
// part of the actual state towards the shard map. It must be idempotent, and cheap if there is nothing to do: then a
// failed step needs no handling, and any node can continue the work of another.
func (n *Node) reconciler(step func(context.Context)) func(context.Context) {
	wake := n.newWake()
	return func(ctx context.Context) {
		alarm := n.pulse.Alarm()
		defer alarm.Stop()
		for ctx.Err() == nil {
			step(ctx)
			alarm.Set(retryInterval)
			select {
			case <-wake:
			case <-alarm.C:
			case <-ctx.Done():
			}
		}
	}
}

func (n *Node) checkRoutes(ctx context.Context) {
	if n.cluster.CheckRoutes(ctx) {
		n.nudge()
	}
}

func (n *Node) detectLostLeaders(ctx context.Context) {
	if n.cluster.LookForLost(ctx) {
		n.routes.NotifyChanged()
	}
}

// newWake returns a channel that nudge signals.
func (n *Node) newWake() chan struct{} {
	wake := make(chan struct{}, 1)
	n.wakes = append(n.wakes, wake)
	return wake
}

// nudge makes all loops look at once. It does not block.
func (n *Node) nudge() {
	for _, wake := range n.wakes {
		select {
		case wake <- struct{}{}:
		default:
		}
	}
}
