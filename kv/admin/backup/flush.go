package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"raftkv/kv/redis/database"
	"raftkv/kv/replication/archive"
	"raftkv/shard"
)

// A client's flush takes many entries in many groups, and `raftkv history` names the one that has removed a key. Invariants of a
// backup before such an entry:
//
//   - All groups are copied at one moment, before the command's first step in any group.
//   - Only marks (database.FlushMark) say which entries belong to the command, never their times.
//   - If the user may also mean another command, as after a FLUSHALL at each node, the backup fails with the moments to choose from.

// errFlushTarget means that the target entry is a step of a flush, whose beginning is not known yet.
var errFlushTarget = errors.New("cannot make a point-in-time backup: the requested point is in the middle of a FLUSHALL or FLUSHDB")

// AmbiguousFlushError means that other flushes have emptied some groups before the one that is to be undone.
type AmbiguousFlushError struct {
	Flushes []Flush // that one and the others, the newest first
}

func (*AmbiguousFlushError) Error() string {
	return "there may have been earlier flushes, too: choose which flush to undo"
}

// Flush describes the flush of one group.
type Flush struct {
	Group  uint32
	Slots  []shard.Range // that the group had; nil if its history no longer shows that
	Keys   int64         // in these slots
	Before time.Time     // the last moment before the client's command
}

// flushLog has the flushes of all groups. Those of a group are in the order of its log.
type flushLog []*groupFlush

// command returns the attempts that belong to the same command as f, the earliest first.
func (l flushLog) command(f *groupFlush) flushLog {
	same := slices.DeleteFunc(slices.Clone(l), func(other *groupFlush) bool { return !f.sameCommand(other) })
	slices.SortStableFunc(same, func(a, b *groupFlush) int { return cmp.Compare(a.atMS, b.atMS) })
	return same
}

// beginsInHistory reports whether the attempts of a command include its first one.
func (l flushLog) beginsInHistory() bool {
	return slices.ContainsFunc(l, func(f *groupFlush) bool {
		return f.first > 0 && len(f.marks) == 0 || slices.ContainsFunc(f.marks, func(m database.FlushMark) bool { return m.First })
	})
}

// findFlushStart moves a target from a step of a flush to the beginning of the client's command, and sets p.flushStarts.
func (p *PointInTime) findFlushStart(ctx context.Context, target RecoveryTarget) (RecoveryTarget, error) {
	var all flushLog
	var searched []Coverage
	for _, g := range p.dataGroups() {
		flushes, coverage, err := readLongest(ctx, historyQuery{p.from, &p.status, g.ID, 0, unavailableTimeout}, scanFlushes)
		if err != nil {
			return target, err
		}
		all, searched = append(all, flushes...), append(searched, coverage)
	}
	at := slices.IndexFunc(all, func(f *groupFlush) bool {
		return f.group == target.Group && f.first <= target.Before && target.Before <= f.last && slices.Contains(p.flushed, f.Database)
	})
	if at < 0 || !all.command(all[at]).beginsInHistory() {
		return target, fmt.Errorf("cannot recover the flushed keys: %w", archive.ErrTooOld)
	}
	own := all.command(all[at])
	start := own[max(slices.IndexFunc(own, func(f *groupFlush) bool { return f.First }), 0)] // the groups' clocks may differ
	p.flushStarts = make(map[uint32]uint64)
	for _, f := range own {
		p.flushStarts[f.group] = min(cmp.Or(p.flushStarts[f.group], f.first), f.first)
	}
	if all[at].ID == "" && start != all[at] { // it has the marks of several commands
		choices := slices.DeleteFunc(own, func(f *groupFlush) bool { return f != all[at] && f != start && !f.First })
		slices.Reverse(choices)
		return target, p.describeFlushes(ctx, all, choices)
	}
	if others := p.competingFlushes(all, start); len(others) > 0 {
		return target, p.describeFlushes(ctx, all, append(flushLog{start}, others...))
	}
	for _, c := range searched {
		if p.spares(start, c.Group) && c.Index > 0 {
			if start.ID == "" { // without a mark, the rest of this very command may lie before that history
				return target, p.describeFlushes(ctx, all, flushLog{start})
			}
			p.Warnings = append(p.Warnings, "the flush did not cover all groups; one before this history is not undone: "+c.String())
		}
	}
	return RecoveryTarget{Group: start.group, Before: p.flushStarts[start.group]}, nil
}

// spares reports whether the command that begins with start leaves a group's part of the database to another command.
func (p *PointInTime) spares(start *groupFlush, group uint32) bool {
	return start.Database == 0 && !start.AllSlots && p.flushStarts[group] == 0
}

// competingFlushes returns each group's last flush before start, if its command was still running then, or if both commands cover
// different parts of the cluster. The newest comes first.
func (p *PointInTime) competingFlushes(all flushLog, start *groupFlush) (others flushLog) {
	undone := func(f *groupFlush) bool {
		if first := p.flushStarts[f.group]; first > 0 && (f.first >= first || f.group == start.group) {
			return f.first >= first
		}
		return f.atMS >= start.atMS
	}
	seen := make(map[uint32]bool)
	for _, f := range slices.Backward(all) {
		if f.Database != start.Database || undone(f) || seen[f.group] {
			continue
		}
		seen[f.group] = true
		if p.spares(start, f.group) && (!f.AllSlots || start.ID == "") || slices.ContainsFunc(all.command(f), undone) {
			others = append(others, f)
		}
	}
	slices.SortStableFunc(others, func(a, b *groupFlush) int { return cmp.Compare(b.atMS, a.atMS) })
	return others
}

func (p *PointInTime) describeFlushes(ctx context.Context, all, chosen flushLog) *AmbiguousFlushError {
	out := new(AmbiguousFlushError)
	for _, f := range chosen {
		flush := Flush{Group: f.group, Before: time.UnixMilli(f.atMS - 1)}
		if f.ID != "" {
			flush.Before = time.UnixMilli(all.command(f)[0].atMS - 1)
		}
		p.until = archive.Moment{Before: f.first}
		if past, err := p.replayGroup(ctx, f.group); err == nil {
			for slot, keys := range past.State.SlotKeys() {
				if past.State.Serves(uint16(slot)) {
					flush.Keys, flush.Slots = flush.Keys+int64(keys), append(flush.Slots, shard.Range{uint16(slot), uint16(slot)})
				}
			}
			flush.Slots = shard.Normalize(flush.Slots)
		}
		out.Flushes = append(out.Flushes, flush)
	}
	return out
}
