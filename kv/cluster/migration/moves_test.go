package migration

import (
	"testing"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/database"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// Below the level of transactions nobody could reach database 1 in a divided cluster, so no slot may leave.
func TestDatabasesAreNotStranded(t *testing.T) {
	m := new(shard.Map)
	for slot := range m.Owner {
		m.Owner[slot] = 1
	}
	for level, refused := range map[int]bool{agreed.TransactionsLevel - 1: true, agreed.TransactionsLevel: false} {
		source := fsm.New(fsm.Options{Group: 1})
		apply := func(kind fsm.EntryKind, command []byte) {
			entry := append(fsm.AppendHeader(nil, kind, 0), command...)
			source.Apply(&raft.Log{Type: raft.LogCommand, Index: source.Applied() + 1, Data: entry})
		}
		apply(fsm.Admin, fsm.OwnSlots(1, shard.All))
		apply(fsm.Raise, fsm.RaiseLevel(level))
		apply(fsm.Commands, resp.AppendCommand(nil, "SET", database.Prefix(1)+"k", "v"))
		if why := strands(m, shard.Migration{Epoch: 2, From: 1, To: 2}, source); (why != "") != refused {
			t.Errorf("level %d: %q", level, why)
		}
	}
}
