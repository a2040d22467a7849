package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/sanitize"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// Warnings are empty if no node gives its status: the command that asks for them reports that failure itself.

// MoveWarning returns a warning if some slots probably do not fit into the memory of a group's nodes, or "".
func (c *Target) MoveWarning(ctx context.Context, slots []shard.Range, to uint32) string {
	var status wire.Status
	if _, err := c.Fetch(ctx, "/v1/status", &status); err != nil || status.Group(to) == nil {
		return ""
	}
	var needed int64
	for _, g := range status.Groups {
		if g.ID != to {
			needed += bytesOfSlots(g, slots)
		}
	}
	tightest, least := "", needed
	for _, r := range status.Group(to).Replicas {
		if n := status.Node(r.Node); n != nil && n.MemoryRoom != nil && *n.MemoryRoom < least {
			tightest, least = n.ID, *n.MemoryRoom
		}
	}
	if tightest == "" {
		return ""
	}
	return fmt.Sprintf("the move needs about %s on each node of group %d, but %s has room for %s below --max-memory, so it may "+
		"evict keys or refuse writes; move fewer slots at a time, or raise the limit",
		humanize.Bytes(needed), to, sanitize.Line(tightest), humanize.Bytes(least))
}

// bytesOfSlots estimates the memory of those slots that a group owns, as if all its slots were equally large.
func bytesOfSlots(g wire.GroupStatus, slots []shard.Range) int64 {
	var bytes, moving int64
	for _, r := range g.Replicas {
		bytes = max(bytes, r.Bytes+r.Bytes/8) // --max-memory adds an eighth for fragmentation
	}
	for slot := range shard.Each(g.Slots) {
		if slices.ContainsFunc(slots, func(r shard.Range) bool { return r.Contains(slot) }) {
			moving++
		}
	}
	return bytes * moving / int64(max(shard.SlotCount(g.Slots), 1))
}

// EventsWarning returns a warning if the cluster records no events now, or "".
func (c *Target) EventsWarning(ctx context.Context) string {
	var status wire.Status
	_, err := c.Fetch(ctx, "/v1/status", &status)
	if errors.Is(err, ErrNoAnswer) && ctx.Err() == nil {
		return "no node answers, so recent events may be missing"
	}
	if err != nil || status.Leader(shard.Controller) != "" {
		return ""
	}
	return fmt.Sprintf("no leader of group 0 is known, so recent events may be missing; see `%s`", c.Command("status"))
}
