package stored

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/tests/cluster"
)

// allTypesIn names the database in which a sample has a small and a large collection of each type.
var allTypesIn = map[string]string{
	"6cb232b8-wal.tar.gz": "0", "6cb232b8-boltdb.tar.gz": "3", levelEightSample: "3",
	"cfd38775-wal.tar.gz": "0", "cfd38775-boltdb.tar.gz": "3",
	"c680caf9-wal.tar.gz": "0", "c680caf9-boltdb.tar.gz": "3",
	"67b85b9e-wal.tar.gz": "0", "67b85b9e-boltdb.tar.gz": "3",
	"ee0e3052-wal.tar.gz": "0", "ee0e3052-boltdb.tar.gz": "3",
	"4897d6bd-wal.tar.gz": "0", "4897d6bd-boltdb.tar.gz": "3",
	"f5e84b6d-wal.tar.gz": "0", "f5e84b6d-boltdb.tar.gz": "3",
	"70cd55c9-wal.tar.gz": "0", "70cd55c9-boltdb.tar.gz": "3",
	"a82de442-wal.tar.gz": "0", "a82de442-boltdb.tar.gz": "3",
}

// wantAllTypes checks every element of those collections.
func wantAllTypes(t *testing.T, db string) {
	t.Helper()
	conn := cluster.MustDial(t, "127.0.0.1:6301")
	defer conn.Close()
	read := func(command string) (words []string) {
		cluster.Eventually(t, command, func() error {
			reply, err := conn.Do(strings.Fields(command)...)
			if err != nil {
				return err
			}
			words = flatten(reply)
			return reply.Err()
		})
		return words
	}
	read("SELECT " + db)
	for name, size := range map[string]int{"small": 5, "large": 3000} {
		for command, want := range allTypes(name, size) {
			got := read(command)
			if strings.HasPrefix(command, "SMEMBERS") || strings.HasPrefix(command, "HKEYS") {
				slices.Sort(got)
				slices.Sort(want)
			}
			if !slices.Equal(got, want) {
				t.Errorf("%.60s: %d words, want %d: %.200s", command, len(got), len(want), strings.Join(got, " "))
			}
		}
	}
}

// allTypes returns commands with their flattened replies. Each collection had size elements in
// the snapshot. The log behind it adds three, pops one from the list and acknowledges a stream entry.
func allTypes(name string, size int) map[string][]string {
	const later = "2208988800"
	var list, set, fields, values, zset, stream []string
	for i := range size + 3 {
		list, set = append(list, fmt.Sprint("e", i)), append(set, fmt.Sprint("m", i))
		fields, values = append(fields, fmt.Sprint("f", i)), append(values, fmt.Sprint("v", i))
		zset = append(zset, fmt.Sprint("m", i), fmt.Sprint(i, ".5"))
		if i >= size || i%max(1, size/300) == 0 {
			stream = append(stream, fmt.Sprint(i+1, "-1"), "n", fmt.Sprint(i))
		}
	}
	return map[string][]string{
		"LRANGE list:" + name + " 0 -1":                        list[1:],
		"SMEMBERS set:" + name:                                 set,
		"HKEYS hash:" + name:                                   fields,
		"HMGET hash:" + name + " " + strings.Join(fields, " "): values,
		"HEXPIRETIME hash:" + name + " FIELDS 2 f1 f2":         {later, "-1"},
		"ZRANGE zset:" + name + " 0 -1 WITHSCORES":             zset,
		"EXPIRETIME zset:" + name:                              {later},
		"XRANGE stream:" + name + " - +":                       stream,
		"XPENDING stream:" + name + " workers":                 {"2", stream[3], stream[6], "w1", "2"},
	}
}

func flatten(reply kv.Reply) (words []string) {
	switch reply.Kind {
	case kv.Int:
		return []string{fmt.Sprint(reply.Int)}
	case kv.Array:
		for _, e := range reply.Elems {
			words = append(words, flatten(e)...)
		}
		return words
	}
	return []string{string(reply.Str)}
}
