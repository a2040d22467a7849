package fsm

import (
	"bytes"
	"io"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// follow applies an entry of a term as a follower does.
func (m *machine) follow(term uint64, head Entry, commands ...[]byte) {
	m.Apply(m.nextLog(term, head, commands...))
}

func (m *machine) nextLog(term uint64, head Entry, commands ...[]byte) *raft.Log {
	m.index++
	return &raft.Log{Type: raft.LogCommand, Index: m.index, Term: term, Data: append(head.AppendHeader(nil), slices.Concat(commands...)...)}
}

func showOutcome(e *Expectation) string {
	if o := e.Outcome(); o != nil {
		return kv.ArrayReply(o.Replies...).String()
	}
	return "unknown"
}

func TestOutcomeOfARequest(t *testing.T) {
	origin, none := Origin{Sender: 7, Seq: 300}, kv.ErrNoLeader.Reply()
	partly := kv.ArrayReply(none, kv.BulkString("1"), none).String()
	rest := Entry{Kind: Commands, Term: 2, Tags: (&Tag{Origin: origin, Count: 1}).Append(nil)}
	rest.Tags = (&Tag{Origin: origin, At: 1, First: 2, Count: 1}).Append(rest.Tags)
	for name, c := range map[string]struct {
		then       func(*machine, *Expectation)
		want       string
		superseded bool
	}{
		"nothing more": {func(*machine, *Expectation) {}, "unknown", false},
		"the rest": {func(m *machine, _ *Expectation) { m.follow(2, rest, cmd("INCR", "k"), cmd("INCR", "k")) },
			kv.ArrayReply(kv.IntReply(2), kv.BulkString("1"), kv.IntReply(3)).String(), false},
		"a fence":      {func(_ *machine, e *Expectation) { e.End() }, partly, false},
		"a later term": {func(m *machine, _ *Expectation) { m.follow(3, Entry{Kind: Barrier}) }, partly, true},
		"the rest in a later term": {func(m *machine, _ *Expectation) {
			m.follow(4, rest, cmd("INCR", "k"), cmd("INCR", "k"))
			if string(m.do(0, "GET", "k").Str) != "1" {
				t.Error("an entry of another term was executed")
			}
		}, partly, true},
		"a snapshot": {func(m *machine, _ *Expectation) {
			var image bytes.Buffer
			if err := m.image().write(&image); err != nil || m.Restore(io.NopCloser(&image)) != nil {
				t.Fatal("no snapshot", err)
			}
			m.follow(3, Entry{Kind: Barrier})
		}, "unknown", false},
		"damaged tags": {func(m *machine, _ *Expectation) {
			m.follow(2, Entry{Kind: Commands, Term: 2, Tags: rest.Tags[:9]}, cmd("INCR", "k"))
			m.follow(3, Entry{Kind: Barrier})
		}, "unknown", false},
	} {
		// The first entry has the second of the request's three commands, behind another node's.
		m, superseded := newMachine(), false
		e := m.Expect(origin, 2, 3, func() { superseded = true })
		tags := (&Tag{Origin: origin, At: 1, First: 1, Count: 1}).Append((&Tag{Origin: Origin{8, 300}, Count: 1}).Append(nil))
		m.follow(2, Entry{Kind: Commands, Term: 2, Tags: tags}, cmd("INCR", "k"), cmd("GET", "k"))
		c.then(m, e)
		if showOutcome(e) != c.want || superseded != c.superseded {
			t.Errorf("after %s: %s, superseded %v; want %s, %v", name, showOutcome(e), superseded, c.want, c.superseded)
		}
	}
}

// A follower skips reads, but must refuse the same writes as its leader.
func TestUnservedSlotRefusesTheRestOfItsEntry(t *testing.T) {
	for _, first := range [][]byte{cmd("SET", "a", "1"), cmd("GET", "a")} {
		for level, keys := range map[int]int64{agreed.PipelineOrderLevel - 1: 2, agreed.PipelineOrderLevel: 1} {
			for _, role := range []string{"leader", "follower", "replay"} {
				m := &machine{FSM: New(Options{Group: 1})}
				m.apply(Admin, 0, OwnSlots(1, shard.Range{0, 9000}))
				m.apply(Raise, 0, RaiseLevel(level))
				switch commands := [][]byte{cmd("SET", "b", "1"), first, cmd("SET", "c", "1")}; role {
				case "leader":
					m.apply(Commands, 0, commands...)
				case "follower":
					m.follow(1, Entry{Kind: Commands}, commands...)
				default:
					replay := m.NewReplay()
					replay.SetWorkers(2)
					replay.Apply(m.nextLog(1, Entry{Kind: Commands}, commands...))
					replay.Flush()
				}
				if m.Keys() != keys {
					t.Errorf("level %d, %s, %q: %d keys, want %d", level, role, first, m.Keys(), keys)
				}
			}
		}
	}
}
