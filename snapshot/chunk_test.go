package snapshot

import (
	"errors"
	"testing"

	"pgregory.net/rapid"
)

func TestChunkRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := newContent()
		c := Chunk{Newest: func(slot uint16) uint64 { return uint64(slot % 2) }}
		n := rapid.IntRange(0, 30).Draw(t, "records")
		for range n {
			slot := uint16(rapid.IntRange(0, 16383).Draw(t, "slot"))
			key := rapid.SliceOfN(rapid.Byte(), 0, 5).Draw(t, "key")
			want.Slot(slot, 0, uint64(slot%2))
			switch rapid.IntRange(0, 2).Draw(t, "kind") {
			case 0:
				c.Key(slot, key, []byte("value"), uint8(slot%3), 12, 7)
				want.Key(slot, key, []byte("value"), uint8(slot%3), 12, 0, 7)
			case 1:
				c.Tombstone(slot, key)
				want.Tombstone(slot, key, 0, 0)
			case 2:
				c.Session(slot, string(key), 3, 4, []byte("+OK\r\n"))
				want.Session(slot, key, 3, 4, []byte("+OK\r\n"))
			}
		}
		if c.Records() != n {
			t.Fatalf("%d records, want %d", c.Records(), n)
		}
		size, got := c.Len(), newContent()
		b := c.Take()
		if err := ReadChunk(b, got); err != nil || !got.equal(want) || size != len(b) || c.Len() != 0 || c.Records() != 0 {
			t.Fatalf("%v: %v, want %v", err, got, want)
		}
		// No beginning of it but the whole records passes.
		for cut := range b {
			if err := ReadChunk(b[:cut], newContent()); err != nil && !errors.Is(err, ErrDamaged) {
				t.Fatal(err)
			}
		}
	})
}

func FuzzReadChunk(f *testing.F) {
	var c Chunk
	c.Key(5, []byte("key"), []byte("value"), 1, 7, 9)
	c.Tombstone(6, []byte("gone"))
	c.Session(6, "id", 3, 4, []byte("+OK\r\n"))
	f.Add(c.Take())
	f.Add([]byte{tagSlot, 0xff, 0xff, 3, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		if err := ReadChunk(b, newContent()); err != nil && !errors.Is(err, ErrDamaged) {
			t.Fatal(err)
		}
	})
}

// Slots beyond those of keys hold only nodes of collections.
func TestSessionBeyondTheSlotsIsDamage(t *testing.T) {
	var c Chunk
	c.Session(keySlots+6, "id", 3, 4, []byte("+OK\r\n"))
	if err := ReadChunk(c.Take(), newContent()); !errors.Is(err, ErrDamaged) {
		t.Errorf("the chunk is read with %v", err)
	}
}
