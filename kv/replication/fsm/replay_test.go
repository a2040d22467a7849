package fsm

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"raftkv/kv/redis/command"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// drawEntry draws an entry of a group that owns most slots: mostly of commands that may
// be executed beside others, with some that may not, and clocks that let keys and sessions
// end.
func drawEntry(t *rapid.T, index uint64, clock int64) *raft.Log {
	key := func() string {
		return fmt.Sprintf("%sk%d", rapid.SampledFrom([]string{"", "{a}", "{b}"}).Draw(t, "tag"), rapid.IntRange(0, 30).Draw(t, "key"))
	}
	one := func() []byte {
		k := key()
		switch rapid.IntRange(0, 40).Draw(t, "command") {
		case 0:
			return cmd("SET", k, "v", "PX", fmt.Sprint(rapid.IntRange(1, 50).Draw(t, "ttl")))
		case 1:
			return cmd("RAFTKV.ONCE", k, "client", fmt.Sprint(index), "INCR", k)
		case 2:
			return command.AppendExec(nil, nil, [][][]byte{{[]byte("APPEND"), []byte(k), []byte("e")}})
		case 3:
			return cmd("FLUSHALL")
		case 4:
			return cmd("EXPIRE", k, "1")
		case 5:
			return cmd("SET", k)
		case 6:
			return cmd("MSET", "{a}x", "1", "{b}y", "2")
		case 7:
			return cmd("GET", k)
		case 8, 9:
			return cmd("DEL", k)
		case 10, 11:
			return cmd("incr", k)
		case 12, 13:
			return cmd("MSET", "{a}k1", k, "{a}k2", fmt.Sprint(index))
		case 14, 15:
			return cmd("APPEND", k, "x")
		case 16:
			return cmd("SETNX", k, "n")
		case 17:
			return cmd("BITOP", "XOR", "{a}k1", "{a}k2", "{a}k3")
		case 18:
			return cmd("BITFIELD", k, "INCRBY", "u8", "#1", "7")
		case 19:
			return cmd("PFADD", "{b}sketch", k)
		case 20:
			return cmd("PFMERGE", "{b}sketch2", "{b}sketch")
		case 21, 22: // whose tree nodes go with later entries
			words := []string{"SADD", "{a}k1"}
			for i := range 200 {
				words = append(words, fmt.Sprintf("%d of %060d", i, index))
			}
			return cmd(words...)
		}
		return cmd("SET", k, fmt.Sprintf("%s of %d", k, index))
	}
	kind := Commands
	switch rapid.IntRange(0, 20).Draw(t, "kind") {
	case 0:
		kind = rapid.SampledFrom([]EntryKind{Tick, Barrier}).Draw(t, "empty")
	case 1:
		kind = Admin
	}
	term := 1 + index/50
	head := Entry{Kind: kind, Clock: clock, Term: rapid.SampledFrom([]uint64{0, term, term, term + 1}).Draw(t, "built in")}
	data := head.AppendHeader(nil)
	header := len(data)
	switch kind {
	case Commands:
		for range rapid.IntRange(0, 12).Draw(t, "commands") {
			data = append(data, one()...)
		}
		if rapid.IntRange(0, 30).Draw(t, "cut") == 0 {
			data = data[:len(data)-min(len(data)-header, 3)]
		}
	case Admin:
		data = append(data, rapid.SampledFrom([][]byte{
			LimitValue(20), LimitValue(1000), OwnSlots(2, shard.All),
			ExportSlots(shard.Migration{Epoch: 7, To: 2, Slots: []shard.Range{{0, 9000}}}), FreezeSlots(7, 1), CancelMove(7, false),
		}).Draw(t, "admin")...)
	}
	return &raft.Log{Index: index, Term: term, Type: raft.LogCommand, Data: data}
}

// Entries that are replayed leave the state that they leave when they are applied one by
// one, whatever is executed beside what, and nothing of their bytes is kept.
func TestReplayIsApply(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		one, many := New(Options{Group: 1}), New(Options{Group: 1})
		replay := many.NewReplay()
		replay.SetWorkers(rapid.IntRange(1, 5).Draw(t, "workers"))
		replay.most = rapid.IntRange(1, 2000).Draw(t, "most")
		own := shard.Range{0, rapid.SampledFrom([]uint16{12000, 16000}).Draw(t, "last slot")}
		first := &raft.Log{Index: 1, Term: 1, Type: raft.LogCommand, Data: append(AppendHeader(nil, Admin, 0), OwnSlots(1, own)...)}
		one.Apply(first)
		replay.Apply(first)
		if level := rapid.SampledFrom([]int{0, agreed.UndividedLevel, agreed.NewestLevel}).Draw(t, "level"); level > 0 {
			owned := rapid.SampledFrom([]shard.Range{shard.All, own}).Draw(t, "owned")
			for index, data := range [][]byte{
				append(AppendHeader(nil, Admin, 0), OwnSlots(1, owned)...),
				append(AppendHeader(nil, Raise, 0), RaiseLevel(level)...),
			} {
				log := &raft.Log{Index: uint64(2 + index), Term: 1, Type: raft.LogCommand, Data: data}
				one.Apply(log)
				replay.Apply(log)
			}
		}
		clock := int64(1000)
		var window []byte                                        // as that of the log: what was in it is overwritten
		end := uint64(rapid.IntRange(5, 120).Draw(t, "entries")) //nolint:gosec // small
		for index := uint64(4); index < end; index++ {
			switch rapid.IntRange(0, 20).Draw(t, "time") {
			case 0:
				clock += agreed.SessionIdle.Milliseconds()
			case 1:
				clock -= 10
			default:
				clock += int64(rapid.IntRange(0, 5).Draw(t, "passes"))
			}
			log := drawEntry(t, index, clock)
			one.Want(log.Data) // as the leader does, which also executes reads
			one.Apply(log)
			window = append(window[:0], log.Data...)
			replay.Apply(&raft.Log{Index: log.Index, Term: log.Term, Type: log.Type, Data: window})
			for i := range window {
				window[i] = 0xff
			}
			if rapid.IntRange(0, 30).Draw(t, "look") == 0 {
				replay.Flush()
				same(t, one, many)
			}
		}
		replay.Flush()
		same(t, one, many)
	})
}

func same(t *rapid.T, a, b *FSM) {
	write := func(f *FSM) string {
		var out bytes.Buffer
		if err := f.image().write(&out); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	if write(a) != write(b) {
		t.Fatal("the images differ")
	}
	if a.Applied() != b.Applied() || a.LastEffect() != b.LastEffect() || a.Keys() != b.Keys() || a.Memory() != b.Memory() || a.Expiring() != b.Expiring() || a.Clock() != b.Clock() {
		t.Fatalf("applied %d, %d; effect %d, %d; %d, %d keys; %d, %d bytes; %d, %d expire; clock %d, %d", a.Applied(), b.Applied(), a.LastEffect(), b.LastEffect(),
			a.Keys(), b.Keys(), a.Memory(), b.Memory(), a.Expiring(), b.Expiring(), a.Clock(), b.Clock())
	}
}
