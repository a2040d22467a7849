package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/snapshot"
)

// stagedEntries is the length of both logs of restoredHistories before the decision.
const stagedEntries = 4

// restoredHistories has a restore of one key into each group. It also returns the entry that shows the second key.
func restoredHistories() (all histories, lastShow RecoveryTarget) {
	all = newHistories(shard.Slot([]byte("b")))
	do := func(h *history, ms int64, args [][]byte) uint64 {
		return h.add(fsm.Commands, ms, resp.AppendCommand(nil, args...))
	}
	for i, key := range []string{"a", "b"} {
		var chunk snapshot.Chunk
		chunk.Key(shard.Slot([]byte(key)), []byte(key), []byte("v"), 0, 0, 0)
		do(all[i], 1, fsm.BringCommand(key, "r", chunk.Take()))
	}
	decision := shard.KeyOf(fsm.DecisionSlot)
	do(all[0], 2, fsm.ShowCommand(decision, "r", "alive"))
	do(all[1], 2, fsm.ShowCommand("b", "r", "check"))
	do(all[0], 10, fsm.ShowCommand(decision, "r", "decide", "replace", "0-16383"))
	do(all[0], 20, fsm.ShowCommand("a", "r", "replace"))
	lastShow = RecoveryTarget{Group: 2, Before: do(all[1], 30, fsm.ShowCommand("b", "r", "replace"))}
	do(all[0], 40, fsm.ShowCommand(decision, "r", "end"))
	return all, lastShow
}

func TestBackupOfAMomentWithinARestoreFails(t *testing.T) {
	all, lastShow := restoredHistories()
	at := func(ms int64) RecoveryTarget { return RecoveryTarget{At: time.UnixMilli(startMS + ms)} }
	for target, want := range map[RecoveryTarget]error{at(5): nil, at(25): errWithinRestore, lastShow: errWithinRestore, at(45): nil} {
		w, err := NewWriter(io.Discard, Head{})
		if err != nil {
			t.Fatal(err)
		}
		var past PointInTime
		end, err := past.Take(t.Context(), all, w, target)
		if !errors.Is(err, want) || len(past.Warnings) > 0 {
			t.Errorf("%+v: %d keys with the warnings %q; %v", target, end.Keys, past.Warnings, err)
		}
	}
}

// racingRestore is a node whose groups answer their first requests before the decision of a restore, and the others after its end.
type racingRestore struct {
	histories
	mu    sync.Mutex
	early [2]int // requests that are left before the decision
}

func (c *racingRestore) Fetch(ctx context.Context, path string, out any) ([]byte, error) {
	_, err := c.histories.Fetch(ctx, path, out)
	status := out.(*wire.Status)
	status.FeatureLevel = agreed.TransactionsLevel
	slot := shard.Slot([]byte("b"))
	status.Groups[1].Slots = []shard.Range{{slot, slot}}
	status.Groups[0].Slots = shard.Without([]shard.Range{shard.All}, status.Groups[1].Slots)
	return nil, err
}

func (c *racingRestore) nextLog(group uint32) []*raft.Log {
	c.mu.Lock()
	defer c.mu.Unlock()
	logs := c.histories[group-1].logs
	if c.early[group-1] == 0 {
		return logs
	}
	c.early[group-1]--
	return logs[:stagedEntries]
}

func (c *racingRestore) Open(_ context.Context, _, path string) (io.ReadCloser, bool, error) {
	group := uint32(strings.TrimPrefix(path, "/v1/backup/")[0] - '0')
	state := fsm.New(fsm.Options{Group: group})
	for _, log := range c.nextLog(group) {
		state.Apply(log)
	}
	var out bytes.Buffer
	b, err := state.Backup([]shard.Range{shard.All}, nil)
	if err == nil {
		err = b.Write(&out)
	}
	return io.NopCloser(&out), true, err
}

// A group's first request is for its version, and the second for its part.
func TestBackupHasARestoreWhollyOrNotAtAll(t *testing.T) {
	for early, keys := range map[[2]int]uint64{{2, 2}: 0, {2, 1}: 2, {1, 2}: 2, {0, 0}: 2} {
		synctest.Test(t, func(t *testing.T) {
			w, err := NewWriter(io.Discard, Head{})
			if err != nil {
				t.Fatal(err)
			}
			all, _ := restoredHistories()
			end, err := Take(t.Context(), &racingRestore{histories: all, early: early}, w)
			if err != nil || end.Keys != keys {
				t.Errorf("with %v requests before the decision: %d keys, want %d; %v", early, end.Keys, keys, err)
			}
		})
	}
}
