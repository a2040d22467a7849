package keyspace

import (
	"slices"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
)

// A position in the order of keys has 62 bits. Lua scripts, and JavaScript clients such as node-redis 4, keep a cursor in
// a float, which would round it and so skip keys. Therefore clients get the upper 46 bits: 14 digits, as many as Lua prints.
const (
	droppedBits = 16
	cursorBits  = 46
)

// Scan answers a client's SCAN by byPosition, which executes one whose cursors are positions.
func Scan(args [][]byte, byPosition func(args [][]byte) kv.Reply) kv.Reply {
	search, err := execute.NewSearch(args)
	if err != "" {
		return err.Reply()
	}
	from, _ := strconv.ParseUint(string(args[1]), 10, 64)
	from <<= droppedBits
	args = slices.Clone(args)
	args[1] = strconv.AppendUint(nil, from, 10)
	for count := 16; ; count *= 2 {
		page := byPosition(args)
		if page.Kind == kv.Error || NextCursor(&page) == 0 {
			return page
		}
		if next := NextCursor(&page) >> droppedBits; next > from>>droppedBits {
			key := []byte(database.Prefix(search.Database()))
			page.Elems[0] = kv.BulkReply(strconv.AppendUint(nil, next, 10))
			page.Elems[1].Elems = slices.DeleteFunc(page.Elems[1].Elems, func(name kv.Reply) bool {
				return store.Cursor(append(key, name.Str...))>>droppedBits >= next // the next page has it
			})
			return page
		}
		// All keys of the page have the same cursor. The last COUNT counts.
		args = append(args, []byte("COUNT"), strconv.AppendInt(nil, int64(count), 10))
	}
}
