package controller

import (
	"fmt"
	"slices"

	"raftkv/shard"
)

// Survivor describes the one node from which a cluster is rebuilt after a permanent loss of quorum: its groups, and the
// group that is to own each slot. Unowned slots are assigned as in a new cluster, so either all slots have an owner or
// none has.
type Survivor struct {
	Node   shard.Node
	Groups []uint32 // without the controller's own
	Owner  [shard.Slots]uint32
}

// Rebuild replaces the map with that of a single-node cluster. It bypasses the log: the state belongs to the only
// remaining replica, and its snapshot starts a new cluster. The new epoch is greater than after. at is the log's time
// in ms.
func (s *State) Rebuild(r Survivor, after uint64, at int64) error {
	// This replica may be behind the epochs that other groups have seen. No epoch may be reused, and the history must
	// have no gaps.
	for s.current.Epoch < after {
		next := *s.current
		next.Epoch++
		s.history.add(s.current, &next, nil)
		s.current = &next
	}
	ch := &change{Map: s.current.Clone(), last: s.last}
	ch.Epoch++
	ch.Nodes, ch.Groups, ch.Migrations, ch.Owner = []shard.Node{r.Node}, nil, nil, r.Owner
	for _, id := range append([]uint32{shard.Controller}, slices.Sorted(slices.Values(r.Groups))...) {
		g := shard.Group{ID: id, Founded: true}
		ch.add(&g, r.Node.ID, true)
		ch.Groups = append(ch.Groups, g)
		ch.last = max(ch.last, id)
	}
	if err := ch.Check(); err != nil {
		return fmt.Errorf("the rebuilt shard map is invalid: %w", err)
	}
	s.history.add(s.current, ch.Map, &Note{
		Epoch: ch.Epoch, At: at, Op: "recover", Node: r.Node.ID,
		Text: fmt.Sprintf("a new cluster begins with the data of node %s", r.Node.ID), Reason: "raftkv recover",
	})
	s.current, s.last = ch.Map, ch.last
	return nil
}
