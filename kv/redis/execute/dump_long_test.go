//go:build long

package execute

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"

	"raftkv/kv/redis/rdb"
	"raftkv/tests/realredis"
)

// texts are values of all lengths, more or less repetitive.
func texts(t *rapid.T) []byte {
	r := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
	letters := rapid.SampledFrom([]int{1, 2, 4, 20, 256}).Draw(t, "letters")
	out := make([]byte, rapid.OneOf(rapid.IntRange(0, 40), rapid.IntRange(0, 40_000)).Draw(t, "size"))
	for at := 0; at < len(out); {
		if at > 0 && r.IntN(8) == 0 { // again what came before
			from := r.IntN(at)
			at += copy(out[at:], out[from:min(at, from+r.IntN(400))])
			continue
		}
		out[at] = byte(r.IntN(letters))
		at++
	}
	return out
}

func TestDumpLikeRedis(t *testing.T) {
	p := newPair(realredis.Dial(t, startRedis(t)), 2)
	key := []byte("a")
	rapid.Check(t, func(rt *rapid.T) {
		value := texts(rt)
		p.compare(rt, false, []byte("SET"), key, value)
		p.compare(rt, false, []byte("DUMP"), key)
		if back, err := rdb.Restore(rdb.Dump(value), len(value)); err != nil || !bytes.Equal(back, value) {
			rt.Fatalf("%q came back as %q, %v", value, back, err)
		}
	})
}
