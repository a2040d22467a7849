package fsm

import (
	"encoding/json"
	"fmt"
	"io"
	"runtime"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/changelog"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/shard/migrate"
	"raftkv/snapshot"
)

// image is the state at one moment, on its way into a snapshot. It shares pages
// with the live state, which copies what it changes.
type image struct {
	header   snapshot.Header
	meta     describe
	view     *store.View
	sessions *sessions
	vacant   bool // see FSM.vacate
	pace     func()
	written  func() // called when it is on disk; may be nil
}

var _ raft.FSMSnapshot = (*image)(nil)

// Snapshot takes an image of the state. It takes microseconds at any size: raft
// applies nothing meanwhile.
func (f *FSM) Snapshot() (raft.FSMSnapshot, error) {
	if err := f.Err(); err != nil {
		return nil, err
	}
	busy, memory := f.busy.Load(), f.Memory()
	image := f.image()
	f.trackRetention(image)
	image.written = func() {
		f.atSnapshot.Store(busy)
		f.peak.Store(max(memory, f.Memory()))
	}
	return image, nil
}

func (f *FSM) image() *image {
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.state
	image := &image{
		header: snapshot.Header{
			Cluster: f.opts.Cluster, Group: f.opts.Group,
			Index: f.Applied(), Term: s.term, Epoch: s.epoch, Clock: s.store.Clock(), Level: s.level,
		},
		meta:     s.describe(),
		view:     s.store.Snapshot(),
		sessions: s.sessions.copy(),
		vacant:   s.vacant,
	}
	if f.opts.SnapshotPace != nil {
		image.pace = f.opts.SnapshotPace()
	}
	return image
}

// Persist writes the image. It runs beside Apply, and only once: it frees what it has written.
func (i *image) Persist(sink raft.SnapshotSink) error {
	if err := i.write(sink); err != nil {
		_ = sink.Cancel() // err tells more
		return err
	}
	err := sink.Close()
	if err == nil && i.written != nil {
		i.written()
	}
	return err
}

// Release is called by raft whether the image was written or not.
func (i *image) Release() {
	if i.view != nil {
		i.view.Release(2 * store.TreeNodeSlots)
	}
	i.view, i.sessions = nil, nil
}

func (i *image) write(w io.Writer) error {
	meta, err := json.Marshal(i.meta)
	if err != nil {
		return err
	}
	out := snapshot.NewWriter(w, i.header, meta, i.pace)
	sessions := i.sessions.bySlot()
	var reply []byte
	for slot := range uint16(shard.Slots) {
		i.view.Release(slot)
		if i.view.SlotLen(slot) == 0 && i.view.Deleted(slot) == 0 && i.view.MaxVersion(slot) == 0 && (len(sessions) == 0 || sessions[0].slot != slot) {
			continue
		}
		out.Slot(slot, i.view.Deleted(slot), i.view.MaxVersion(slot))
		i.records(out, slot)
		for len(sessions) > 0 && sessions[0].slot == slot {
			s := sessions[0]
			sessions = sessions[1:]
			reply = resp.AppendReply(reply[:0], &s.reply, 3)
			out.Session(s.id, s.seq, s.active, reply)
		}
		if out.Err() != nil {
			break
		}
		// The appliers and the network come first.
		runtime.Gosched()
	}
	for slot := uint16(store.TreeNodeSlots); slot < 2*store.TreeNodeSlots && out.Err() == nil; slot++ {
		i.view.Release(slot)
		if i.view.Holds(slot) {
			out.Slot(slot, 0, 0)
			i.records(out, slot)
			runtime.Gosched()
		}
	}
	_, err = out.Close()
	return err
}

// records writes those of a slot.
func (i *image) records(out *snapshot.Writer, slot uint16) {
	i.view.AscendSlot(slot, func(key []byte, it store.Item) bool {
		out.Key(key, it.Value, uint8(it.Kind), it.ExpireAt, it.Changed, it.Version)
		return out.Err() == nil
	})
	i.view.AscendGraves(slot, func(key []byte, index, digest uint64) bool {
		out.Tombstone(key, index, digest)
		return out.Err() == nil
	})
}

// Restore replaces the state by a snapshot's. If that fails, the replica has none any more: it must start again
// from its disk.
func (f *FSM) Restore(source io.ReadCloser) error {
	defer source.Close()
	if err := f.Err(); err != nil {
		// Raft falls back to an older snapshot when one cannot be restored. The
		// log may be compacted past it, so the first failure is final.
		return err
	}
	start := time.Now()
	f.vacate()
	fresh, header, err := readState(source)
	if err != nil {
		err = fmt.Errorf("restore snapshot: %w", err)
		f.fail(err)
		return err
	}
	if header.Group != f.opts.Group {
		err = fmt.Errorf("restore snapshot: it is of group %d, not of group %d", header.Group, f.opts.Group)
		f.fail(err)
		return err
	}
	fresh.set(&f.opts)
	f.mu.Lock()
	fresh.live = f.state.live
	fresh.observe(f.state.watched)
	if fresh.watched != nil {
		f.watched.Reset(changelog.EndOf(header.Index))
	}
	f.state = fresh
	if fresh.live != nil {
		fresh.live.InvalidateSlots([]shard.Range{shard.All})
	}
	f.peak.Store(0)
	f.measure()
	f.level.Store(int64(fresh.level))
	f.publish()
	f.users.Store(fresh.users)
	f.publishSettings()
	f.publishMap()
	f.effect.Store(header.Index)
	f.atSnapshot.Store(f.busy.Load())
	f.restoreTook.Store(int64(time.Since(start)))
	f.expected.giveUp()
	f.applied.reach(header.Index) // under the lock still: see applyEntry
	watched := fresh.watched != nil
	f.mu.Unlock()
	if watched && f.opts.Watched != nil {
		f.opts.Watched()
	}
	return nil
}

// vacate lets go of all keys before a snapshot's take their place: a machine with room for one state may have
// none for two. The replica serves no slot meanwhile, so that whoever wants to read goes to the leader. Nobody
// misses the old state, from before what the leader has sent a snapshot for. The controller's state is small, and
// all of the node needs it.
func (f *FSM) vacate() {
	f.mu.Lock()
	old := f.state
	if f.opts.Group == shard.Controller || old.store.Len() == 0 {
		f.mu.Unlock()
		return
	}
	s := newState(store.New())
	s.set(&f.opts)
	s.vacant, s.term, s.epoch, s.level, s.live, s.watched = true, old.term, old.epoch, old.level, old.live, old.watched
	s.slots.epoch, s.slots.had = old.slots.epoch, old.slots.had
	s.useLevel()
	s.gateAll()
	f.state = s
	f.publish()
	large := old.store.Bytes() > largeState
	f.mu.Unlock()
	if old = nil; large {
		runtime.GC() // else it would take place beside a good part of the new one
	}
}

// largeState is from how many bytes on a state is collected as soon as it is not needed.
const largeState = 64 << 20

// restoring builds a state from a snapshot. Its methods are called concurrently
// for different partitions.
type restoring struct {
	state  *state
	header snapshot.Header
	loader *store.Loader

	mu       sync.Mutex
	sessions []*session
}

// readState builds a state aside. Nothing is to be served from it unless the
// error is nil.
func readState(source io.Reader) (*state, snapshot.Header, error) {
	r := new(restoring)
	header, _, err := snapshot.Read(source, r)
	if err != nil {
		return nil, header, err
	}
	s := r.state
	s.useStore(r.loader.Done())
	for _, x := range r.sessions {
		// When each changed is not written; later than it was does no harm.
		x.changed = header.Index
		s.sessions.remember(x)
	}
	return s, header, nil
}

func (r *restoring) Begin(header snapshot.Header, meta []byte) error {
	if header.Level > agreed.NewestLevel {
		return tooNew(header.Level)
	}
	r.header = header
	r.loader = store.NewLoader(header.Clock, header.Index)
	r.state = newState(store.New())
	r.state.term, r.state.epoch, r.state.level = header.Term, header.Epoch, header.Level
	var d describe
	if err := json.Unmarshal(meta, &d); err != nil {
		return fmt.Errorf("%w: meta section: %v", snapshot.ErrDamaged, err)
	}
	if (header.Group == shard.Controller) != (d.Controller != nil) {
		return fmt.Errorf("%w: meta section: group 0 and no other has a shard map", snapshot.ErrDamaged)
	}
	if err := r.state.restoreDescription(d); err != nil {
		return err
	}
	for _, m := range r.state.moves.active {
		if m.keepsTrail() {
			r.loader.Track(m.Number, m.Slots, m.Phase == migrate.Installing, m.Base, m.Cleared)
		}
	}
	return nil
}

func (r *restoring) Slot(slot uint16, deleted, version uint64) error {
	return r.loader.Partition(partition(slot)).Slot(slot, deleted, version)
}

func (r *restoring) Key(slot uint16, key, value []byte, kind uint8, expireAt int64, changed, version uint64) error {
	return r.loader.Partition(partition(slot)).Add(key, value, store.Kind(kind), expireAt, changed, version)
}

func (r *restoring) Session(slot uint16, id []byte, seq uint64, active int64, reply []byte) error {
	decoded, err := keptReply(reply)
	if err != nil {
		return fmt.Errorf("%w: the reply of session %q: %v", snapshot.ErrDamaged, id, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sessions = append(r.sessions, &session{slot: slot, id: string(id), seq: seq, active: active, reply: decoded})
	return nil
}

func (r *restoring) Tombstone(slot uint16, key []byte, index, digest uint64) error {
	return r.loader.Partition(partition(slot)).Grave(key, index, digest)
}

func partition(slot uint16) int { return int(slot) / (shard.Slots / snapshot.Partitions) }
