package migration

import (
	"time"

	"raftkv/kv/cluster/reports"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/group"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// Progress returns how far the migrations are that this node carries out.
func (mo *Mover) Progress() map[uint64]reports.Move {
	mo.mu.Lock()
	defer mo.mu.Unlock()
	out := make(map[uint64]reports.Move, len(mo.running))
	for epoch, run := range mo.running {
		p, lastError := run.state(), mo.failures[epoch].last
		if p.Err != nil {
			lastError = p.Err.Error()
		}
		out[epoch] = reports.Move{Group: run.group, MoveProgress: wire.MoveProgress{
			Step: string(p.Step), Keys: run.keys, Records: int64(p.Records), Bytes: p.Bytes,
			ElapsedMS: time.Since(run.began).Milliseconds(), FrozenMS: p.Frozen.Milliseconds(), LastError: lastError,
		}}
	}
	return out
}

// keysIn counts the keys of slots.
func keysIn(g *group.Group, slots []shard.Range) (n int64) {
	g.ViewIgnoringLocks(func(st *store.Store) {
		for slot := range shard.Each(slots) {
			n += int64(st.SlotLen(slot))
		}
	})
	return n
}
