package group

import "raftkv/shard"

// Suspend makes Serves false for slots, whatever the log says, and for no others. It affects only this replica's
// clients: the state machine applies entries as before.
func (g *Group) Suspend(slots []shard.Range) {
	if len(slots) == 0 {
		g.suspended.Store(nil)
		return
	}
	set := new([shard.Slots]bool)
	for slot := range shard.Each(slots) {
		set[slot] = true
	}
	g.suspended.Store(set)
}

// ServesExactly implements routing.Group.
func (g *Group) ServesExactly(slots []shard.Range) bool {
	return g.fsm.ServesExactly(slots) && !g.isSuspended(shard.Several)
}

// isSuspended also accepts the numbers that stand for commands on several slots.
func (g *Group) isSuspended(slot uint16) bool {
	set := g.suspended.Load()
	return set != nil && (slot >= shard.Slots || set[slot])
}
