package changelog

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/timing"
	"raftkv/shard"
)

// Host is the node that a watch runs on. It must be safe for concurrent use.
type Host interface {
	Cluster() string
	// Groups lists the groups of the map that may have slots, in order.
	Groups() []uint32
	// MapEpoch returns the epoch of the node's map.
	MapEpoch() uint64
	// Group returns the local replica or mirror of a group, or nil.
	Group(id uint32) Group
	// Changed returns a channel that is closed at the next change of any group.
	Changed() <-chan struct{}
	// Backfill extends a group's Log back to at, with changes from other nodes.
	Backfill(ctx context.Context, group uint32, at Offset) error
	// Done returns a channel that closes when the node stops.
	Done() <-chan struct{}
}

// Group is a local replica, or a mirror of a remote one.
type Group interface {
	// ReadIndex waits until Snapshot and Log reflect all writes that were acknowledged before the call.
	ReadIndex(ctx context.Context) error
	// LastEffect returns the index of the last entry that changed anything. Log is complete up to that entry.
	LastEffect() uint64
	// Applied returns the applied index, which also counts entries without an effect.
	Applied() uint64
	Log() *Log
	// WatchSnapshot returns the current state, restricted to the keys with the prefix. Without withKeys the caller must
	// not use Snapshot.Keys, and no other node has to keep them.
	WatchSnapshot(ctx context.Context, prefix string, withKeys bool) (Snapshot, error)
	// MovedOut reports whether this replica has applied the final handover of a migration's slots.
	MovedOut(m Move) bool
}

// Snapshot is the state of a group at one offset.
type Snapshot struct {
	At    Offset
	Slots []shard.Range // that it serves
	Epoch uint64        // of the last change of its slots
	// Keys yields each key as a kv.ChangeSet, and stops at an error.
	Keys iter.Seq2[kv.Change, error]
}

// Options say what to watch.
type Options struct {
	Prefix  string                // of the keys
	Allowed func(key string) bool // an additional filter, or nil
	// Since is a position that came with a change; empty: from now on.
	Since string
	// State delivers the existing keys first, if Since is empty.
	State bool
	// Throttle is shared by all watches of a node, because one change or one read index wakes them all. It may be nil.
	Throttle *timing.Throttle
}

// Batch is a sequence of changes.
type Batch struct {
	Changes  []kv.Change
	Position string // after the changes; empty while the state is being delivered
}

// Size returns about the memory that the changes take when they are encoded, in bytes.
func (b *Batch) Size() (bytes int64) {
	const overhead = 256
	for i := range b.Changes {
		bytes += int64(len(b.Changes[i].Key)+len(b.Changes[i].Value))*2 + overhead
	}
	return bytes
}

// Filter removes the changes of keys that may rejects. The watcher's permissions can change after a batch was read.
func (b *Batch) Filter(may func(key string) bool) {
	b.Changes = slices.DeleteFunc(b.Changes, func(c kv.Change) bool {
		switch c.Kind {
		case kv.ChangeSet, kv.ChangeDelete, kv.ChangeExpire:
			return !may(c.Key)
		}
		return false
	})
}

// Reader reads the changes of one watcher. It is for one goroutine, and must be closed.
type Reader interface {
	// Next waits for the changes since the last call. After timeout it returns a batch with only a position.
	Next(ctx context.Context, timeout time.Duration) (Batch, error)
	Close()
}

// Watch implements Reader on a Host.
type Watch struct {
	host Host
	opts Options
	position
	state   *stateStream // non-nil while the state is being delivered
	blocked bool         // waiting for the source group of a migration
	begun   bool         // the first position has been delivered
	// OnClose, if set, is called by Close.
	OnClose func()
}

// Bounds of a watch.
const (
	batchChanges = 1000
	batchBytes   = 1 << 20
	// retryInterval is the polling interval while slots are being handed over or a replica lags.
	retryInterval = 10 * time.Millisecond
	// catchUpTimeout bounds the wait for a lagging replica.
	catchUpTimeout = 2 * time.Second
	// snapshotTimeout bounds the wait for all slots to be served.
	snapshotTimeout = 5 * time.Second
)

// resetError is the reason why a watch has missed changes, so that its watcher must start again.
type resetError string

func (m resetError) Error() string { return string(m) }

// NeedsReset reports whether err means that the requested changes are no longer available.
func NeedsReset(err error) bool {
	why := resetError("")
	return errors.As(err, &why)
}

const (
	errTooOld  resetError = "the position is too old: the changes after it are no longer retained"
	errCleared resetError = "all keys were deleted at once (FLUSHALL)"
)

// Begin starts a watch. It sees every write that is acknowledged after Begin returns.
func Begin(ctx context.Context, world Host, o Options) (*Watch, error) {
	w := &Watch{host: world, opts: o}
	if o.Since == "" {
		snapshots, err := w.snapshotAll(ctx, o.State)
		if err == nil && o.State {
			w.startState(snapshots, "")
		}
		return w, err
	}
	since, err := parsePosition(o.Since)
	if err != nil {
		return nil, err
	}
	w.position = since
	err = w.resumable(ctx)
	if why := resetError(""); errors.As(err, &why) {
		err = w.restart(ctx, why)
	}
	return w, err
}

// resumable returns an error if the watch cannot resume from its position. Only a resetError is permanent.
func (w *Watch) resumable(ctx context.Context) error {
	if w.cluster != w.host.Cluster() {
		return resetError("the watch position belongs to another cluster")
	}
	for id, at := range w.at {
		g := w.host.Group(id)
		if g == nil {
			return w.missingGroupError(id)
		}
		if err := g.ReadIndex(ctx); err != nil {
			return err
		}
		if err := enableLog(ctx, g); err != nil {
			return err
		}
		if !waitApplied(ctx, g, at) {
			return resetError("the position lies in the future: the cluster has been replaced")
		}
		_, err := g.Log().after(at, 1)
		if errors.Is(err, errTooOld) && w.host.Backfill(ctx, id, at) == nil {
			err = nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// enableLog makes a group record its changes. A mirror starts with its first snapshot.
func enableLog(ctx context.Context, g Group) (err error) {
	if !g.Log().Enabled() {
		_, err = g.WatchSnapshot(ctx, "", false)
	}
	return err
}

// waitApplied waits until the group has applied the entry of at, since the position may come from a faster replica. It
// compares with Applied rather than LastEffect: a replica that restored a snapshot may report an entry without an
// effect as its position.
func waitApplied(ctx context.Context, g Group, at Offset) bool {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	tick := time.NewTicker(retryInterval)
	defer tick.Stop()
	for g.Applied() < at.Index {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// restart sends the watcher a reset and the current state.
func (w *Watch) restart(ctx context.Context, why resetError) error {
	snapshots, err := w.snapshotAll(ctx, true)
	if err == nil {
		w.startState(snapshots, string(why))
	}
	return err
}

// snapshotAll moves the watch past all acknowledged writes, and returns the groups' states there. It retries until each
// slot is served by exactly one group.
func (w *Watch) snapshotAll(ctx context.Context, withKeys bool) ([]Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	for {
		snapshots, err := w.trySnapshotAll(ctx, withKeys)
		if err == nil || ctx.Err() != nil {
			return snapshots, err
		}
		timing.Pause(ctx, retryInterval)
		if ctx.Err() != nil {
			return nil, err
		}
	}
}

// trySnapshotAll reads several groups twice. A slot can move away and back between the snapshots of two groups, and the
// watch would miss its writes in between; the second reading shows that no slot has moved.
func (w *Watch) trySnapshotAll(ctx context.Context, withKeys bool) ([]Snapshot, error) {
	epoch := w.host.MapEpoch() // first, so that groups is at least as new
	groups := w.host.Groups()
	snapshots, err := w.snapshotGroups(ctx, groups, withKeys)
	if err != nil {
		return nil, err
	}
	// Slots may have come from a group that is not listed yet. The watch would read its old changes as new ones.
	if slices.ContainsFunc(snapshots, func(s Snapshot) bool { return s.Epoch > epoch }) {
		return nil, errors.New("this node's shard map is out of date")
	}
	if len(groups) > 1 {
		later, err := w.snapshotGroups(ctx, groups, false)
		if err != nil {
			return nil, err
		}
		sameSlots := func(a, b Snapshot) bool { return a.Epoch == b.Epoch && slices.Equal(a.Slots, b.Slots) }
		if !slices.EqualFunc(snapshots, later, sameSlots) {
			return nil, errors.New("cannot take a consistent snapshot of the keys: slots migrated between groups during the read")
		}
	}
	w.position = position{w.host.Cluster(), make(map[uint32]Offset)}
	for i, id := range groups {
		w.at[id] = snapshots[i].At
	}
	return snapshots, nil
}

// snapshotGroups returns a snapshot of each group, if together they serve each slot once.
func (w *Watch) snapshotGroups(ctx context.Context, groups []uint32, withKeys bool) (snapshots []Snapshot, _ error) {
	for _, id := range groups {
		g := w.host.Group(id)
		if g == nil {
			return nil, fmt.Errorf("this node has no replica of group %d", id)
		}
		if err := g.ReadIndex(ctx); err != nil {
			return nil, err
		}
	}
	w.opts.Throttle.Wait()
	var served []shard.Range
	for _, id := range groups {
		g := w.host.Group(id)
		if g == nil {
			return nil, fmt.Errorf("cannot watch keys: the replica of group %d was removed from this node", id)
		}
		m, err := g.WatchSnapshot(ctx, w.opts.Prefix, withKeys)
		if err != nil {
			return nil, err
		}
		if !g.Log().Enabled() {
			return nil, fmt.Errorf("cannot watch keys: group %d is still starting on this node", id)
		}
		snapshots = append(snapshots, m)
		served = append(served, m.Slots...)
	}
	if !shard.Whole(served) {
		return nil, errors.New("cannot start the watch: some slots are currently not served by any group")
	}
	return snapshots, nil
}

// Close ends the watch.
func (w *Watch) Close() {
	w.stopState()
	if w.OnClose != nil {
		w.OnClose()
	}
}

// Next implements Reader.
func (w *Watch) Next(ctx context.Context, timeout time.Duration) (Batch, error) {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for {
		if w.state != nil {
			return w.nextStateBatch(ctx)
		}
		if !w.begun {
			w.begun = true
			return Batch{Position: w.String()}, nil
		}
		changed := w.host.Changed()
		out, err := w.read(ctx)
		if why := resetError(""); errors.As(err, &why) {
			if err = w.restart(ctx, why); err == nil {
				continue
			}
		}
		if err != nil {
			return Batch{}, err
		}
		if len(out) > 0 {
			return Batch{out, w.String()}, nil
		}
		var soon <-chan time.Time
		if w.blocked {
			soon = time.After(retryInterval)
		}
		select {
		case <-changed:
		case <-soon:
		case <-timer.C:
			return Batch{Position: w.String()}, nil
		case <-ctx.Done():
			return Batch{}, ctx.Err()
		case <-w.host.Done():
			return Batch{}, errors.New("the node is stopping")
		}
	}
}

// read returns the new changes in all Logs, and advances the position past them.
func (w *Watch) read(ctx context.Context) (out []kv.Change, err error) {
	w.opts.Throttle.Wait()
	w.blocked = false
	for _, id := range w.host.Groups() {
		if _, known := w.at[id]; !known {
			w.at[id] = Offset{} // a new group
		}
	}
	b := batch{}
	for id := range w.at {
		if _, err := w.readGroup(ctx, &b, id, Offset{}); err != nil {
			return nil, err
		}
	}
	return b.changes, nil
}

type batch struct {
	changes []kv.Change
	bytes   int
}

func (b *batch) full() bool { return len(b.changes) >= batchChanges || b.bytes >= batchBytes }

// readGroup reads a group's Log up to until, or to its end if until is zero. It reports whether it got there.
func (w *Watch) readGroup(ctx context.Context, b *batch, id uint32, until Offset) (bool, error) {
	g := w.host.Group(id)
	if g == nil {
		if !slices.Contains(w.host.Groups(), id) && until == (Offset{}) {
			delete(w.at, id) // removed; its Log was drained when its slots moved out
			return true, nil
		}
		return false, w.missingGroupError(id)
	}
	for !b.full() {
		through := EndOf(g.LastEffect())
		entries, err := g.Log().after(w.at[id], batchChanges)
		if errors.Is(err, errTooOld) && w.backfill(ctx, id, g) == nil { // the replica may be new here
			entries, err = g.Log().after(w.at[id], batchChanges)
		}
		if err != nil {
			return false, err
		}
		if len(entries) == 0 {
			if w.at[id].Before(through) {
				w.at[id] = through // no change up to there, and a Log may start there
			}
			return !w.at[id].Before(until), nil
		}
		for i := range entries {
			e := &entries[i]
			if b.full() {
				return false, nil
			}
			if until != (Offset{}) && until.Before(e.at) {
				return true, nil
			}
			if e.movedIn {
				if ok, err := w.drainSource(ctx, b, *e.move); !ok || err != nil {
					w.blocked = true
					return false, err
				}
			}
			w.at[id] = e.at
			if e.move == nil && w.wants(e.change.Key) {
				change := e.change
				change.Position = w.String()
				b.changes = append(b.changes, change)
				b.bytes += e.size()
			}
		}
	}
	return false, nil
}

// backfill extends a group's Log back to the watch's offset.
func (w *Watch) backfill(ctx context.Context, id uint32, g Group) error {
	err := enableLog(ctx, g)
	if err == nil {
		err = w.host.Backfill(ctx, id, w.at[id])
	}
	return err
}

// drainSource reads the source group's Log up to the handover of a migration, which keeps each key's changes in order.
// It returns false if the source has not applied the handover yet, or the batch is full.
func (w *Watch) drainSource(ctx context.Context, b *batch, m Move) (bool, error) {
	at, known := w.at[m.From]
	g := w.host.Group(m.From)
	if !known || g == nil {
		return false, w.missingGroupError(m.From)
	}
	if !g.MovedOut(m) {
		return false, nil
	}
	end, err := g.Log().moveOutAfter(at, m)
	if errors.Is(err, errTooOld) && w.backfill(ctx, m.From, g) == nil { // the handover came in a snapshot
		end, err = g.Log().moveOutAfter(at, m)
	}
	if err != nil {
		return false, err
	}
	if !at.Before(end) {
		return true, nil // the handover precedes the watch
	}
	return w.readGroup(ctx, b, m.From, end)
}

// missingGroupError returns the error for a group of which this node has no replica.
func (w *Watch) missingGroupError(id uint32) error {
	if slices.Contains(w.host.Groups(), id) {
		return fmt.Errorf("this node has no replica of group %d; ask another node", id)
	}
	return resetError(fmt.Sprintf("group %d has been removed", id))
}

func (w *Watch) wants(key string) bool {
	return strings.HasPrefix(key, w.opts.Prefix) && (w.opts.Allowed == nil || w.opts.Allowed(key))
}
