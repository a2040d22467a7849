package poison

import (
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/snapshot"
)

// A leader finishes each restore that was decided. After a skip that must not bring the entry's work back.
func TestSkippedRestoreStaysAway(t *testing.T) {
	state := fsm.New(fsm.Options{Group: 1})
	next := func(kind fsm.EntryKind, commands ...[]byte) *raft.Log {
		return &raft.Log{Type: raft.LogCommand, Index: state.Applied() + 1, Term: 1, Data: append(fsm.AppendHeader(nil, kind, 1), slices.Concat(commands...)...)}
	}
	state.Apply(next(fsm.Raise, fsm.RaiseLevel(agreed.StreamsLevel)))
	state.Apply(next(fsm.Admin, fsm.OwnSlots(1, shard.All)))
	show := func(key string) []byte { return resp.AppendCommand(nil, "RAFTKV.SHOW", key, "id", "replace") }
	for _, key := range []string{"poison", "other"} {
		var chunk snapshot.Chunk
		chunk.Key(shard.Slot([]byte(key)), []byte(key), []byte("v"), 0, 0, 0)
		state.Apply(next(fsm.Commands, resp.AppendCommand(nil, fsm.BringCommand(key, "id", chunk.Take())...)))
	}

	entry := next(fsm.Commands, show("poison"))
	id := IDOf(1, entry)
	if entry.Data = Placeholder(1, entry); !IsPlaceholder(id, entry) {
		t.Error("the placeholder is not recognised")
	}
	state.Apply(entry)
	state.Apply(next(fsm.Commands, show("poison"), show("other")))
	if state.Keys() != 1 {
		t.Errorf("the restore has shown %d keys, want the other one alone", state.Keys())
	}
}
