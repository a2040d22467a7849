package execute

import (
	"strconv"
	"testing"

	"raftkv/kv/redis/store"
)

// Whether elements are looked up or read in order, each can be chosen, and none twice unless the count is negative.
func TestRandomElements(t *testing.T) {
	const size = 4 * readsPerLookup
	c := &Ctx{Store: store.New()}
	for i := range size {
		hSet(c, [][]byte{nil, []byte("h"), strconv.AppendInt(nil, int64(i), 10), strconv.AppendInt(nil, int64(-i), 10)})
	}
	for _, count := range []int{3, -3, size / 2, -size / 2, size - 1, size, -2 * size} {
		ever := make(map[string]bool)
		for try := 0; len(ever) < size && try < 100*size; try++ {
			got := hRandField(c, [][]byte{nil, []byte("h"), strconv.AppendInt(nil, int64(count), 10), []byte("WITHVALUES")}).Elems
			if len(got) != 2*max(count, -count) {
				t.Fatalf("count %d: %d elements", count, len(got))
			}
			now := make(map[string]bool)
			for i := 0; i < len(got); i += 2 {
				name := string(got[i].Str)
				if now[name] && count > 0 || name != "0" && "-"+name != string(got[i+1].Str) {
					t.Fatalf("count %d: %v", count, got)
				}
				now[name], ever[name] = true, true
			}
		}
		if len(ever) < size {
			t.Errorf("count %d: only %d of %d fields are ever chosen", count, len(ever), size)
		}
	}
}
