package fsm

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"

	"github.com/cespare/xxhash/v2"

	"raftkv/kv/redis/store"
	"raftkv/shard"
)

// The simulator compares replicas by these descriptions. They read the live state and share no code with snapshots, so
// they also show data that a snapshot omits. Digest cannot.

// LiveCounts describes the state without reading its keys.
func (f *FSM) LiveCounts() string {
	f.mu.RLock()
	defer f.mu.RUnlock()
	s := f.state
	deadlines, fields, displaced := s.store.IndexSizes()
	return fmt.Sprintf("%d keys, %d collections, %d+%d deadlines, %d displaced, %d sessions, %d slots, %d migrations, locks %t, clock %d",
		s.store.Len(), s.store.Collections(), deadlines, fields, displaced, s.sessions.len(), s.slots.served,
		len(s.moves.active), f.Locks() != nil, s.store.Clock())
}

// LiveFeatures names the optional parts that the state has now, and its rough size.
func (f *FSM) LiveFeatures() string {
	f.mu.RLock()
	defer f.mu.RUnlock()
	s := f.state
	switch {
	case len(s.moves.active) > 0:
		return fmt.Sprint(s.moves.active[0].Phase, s.locks != nil)
	case s.controller != nil:
		return fmt.Sprint(len(f.shardMap.Load().Migrations) > 0, len(s.tx.Decided) > 0, s.scripts.generation > 0, len(s.settings) > 0)
	}
	deadlines, fields, displaced := s.store.IndexSizes()
	return fmt.Sprint(s.store.Bytes()/(128<<10), s.store.HasDirtyNodes(),
		deadlines > 0, fields > 0, displaced > 0, s.sessions.len() > 0, len(s.moves.ended) > 0, s.locks != nil)
}

// RoundTrip returns a state machine that has restored a snapshot of this one. It must be called between two entries.
func (f *FSM) RoundTrip() (*FSM, error) {
	restored := New(Options{Group: f.opts.Group, Cluster: f.opts.Cluster, Fatal: func(error) {}})
	image := f.image()
	defer image.Release()
	image.pace = nil
	var written bytes.Buffer
	if err := image.write(&written); err != nil {
		return restored, err
	}
	return restored, restored.Restore(io.NopCloser(&written))
}

// LiveHashes has a hash for each part of the state.
func (f *FSM) LiveHashes() string {
	f.mu.RLock()
	defer f.mu.RUnlock()
	s := f.state
	var sessions uint64
	for _, x := range s.sessions.bySlot() {
		sessions += x.sum + uint64(x.active) //nolint:gosec // a hash
	}
	var shardMap *shard.Map
	if s.controller != nil {
		shardMap = f.shardMap.Load()
	}
	moves := []any{s.moves.ended, s.moves.floor}
	for _, m := range s.moves.active {
		base, cleared := s.store.Trail(m.Number)
		moves = append(moves, m.Number, m.Phase, m.Slots, m.Peer, m.Attempt, m.Run, m.Chunk, m.Through, base, cleared, s.store.Digest(m.Number))
	}
	return fmt.Sprintf("keys %x, sessions %x, slots %x, migrations %x, transactions %x, map %x, settings %x",
		hashKeys(s.store), sessions, hashJSON(s.slots.ranges(), s.slots.had.ranges(), s.epoch), hashJSON(moves...), hashJSON(s.tx),
		hashJSON(shardMap), hashJSON(s.level, s.exec.MaxValue, s.scripts.texts(), s.scripts.generation, s.users.Version, len(s.settings)))
}

// hashKeys covers the served keys, with the tree nodes of their collections.
func hashKeys(st *store.Store) (sum uint64) {
	var b []byte
	add := func(key, value []byte, numbers ...uint64) {
		b = append(append(append(b[:0], key...), 0), value...)
		for _, n := range numbers {
			b = binary.BigEndian.AppendUint64(b, n)
		}
		sum += xxhash.Sum64(b)
	}
	withNodes := make(map[uint16]bool)
	st.Scan(0, st.Len()+1<<20, func(key []byte, it store.Item) {
		add(key, it.Value, uint64(it.Kind), uint64(it.ExpireAt), it.Version) //nolint:gosec // a hash
		if it.Kind != store.String {
			withNodes[shard.Slot(key)] = true
		}
	})
	for slot := range withNodes {
		st.AscendSlot(store.TreeNodeSlots+slot, func(key []byte, _ store.Item) bool {
			add(key, st.TreeNodeAt(key)) // the record may be older than the cached node
			return true
		})
	}
	return sum
}

func hashJSON(values ...any) uint32 {
	b, _ := json.Marshal(values)   // snapshots encode the same types
	return uint32(xxhash.Sum64(b)) //nolint:gosec // a shorter hash
}
