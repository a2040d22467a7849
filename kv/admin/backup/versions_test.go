package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/shard/migrate"
)

// A version that came with its slot is the one that another group had. The same value written anew is not.
func TestVersionsOverMove(t *testing.T) {
	first := Version{AtMS: 1, Group: 1, Exists: true, Value: "v", By: "SET k v"}
	moved := Version{AtMS: 2, Group: 2, Exists: true, Value: "v", By: byMigration}
	again := Version{AtMS: 3, Group: 2, Exists: true, Value: "v", By: "SET k v"}
	if got := newest([]Version{moved, again, first}, 5); !slices.Equal(got, []Version{again, first}) {
		t.Errorf("%+v", got)
	}
	if got := newest([]Version{moved, again, first}, 1); !slices.Equal(got, []Version{again}) {
		t.Errorf("the last one is %+v", got)
	}
}

// Whoever takes an old value back from JSON gets it byte by byte.
func TestVersionsAsJSON(t *testing.T) {
	text, err := json.Marshal([]Version{{Index: 7, Exists: true, Value: "text"}, {Exists: true, Value: "\xff\x00"}})
	for _, want := range []string{`"index":7,"exists":true,"value":"text"}`, `"value":"","value_base64":"/wA="}`} {
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s, %v; want %s", text, err, want)
		}
	}
}

// commandsOf splits "A b; C d" into commands.
func commandsOf(text string) (commands [][][]byte) {
	for line := range strings.SplitSeq(text, ";") {
		var args [][]byte
		for word := range strings.FieldsSeq(line) {
			args = append(args, []byte(word))
		}
		commands = append(commands, args)
	}
	return commands
}

// run appends one entry with the commands of a text.
func (h *history) run(ms int64, text string) {
	var payload []byte
	for _, args := range commandsOf(text) {
		payload = resp.AppendCommand(payload, args...)
	}
	h.add(fsm.Commands, ms, payload)
}

func mustVersions(t *testing.T, from Source, key string, count int) []Version {
	t.Helper()
	list, searched, err := Versions(t.Context(), from, key, count)
	if err != nil || len(list) == 0 {
		t.Fatalf("%v in %v: %v", list, searched, err)
	}
	return list
}

func TestVersionsNameTheCommandsThatChangedTheKey(t *testing.T) {
	sent := func(text string) func(*history) { return func(h *history) { h.run(10, text) } }
	across := func(effects string) func(*history) {
		return func(h *history) {
			prepare := fsm.Step{ID: fsm.TxID{Term: 1, Seq: 1}, Prepare: true, Effects: commandsOf(effects)}
			resolve := fsm.Step{ID: fsm.TxID{Term: 1, Seq: 2}, Committed: fsm.Commit{ID: prepare.ID}}
			h.add(fsm.TwoPhase, 10, prepare.Encode())
			h.add(fsm.TwoPhase, 11, resolve.Encode())
		}
	}
	multi := func(h *history) {
		h.add(fsm.Commands, 10, command.AppendExec(nil, nil, commandsOf("INCR {k}n; DEL k")))
	}
	for _, test := range []struct {
		want string
		add  func(*history)
	}{
		{"DEL k", sent("DEL k; SREM {k}all k")},
		{"SET k eve", sent("SET k eve; SET k bob NX")},
		{"SET k eve", sent("RAFTKV.ONCE k client 1 SET k eve")},
		{"DEL k", multi},
		{"DEL k; RPUSH k a b c ...", sent("DEL k; RPUSH k a b c d")},
		{"2 more; APPEND k c; APPEND k d; APPEND k e", sent("APPEND k a; APPEND k b; APPEND k c; APPEND k d; APPEND k e")},
		{"DEL k", sent("DEL k; FLUSHALL")},
		{"FLUSHDB", sent("FLUSHDB 0 0")},
		{"DEL k (transaction 1.1 across groups)", across("SET {k}other k; DEL k")},
		{"expired", func(h *history) { h.run(10, "PEXPIRE k 5"); h.run(20, "SET {k}other k") }},
		{"expired", func(h *history) {
			h.run(10, "DEL k; HSET k f 1 g 2; HPEXPIRE k 5 FIELDS 1 f")
			h.run(20, "HDEL k missing")
		}},
	} {
		all := newHistories(7)
		all[0].set(1, "k")
		test.add(all[0])
		if got := mustVersions(t, all, "k", 1)[0].By; got != test.want {
			t.Errorf("the change is by %q, want %q", got, test.want)
		}
	}
	all, _ := restoredHistories()
	if got := mustVersions(t, all, "a", 1)[0].By; got != "a restore" {
		t.Errorf("a restored key is by %q", got)
	}
}

func valuesOf(list []Version) (values []string) {
	for _, v := range list {
		values = append(values, v.Value)
	}
	return values
}

func TestVersionsOfACollectionCostAsMuchAsItsLog(t *testing.T) {
	allocations := func(pushes int) float64 {
		all := newHistories(7)
		for i := range pushes {
			all[0].run(1, fmt.Sprint("RPUSH jobs ", i))
		}
		all[0].run(2, "LTRIM jobs 0 1")
		all[0].run(3, "DEL jobs")
		return testing.AllocsPerRun(1, func() {
			got := valuesOf(mustVersions(t, all, "jobs", 3))
			if got[0] != "" || got[1] != `["0","1"]` || !strings.HasSuffix(got[2], fmt.Sprintf(`"%d"]`, pushes-1)) {
				t.Errorf("the values are %.40q", got)
			}
		})
	}
	if few, many := allocations(100), allocations(1000); many > 12*few {
		t.Errorf("%.0f allocations after 100 pushes, and %.0f after 1000", few, many)
	}
}

func TestVersionsReplayOnlyGroupsThatHadTheSlot(t *testing.T) {
	slot := shard.Slot([]byte("k"))
	allocations := func(pushes int) float64 {
		all := newHistories(slot)
		all[1].set(1, "k")
		all[0].run(1, strings.Repeat("RPUSH other x;", pushes)+"DEL other")
		return testing.AllocsPerRun(1, func() { mustVersions(t, all, "k", 1) })
	}
	if few, many := allocations(1), allocations(2000); many > few+500 {
		t.Errorf("%.0f allocations beside one write of another group, and %.0f beside 2000", few, many)
	}

	for _, fromSnapshot := range []bool{false, true} {
		all := newHistories(slot)
		h, move := all[0], shard.Migration{Epoch: 2, From: 2, To: 1, Slots: []shard.Range{{slot - 1, slot + 1}}}
		h.logs = h.logs[:0]
		h.add(fsm.Admin, 0, fsm.OwnSlots(1, shard.Range{0, 9}))
		h.add(fsm.Admin, 1, fsm.InstallSlots(move, 1, 1))
		if fromSnapshot {
			h.snapshot(t, 1)
			h.bases = h.bases[1:]
		}
		h.add(fsm.Admin, 2, fsm.ActivateSlots(2, 1, startMS, migrate.Digest{}))
		h.set(3, "k")
		if got := mustVersions(t, all, "k", 1)[0]; got.Group != 1 {
			t.Errorf("after a move the newest version is %+v", got)
		}
	}
}

// changingHistories calls change before the values are read from group 1. Its status has no slots, so that is the third request.
type changingHistories struct {
	histories
	requests int
	change   func()
}

func (c *changingHistories) Open(ctx context.Context, addr, request string) (io.ReadCloser, bool, error) {
	if strings.HasPrefix(request, "/v1/history/1?") {
		c.requests++
		if c.requests == 3 {
			c.change()
		}
	}
	return c.histories.Open(ctx, addr, request)
}

func TestVersionsOfACollectionWhileTheHistoryMovesOn(t *testing.T) {
	all := newHistories(shard.Slot([]byte("other")))
	h := all[0]
	h.run(1, "RPUSH k a")
	h.run(2, "RPUSH k b")
	h.snapshot(t, 1)
	h.run(3, "RPUSH k c")
	from := &changingHistories{histories: all, change: func() {
		h.bases = h.bases[1:]
		h.run(4, "RPUSH k d")
	}}
	if got, want := valuesOf(mustVersions(t, from, "k", 5)), []string{`["a","b","c"]`, `["a","b"]`}; !slices.Equal(got, want) {
		t.Errorf("the values are %q, want %q", got, want)
	}
}
