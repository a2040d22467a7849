package node

import (
	"context"
	"time"

	"raftkv/kv/cluster/adminops"
	"raftkv/kv/cluster/balancer"
	"raftkv/kv/cluster/datadir"
	"raftkv/kv/cluster/eviction"
	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/cluster/join"
	"raftkv/kv/cluster/membership"
	"raftkv/kv/cluster/migration"
	"raftkv/kv/cluster/view"
	"raftkv/kv/frontend/settings"
	"raftkv/kv/frontend/slottable"
	"raftkv/kv/frontend/subscriptions"
	"raftkv/kv/node/diagnostics"
	"raftkv/kv/node/metrics"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/replication/group"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/migrate"
)

// assemble creates the components that depend only on each other. None of them knows the Node. A dependency that is
// created later is passed as a function.
func (n *Node) assemble(id *datadir.Identity) {
	if n.config.MaxValue > group.MaxValue {
		n.log.Warn("--max-value is lowered to the largest value that can migrate between groups", "topic", "node",
			"asked", n.config.MaxValue, "max_value", group.MaxValue)
		n.config.MaxValue = group.MaxValue
	}
	n.metrics = metrics.New(n.config.ID, n.config.Version)
	n.folder = datadir.New(n.config.Dir, id, n.log)
	n.cluster = &view.View{ID: n.folder.Cluster, Self: n.config.ID, Peer: n.config.Peer, Log: n.log, Serve: n.serveCall}
	n.retryLog = eventlog.NewRetryLog(n.ctx, n.log)
	n.routes = slottable.New(n.cluster, n.config.Redis, n.hurry.begin)
	n.routes.StandaloneAddr = n.config.announcedStandalone()
	n.routes.RefreshBulletin = n.refreshBulletin
	n.settings = &settings.ClusterSettings{Cluster: n.cluster}
	n.evictor = eviction.New(eviction.Options{
		Cluster: n.cluster, Limit: n.memoryLimit, Policy: n.memoryPolicy,
		OnEvicted: func(group uint32, keys int) { n.metrics.Group(group).Evicted(keys) },
	})
	n.gate = n.newGate()
	n.subscriptions = subscriptions.New(n.ctx, subscriptions.Options{
		Cluster: n.cluster, RetryLog: n.retryLog, KeyEvents: n.settings.KeyEvents,
		SlotsOf: n.routes.SlotsOf,
	})
	n.control = balancer.New(balancer.Options{
		Cluster: n.cluster, Board: n.board, RetryLog: n.retryLog, Log: n.log, Version: n.config.Version,
		IsMember:     func() bool { return n.member.IsMember() },
		Initial:      func() datadir.Initial { return n.folder.Identity().Initial },
		ReplaceAfter: func() time.Duration { return n.reloadable().ReplaceAfter },
		Heartbeat:    group.Timings[n.config.Profile].Heartbeat,
		HasSecret:    func() bool { return n.keys.Held() != nil }, HasNodeCert: n.hasNodeCert,
		DistributeSecret: func(ctx context.Context, m *shard.Map, certified bool) error {
			return n.secrets.Distribute(ctx, m, certified)
		},
		EventsAfter: n.feed.Told, OnDecision: n.metrics.Decided,
		InLongTransaction: func() bool { return n.redis.Coordinator().InLongBatch() },
	})
	n.tender = membership.New(membership.Options{
		Cluster: n.cluster, RetryLog: n.retryLog, Log: n.log, MaxValue: n.config.MaxValue,
		Electorate: n.control.DesiredVoters, Changed: n.nudge,
	})
	n.slotChecker = membership.NewSlotChecker(n.cluster, n.log, n.routes.NotifyChanged)
	n.StatusReporter = diagnostics.New(n.cluster, diagnostics.Options{
		Node: n.info(id), Standalone: n.config.Standalone, Dir: n.config.Dir, Version: n.config.Version, Unsafe: n.config.Unsafe, Started: n.started,
		Control: n.control, Certificate: &n.certificate, Failure: n.Failure, DroppedLogLines: n.events.Dropped,
		PasswordProblem: n.passwordProblem, LacksUsers: n.settings.LacksUsers,
		Evictor:          n.evictor,
		IsIn:             func(m *shard.Map) bool { return n.member.IsIn(m) },
		JoinError:        func() string { return n.member.LastError() },
		ActiveMigrations: func() int { return n.moves.Running() },
		Faults:           func() []wire.FaultStatus { return n.faults.Active() },
		Damaged:          func(replica string) bool { return n.faults.Damaged(replica) },
		Stalls:           func() []wire.PastStall { return n.health.Stalls() },
		Unreachable:      func() []string { return n.health.Unreachable() },
		Stopping:         n.leaving.Load,
		ClosedGroups:     n.closedCopies,
		EmptyFolder:      func() string { return n.member.Problem() },
		OldFolder:        n.slotChecker.Problems,
	})
	n.health = diagnostics.NewHealthMonitor(diagnostics.HealthOptions{
		Cluster: n.cluster, Log: n.log, Pulse: n.pulse, Now: n.now, HotSlot: n.control.HotSlot,
		WriteRefusal: n.Refuses, Failed: func() bool { return n.Failure() != nil },
		RecentSteps: func(since int64) []wire.PastStep { return n.redis.Recent.Since(since) },
		LastError:   func() string { return n.redis.LastClusterError() },
	})
	n.orders = adminops.New(n.cluster, n.Status, n.control.ServeRaise)
	n.moves = migration.New(migration.Options{
		Cluster: n.cluster, RetryLog: n.retryLog, Log: n.log, FreezeLimit: group.Timings[n.config.Profile].Handover,
		Changed: n.nudge, LatencyRose: n.latencyRose,
		Failpoint: n.config.Failpoint, Dir: n.config.Dir,
		Reach: func(step migrate.Step, group uint32) { n.faults.ReachMigration(step, group) },
	})
}

// assembleSecured creates the components that need the node's credentials.
func (n *Node) assembleSecured(id *datadir.Identity) {
	n.secrets = join.NewSecretDistributor(n.cluster, n.keys, n.log)
	n.member = join.New(join.Options{
		Cluster: n.cluster, Folder: n.folder, RetryLog: n.retryLog, Log: n.log, Info: n.info(id), Bound: n.config.bound,
		Join: n.config.Join, TokenCluster: n.config.invited, TLS: n.credentials != nil, SecurityFlags: n.config.protection,
		Now: n.config.Now, Started: n.started, Keys: n.keys, Changed: n.nudge, Fail: n.fail,
		Founder: n.config.founder(), Begin: n.beginCluster,
	})
}

func (n *Node) newFaultInjector() *faultcontrol.Injector {
	return faultcontrol.New(n.ctx, faultcontrol.Options{
		Cluster: n.cluster, Log: n.log, Enabled: n.config.Faults, Unsafe: n.config.Unsafe, MinFree: n.config.MinFree, Now: n.config.Now,
		Processes: n.config.Processes,
		OnEvent: func(e faultinject.Event) {
			n.faultNews.Add(e)
			n.reportNow()
		},
		Peers: n.member.Peers, Status: n.Status, MoveSlots: n.orders.MoveSlots, CloseLog: func() { n.events.Close() }, Fail: n.fail,
	})
}

// latencyRose reports whether client latency is higher than it was ago. Other nodes may ask during startup.
func (n *Node) latencyRose(ago time.Duration) bool {
	server := n.answering.Load()
	return server != nil && server.Recent.LatencyHasRisen(ago)
}

// info returns this node's record for the shard map.
func (n *Node) info(id *datadir.Identity) shard.Node {
	return shard.Node{
		ID: n.config.ID, Redis: n.config.Redis, HTTP: n.config.HTTP, Peer: n.config.Peer,
		Incarnation: id.Incarnation, State: shard.Active,
	}
}
