package keyspace

import (
	"fmt"
	"strconv"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
)

// Who keeps cursors in floats gets each key once, also keys whose positions differ only in the bits that are dropped.
func TestCursorsFitIntoFloats(t *testing.T) {
	st, seen := store.New(), make(map[uint64][]byte)
	for i, twins := 0, 0; twins < 2; i++ {
		key := fmt.Appendf(nil, "{t}%d", i)
		at := store.Cursor(key) >> droppedBits
		if twin := seen[at]; twin != nil {
			st.Set(twin, nil, 0)
			twins++
		}
		if seen[at] != nil || i < 50 {
			st.Set(key, nil, 0)
		}
		seen[at] = key
	}
	found := make(map[string]int)
	for cursor, pages := 0.0, 0; pages == 0 || cursor != 0; pages++ {
		page := Scan([][]byte{[]byte("scan"), fmt.Appendf(nil, "%.14g", cursor), []byte("count"), []byte("1")}, func(args [][]byte) kv.Reply {
			return execute.Run(&execute.Ctx{Store: st}, command.Lookup(args[0]), args)
		})
		if page.Kind == kv.Error || pages > st.Len() {
			t.Fatalf("page %d: %s", pages, page.Str)
		}
		for _, key := range page.Elems[1].Elems {
			if found[string(key.Str)]++; found[string(key.Str)] > 1 {
				t.Errorf("%s comes twice", key.Str)
			}
		}
		cursor, _ = strconv.ParseFloat(string(page.Elems[0].Str), 64)
	}
	if len(found) != st.Len() {
		t.Errorf("%d of %d keys are found", len(found), st.Len())
	}
}
