package migration

import (
	"time"

	"raftkv/kv/cluster/reports"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/migrate"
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
			Step: string(p.Step), Keys: run.keys, Records: int64(p.Records), TotalRecords: run.records.Load(), Bytes: p.Bytes,
			ElapsedMS: time.Since(run.began).Milliseconds(), FrozenMS: p.Frozen.Milliseconds(), LastError: lastError,
		}}
	}
	return out
}

// countRecords notes how many records there are to copy. It waits for the first chunk: before that, the pieces of a renamed
// collection may be in other slots.
func (d *driver) countRecords(p migrate.Progress, source *fsm.FSM, x shard.Migration) {
	if p.Step != migrate.StepChunk || d.records.Load() > 0 {
		return
	}
	status := source.Migration(x.Epoch)
	records := status.Keys + status.Sessions
	source.View(func(st *store.Store) {
		for slot := range shard.Each(x.Slots) {
			records += st.SlotLen(slot + store.TreeNodeSlots)
		}
	})
	d.records.Store(int64(records))
}

// keysIn counts the keys of slots.
func keysIn(source *fsm.FSM, slots []shard.Range) (n int64) {
	source.View(func(st *store.Store) {
		for slot := range shard.Each(slots) {
			n += int64(st.SlotLen(slot))
		}
	})
	return n
}
