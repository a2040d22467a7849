package migration

import (
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/shard/migrate"
)

// A large collection is one key, but many records.
func TestProgressOfALargeKeyEndsWithItsLastPart(t *testing.T) {
	source := fsm.New(fsm.Options{Group: 1})
	apply := func(kind fsm.EntryKind, command []byte) {
		entry := append(fsm.AppendHeader(nil, kind, 0), command...)
		source.Apply(&raft.Log{Type: raft.LogCommand, Index: source.Applied() + 1, Data: entry})
	}
	apply(fsm.Admin, fsm.OwnSlots(1, shard.All))
	apply(fsm.Raise, fsm.RaiseLevel(agreed.TransactionsLevel))
	for i := range 5000 {
		apply(fsm.Commands, resp.AppendCommand(nil, "HSET", "big", strconv.Itoa(i), strings.Repeat("v", 200)))
	}
	apply(fsm.Commands, resp.AppendCommand(nil, "RAFTKV.ONCE", "big", "client", "1", "HSET", "big", "f", "v"))
	slot := shard.Slot([]byte("big"))
	x := shard.Migration{Epoch: 2, From: 1, To: 2, Slots: []shard.Range{{slot, slot}}}
	run := &driver{keys: keysIn(source, x.Slots)}
	mo := &Mover{running: map[uint64]*driver{x.Epoch: run}}
	apply(fsm.Admin, fsm.ExportSlots(x))
	view, _ := source.Export(x.Epoch)

	p, last := migrate.Progress{Step: migrate.StepChunk}, -1
	err := view.Parts(0, func(part migrate.Part) error {
		run.countRecords(p, source, x)
		run.set(p)
		now := mo.Progress()[x.Epoch].Percent()
		if now <= last || now == 100 {
			t.Errorf("%d%% after %d%%, with %d records sent and more to come", now, last, p.Records)
		}
		p.Records, last = p.Records+part.Records, now
		return nil
	})
	if total := mo.Progress()[x.Epoch].TotalRecords; err != nil || last < 50 || total != int64(p.Records) {
		t.Errorf("%d of %d records are sent, and the last part began at %d%%: %v", p.Records, total, last, err)
	}
}
