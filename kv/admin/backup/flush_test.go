package backup

import (
	"errors"
	"testing"

	"raftkv/kv/redis/database"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

// flush appends a mark and the first step of a flush, and returns the index of the step.
func (h *history) flush(ms int64, id string, first, allSlots bool) uint64 {
	h.add(fsm.Commands, ms, resp.AppendCommand(nil, database.FlushMark{ID: id, First: first, AllSlots: allSlots}.Command()...))
	return h.flushStep(ms, 0, 0)
}

// filledHistories has one key in each group.
func filledHistories() histories {
	all := newHistories(shard.Slot([]byte("b")))
	all[0].set(1, "a")
	all[1].set(1, "b")
	return all
}

func (all histories) wantKeys(t *testing.T, target RecoveryTarget, keys uint64) {
	t.Helper()
	if end, err := all.take(t, target); err != nil || end.Keys != keys {
		t.Errorf("%+v: %d keys, want %d; %v", target, end.Keys, keys, err)
	}
}

func TestBackupUndoesExactlyOneFlush(t *testing.T) {
	all := filledHistories()
	all[0].flush(2, "intended", true, true)
	all[1].flush(3, "intended", false, true)
	all[0].set(4, "{a}1")
	all[1].set(4, "{b}1")
	all[1].set(4, "{b}2")
	for _, target := range []RecoveryTarget{
		{Group: 1, Before: all[0].flush(5, "wrong", true, true)},
		{Group: 2, Before: all[1].flush(60_000, "wrong", false, true)},
		{Group: 1, Before: all[0].flush(60_001, "wrong", false, true)}, // it starts over
		{Group: 2, Before: all[1].flush(60_002, "wrong", false, true)},
		{Group: 2, Before: all[1].flushStep(60_003, 0, 7)},
	} {
		all.wantKeys(t, target, 3)
	}
}

func TestBackupKeepsWritesAfterARefusedFlush(t *testing.T) {
	all := filledHistories()
	flush := database.Flush{Name: "FLUSHALL", FlushMark: database.FlushMark{ID: "x", First: true}}
	all[0].add(fsm.Commands, 2, resp.AppendCommand(nil, flush.Command()...)) // it names other slots than the group has
	all[0].set(3, "{a}1")
	all[1].set(3, "{b}1")
	flush.Slots = shard.Without([]shard.Range{shard.All}, []shard.Range{{shard.Slot([]byte("b")), shard.Slot([]byte("b"))}})
	all.wantKeys(t, RecoveryTarget{Group: 1, Before: all[0].add(fsm.Commands, 5, resp.AppendCommand(nil, flush.Command()...))}, 4)
}

func TestBackupAsksWhichFlushesToUndo(t *testing.T) {
	for name, flushes := range map[string]func(histories) uint64{
		"one at each node": func(all histories) uint64 {
			all[0].flush(5, "x", true, false)
			return all[1].flush(60_000, "y", true, false)
		},
		"of an earlier release": func(all histories) uint64 {
			all[0].flushStep(5, 0, 0)
			return all[1].flushStep(6, 0, 0)
		},
		"one has failed after its mark": func(all histories) uint64 {
			all[0].flush(5, "x", true, true)
			all[1].add(fsm.Commands, 6, resp.AppendCommand(nil, database.FlushMark{ID: "x", AllSlots: true}.Command()...))
			return all[1].flush(60_000, "y", true, false)
		},
		"one overtakes the other": func(all histories) uint64 {
			all[0].flush(5, "x", true, true)
			all[0].flush(6, "y", true, true)
			defer all[1].flush(8, "x", false, true)
			return all[1].flush(7, "y", false, true)
		},
	} {
		t.Run(name, func(t *testing.T) {
			all := filledHistories()
			_, err := all.take(t, RecoveryTarget{Group: 2, Before: flushes(all)})
			var choice *AmbiguousFlushError
			if !errors.As(err, &choice) || len(choice.Flushes) != 2 || choice.Flushes[1].Keys != 1 {
				t.Fatalf("%#v", err)
			}
			all.wantKeys(t, RecoveryTarget{At: choice.Flushes[0].Before}, 1)
			all.wantKeys(t, RecoveryTarget{At: choice.Flushes[1].Before}, 2)
		})
	}
}

func TestBackupRefusesFlushThatBeganBeforeHistory(t *testing.T) {
	all := filledHistories()
	all[0].flush(5, "x", true, true)
	all[0].snapshot(t, 1)
	all[0].bases = all[0].bases[1:]
	if _, err := all.take(t, RecoveryTarget{Group: 2, Before: all[1].flush(60_000, "x", false, true)}); !errors.Is(err, archive.ErrTooOld) {
		t.Errorf("the error is %v", err)
	}
}

func TestFlushBeginsAtItsFirstMarkWhateverTheClocksSay(t *testing.T) {
	all := filledHistories()
	all[0].set(4000, "{a}1")
	first := all[0].flush(5000, "x", true, true)
	all[1].flush(2000, "x", false, true)
	all.wantKeys(t, RecoveryTarget{Group: 1, Before: first}, 3)
}

func TestBackupRefusesUnmarkedFlushBesideAShortHistory(t *testing.T) {
	all := filledHistories()
	all[0].flushStep(5, 0, 0)
	all[0].snapshot(t, 1)
	all[0].bases = all[0].bases[1:]
	if _, err := all.take(t, RecoveryTarget{Group: 2, Before: all[1].flushStep(9, 0, 0)}); !errors.As(err, new(*AmbiguousFlushError)) {
		t.Errorf("the error is %v", err)
	}
}
