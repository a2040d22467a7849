package fsm

import (
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// A group that has all slots takes keys of several slots in a command, from a feature level on, and as
// long as it has them.
func TestSeveralSlots(t *testing.T) {
	m := newMachine()
	crossed := func(when string, commands ...string) {
		t.Helper()
		for _, c := range commands {
			if r := m.do(0, strings.Fields(c)...); !strings.HasPrefix(string(r.Str), "CROSSSLOT") {
				t.Errorf("%s %s is answered %s", when, c, text(r))
			}
		}
	}
	commands := []string{"MSET a 1 b 2", "RENAME a b", "RAFTKV.ONCE a me 1 MSET a 1 b 2", "RAFTKV.ONCE a me 1 INCR b"}
	crossed("at an old level", commands...)

	m.apply(Raise, 0, RaiseLevel(agreed.UndividedLevel))
	for _, c := range []struct{ command, want string }{
		{"MSET a 1 b 2", "+OK\r\n"},
		{"MSETNX b 9 c 9", ":0\r\n"},
		{"RENAME a c", "+OK\r\n"},
		{"COPY c a", ":1\r\n"},
		{"MGET a b c", "*3\r\n$1\r\n1\r\n$1\r\n2\r\n$1\r\n1\r\n"},
		{"BITOP OR d a b", ":1\r\n"},
		{"GET d", "$1\r\n3\r\n"},
		{"PFADD p x", ":1\r\n"},
		{"PFMERGE q p", "+OK\r\n"},
		{"PFCOUNT p q", ":1\r\n"},
		{"RAFTKV.ONCE a me 1 DEL a b", ":2\r\n"},
		{"RAFTKV.ONCE a me 1 DEL a b", ":2\r\n"},
		{"RAFTKV.ONCE a me 2 INCR n", ":1\r\n"},
		{"EXISTS a b c d", ":2\r\n"},
	} {
		if got := text(m.do(0, strings.Fields(c.command)...)); got != c.want {
			t.Errorf("%s is answered %q, want %q", c.command, got, c.want)
		}
	}

	// Another group takes the slot of a.
	slot := shard.Slot([]byte("a"))
	m.apply(Admin, 0, ExportSlots(shard.Migration{Epoch: 7, To: 2, Slots: []shard.Range{{slot, slot}}}))
	if got := text(m.do(0, "MSET", "a", "1", "b", "2")); got != "+OK\r\n" {
		t.Errorf("while it is copied, MSET is answered %q", got)
	}
	m.apply(Admin, 0, FreezeSlots(7, 1))
	crossed("without a slot", "MSET b 1 c 2", "RAFTKV.ONCE b me 3 MSET b 1 c 2")
	if m.Serves(shard.Slot([]byte("b"))|shard.Several) || !m.Serves(shard.Slot([]byte("b"))) {
		t.Error("it serves all slots, or not those that it has")
	}
	whole := command.AppendExec(nil, nil, [][][]byte{{[]byte("SET"), []byte("c"), []byte("new")}, {[]byte("DEL"), []byte("b"), []byte("c")}})
	if r := m.apply(Commands, 0, whole)[0]; kv.ReplyError(r.Str) != kv.ErrCrossSlot {
		t.Error("a transaction is answered", text(r))
	}
	if got := text(m.do(0, "GET", "c")); got != "$1\r\n1\r\n" {
		t.Error("a part of it was done: c is", got)
	}
	m.apply(Admin, 0, CancelMove(7, true))
	if got := text(m.do(0, "RAFTKV.ONCE", "b", "me", "3", "MSET", "b", "1", "c", "2")); got != "+OK\r\n" {
		t.Errorf("with all slots again, MSET is answered %q", got)
	}
	if got := text(restored(t, m.snapshot(t), m.index).do(0, "DEL", "b", "c")); got != ":2\r\n" {
		t.Errorf("after a snapshot, DEL is answered %q", got)
	}
}
