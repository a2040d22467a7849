package fsm

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"raftkv/kv/wire"
)

// Digest sums up the state: replicas of a group that have applied the same index
// have the same sum, or one of them is wrong. It is a hash of the snapshot that could
// be taken now, so it costs as much as one, less the disk.
func (f *FSM) Digest() (wire.GroupDigest, error) {
	i := f.image()
	if i.vacant {
		return wire.GroupDigest{}, fmt.Errorf("group %d: cannot compute a digest while the replica is loading a snapshot", f.opts.Group)
	}
	return i.digest()
}

// DigestAt is Digest of the state that every replica has between the entry at index and the next
// one, for which it waits. So replicas can be compared while clients write. It fails if a later
// entry is applied already.
func (f *FSM) DigestAt(ctx context.Context, index uint64) (wire.GroupDigest, error) {
	seen := make(chan *image, 1)
	f.moments.add(index, seen)
	defer f.moments.forget(seen)
	now := f.Applied()
	if now <= index {
		select {
		case i := <-seen:
			if now = i.header.Index; now <= index {
				return i.digest()
			}
		case <-ctx.Done():
			return wire.GroupDigest{}, fmt.Errorf("group %d: timed out waiting for the replica's state digest at log index %d: %w",
				f.opts.Group, index, ctx.Err())
		}
	}
	return wire.GroupDigest{}, fmt.Errorf("group %d: cannot compute the state digest at index %d: the replica is already at index %d",
		f.opts.Group, index, now)
}

func (i *image) digest() (wire.GroupDigest, error) {
	hash := xxhash.New()
	out := wire.GroupDigest{Group: i.header.Group, Index: i.header.Index, Term: i.header.Term, Keys: int64(i.view.Len())}
	for _, r := range i.meta.Slots {
		out.Slots = append(out.Slots, wire.SlotDigest{Range: r.Range, State: r.State, Epoch: r.Epoch})
	}
	if err := i.write(hash); err != nil {
		return out, err
	}
	out.Sum = fmt.Sprintf("%016x", hash.Sum64())
	return out, nil
}

// moments are those whose state somebody waits for. An entry costs one atomic load when nobody
// does.
type moments struct {
	waiting atomic.Int32

	mu   sync.Mutex
	list map[chan<- *image]uint64 // the index that the state is wanted of
}

func (m *moments) add(index uint64, seen chan<- *image) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.list == nil {
		m.list = make(map[chan<- *image]uint64)
	}
	m.list[seen] = index
	m.waiting.Add(1)
}

func (m *moments) forget(seen chan<- *image) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, ok := m.list[seen]; ok {
		delete(m.list, seen)
		m.waiting.Add(-1)
	}
}

// before hands out the state as it is before the entry at next is applied, to those who want it.
func (m *moments) before(next uint64, image func() *image) {
	if m.waiting.Load() == 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for seen, index := range m.list {
		if index < next {
			seen <- image() // there is room for one
			delete(m.list, seen)
			m.waiting.Add(-1)
		}
	}
}
