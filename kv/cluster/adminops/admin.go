// Package adminops carries out what people order of a cluster, of any node: changes of the shard map,
// of who leads, and of the feature level. kv/node makes one Orders; package httpapi is who asks.
package adminops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"raftkv/kv"
	"raftkv/kv/cluster/balancer/plan"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/cluster/view"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/shard/controller"
)

// Orders are those that a node takes. An error is a kv.ReplyError: with the code ERR it is a refusal,
// and asking again will not help; CLUSTERDOWN says that nothing was done, UNCERTAIN that it may have
// been.
type Orders struct {
	cluster    *view.View
	status     func(context.Context) wire.Status
	serveRaise func(ctx context.Context, payload []byte) ([]byte, error)
}

// New returns the orders that a node takes. Status describes the cluster, and serveRaise raises the
// feature level on the controller's leader.
func New(c *view.View, status func(context.Context) wire.Status, serveRaise func(ctx context.Context, payload []byte) ([]byte, error)) *Orders {
	return &Orders{c, status, serveRaise}
}

// byPerson is the reason of what a person orders without giving one.
const byPerson = "ordered by a person"

// Change changes the map, by a command from package controller that may be carried
// out twice. It tries again until it knows the outcome or ctx ends. Afterwards this
// node's map has the change, if the controller still answers.
func (or *Orders) Change(ctx context.Context, change []byte) (controller.Reply, error) {
	reply, _, err := or.order(ctx, change)
	if err == nil {
		or.catchUp(ctx)
	}
	return reply, err
}

// SetBalance turns the balancer on or off. A new cluster turns it on once, as soon as group 0 has a leader. "Off" waits for that,
// because it would be undone otherwise.
func (or *Orders) SetBalance(ctx context.Context, on bool) (controller.Reply, error) {
	for !on && !plan.BalancerWasOn(or.cluster.Map(), or.cluster.MapAt) {
		timing.Pause(ctx, calls.RetryInterval)
		if ctx.Err() != nil {
			return controller.Reply{}, kv.ErrNotBegun
		}
	}
	return or.Change(ctx, controller.SetBalance(on))
}

// order carries a change out. It tells whether one of its tries may have done what
// the next one found done.
func (or *Orders) order(ctx context.Context, change []byte) (reply controller.Reply, unsure bool, err error) {
	change = controller.Because(byPerson, change)
	for tries := new(calls.Attempts); ; {
		reply, err = or.cluster.ChangeMap(ctx, change)
		var known kv.ReplyError
		switch {
		case err == nil:
			reply.Changed = reply.Changed || tries.Uncertain // a try whose answer was lost may have changed it
			return reply, tries.Uncertain, nil
		case errors.As(err, &known) && (known.Code() == "ERR" || known.Code() == fsm.ErrStale):
			return reply, tries.Uncertain, known
		}
		tries.Record(err)
		if timing.Pause(ctx, calls.RetryInterval); ctx.Err() != nil {
			return reply, tries.Uncertain, tries.Outcome(err)
		}
	}
}

// catchUp waits until this node's map has what was changed, if the controller still answers.
func (or *Orders) catchUp(ctx context.Context) { _, _ = or.cluster.ReadMap(ctx) }

// AddGroup makes a group with a replica on each of the nodes; with none given, on
// those that have the fewest.
func (or *Orders) AddGroup(ctx context.Context, nodes []string) (controller.Reply, error) {
	for {
		m, err := or.cluster.ReadMap(ctx)
		if err != nil {
			return controller.Reply{}, err
		}
		if err := or.mayDivide(ctx, m); err != nil {
			return controller.Reply{}, err
		}
		on, err := founders(m, or.cluster.Bulletin(), nodes)
		if err != nil {
			return controller.Reply{}, err
		}
		// Done twice it would make two groups. A map that has moved on may have this
		// one, if an answer was lost.
		reply, unsure, err := or.order(ctx, controller.At(m.Epoch, controller.AddGroup(on)))
		var known kv.ReplyError
		switch stale := errors.As(err, &known) && known.Code() == fsm.ErrStale; {
		case err == nil:
			or.catchUp(ctx)
			refused := or.mayDivide(ctx, m)
			if refused == nil {
				return reply, nil
			}
			// A client was faster, and reaches its keys again without the group.
			if _, err := or.Change(ctx, controller.RemoveGroup(reply.Group)); err != nil {
				return reply, kv.Uncertain(fmt.Errorf("group %d was added; remove it again: %w", reply.Group, refused))
			}
			return controller.Reply{}, refused
		case stale && unsure:
			return reply, kv.Uncertain(errors.New("the group may have been added; look at the list of groups before you add it again"))
		case stale && ctx.Err() == nil:
		default:
			return reply, err
		}
	}
}

// mayDivide refuses a second group while databases have keys that nobody could reach then: below feature level 8 a
// divided cluster has one database. Migrations look once more before the first slot leaves (package migration).
func (or *Orders) mayDivide(ctx context.Context, m *shard.Map) error {
	if !m.Undivided() {
		return nil
	}
	only, is := m.DataGroups()[0].ID, or.status(ctx)
	if is.FeatureLevel >= agreed.TransactionsLevel {
		return nil
	}
	for _, g := range is.Groups {
		for _, r := range g.Replicas {
			if g.ID != only || r.Role != wire.RoleLeader || r.Node != g.Leader {
				continue
			}
			for _, db := range slices.Sorted(maps.Keys(r.Databases)) {
				return kv.Refused("database %d has %d keys, and a cluster of several groups has database 0 alone: take them to it by MOVE, or remove them (redis-cli -n %d FLUSHDB), then add the group", db, r.Databases[db], db)
			}
			return nil
		}
	}
	return kv.Down(fmt.Errorf("the leader of group %d does not say whether databases 1 to 15 are empty, and a second group ends these; try again", only))
}

// founders returns the nodes of a new group: the given ones, or else the emptiest. A full disk could not found it.
func founders(m *shard.Map, told *reports.Bulletin, given []string) ([]string, error) {
	on := given
	if len(given) == 0 {
		on = emptiest(m, told.Dead)
		if roomy := emptiest(m, slices.Concat(told.Dead, told.SickNodes())); len(roomy) == len(on) {
			on = roomy
		}
	}
	for _, id := range on {
		if told.Health[id].DiskFull {
			return nil, kv.Refused("the disk of %s is nearly full: free some space there, add a node, or name other nodes", id)
		}
	}
	return on, nil
}

// emptiest returns the nodes that a new group is best put on.
func emptiest(m *shard.Map, dead []string) []string {
	replicas := make(map[string]int)
	for _, g := range m.DataGroups() {
		for _, r := range g.Replicas {
			replicas[r.Node]++
		}
	}
	nodes := plan.Active(m, dead)
	slices.SortStableFunc(nodes, func(a, b string) int { return cmp.Compare(replicas[a], replicas[b]) })
	return nodes[:shard.CopiesOn(m.WantedCopies(), len(nodes))]
}

// LetLead hands a group to the voter on a node. A group that is led there already
// stays so.
func (or *Orders) LetLead(ctx context.Context, group uint32, node string) error {
	m, err := or.cluster.ReadMap(ctx)
	if err != nil {
		return err
	}
	if err := mayLead(m, group, node); err != nil {
		return err
	}
	for tries := new(calls.Attempts); ; {
		if err = or.cluster.TransferLeader(ctx, view.TransferRequest{Group: group, Node: node}); err == nil {
			return nil
		}
		tries.Record(err)
		if timing.Pause(ctx, calls.RetryInterval); ctx.Err() != nil {
			return tries.Outcome(err)
		}
	}
}

// mayLead returns why a node cannot lead a group, or nil.
func mayLead(m *shard.Map, group uint32, node string) error {
	g := m.Group(group)
	if g == nil {
		return kv.Refused("there is no group %d", group)
	}
	if m.Node(node) == nil {
		return kv.Refused("there is no node %s", node)
	}
	var voters []string
	for _, r := range g.Replicas {
		if r.Voter {
			voters = append(voters, r.Node)
		}
	}
	if !slices.Contains(voters, node) {
		return kv.Refused("node %s has no vote in group %d; it can be led by %s", node, group, strings.Join(voters, ", "))
	}
	return nil
}

// MoveSlots begins the migrations by which a group gets slots, one for each group
// that has some of them, or finds those that are under way. It begins none if it
// would have to refuse one.
func (or *Orders) MoveSlots(ctx context.Context, slots []shard.Range, to uint32, reason string) (wire.Move, error) {
	reason = cmp.Or(reason, byPerson)
	var seen uint64 // epoch of the map that the last try was made by
	var failed error
	for {
		m, err := or.cluster.ReadMap(ctx)
		if err != nil {
			return wire.Move{}, cmp.Or(failed, err)
		}
		if failed != nil && m.Epoch == seen {
			return wire.Move{}, failed
		}
		move, missing, err := sortOut(m, slots, to)
		if err != nil {
			return wire.Move{}, err
		}
		for _, x := range missing {
			reply, _, err := or.order(ctx, controller.StartMigration(x.Slots, x.From, x.To, reason))
			if failed = err; err != nil {
				break // the map has moved on, perhaps by a first try whose answer was lost
			}
			x.Epoch, x.Reason = reply.Migration, reason
			move.Epoch = max(move.Epoch, reply.Epoch)
			move.Migrations = append(move.Migrations, x)
		}
		if failed == nil {
			or.catchUp(ctx)
			return move, nil
		}
		seen = m.Epoch
	}
}

// CancelMigration undoes a migration. Of one that is not under way it tells whether it
// is over or never was, as far as the history goes back.
func (or *Orders) CancelMigration(ctx context.Context, epoch uint64) (reply controller.Reply, err error) {
	m, err := or.cluster.ReadMap(ctx)
	if err != nil {
		return reply, err
	}
	if !began(m, epoch) && epoch < m.Epoch {
		switch was, err := or.cluster.MapAt(epoch); {
		case epoch == 0 || err == nil && !began(was, epoch):
			return reply, kv.Refused("there was no migration %d; the list of migrations shows those that are under way", epoch)
		case err == nil:
			return reply, kv.Refused("migration %d is over; move the slots back if they should be where they were", epoch)
		}
	}
	return or.Change(ctx, controller.CancelMigration(epoch))
}

// began tells whether a map has the migration that began at an epoch.
func began(m *shard.Map, epoch uint64) bool {
	return slices.ContainsFunc(m.Migrations, func(x shard.Migration) bool { return x.Epoch == epoch })
}

// sortOut tells which of the slots are where they shall go, which are on their way
// there, and which migrations are missing. Those have no epoch.
func sortOut(m *shard.Map, slots []shard.Range, to uint32) (move wire.Move, missing []shard.Migration, err error) {
	switch g := m.Group(to); {
	case to == shard.Controller:
		return move, nil, kv.Refused("group 0 holds the shard map and owns no slots; choose another group")
	case g == nil:
		return move, nil, kv.Refused("there is no group %d; add one, or choose another", to)
	case !g.Founded:
		return move, nil, kv.Refused("group %d has had no leader yet; wait a moment", to)
	}
	move = wire.Move{Epoch: m.Epoch, Migrations: []shard.Migration{}, There: []shard.Range{}}
	from := make(map[uint32][]shard.Range)
	for _, r := range slots {
		if r.From() > r.To() || r.To() >= shard.Slots {
			return move, nil, kv.Refused("slots %v: want a first and a last slot below %d", r, shard.Slots)
		}
	}
	for slot := range shard.Each(shard.Normalize(slices.Clone(slots))) {
		one, owner := shard.Range{slot, slot}, m.Owner[slot]
		switch x := m.Migrating(slot); {
		case owner == shard.Controller:
			return move, nil, kv.Refused("slot %d has no owner yet; a new cluster gives its slots out by itself, so wait a moment", slot)
		case x != nil && x.To == to && !x.Canceled:
			if !slices.ContainsFunc(move.Migrations, func(known shard.Migration) bool { return known.Epoch == x.Epoch }) {
				move.Migrations = append(move.Migrations, *x)
			}
		case x != nil && x.Canceled:
			return move, nil, kv.Refused("slot %d is in migration %d, which is being undone; wait until it has ended", slot, x.Epoch)
		case x != nil:
			return move, nil, kv.Refused("slot %d is being moved by migration %d to group %d; wait until it has ended, or cancel it", slot, x.Epoch, x.To)
		case owner == to:
			move.There = append(move.There, one)
		default:
			from[owner] = append(from[owner], one)
		}
	}
	move.There = shard.Normalize(move.There)
	for group, part := range from {
		missing = append(missing, shard.Migration{Slots: shard.Normalize(part), From: group, To: to})
	}
	slices.SortFunc(missing, func(a, b shard.Migration) int { return cmp.Compare(a.From, b.From) })
	return move, missing, nil
}
