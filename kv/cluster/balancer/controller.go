package balancer

import (
	"context"
	"log/slog"
	"time"

	"raftkv/kv/cluster/balancer/plan"
	"raftkv/kv/cluster/datadir"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/cluster/view"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/shard/controller"
)

// Options are the dependencies of a Controller.
type Options struct {
	Cluster  *view.View
	Board    *reports.Board
	RetryLog *eventlog.RetryLog
	Version  string // of the program
	// IsMember reports whether the shard map has an up-to-date record of this node.
	IsMember func() bool
	// Initial returns the settings that a new cluster is bootstrapped with.
	Initial func() datadir.Initial
	// ReplaceAfter returns how long a node may be silent before its replicas are replaced.
	ReplaceAfter func() time.Duration
	// Heartbeat is the interval of Raft's heartbeats.
	Heartbeat time.Duration
	Log       *slog.Logger
	// HasSecret reports whether this node has the cluster secret, HasNodeCert whether it has a node certificate.
	HasSecret, HasNodeCert func() bool
	// DistributeSecret makes sure that all nodes have this node's secret.
	DistributeSecret func(ctx context.Context, m *shard.Map, certified bool) error
	// EventsAfter returns the cluster events after a sequence number.
	EventsAfter func(after uint64) []wire.Event
	// InLongTransaction reports whether a transaction across groups is running that a move of slots would set back.
	InLongTransaction func() bool
	// OnDecision is called for each executed action of the planner.
	OnDecision func(kind string)
}

// Controller runs the control loop while its node leads group 0. It is safe for concurrent use, but only one goroutine
// may call Step.
type Controller struct {
	Options
	newcomers newcomers
	planning  planning
}

// New returns a Controller.
func New(o Options) *Controller { return &Controller{Options: o} }

// Step runs one iteration of the control loop if this node leads group 0. It detects dead nodes, then continues the
// bootstrap of a new cluster or, once that is complete, follows the planner.
func (co *Controller) Step(ctx context.Context) {
	g := co.Cluster.Group(shard.Controller)
	if g == nil || !g.Serving() || !co.IsMember() {
		return
	}
	co.Board.Begin(g.Term(), co.Cluster.Bulletin())
	co.detectDeadNodes(g)
	co.chooseMaster(g)
	initial := co.Initial()
	leaders := co.leaders()
	// Setting the number of replicas needs a feature level, which may be reached only after the bootstrap.
	lacksCopies := func(m *shard.Map) bool {
		return m.Copies == 0 && initial.Copies != 0 && initial.Copies != m.WantedCopies() && g.Level() >= agreed.CopiesLevel
	}
	for range maxActionsPerStep {
		m := co.Cluster.Map()
		if lacksCopies(m) {
			if _, err := co.changeMapAt(ctx, m.Epoch, controller.SetCopies(initial.Copies), "a new cluster"); err != nil {
				co.RetryLog.Record("the new cluster's number of copies is not set yet", shard.Controller, err)
				return
			}
			continue
		}
		gone := co.gone(g, m)
		want := plan.Beginning{Groups: initial.Groups, Nodes: initial.Nodes, KeepOff: plan.BalancerWasOn(m, g.State().MapAt)}
		a := plan.Begin(m, leaders, gone, want)
		if a == nil {
			a = plan.Abandon(m, gone, g.State().MapAt)
		}
		if a == nil {
			co.followPlan(ctx, g)
			return
		}
		if a.Kind == plan.AddGroup && len(m.DataGroups()) == 0 {
			// If some nodes run an older program, the cluster starts at a lower level.
			co.RetryLog.Record("the new cluster's feature level could not be raised", shard.Controller, co.raiseLevel(ctx, g, initial.Level))
			if lacksCopies(m) {
				continue // set the number of replicas before creating groups
			}
		}
		_, err := co.Execute(ctx, m.Epoch, *a)
		co.RetryLog.Record("a step of the cluster's bootstrap failed", shard.Controller, err)
		if err != nil {
			return
		}
	}
}

// leaders returns the leader of each group, according to the nodes' reports.
func (co *Controller) leaders() map[uint32]string {
	now, _ := co.Board.Read()
	out := make(map[uint32]string, len(now.Leaders))
	for group, l := range now.Leaders {
		out[group] = l.Node
	}
	return out
}

// maxActionsPerStep bounds the bootstrap actions of one Step.
const maxActionsPerStep = 100
