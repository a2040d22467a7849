package snapshot

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/iotest"
)

// Every block is intact here, so only the order of their kinds and the footer reveal the damage.
func TestLostRepeatedAndSwappedBlocksAreFound(t *testing.T) {
	var b bytes.Buffer
	if _, err := write(&b, 9, 2, 10); err != nil {
		t.Fatal(err)
	}
	blocks := [][]byte{b.Next(len(magic))}
	for b.Len() > 0 {
		blocks = append(blocks, b.Next(blockHeader+int(parseBlock(b.Bytes()).stored)))
	}
	for i := 1; i < len(blocks); i++ {
		for name, changed := range map[string][][]byte{
			"lost":     slices.Concat(blocks[:i], blocks[i+1:]),
			"repeated": slices.Concat(blocks[:i+1], blocks[i:]),
			"swapped":  slices.Replace(slices.Clone(blocks), i-1, i+1, blocks[i], blocks[i-1]),
		} {
			data, v := slices.Concat(changed...), newVerifier()
			v.Write(data)
			if _, _, err := Read(bytes.NewReader(data), newContent()); !errors.Is(err, ErrDamaged) || !errors.Is(v.finish(), ErrDamaged) {
				t.Errorf("block %d is %s: the reader returns %v, the verifier %v", i, name, err, v.finish())
			}
		}
	}
}

// refusingLoader fails at tombstones, which the footer does not count.
type refusingLoader struct{ *content }

func (refusingLoader) Tombstone(uint16, []byte, uint64, uint64) error { return io.ErrNoProgress }

// Other errors must not count as damage, for which a node sets its replica aside.
func TestReadReturnsErrorsOfSourceAndLoader(t *testing.T) {
	var b bytes.Buffer
	if _, err := write(&b, 9, 2, 10); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Read(bytes.NewReader(b.Bytes()), refusingLoader{newContent()}); !errors.Is(err, io.ErrNoProgress) {
		t.Errorf("the loader fails: %v", err)
	}
	for at := 0; at < b.Len(); at += blockHeader {
		source := io.MultiReader(bytes.NewReader(b.Bytes()[:at]), iotest.ErrReader(io.ErrNoProgress))
		if _, _, err := Read(source, newContent()); !errors.Is(err, io.ErrNoProgress) {
			t.Errorf("the source fails at byte %d: %v", at, err)
		}
	}
}

// The format keeps older releases from loading records that they would misread.
func TestFormatOfEachLevel(t *testing.T) {
	for level, format := range []int{1, 2, 2, 2, 3, 3, 4, 5, 6} {
		var b bytes.Buffer
		NewWriter(&b, Header{Level: level}, []byte("{}"), nil)
		if h, meta, err := ReadHeader(&b); err != nil || h != (Header{Format: format, Level: level}) || string(meta) != "{}" {
			t.Errorf("level %d: %+v, %q, %v", level, h, meta, err)
		}
	}
}
