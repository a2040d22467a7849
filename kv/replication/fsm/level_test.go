package fsm

import (
	"bytes"
	"errors"
	"io"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/resp"
	"raftkv/shard/agreed"
)

func raiseTo(f *FSM, index uint64, command []byte) any {
	return f.Apply(&raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: append(AppendHeader(nil, Raise, 0), command...)})
}

// The level is part of the state, goes into snapshots, and never falls.
func TestLevel(t *testing.T) {
	f := New(Options{Group: 1})
	if raiseTo(f, 1, RaiseLevel(1)); f.Level() != 1 {
		t.Fatalf("level %d after it was raised to 1", f.Level())
	}
	if raiseTo(f, 2, RaiseLevel(0)); f.Level() != 1 {
		t.Errorf("it fell to %d", f.Level())
	}
	if raiseTo(f, 3, resp.AppendCommand(nil, adminLevel, "x")); f.Level() != 1 || f.Err() != nil {
		t.Errorf("level %d, %v after nonsense", f.Level(), f.Err())
	}
	var stored bytes.Buffer
	if err := f.image().write(&stored); err != nil {
		t.Fatal(err)
	}
	restored := New(Options{Group: 1})
	if err := restored.Restore(io.NopCloser(&stored)); err != nil || restored.Level() != 1 {
		t.Errorf("restored: level %d, %v", restored.Level(), err)
	}
}

// Below a level, replicas answer as those do that do not know it, and keep the same versions.
func TestBelowTheLevelOfCollections(t *testing.T) {
	m := newMachine()
	m.apply(Raise, 1, RaiseLevel(agreed.CollectionsLevel-1))
	if got := m.do(1, "HSET", "h", "f", "v"); !strings.Contains(got.String(), "unknown command") {
		t.Errorf("HSET is answered %s", got)
	}
	for _, between := range [][]byte{cmd("EXPIRE", "k", "-1"), cmd("DEL", "k")} { // neither takes a version
		first := m.apply(Commands, 1, cmd("SET", "k", "v"), cmd("RAFTKV.VERSION", "k"))[1]
		second := m.apply(Commands, 1, between, cmd("SET", "k", "w"), cmd("RAFTKV.VERSION", "k"))[2]
		if second.Int != first.Int+1 {
			t.Errorf("version %d comes behind %d and %q", second.Int, first.Int, between)
		}
	}
}

// A program that does not know a level must not execute what comes behind it.
func TestLevelOfNewerProgram(t *testing.T) {
	f := New(Options{Group: 1})
	raiseTo(f, 1, RaiseLevel(agreed.NewestLevel+1))
	if !errors.Is(f.Err(), ErrVersion) {
		t.Errorf("it goes on: %v", f.Err())
	}
	newer := New(Options{Group: 1})
	newer.state.level = agreed.NewestLevel + 1
	var stored bytes.Buffer
	if err := newer.image().write(&stored); err != nil {
		t.Fatal(err)
	}
	if err := New(Options{Group: 1}).Restore(io.NopCloser(&stored)); !errors.Is(err, ErrVersion) {
		t.Errorf("restored: %v", err)
	}
}

// Before there were databases a key could have the name that one of theirs has now. Nobody finds it there.
func TestKeysOfBeforeAreInNoDatabase(t *testing.T) {
	m, name := newMachine(), database.Prefix(3)+"a"
	m.do(0, "MSET", name, "1", "\x00"+name, "2")
	m.apply(Raise, 0, RaiseLevel(agreed.UndividedLevel))
	if n := m.Databases()[3]; n != 0 {
		t.Errorf("database 3 has %d keys", n)
	}
	if got := text(m.do(0, "MGET", "\x00"+name, "\x00\x00"+name)); got != "*2\r\n$1\r\n2\r\n$1\r\n1\r\n" {
		t.Errorf("they are %q", got)
	}
}

// One database is emptied in several entries, of which each is short.
func TestDatabaseIsEmptiedInSteps(t *testing.T) {
	m := newMachine()
	flush := func(cursor int64) kv.Reply { return m.do(0, "FLUSHDB", "1", strconv.FormatInt(cursor, 10)) }
	if r := flush(0); r.Kind != kv.Error {
		t.Errorf("an old level answers %s", text(r))
	}
	m.apply(Raise, 0, RaiseLevel(agreed.UndividedLevel))
	const many = 3 * agreed.MaxClearedKeys
	m.do(0, "SET", "a", "1")
	for i := range many {
		m.do(0, "SET", database.Prefix(1)+strconv.Itoa(i), "1")
	}
	steps := 0
	for r := flush(0); ; r = flush(r.Int) {
		steps++
		left := m.Databases()[1]
		if r.Kind != kv.Int || left < many-steps*agreed.MaxClearedKeys {
			t.Fatalf("after %d steps %d keys are left: %s", steps, left, text(r))
		}
		if r.Int == 0 {
			break
		}
	}
	if m.Databases()[1] != 0 || m.Keys() != 1 || steps < 3 {
		t.Errorf("%d keys are left after %d steps", m.Keys(), steps)
	}
}
