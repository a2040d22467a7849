package slottable

import (
	"slices"
	"time"

	"raftkv/kv/frontend/routing"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// table answers for every slot which group owns it, by the newest map that this
// node has, and whether that group has a replica here. It is replaced, never
// changed: it is on every command's path, which takes no lock and allocates
// nothing.
type table struct {
	shardMap *shard.Map
	groups   []*group.Group // the node's, from which it was made
	local    []*group.Group // those of data groups
	targets  []target       // of the groups in the map; [0] stands for no owner
	at       [shard.Slots]uint16
	mapDue   time.Time // see unassigned
}

// target is a group as a destination of commands.
type target struct {
	id      uint32
	replica *group.Group // this node's, or nil
	slots   []shard.Range
	leader  func() string // its leader's Redis address, "" if none is known
}

// Follow makes the routes follow the map and the replicas that are open. Only
// alignReplicas calls it, after Open has.
func (ro *Routes) Follow() {
	m, groups := ro.Cluster.Map(), ro.Cluster.Groups()
	if t := ro.table.Load(); t != nil && t.shardMap == m && slices.Equal(t.groups, groups) {
		return
	}
	t := &table{shardMap: m, groups: groups, targets: make([]target, 1, 1+len(m.Groups))}
	for _, g := range groups {
		if g.ID() != shard.Controller {
			t.local = append(t.local, g)
		}
	}
	index := make(map[uint32]uint16, len(m.Groups))
	for _, g := range m.DataGroups() {
		index[g.ID] = uint16(len(t.targets))
		t.targets = append(t.targets, target{
			id: g.ID, replica: ro.Cluster.Group(g.ID),
			leader: func() string { return ro.Cluster.RedisOf(ro.Cluster.LeaderOf(g.ID)) },
		})
	}
	for slot, owner := range m.Owner {
		to := &t.targets[index[owner]]
		t.at[slot] = index[owner] // 0 for no owner
		if k := len(to.slots); k > 0 && int(to.slots[k-1].To()) == slot-1 {
			to.slots[k-1][1] = uint16(slot)
		} else {
			to.slots = append(to.slots, shard.Range{uint16(slot), uint16(slot)})
		}
	}
	if old := ro.table.Load(); old != nil {
		ro.led.recordMoves(old, t, time.Now())
		t.mapDue = old.mapDue
	}
	if t.mapDue.IsZero() && (len(t.local) > 0 || len(t.targets) > 1) {
		t.mapDue = time.Now().Add(routing.HandoverTimeout)
	}
	ro.table.Store(t)
	ro.changed.Ring()
}

// slotsOf returns the slots that the map gives a group.
func (t *table) slotsOf(group uint32) []shard.Range {
	for _, g := range t.targets[1:] {
		if g.id == group {
			return g.slots
		}
	}
	return nil
}

// owner returns the group that the map gives a slot, or shard.Controller.
func (t *table) owner(slot uint16) uint32 { return t.targets[t.at[slot]].id }

// Stores reports whether this node has a replica of the group that the map gives a slot. Without a map it may have one.
func (ro *Routes) Stores(slot uint16) bool {
	t := ro.table.Load()
	return t == nil || t.at[slot] == 0 || t.targets[t.at[slot]].replica != nil
}

// unassigned returns the route of a slot without an owner. A restarted node opens its replicas before it has the map, and may already
// be given a leadership. So commands wait for the map, but only briefly: the node may stay cut off.
// Until the node knows any data group, as in a new cluster, every command waits.
func (t *table) unassigned() routing.Route {
	return routing.Route{Moving: t.mapDue.IsZero() || time.Now().Before(t.mapDue), NotBegun: t.mapDue.IsZero()}
}

// route tells who serves a slot. The map is the plan; what a group really serves
// is told by its own log, so while the two differ a leader's gate wins.
func (t *table) route(slot uint16) routing.Route {
	owner := &t.targets[t.at[shard.First(slot)]]
	if g := owner.replica; g != nil && g.Serves(slot) && g.Serving() {
		return routing.Route{Group: g, Leader: true}
	}
	// The slot may have come to a group that leads here before the map says so.
	for _, g := range t.local {
		if g != owner.replica && g.Serves(slot) && g.Serving() {
			return routing.Route{Group: g, Leader: true}
		}
	}
	if owner.leader == nil {
		return t.unassigned()
	}
	r := routing.Route{LeaderAddr: owner.leader}
	if owner.replica != nil {
		if owner.replica.Serves(slot) {
			r.Group, r.Moving = owner.replica, owner.replica.Settling()
		} else {
			// It leads without the slot, or has not applied yet that it was given it.
			r.Moving = owner.replica.Serving() || owner.replica.Settling()
		}
	} else if time.Now().Before(t.mapDue) {
		r.Moving = owner.leader() == "" // the first election may still be running
	}
	return r
}
