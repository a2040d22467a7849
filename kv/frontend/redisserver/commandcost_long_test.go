//go:build long && !race

package redisserver_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/redisserver"
	"raftkv/shard"
)

// A command that combines many large values, and a transaction that writes such anew, are done
// beside the state.
func TestLongWrites(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		value := strings.Repeat("v", 1<<20-100)
		g := w.of("{k}")
		p.send("MSET", "{k}1", value, "{k}5", "\x01", "{k}6", "\x02")
		p.want("OK")
		p.send(append([]string{"BITOP", "OR", "{k}to"}, strings.Fields(strings.Repeat("{k}5 {k}6 {k}1 ", 9))...)...)
		p.want(fmt.Sprint(len(value)))
		g.mu.Lock()
		if g.logged["BITOP"] {
			t.Error("the group combines the values itself")
		}
		g.mu.Unlock()
		p.send(append([]string{"PFADD", "{k}7"}, strings.Fields(strings.Repeat("a b ", limits.MaxKeys))...)...)
		p.want("1")
		g.mu.Lock()
		if g.logged["PFADD"] {
			t.Error("the group adds many elements itself")
		}
		g.mu.Unlock()
		p.send("GETRANGE", "{k}to", "0", "0")
		p.want("w")
		g.mu.Lock()
		clear(g.logged)
		g.mu.Unlock()
		p.send("MULTI")
		p.want("OK")
		want := "["
		for range 10 {
			p.send("APPEND", "{k}1", "")
			p.want("QUEUED")
			want += fmt.Sprint(len(value), " ")
		}
		p.send("EXEC")
		p.want(strings.TrimSpace(want) + "]")
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.logged["APPEND"] {
			t.Error("the group executes the transaction itself")
		}
	})
}

func TestKeysOfACommand(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		all := make([]string, limits.MaxKeys+1)
		for i := range all {
			all[i] = fmt.Sprintf("{k}%d", i)
		}
		p.send(append([]string{"DEL"}, all...)...)
		p.want("0")
		p.send(slices.Concat([]string{"BLPOP"}, all, []string{"0"})...)
		p.want(fmt.Sprintf("ERR 'blpop' has %d keys, the limit is %d: split it", len(all), limits.MaxKeys))
		p.send(slices.Repeat([]string{"BITFIELD"}, limits.MaxBitfield+1)...)
		p.want(fmt.Sprintf("ERR 'bitfield' has %d arguments, the limit is %d: split it", limits.MaxBitfield+1, limits.MaxBitfield))
		p.send("MULTI")
		p.want("OK")
		p.send(append([]string{"DEL"}, all[1:]...)...)
		p.want("QUEUED")
		p.send("DEL", "{k}")
		p.want("QUEUED")
		p.send("EXEC")
		p.want("[0 0]")
	})
}

// Many keys are listed without holding up the group, and each once.
func TestKeysOfASlot(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		const keys = 2*limits.MaxKeys + 10
		for i := 0; i < keys; i += limits.MaxKeys {
			set := []string{"MSET"}
			for k := i; k < min(i+limits.MaxKeys, keys); k++ {
				set = append(set, fmt.Sprint("{k}", k), "v")
			}
			p.send(set...)
			p.want("OK")
		}
		slot := fmt.Sprint(shard.Slot([]byte("k")))
		for asked, want := range map[string]int{"0": 0, "1": 1, fmt.Sprint(limits.MaxKeys): limits.MaxKeys, fmt.Sprint(keys): keys, "9000000000": keys} {
			p.send("CLUSTER", "GETKEYSINSLOT", slot, asked)
			seen := make(map[string]bool)
			for key := range strings.FieldsSeq(strings.Trim(p.get(), "[]")) {
				seen[key] = true
			}
			if len(seen) != want {
				t.Errorf("%d keys are listed when %s are asked for", len(seen), asked)
			}
		}
	})
}

// What a client has not been sent yet takes memory for a few large replies at a time.
func TestMemoryForLargeReplies(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		random := make([]byte, 1<<20)
		rand.NewChaCha8([32]byte{}).Read(random)
		p.send("SET", "k", string(random))
		p.want("OK")
		const times, most = 60, 36 // MiB
		before := liveBytes()
		for range times {
			p.send("DUMP", "k")
		}
		for range times {
			head, err := p.r.ReadString('\n')
			if err != nil || head[0] != '$' {
				t.Fatalf("%q, %v", head, err)
			}
			size, _ := strconv.Atoi(strings.TrimSpace(head[1:]))
			if _, err := io.CopyN(io.Discard, p.r, int64(size)+2); err != nil {
				t.Fatal(err)
			}
			if more := liveBytes() - before; more > most<<20 {
				t.Fatalf("%d MiB are in use for replies", more>>20)
			}
		}
	})
}
