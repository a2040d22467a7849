package raftlog

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// Programs of every version read each other's segments: they are, byte for byte, what
// raft-wal itself writes, whatever the entries are, also behind a restart. And who appends
// may use the entries' memory for something else afterwards.
func TestSegmentsAreRaftWALs(t *testing.T) {
	for seed := range uint64(3) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { compareWriters(t, rand.New(rand.NewPCG(seed, 1))) })
	}
}

func compareWriters(t *testing.T, chance *rand.Rand) {
	info := types.SegmentInfo{ID: 7, BaseIndex: 5, MinIndex: 5, Codec: wal.CodecBinaryV1, SizeLimit: 1 << 20}
	theirDir, ourDir := t.TempDir(), t.TempDir()
	theirs, ours := segment.NewFiler(theirDir, fs.New()), openSegments(ourDir, files{})
	defer ours.close()
	want, err := theirs.Create(info)
	if err != nil {
		t.Fatal(err)
	}
	got, err := ours.Create(info)
	if err != nil {
		t.Fatal(err)
	}
	next, sealed := info.BaseIndex, false
	var payloads [][]byte // by index, from the first on
	for !sealed {
		if chance.IntN(4) == 0 && next > info.BaseIndex {
			want.Close()
			got.Close()
			if want, err = theirs.RecoverTail(info); err != nil {
				t.Fatal(err)
			}
			if got, err = ours.RecoverTail(info); err != nil {
				t.Fatal(err)
			}
		}
		var logs []*raft.Log
		var encoded []types.LogEntry
		for range 1 + chance.IntN(5) {
			log := &raft.Log{Index: next, Term: chance.Uint64N(1000), Type: raft.LogType(chance.IntN(5))}
			if chance.IntN(3) == 0 {
				log.AppendedAt, log.Extensions = time.Unix(1, chance.Int64()), randomBytes(chance, 50)
			}
			log.Data = randomBytes(chance, []int{0, 20, zeroCopyThreshold - 1, zeroCopyThreshold, 3 * zeroCopyThreshold, 200 << 10}[chance.IntN(6)])
			logs = append(logs, log)
			next++
		}
		for _, log := range logs {
			var b bytes.Buffer
			wrapped := raft.Log{Index: log.Index, Term: log.Term, Type: log.Type, Data: appendEntry(nil, log, logs[0].Index)}
			if err := (&wal.BinaryCodec{}).Encode(&wrapped, &b); err != nil {
				t.Fatal(err)
			}
			encoded = append(encoded, types.LogEntry{Index: log.Index, Data: b.Bytes()})
			payloads = append(payloads, b.Bytes())
		}
		if err := want.Append(encoded); err != nil {
			t.Fatal(err)
		}
		ours.filer.entries = logs
		if err := got.Append(make([]types.LogEntry, len(logs))); err != nil {
			t.Fatal(err)
		}
		for _, log := range logs {
			clear(log.Data)
		}
		wantSealed, wantAt, _ := want.Sealed()
		var at uint64
		sealed, at, _ = got.Sealed()
		if sealed != wantSealed || at != wantAt || got.LastIndex() != want.LastIndex() {
			t.Fatalf("behind entry %d: sealed %v with offsets at %d and last %d, and for raft-wal %v, %d and %d",
				next-1, sealed, at, got.LastIndex(), wantSealed, wantAt, want.LastIndex())
		}
		index := info.BaseIndex + chance.Uint64N(next-info.BaseIndex)
		if read, err := got.GetLog(index); err != nil || !bytes.Equal(read.Bs, payloads[index-info.BaseIndex]) {
			t.Fatalf("entry %d is read as something else: %v", index, err)
		}
	}
	if err := got.Append(make([]types.LogEntry, 1)); err == nil {
		t.Error("a full segment takes another entry")
	}
	if _, err := got.GetLog(next); err == nil {
		t.Error("an entry is read that was not appended")
	}
	want.Close()
	got.Close()
	a, err := os.ReadFile(filepath.Join(theirDir, segmentName(info)))
	if err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(filepath.Join(ourDir, segmentName(info)))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(a, b) {
		t.Errorf("the segments differ: raft-wal's has %d bytes, ours %d", len(a), len(b))
	}
}

func randomBytes(chance *rand.Rand, most int) []byte {
	b := make([]byte, most-min(most, chance.IntN(9)))
	for i := range b {
		b[i] = byte(chance.Uint32())
	}
	return b
}
