package inbox

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"runtime"
	"testing"

	"raftkv/kv/redis/resp"
)

// Read-ahead is bounded per client, and more tightly before authentication.
func TestReadAheadIsBounded(t *testing.T) {
	const most = 2 * unauthenticatedReadAhead
	bounds := &Bounds{MaxAhead: most}
	connect := func(unauthenticated bool) *Inbox {
		b := New(bounds)
		b.Unauthenticated = unauthenticated
		return &b
	}
	takes := func(b *Inbox, want int) {
		t.Helper()
		got := 0
		for room := b.ReadAheadBuffer(); len(room) > 0; room = b.ReadAheadBuffer() {
			b.CommitReadAhead(len(room))
			got += len(room)
		}
		if got != want {
			t.Errorf("%d bytes are taken, not %d", got, want)
		}
	}
	takes(connect(true), unauthenticatedReadAhead)
	takes(connect(false), most)
}

// Thousands of blocked TLS clients read ahead only to notice a close.
func TestEmptyReadAheadTakesLittleMemory(t *testing.T) {
	b := New(&Bounds{MaxAhead: 1 << 20})
	for range 3 {
		if size := cap(b.ReadAheadBuffer()); size > 1<<10 {
			t.Fatalf("a buffer of %d bytes", size)
		}
		b.CommitReadAhead(0)
	}
}

// What a client sends before it reads comes out as it came, however it is cut, and takes little more
// memory than it has bytes.
func TestCommandsSentAhead(t *testing.T) {
	const most = 4 << 20
	for _, size := range []int{100, 10_000, 1_000_000} {
		rnd := rand.New(rand.NewPCG(uint64(size), 0))
		var want [][]byte
		var sent []byte
		for len(sent) < most-2*size-100 {
			want = append(want, bytes.Repeat([]byte{byte(len(want))}, rnd.IntN(2*size)))
			sent = resp.AppendCommand(sent, []byte("ECHO"), want[len(want)-1])
		}
		b := New(&Bounds{MaxValue: 2 * size, MaxAhead: most})
		first := rnd.IntN(len(sent) / 2)
		for rest := sent[:first]; len(rest) > 0; {
			n := copy(b.ReadBuffer(), rest)
			b.CommitRead(n)
			rest = rest[n:]
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for rest := sent[first:]; len(rest) > 0; {
			room := b.ReadAheadBuffer()
			n := copy(room[:1+rnd.IntN(len(room))], rest)
			b.CommitReadAhead(n)
			rest = rest[n:]
		}
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; took > uint64(len(sent)-first)*5/4+1<<20 {
			t.Errorf("%d bytes take %d", len(sent)-first, took)
		}
		got := 0
		for b.Ready() {
			for {
				args, _, err := b.Next(nil)
				if errors.Is(err, resp.ErrIncomplete) {
					break
				}
				if err != nil || len(args) != 2 || !bytes.Equal(args[1], want[got]) {
					t.Fatalf("size %d, command %d: %v", size, got, err)
				}
				got++
			}
		}
		if got != len(want) || b.Len() != 0 || b.claimed != 0 {
			t.Errorf("%d of %d commands came, %d bytes are left, and %d count", got, len(want), b.Len(), b.claimed)
		}
	}
}
