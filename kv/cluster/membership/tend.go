// Package membership has the groups that a node leads follow the shard map: their first slots, their
// members, and the settings in their logs. kv/node makes one Tender and calls Tend when the map may
// have changed. Raft's own rules for a change of members are in kv/replication/group.
package membership

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sort"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/cluster/balancer/plan"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/cluster/view"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/shard/controller"
)

const (
	// mostVoters bounds how many members of group 0 vote: as many as shall at most, and as
	// many again if all of those are to be replaced, which go when the new ones vote.
	mostVoters = 2 * max(agreed.ControllerVoters, agreed.MaxCopies)
	// preferFor is how long a new group waits for the one that shall lead it.
	preferFor = 2 * time.Second
)

// Options are what a tender needs of its node.
type Options struct {
	Cluster  *view.View
	RetryLog *eventlog.RetryLog
	Log      *slog.Logger
	MaxValue int // bytes, as the node is configured
	// Electorate lists the replicas of group 0 that may vote, on its leader.
	Electorate func(*shard.Map, *group.Group) []string
	// Changed is called when there may be more to do.
	Changed func()
}

// Tender does so for one node. One goroutine uses it.
type Tender struct {
	Options
	ledSince   map[uint32]time.Time  // when new groups came to be led here
	slotsTaken map[uint32]*shard.Map // the newest map whose slots a group has
	learners   map[learnerKey]learner
	stalled    atomic.Pointer[map[uint32][]string]
}

// New returns a tender that has seen no map yet.
func New(o Options) *Tender {
	return &Tender{Options: o, ledSince: make(map[uint32]time.Time), slotsTaken: make(map[uint32]*shard.Map)}
}

// Tend makes the groups that this node leads follow the map: their slots,
// their members, and the settings in their logs. What is so already costs nothing;
// what fails is tried again when it is called next.
func (te *Tender) Tend(ctx context.Context) {
	m := te.Cluster.Map()
	te.watchLearners(m)
	// Without group 0, one timeout is enough for all groups.
	var unreadable error
	readMap := func() (m *shard.Map, err error) {
		if unreadable == nil {
			ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
			defer cancel()
			m, unreadable = te.Cluster.ReadMap(ctx)
		}
		return m, unreadable
	}
	for _, g := range te.Cluster.Groups() {
		if !g.Serving() || ctx.Err() != nil {
			continue
		}
		te.RetryLog.Record("the group is not set up yet", g.ID(), te.establish(m, g))
		te.RetryLog.Record("the group's members are not those of the map yet", g.ID(), te.alignMembers(ctx, m, g, readMap))
	}
}

// establish gives a new group its slots, and keeps the feature level in its log
// equal to group 0's and the limit of values to this node's.
func (te *Tender) establish(m *shard.Map, g *group.Group) error {
	controller := te.Cluster.Group(shard.Controller)
	if g.ID() == shard.Controller || controller == nil {
		return nil
	}
	// Before the first slot: clients need not know of levels while a cluster is new.
	if level := controller.State().Level(); level > g.State().Level() {
		if err := g.Raise(level); err != nil {
			return err
		}
	}
	if g.State().MaxValue() != te.MaxValue {
		if _, err := g.Admin(fsm.LimitValue(te.MaxValue)); err != nil {
			return err
		}
	}
	if te.slotsTaken[g.ID()] == m {
		return nil
	}
	slots := g.State().Untouched(m.SlotsOf(g.ID()))
	if len(slots) > 0 {
		first, err := firstSlots(te.Cluster, m, g.ID())
		if err != nil {
			return err
		}
		slots = shard.Common(slots, first)
	}
	if len(slots) == 0 {
		te.slotsTaken[g.ID()] = m
		return nil
	}
	// Leaders spread from the beginning: the one that shall lead takes the slots.
	if waits, err := te.prefer(m, g); waits || err != nil {
		return err
	}
	// The map may be old, but not in this: slots that have never been here cannot
	// have moved on, since this group would have had to let them go. The group's log
	// sees to it that no others are taken, by whatever leader (fsm.OwnSlots).
	te.Log.Info("the new group takes its slots", "topic", "membership", "group", g.ID(), "epoch", m.Epoch, "slots", fmt.Sprint(slots))
	_, err := g.Admin(fsm.OwnSlots(m.Epoch, slots...))
	return err
}

// firstSlots returns the slots that a group owned when all slots first had an owner, or owns in m if that is yet to come.
// Others have come by migrations: a log that lacks them is from an old folder, and must not serve them empty.
func firstSlots(c *view.View, m *shard.Map, id uint32) ([]shard.Range, error) {
	from := m.Epoch // `raftkv recover` assigns slots anew, and gives all replicas new ids
	for _, r := range m.Group(id).Replicas {
		from = min(from, shard.CreationEpoch(r.ID))
	}
	first, failure := m, error(nil)
	sort.Search(int(m.Epoch-from), func(i int) bool { //nolint:gosec // a number of changes
		if failure != nil { // each further call could wait for its timeout
			return false
		}
		old, err := c.MapAt(from + uint64(i)) //nolint:gosec // not negative
		if err != nil {
			failure = err
			return false
		}
		assigned := !slices.Contains(old.Owner[:], shard.Controller)
		if assigned {
			first = old
		}
		return assigned
	})
	return first.SlotsOf(id), failure
}

// prefer hands a new group to the replica that shall lead it. It tells whether to
// wait for that.
func (te *Tender) prefer(m *shard.Map, g *group.Group) (waits bool, err error) {
	first := plan.FirstLeader(m, g.ID())
	if first == "" || first == string(g.Replica()) {
		return false, nil
	}
	since, known := te.ledSince[g.ID()]
	if !known {
		since = time.Now()
		te.ledSince[g.ID()] = since
	}
	if time.Since(since) > preferFor {
		return false, nil
	}
	if time.Since(g.Heard(first)) > reports.AliveFor || !g.CaughtUp(raft.ServerID(first)) || g.Loading(raft.ServerID(first)) {
		return true, nil // it is starting
	}
	return true, g.TransferLeadership(raft.ServerID(first))
}

// nextStep returns the change by which the members of a group that this node leads come nearer to m.
func (te *Tender) nextStep(m *shard.Map, g *group.Group) step {
	placed := m.Group(g.ID())
	if placed == nil || lacksVoters(m, g) { // it would overwrite the logs of the real voters
		return step{}
	}
	view := membersView{self: g.Replica(), have: g.Servers(), voters: len(placed.Replicas), stalled: te.Stalled()[g.ID()]}
	view.mayVote = func(raft.ServerID) bool { return true }
	if g.ID() == shard.Controller {
		electorate := te.Electorate(m, g)
		view.voters, view.earlyVotes = mostVoters, true
		view.mayVote = func(id raft.ServerID) bool { return slices.Contains(electorate, string(id)) }
	}
	for _, r := range placed.Replicas {
		view.want = append(view.want, wanted{
			id: raft.ServerID(r.ID), addr: raft.ServerAddress(m.Node(r.Node).Peer), voter: r.Voter,
		})
	}
	view.alive = func(id raft.ServerID) bool {
		return id == g.Replica() || time.Since(g.Heard(string(id))) < reports.AliveFor
	}
	view.caughtUp = func(id raft.ServerID) bool { return id == g.Replica() || g.CaughtUp(id) }
	view.loading, view.matches = g.Loading, g.Matches()
	return view.next()
}

// alignMembers makes the next change of a group's members, if one is needed.
//
// An old map lacks members that another leader has added, and has those that it has removed. So members come and go
// only by a map that was read linearizably in this leader's term.
func (te *Tender) alignMembers(ctx context.Context, m *shard.Map, g *group.Group, readMap func() (*shard.Map, error)) (err error) {
	term, step := g.Term(), te.nextStep(m, g)
	if step.kind == add || step.kind == remove || step.kind == handOver {
		if m, err = readMap(); err != nil {
			return fmt.Errorf("cannot read the current shard map: %w", err)
		}
		step = te.nextStep(m, g)
	}
	if step.kind == nothing || g.Term() != term {
		return nil
	}
	te.Log.Info("members: "+string(step.kind), "topic", "membership", "group", g.ID(), "replica", string(step.id), "epoch", m.Epoch)
	defer func() {
		if err == nil { // there may be more to do. A step that fails at once would be repeated in a busy loop.
			te.Changed()
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, calls.ChangeTimeout)
	defer cancel()
	switch step.kind {
	case add:
		return g.AddNonvoter(ctx, step.id, step.addr)
	case promote:
		return g.Promote(ctx, step.id)
	case record, retract:
		return te.recordVote(ctx, g, step)
	case handOver:
		return g.TransferLeadership(step.id)
	case remove:
		return g.RemoveReplica(ctx, step.id)
	}
	return nil
}

// recordVote corrects a member's vote in the map, if Raft's committed configuration agrees with the step.
func (te *Tender) recordVote(ctx context.Context, g *group.Group, s step) error {
	servers, err := g.SettledServers()
	if err != nil {
		return err
	}
	if slices.Contains(view.Voters(servers), s.id) != (s.kind == record) {
		return fmt.Errorf("membership change conflict: replica %s was promoted or demoted concurrently", s.id)
	}
	change := controller.PromoteReplica(g.ID(), string(s.id))
	if s.kind == retract { // no command takes only the vote
		change = controller.Because("it has not caught up, so it has no vote", controller.ReplaceReplica(g.ID(), string(s.id)))
	}
	_, err = te.Cluster.ChangeMap(ctx, change)
	return err
}
