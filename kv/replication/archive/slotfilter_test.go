package archive

import (
	"testing"

	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// In an undivided cluster a slot's keys can depend on keys of other slots.
func TestSlotOfSeveral(t *testing.T) {
	r := newReplica(t)
	r.apply(append(fsm.AppendHeader(nil, fsm.Raise, r.clock), fsm.RaiseLevel(agreed.UndividedLevel)...))
	r.do("SET", "elsewhere", "1")
	slot := shard.Slot([]byte("key"))
	for _, c := range []struct {
		command []string
		value   string
		others  int // keys of other slots that are sent, too
	}{
		{[]string{"SET", "key", "0"}, "0", 0},
		{[]string{"RENAME", "elsewhere", "key"}, "1", 0},
		{[]string{"MSET", "key", "2", "elsewhere", "3"}, "2", 1},
	} {
		r.do(c.command...)
		p, err := r.past(Moment{Slot: &slot})
		if err != nil {
			t.Fatal(err)
		}
		p.State.View(func(s *store.Store) {
			if it, _ := s.Get([]byte("key")); string(it.Value) != c.value || s.Len() != 1+c.others {
				t.Errorf("after %q the history has %q, and %d keys", c.command, it.Value, s.Len())
			}
		})
	}
}

// The history of a slot lacks the writes that its group has refused, whichever command was the cause.
func TestRefusedWritesAreInNoHistory(t *testing.T) {
	r, moving, slot := newReplica(t), shard.Slot([]byte("moving")), shard.Slot([]byte("key"))
	r.apply(append(fsm.AppendHeader(nil, fsm.Raise, r.clock), fsm.RaiseLevel(agreed.NewestLevel)...))
	move := shard.Migration{Epoch: 7, To: 2, Slots: []shard.Range{{moving, moving}}}
	r.apply(append(fsm.AppendHeader(nil, fsm.Admin, r.clock), fsm.ExportSlots(move)...))
	r.apply(append(fsm.AppendHeader(nil, fsm.Admin, r.clock), fsm.FreezeSlots(7, 1)...))
	r.do("SET", "key", "kept")
	r.do("SET", "other", "1")
	watched := r.index
	head := func(term uint64) []byte {
		return (&fsm.Entry{Kind: fsm.Commands, Clock: r.clock, Term: term}).AppendHeader(nil)
	}
	r.apply(resp.AppendCommand(resp.AppendCommand(head(1), "GET", "moving"), "APPEND", "key", ", behind a frozen slot"))
	exec := command.AppendExec(head(1), []command.Watch{{Key: []byte("other"), Mark: watched}}, [][][]byte{{[]byte("DEL"), []byte("moving")}})
	r.apply(resp.AppendCommand(exec, "APPEND", "key", ", behind a transaction"))
	r.apply(resp.AppendCommand(head(2), "APPEND", "key", ", of another term"))
	for _, moment := range []Moment{{Before: r.index + 1}, {Slot: &slot}} {
		p, err := r.past(moment)
		if err != nil {
			t.Fatal(err)
		}
		p.State.View(func(s *store.Store) {
			if it, _ := s.Get([]byte("key")); string(it.Value) != "kept" {
				t.Errorf("the history has %q", it.Value)
			}
		})
	}
}
