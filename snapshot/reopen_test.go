package snapshot

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"raftkv/tests/seeded"
)

type storedSnapshot struct {
	meta raft.SnapshotMeta
	data []byte
}

// A store, open or reopened, has the completed snapshots with the highest indexes, with all their bytes and Raft's metadata.
func TestReopenedStoreHasTheNewestSnapshots(t *testing.T) {
	rnd := seeded.Rand(t)
	for retain := 1; retain <= 3; retain++ {
		dir := t.TempDir()
		reopen := func() *Store {
			s, err := OpenStore(dir, StoreOptions{Retain: retain})
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		s := reopen()
		var want []storedSnapshot
		for _, index := range []uint64{9, 10, 8, 10, 1 << 33, 100, 1<<33 + 1} { // also late and repeated ones
			abandon(t, s, index+1, rnd.IntN(3))
			checkSnapshots(t, s, want)
			next, sink := beginSnapshot(t, s, index)
			if err := errors.Join(sink.Close(), sink.Close(), sink.Cancel()); err != nil { // Raft closes it after Persist has
				t.Fatal(err)
			}
			want = append(want, next)
			slices.SortFunc(want, func(a, b storedSnapshot) int { return cmp.Compare(b.meta.Index, a.meta.Index) })
			want = slices.CompactFunc(want, func(a, b storedSnapshot) bool { return a.meta.Index == b.meta.Index })
			want = want[:min(retain, len(want))]
			checkSnapshots(t, s, want)
			again := reopen()
			checkSnapshots(t, again, want)
			if rnd.IntN(2) == 0 {
				s = again
			}
		}
	}
}

// beginSnapshot writes all bytes of a snapshot, which depend only on the index.
func beginSnapshot(t *testing.T, s *Store, index uint64) (storedSnapshot, raft.SnapshotSink) {
	rnd := rand.New(rand.NewPCG(index, 0))
	var data bytes.Buffer
	if _, err := write(&data, 1+rnd.IntN(9), rnd.IntN(9), 10); err != nil {
		t.Fatal(err)
	}
	m := raft.SnapshotMeta{Version: 1, Index: index, Term: index / 3, ConfigurationIndex: index - 2, Size: int64(data.Len())}
	m.Configuration.Servers = []raft.Server{
		{ID: "n1.1", Address: "a"}, {ID: raft.ServerID(fmt.Sprint("n2.", index)), Address: "b", Suffrage: raft.Nonvoter},
	}
	sink, err := s.Create(m.Version, m.Index, m.Term, m.Configuration.Clone(), m.ConfigurationIndex, nil)
	if err != nil {
		t.Fatal(err)
	}
	for part := range slices.Chunk(data.Bytes(), 1+rnd.IntN(200)) {
		if _, err := sink.Write(part); err != nil {
			t.Fatal(err)
		}
	}
	m.ID = sink.ID()
	return storedSnapshot{m, data.Bytes()}, sink
}

// abandon begins a snapshot that ends by a cancel, a crash or a failed flush.
func abandon(t *testing.T, s *Store, index uint64, how int) {
	_, k := beginSnapshot(t, s, index)
	if how == 0 {
		if err := errors.Join(k.Cancel(), k.Close()); err != nil {
			t.Fatal(err)
		}
		return
	}
	k.(*sink).file.Close()
	if how == 1 && k.Close() == nil {
		t.Fatal("a snapshot succeeds without a flush")
	}
}

func checkSnapshots(t *testing.T, s *Store, want []storedSnapshot) {
	t.Helper()
	list, err := s.List()
	if err != nil || len(list) != len(want) {
		t.Fatalf("the store lists %d snapshots (%v), want %d", len(list), err, len(want))
	}
	for i, w := range want {
		m, r, err := s.Open(w.meta.ID)
		if err != nil {
			t.Fatal(err)
		}
		data, err := io.ReadAll(r)
		if err := errors.Join(err, r.Close()); err != nil || !bytes.Equal(data, w.data) {
			t.Fatalf("snapshot %s has other bytes (%v)", m.ID, err)
		}
		if !reflect.DeepEqual(*m, w.meta) || !reflect.DeepEqual(*list[i], w.meta) {
			t.Fatalf("opened %+v and listed %+v, want %+v", m, list[i], w.meta)
		}
	}
	newest := append(slices.Clone(want), storedSnapshot{})[0]
	got := s.Newest()
	data, _ := os.ReadFile(got.Path) // an empty store has no file
	if m := newest.meta; got.Index != m.Index || got.Term != m.Term || got.Size != m.Size || !bytes.Equal(data, newest.data) {
		t.Fatalf("the newest snapshot is %+v, want %+v", got, m)
	}
}
