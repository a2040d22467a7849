package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// RecoveryTarget is the point in time of a backup of the past.
type RecoveryTarget struct {
	At time.Time
	// Before, unless 0, replaces At by the index of an entry of Group: that group is recovered to just before the
	// entry, and the others to the entry's time. A step of a flush stands for the whole command (flush.go), and
	// the entry that applies a transaction across groups for its prepare step (rewind.go).
	Before uint64
	Group  uint32
}

var errWithinRestore = errors.New("a restore was under way at that moment, so the backup would have only some of its keys: " +
	"to undo all of it, use --at with a time before the restore")

// PointInTime takes a backup of a past state. It replays one group at a time, so it needs the memory of the largest.
type PointInTime struct {
	// Warnings is set by Take, and names keys that the backup may lack, or have with unwanted values.
	Warnings []string

	from   Source
	to     *Writer
	status wire.Status
	until  archive.Moment // for the remaining groups
	// lastCommit is the latest commit timestamp of the transactions to include, in µs; see archive.CommitTime.
	lastCommit int64

	flushed     []int             // the databases that the target entry flushes
	flushStarts map[uint32]uint64 // the first entry of that flush, by group; nil until findFlushStart

	missing []shard.Range // slots that no group has served
	end     End
	frozen  []Part // of migrating slots; used if no other group served them
	entries atomic.Uint64
}

// Progress returns how many entries were replayed.
func (p *PointInTime) Progress() uint64 { return p.entries.Load() }

// Take writes the state at the target into w.
func (p *PointInTime) Take(ctx context.Context, from Source, w *Writer, moment RecoveryTarget) (End, error) {
	p.from, p.to, p.missing = from, w, []shard.Range{shard.All}
	if _, err := from.Fetch(ctx, "/v1/status", &p.status); err != nil {
		return p.end, err
	}
	err := p.copyGroups(ctx, moment)
	if errors.Is(err, errFlushTarget) {
		if moment, err = p.findFlushStart(ctx, moment); err == nil {
			err = p.copyGroups(ctx, moment)
		}
	}
	if err != nil {
		return p.end, err
	}
	for _, part := range p.frozen {
		if len(shard.Without(part.Slots, p.missing)) == 0 {
			p.add(part)
		}
	}
	if oldest := p.oldest(); len(p.missing) > 0 && p.until.AtMS < oldest.UnixMilli() {
		return p.end, tooOld(oldest)
	}
	if len(p.missing) > 0 {
		return p.end, fmt.Errorf("cannot back up %s %s: no data is retained for the requested time, "+
			"possibly because of a slot migration or group removal; choose another time",
			shard.Noun(p.missing), shard.BriefRanges(p.missing))
	}
	p.end.EndedMS = time.Now().UnixMilli()
	return w.Close(p.end)
}

func (p *PointInTime) add(part Part) {
	p.end.Parts = append(p.end.Parts, part)
	p.missing = shard.Without(p.missing, part.Slots)
}

func (p *PointInTime) dataGroups() []wire.GroupStatus {
	return slices.DeleteFunc(slices.Clone(p.status.Groups), func(g wire.GroupStatus) bool { return g.ID == shard.Controller })
}

// copyGroups writes the part of each group. If it fails with errFlushTarget, it has written nothing.
func (p *PointInTime) copyGroups(ctx context.Context, moment RecoveryTarget) error {
	p.until = archive.Moment{AtMS: moment.At.UnixMilli(), Before: moment.Before}
	p.lastCommit = p.until.AtMS*1000 + 999
	groups := p.dataGroups()
	if moment.Before > 0 {
		at := slices.IndexFunc(groups, func(g wire.GroupStatus) bool { return g.ID == moment.Group })
		if at < 0 {
			return fmt.Errorf("group %d does not exist or is not a data group", moment.Group)
		}
		groups[0], groups[at] = groups[at], groups[0]
	}
	for _, g := range groups {
		state, err := p.replayGroup(ctx, g.ID)
		if err != nil {
			return err
		}
		if len(p.flushed) > 0 && p.flushStarts == nil {
			return errFlushTarget
		}
		if err := p.write(state); err != nil {
			return err
		}
	}
	return nil
}

// replayGroup rebuilds a group's state from the first replica that has the history.
func (p *PointInTime) replayGroup(ctx context.Context, group uint32) (state *archive.Replayer, err error) {
	err = tryReplicas(ctx, p.from, &p.status, group, unavailableTimeout, func(addr string) (permanent bool, err error) {
		state, permanent, err = p.replay(ctx, addr, group)
		return permanent, err
	})
	if oldest := p.oldest(); err != nil && strings.Contains(err.Error(), archive.ErrTooOld.Error()) && !oldest.IsZero() {
		return nil, fmt.Errorf("group %d: %w", group, tooOld(oldest))
	}
	return state, err
}

func tooOld(oldest time.Time) error {
	return fmt.Errorf("cannot read data at the requested time: %w; the earliest time available in all groups is %s",
		archive.ErrTooOld, oldest.Format(time.DateTime))
}

// oldest returns the earliest time that the histories of all groups cover; zero if one has none.
func (p *PointInTime) oldest() time.Time {
	var since int64
	for _, g := range p.status.Groups {
		if g.ID == shard.Controller {
			continue
		}
		of := int64(math.MaxInt64)
		for _, r := range g.Replicas {
			if at := r.History.SinceMS; at > 0 {
				of = min(of, at)
			}
		}
		if of == math.MaxInt64 {
			return time.Time{}
		}
		since = max(since, of)
	}
	return time.UnixMilli(since).Add(time.Second).Truncate(time.Second) // users type whole seconds
}

// replay rebuilds a group's state at the target from the history of the node at addr.
func (p *PointInTime) replay(ctx context.Context, addr string, group uint32) (_ *archive.Replayer, permanent bool, err error) {
	r := &rewind{before: p.until.Before}
	for {
		past, permanent, err := p.replayOnce(ctx, addr, group, r)
		if !errors.Is(err, errRewind) {
			return past, permanent, err
		}
	}
}

func (p *PointInTime) replayOnce(ctx context.Context, addr string, group uint32, r *rewind) (*archive.Replayer, bool, error) {
	path := fmt.Sprintf("/v1/history/%d?at=%d&rest=true", group, p.until.AtMS)
	if r.before > 0 {
		path = fmt.Sprintf("/v1/history/%d?before=%d&rest=true", group, r.before)
	}
	answer, permanent, err := openResponse(ctx, p.from, addr, path)
	if err != nil {
		return nil, permanent, err
	}
	defer answer.Close()
	past, err := archive.NewReplayer(answer, group, p.to.head.Cluster, false)
	if first := p.flushStarts[group]; err == nil && first > 0 && past.Index >= first {
		err = archive.ErrTooOld
	}
	if err == nil && p.until.Before == 0 && past.State.LastCommit().Time > p.lastCommit {
		err = errors.New("the requested time is too old: the Raft logs needed for a consistent backup are no longer kept; " +
			"choose a later time")
	}
	if err == nil {
		err = p.applyEntries(past, r)
	}
	until, lastCommit := p.until, p.lastCommit
	if err == nil && until.Before > 0 {
		if past.Next == nil {
			return nil, true, fmt.Errorf("group %d has no entry %d yet: the last log index is %d", group, until.Before, past.Index)
		}
		p.flushed = flushedBy(past)
		until, lastCommit = momentBefore(past, r.undoesTransaction())
	}
	if err == nil {
		err = past.ResolvePrepared(lastCommit)
	}
	if err != nil {
		return nil, !errors.Is(err, archive.ErrBroken), fmt.Errorf("cannot read the archived Raft log of group %d from %s: %w",
			group, addr, answer.cause(err))
	}
	if p.until.Before == 0 {
		past.Advance(p.until.AtMS)
	}
	p.until, p.lastCommit = until, lastCommit
	return past, false, nil
}

// applyEntries applies the entries up to the target, or to r.before. It fails with errRewind if those were too many.
func (p *PointInTime) applyEntries(past *archive.Replayer, r *rewind) error {
	base := past.Index
	err := past.Replay(func(log *raft.Log) bool {
		if p.isPastTarget(log) || log.Index == r.before || log.Index == p.flushStarts[past.Group] {
			return true
		}
		r.note(log)
		return false
	})
	if err != nil {
		return err
	}
	return r.check(past, base, p.until)
}

// momentBefore returns the target for the other groups, given a group that was replayed to just before past.Next. They
// get the same transactions as that group. If past.Next stands for the transaction that it prepares, one that it commits is included.
func momentBefore(past *archive.Replayer, prepares bool) (_ archive.Moment, lastCommit int64) {
	clock, committed := past.State.Clock(), past.State.LastCommit().Time
	lastCommit = clock*1000 - 1
	if e, err := fsm.DecodeLog(past.Next); past.Next.Type == raft.LogCommand && err == nil {
		clock, lastCommit = e.Clock-1, e.Clock*1000-1
	}
	switch next := archive.CommitTime(past.Next); {
	case next <= committed: // the entry commits no transaction
	case prepares:
		committed = next
	default:
		lastCommit = min(lastCommit, next-1)
	}
	lastCommit = max(lastCommit, committed)
	return archive.Moment{AtMS: max(clock, lastCommit/1000)}, lastCommit
}

// isPastTarget reports whether an entry lies beyond the target.
func (p *PointInTime) isPastTarget(log *raft.Log) bool {
	p.entries.Add(1)
	return p.until.Excludes(log) || p.until.Before == 0 && archive.CommitTime(log) > p.lastCommit
}

// write writes those missing slots that the group served at the target.
func (p *PointInTime) write(past *archive.Replayer) error {
	var pattern []byte
	if p.to.head.KeysOnly {
		pattern = []byte(cmp.Or(p.to.head.Pattern, "*"))
	}
	served, err := past.State.Backup(p.missing, pattern)
	if err != nil {
		return err
	}
	if served.Restoring() {
		return errWithinRestore
	}
	frozen, err := past.State.BackupFrozen(p.missing, pattern)
	if err != nil {
		return err
	}
	part, err := p.writePart(past, served)
	if err != nil {
		return err
	}
	p.add(part)
	for _, f := range frozen {
		part, err := p.writePart(past, f)
		if err != nil {
			return err
		}
		p.frozen = append(p.frozen, part)
	}
	return nil
}

func (p *PointInTime) writePart(past *archive.Replayer, b *fsm.Backup) (Part, error) {
	to := p.to.Part()
	footer, err := b.Copy(to)
	p.to.keys.Add(footer.Keys)
	return Part{
		Number: to.number, Group: past.Group, Slots: b.Slots(), Index: past.Index, ClockMS: past.State.Clock(),
		Keys: footer.Keys, Sessions: footer.Sessions,
	}, errors.Join(err, p.to.Err())
}
