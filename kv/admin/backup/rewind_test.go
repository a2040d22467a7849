package backup

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/url"
	"path"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/database"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/shard/migrate"
)

// history is the log of a group, built by hand.
type history struct {
	logs  []*raft.Log
	bases []base // the oldest first
}

// base is a snapshot with which a stream can begin.
type base struct {
	index uint64
	state []byte
}

// histories is a node that has the groups 1 and 2.
type histories [2]*history

const startMS = 1_000_000

// newHistories gives group 2 one slot, and group 1 all others.
func newHistories(slot uint16) histories {
	second := []shard.Range{{slot, slot}}
	var all histories
	for i, slots := range [][]shard.Range{shard.Without([]shard.Range{shard.All}, second), second} {
		all[i] = &history{bases: []base{{}}}
		all[i].add(fsm.Admin, 0, fsm.OwnSlots(1, slots...))
		all[i].add(fsm.Raise, 0, fsm.RaiseLevel(agreed.TransactionsLevel))
	}
	return all
}

// add appends an entry at so many ms after the start, and returns its index.
func (h *history) add(kind fsm.EntryKind, ms int64, payload []byte) uint64 {
	index := uint64(len(h.logs) + 1)
	data := append(fsm.AppendHeader(nil, kind, startMS+ms), payload...)
	h.logs = append(h.logs, &raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: data})
	return index
}

func (h *history) set(ms int64, key string) uint64 {
	return h.add(fsm.Commands, ms, resp.AppendCommand(nil, "SET", key, "v"))
}

func (h *history) flushStep(ms int64, db int, cursor int64) uint64 {
	return h.add(fsm.Commands, ms, resp.AppendCommand(nil, execute.ClearCommand(db, cursor)...))
}

// sink holds a snapshot in memory.
type sink struct{ bytes.Buffer }

func (*sink) ID() string    { return "" }
func (*sink) Cancel() error { return nil }
func (*sink) Close() error  { return nil }

func (h *history) snapshot(t *testing.T, group uint32) {
	t.Helper()
	state := fsm.New(fsm.Options{Group: group})
	for _, log := range h.logs {
		state.Apply(log)
	}
	image, err := state.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer image.Release()
	var to sink
	if err := image.Persist(&to); err != nil {
		t.Fatal(err)
	}
	h.bases = append(h.bases, base{uint64(len(h.logs)), to.Bytes()})
}

func (histories) Fetch(_ context.Context, _ string, out any) ([]byte, error) {
	replicas := []wire.ReplicaStatus{{Node: "n1"}}
	*out.(*wire.Status) = wire.Status{
		Nodes:  []wire.NodeStatus{{ID: "n1", State: wire.NodeUp}},
		Groups: []wire.GroupStatus{{ID: 1, Replicas: replicas}, {ID: 2, Replicas: replicas}},
	}
	return nil, nil
}

// Open begins with the newest snapshot before the requested entry, or with the oldest one for a time.
func (all histories) Open(_ context.Context, _, request string) (io.ReadCloser, bool, error) {
	u, _ := url.Parse(request)
	group, _ := strconv.Atoi(path.Base(u.Path))
	before, _ := strconv.ParseUint(u.Query().Get("before"), 10, 64)
	h := all[group-1]
	from := h.bases[0]
	for _, b := range h.bases {
		if b.index < before {
			from = b
		}
	}
	if before > 0 && from.index >= before {
		return nil, true, archive.ErrTooOld
	}
	out := fmt.Appendf(nil, `{"format":1,"group":%d,"index":%d,"snapshot_bytes":%d}`+"\n%s", group, from.index, len(from.state), from.state)
	for _, log := range h.logs[from.index:] {
		out = raftlog.AppendEntry(binary.AppendUvarint(out, uint64(raftlog.EntrySize(log))), log)
	}
	return io.NopCloser(bytes.NewReader(append(out, 0))), false, nil
}

func (all histories) take(t *testing.T, target RecoveryTarget) (End, error) {
	t.Helper()
	w, err := NewWriter(io.Discard, Head{})
	if err != nil {
		t.Fatal(err)
	}
	return new(PointInTime).Take(t.Context(), all, w, target)
}

// want checks the last entries of the groups 1 and 2 that a backup has.
func (all histories) want(t *testing.T, target RecoveryTarget, indexes [2]uint64) End {
	t.Helper()
	end, err := all.take(t, target)
	if err != nil {
		t.Fatal(err)
	}
	var got [2]uint64
	for _, p := range end.Parts {
		got[p.Group-1] = p.Index
	}
	if got != indexes {
		t.Errorf("the groups are copied up to the entries %v, want %v", got, indexes)
	}
	return end
}

// `raftkv history` names the step of FLUSHDB that has removed a key, which need not be the first.
func TestBackupBeforeLaterStepOfFlush(t *testing.T) {
	for _, name := range []string{"whole log", "snapshot among the steps", "history begins among the steps"} {
		t.Run(name, func(t *testing.T) {
			all := newHistories(shard.Slot([]byte("b")))
			h := all[0]
			h.flushStep(1, 0, 0) // an earlier flush, which stays
			kept := h.set(20_000, "a")
			h.flushStep(20_001, 0, 0)
			h.flushStep(20_002, 5, 0)
			h.flushStep(20_003, 0, 7)
			if name != "whole log" {
				h.snapshot(t, 1)
			}
			target := RecoveryTarget{Group: 1, Before: h.flushStep(20_004, 0, 9)}
			other := all[1].set(20_000, "b")
			all[1].set(20_002, "b")
			if name == "history begins among the steps" {
				h.bases = h.bases[1:]
				if end, err := all.take(t, target); err == nil {
					t.Errorf("a part of the flush is in the backup: %+v", end)
				}
			} else if end := all.want(t, target, [2]uint64{kept, other}); end.Keys != 2 {
				t.Errorf("the backup has %d keys", end.Keys)
			}
		})
	}
}

func TestBackupBeforeFlushKeepsFlushOfOtherDatabase(t *testing.T) {
	for _, db := range []int{0, 3} {
		all := newHistories(database.Slot(5))
		all[1].flushStep(1, 5, 0)
		other := all[1].set(2, database.Prefix(5)+"b")
		kept := all[0].set(2, database.Prefix(db)+"a")
		all.want(t, RecoveryTarget{Group: 1, Before: all[0].flushStep(3, db, 0)}, [2]uint64{kept, other})
	}
}

// Group 2 gives a slot to group 1, whose clock is behind. The copied keys may have changes from after the moment.
func TestBackupAtMomentOfMoveBetweenSkewedClocks(t *testing.T) {
	for name, digest := range map[string]migrate.Digest{"activated": {}, "refused": {Keys: 1}} {
		t.Run(name, func(t *testing.T) {
			all := newHistories(7)
			move := shard.Migration{Epoch: 2, From: 2, To: 1, Slots: []shard.Range{{7, 7}}}
			source := all[1].add(fsm.Admin, 90, fsm.ExportSlots(move))
			all[1].add(fsm.Admin, 110, fsm.FreezeSlots(2, 1))
			target := all[0].add(fsm.Admin, 40, fsm.InstallSlots(move, 1, 1))
			for range 2 { // the driver may repeat it
				all[0].add(fsm.Admin, 60, fsm.ActivateSlots(2, 1, startMS+110, digest))
			}
			if later := all[0].set(61, "a"); name == "refused" {
				target = later
			}
			end := all.want(t, RecoveryTarget{At: time.UnixMilli(startMS + 100)}, [2]uint64{target, source})
			if !slices.Equal(end.Parts[1].Slots, move.Slots) {
				t.Errorf("the source's part has the slots %v", end.Parts[1].Slots)
			}
		})
	}
}

// The second replay of the move's target begins with a snapshot from just before the flush.
func TestBackupBeforeFlushDuringMove(t *testing.T) {
	all := newHistories(7)
	move := shard.Migration{Epoch: 2, From: 2, To: 1, Slots: []shard.Range{{7, 7}}}
	source := all[1].add(fsm.Admin, 90, fsm.ExportSlots(move))
	flush := all[1].flushStep(100, 0, 0)
	target := all[0].add(fsm.Admin, 40, fsm.InstallSlots(move, 1, 1))
	all[0].snapshot(t, 1)
	all[0].add(fsm.Admin, 60, fsm.ActivateSlots(2, 1, startMS+110, migrate.Digest{}))
	all.want(t, RecoveryTarget{Group: 2, Before: flush}, [2]uint64{target, source})
}
