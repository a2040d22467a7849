package changelog

import (
	"context"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/store"
)

func liveHeap() int {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// A collection's change has a key that points into a block of the store, and no value.
func TestLogKeepsNoMemoryOfTheStore(t *testing.T) {
	var l Log
	l.Enable(Offset{})
	before := liveHeap()
	for index := range uint64(2000) {
		block := strings.Repeat("k", 8<<10)
		l.RecordSet(index+1, block[:8], "", store.String, 0)
		l.RecordSet(index+1, "", block[:8], store.String, 0)
		l.RecordDelete(index+1, block[:8], false)
	}
	if grown := liveHeap() - before; grown > 4<<20 {
		t.Errorf("changes of %d bytes keep %d alive", l.bytes, grown)
	}
	runtime.KeepAlive(&l)
}

func TestLogKeepsNoDiscardedChanges(t *testing.T) {
	const large = 1000
	var l Log
	l.Enable(Offset{})
	before, index := liveHeap(), uint64(1)
	for ; l.compacted.Index == 0 || cap(l.entries)-len(l.entries) < large; index++ { // until its array has room for the large ones
		l.RecordSet(index, "k", "v", store.String, 0)
	}
	value := strings.Repeat("v", 128<<10)
	for range large {
		l.RecordSet(index, "k", value, store.String, 0)
	}
	if grown := liveHeap() - before; grown > 2*maxLogBytes {
		t.Errorf("changes of %d bytes keep %d alive", l.bytes, grown)
	}
	runtime.KeepAlive(&l)
}

// largeState is a host and its only group. Each snapshot has its own copy of 8 MiB.
type largeState struct {
	world
	lagging
}

func (s *largeState) Groups() []uint32   { return []uint32{1} }
func (s *largeState) Group(uint32) Group { return s }

func (s *largeState) WatchSnapshot(ctx context.Context, prefix string, withKeys bool) (Snapshot, error) {
	snapshot, err := s.lagging.WatchSnapshot(ctx, prefix, withKeys)
	data := strings.Repeat("v", 8*batchBytes)
	snapshot.Keys = func(yield func(kv.Change, error) bool) {
		for at := 0; at < len(data) && yield(kv.Change{Kind: kv.ChangeSet, Value: data[at : at+batchBytes]}, nil); {
			at += batchBytes
		}
	}
	return snapshot, err
}

func TestUnreadStateIsReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before := liveHeap()
		w, err := Begin(t.Context(), &largeState{lagging: lagging{serves: [4]bool{true, true, true, true}}}, Options{State: true})
		if err != nil {
			t.Fatal(err)
		}
		defer w.Close()
		resetsAfter := func(pause time.Duration) bool {
			time.Sleep(pause)
			b, err := w.Next(t.Context(), 0)
			if err != nil || len(b.Changes) == 0 {
				t.Fatalf("%d changes, %v", len(b.Changes), err)
			}
			return slices.ContainsFunc(b.Changes, func(c kv.Change) bool { return c.Kind == kv.ChangeReset })
		}
		if !resetsAfter(0) || resetsAfter(stateTimeout-time.Second) || resetsAfter(stateTimeout-time.Second) {
			t.Error("a slow watcher must get exactly one reset, at the beginning")
		}
		time.Sleep(stateTimeout + time.Second)
		if grown := liveHeap() - before; grown > 4*batchBytes {
			t.Errorf("an unread state keeps %d bytes alive", grown)
		}
		if !resetsAfter(0) {
			t.Error("the watcher is not told to begin again")
		}
	})
}
