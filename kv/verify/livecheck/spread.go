package livecheck

import (
	"context"
	"fmt"
	"slices"

	"raftkv/kv/platform/timing"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// The clients' few keys have all their load, so a balancer that moves hot slots can gather them in one group. Spread replaces them.
//
// Invariant: a key is deleted only after it is retired, and no reply for a retired key is checked.

// Spread replaces keys in the background, until all groups that own slots have equally many. It does not block, and does nothing if that
// holds already or if the load is stopped. A new key proves nothing about earlier failures, so summary.Traffic.CorrectFromMS advances
// if a group gets only new keys.
func (t *Traffic) Spread(groups []wire.GroupStatus) {
	if l := t.load.Load(); l != nil {
		select {
		case l.placements <- groups:
		default: // an earlier placement is waiting
		}
	}
}

// followPlacements serves Spread until the load stops.
func (l *load) followPlacements() {
	for {
		select {
		case groups := <-l.placements:
			l.spread(groups)
		case <-l.ctx.Done():
			return
		}
	}
}

func (l *load) spread(groups []wire.GroupStatus) {
	groups = slices.DeleteFunc(slices.Clone(groups), func(g wire.GroupStatus) bool { return len(g.Slots) == 0 })
	if len(groups) == 0 {
		return
	}
	perGroup := (keyCount + len(groups) - 1) / len(groups)
	old := l.activeKeys()
	var next []*key
	var lacking [][]shard.Range // the slots for each new key
	onlyNew := false
	for _, g := range groups {
		own := slices.DeleteFunc(slices.Clone(old), func(k *key) bool { return !covers(g.Slots, k.slot) || slices.Contains(next, k) })
		own = own[:min(len(own), perGroup)]
		next, onlyNew = append(next, own...), onlyNew || len(own) == 0
		for range perGroup - len(own) {
			lacking = append(lacking, g.Slots)
		}
	}
	if len(lacking) == 0 && len(next) == len(old) {
		return
	}
	for _, slots := range lacking {
		next = append(next, l.newKey(unusedName(next), slots))
	}
	if onlyNew {
		l.spreadAt.Store(l.now())
	}
	l.keys.Store(&next)
	for _, k := range old {
		if !slices.Contains(next, k) {
			k.retire()
			l.wait.Go(func() { l.deleteRetired(k) })
		}
	}
}

func covers(slots []shard.Range, slot uint16) bool {
	return slices.ContainsFunc(slots, func(r shard.Range) bool { return r.Contains(slot) })
}

// unusedName returns the first of a, b, ..., z, key27, key28, ... that no key has.
func unusedName(keys []*key) string {
	for i := 0; ; i++ {
		name := string(rune('a' + i))
		if i >= 26 {
			name = fmt.Sprint("key", i+1)
		}
		if !slices.ContainsFunc(keys, func(k *key) bool { return k.name == name }) {
			return name
		}
	}
}

// deleteRetired deletes a key once the writes in flight have ended. It does so even if the load stops meanwhile.
func (l *load) deleteRetired(k *key) {
	timing.Pause(context.Background(), requestTimeout)
	ctx, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
	defer cancel()
	c := newClient(l.newWorker(0))
	c.ctx = ctx
	defer c.close()
	c.delete(k, k.redisKey)
}
