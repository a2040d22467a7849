//go:build long

package execute

import (
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"raftkv/tests/realredis"
)

// The bytes are compared, too, as long as nothing was counted: redis-server keeps counts in them.
func TestHyperLogLogsLikeRedis(t *testing.T) {
	p := newPair(realredis.Dial(t, startRedis(t)), 2)
	keys := rapid.SampledFrom([]string{"{t}a", "{t}b", "{t}c"})
	rapid.Check(t, func(rt *rapid.T) {
		p.flush()
		for range rapid.IntRange(1, 12).Draw(rt, "commands") {
			key := keys.Draw(rt, "key")
			args := [][]byte{[]byte("PFMERGE"), []byte(key), []byte(keys.Draw(rt, "source"))}
			if rapid.IntRange(0, 3).Draw(rt, "merge") > 0 {
				args = [][]byte{[]byte("PFADD"), []byte(key)}
				first := rapid.IntRange(0, 100_000).Draw(rt, "first")
				for i := range rapid.SampledFrom([]int{1, 5, 100, 700, 3000}).Draw(rt, "elements") {
					args = append(args, strconv.AppendInt(nil, int64(first+i), 10))
				}
			}
			p.compare(rt, false, args...)
			p.compare(rt, false, []byte("GET"), []byte(key))
		}
		p.compare(rt, false, []byte("PFCOUNT"), []byte("{t}a"), []byte("{t}b"), []byte("{t}c"))
		p.compare(rt, false, []byte("PFCOUNT"), []byte("{t}a"))
		p.compare(rt, false, []byte("PFCOUNT"), []byte("{t}a")) // what it kept
	})
}
