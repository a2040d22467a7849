//go:build long

package timelimits

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/redis/resp"
	"raftkv/tests/cluster"
)

// load is what one client sends, again and again, while another one writes.
type load struct {
	name  string
	first [][]string // once, before
	again [][]string // pipelined
}

func repeated(n int, args ...string) [][]string { return slices.Repeat([][]string{args}, n) }

// names returns a command with n keys of one slot, and with a value for each if there is one.
func names(n int, command string, value ...string) []string {
	args := []string{command}
	for i := range n {
		args = append(args, fmt.Sprintf("{s}%x", i))
		args = append(args, value...)
	}
	return args
}

func loads() []load {
	large := strings.Repeat("v", 1<<20-64)
	const many = limits.MaxKeys
	var sources, sketches []string
	var fill, sketch [][]string
	for i := range 120 {
		key := fmt.Sprintf("{s}large%d", i)
		sources, fill = append(sources, key), append(fill, []string{"SET", key, large})
	}
	for i := range 5000 {
		key := fmt.Sprintf("{s}hll%d", i)
		sketches = append(sketches, key)
		sketch = append(sketch, []string{"COPY", "{s}hll", key})
	}
	elements := []string{"PFADD", "{s}hll"}
	for i := range 20_000 {
		elements = append(elements, fmt.Sprint(i))
	}
	sketch = slices.Insert(sketch, 0, elements)
	transaction := func(commands [][]string) [][]string {
		return slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
	}
	set := []string{"SET", "{s}big", large}
	return []load{
		{"nothing", nil, nil},
		{"SET of large values", nil, repeated(20, set...)},
		{"GET of large values", [][]string{set}, repeated(100, "GET", "{s}big")},
		{"APPEND", [][]string{set}, repeated(5000, "APPEND", "{s}big", "")},
		{"SETRANGE", [][]string{set}, repeated(5000, "SETRANGE", "{s}big", "7", "x")},
		{"SETBIT", [][]string{set}, repeated(5000, "SETBIT", "{s}big", "7", "1")},
		{"BITFIELD", [][]string{set}, repeated(5000, "BITFIELD", "{s}big", "SET", "u8", "7", "1")},
		{"BITCOUNT", [][]string{set}, repeated(5000, "BITCOUNT", "{s}big")},
		{"BITPOS", [][]string{{"SET", "{s}zero", strings.Repeat("\x00", 1<<20-64)}}, repeated(5000, "BITPOS", "{s}zero", "1")},
		{"BITOP", fill, [][]string{append([]string{"BITOP", "XOR", "{s}to"}, sources...)}},
		{"BITOP of few, often", fill, repeated(1000, "BITOP", "OR", "{s}to", "{s}large1", "{s}large2")},
		{"PFMERGE", sketch, [][]string{append([]string{"PFMERGE", "{s}to"}, sketches...)}},
		{"PFMERGE of few, often", sketch, repeated(5000, "PFMERGE", "{s}to", "{s}hll1", "{s}hll2")},
		{"PFCOUNT", sketch, [][]string{append([]string{"PFCOUNT"}, sketches...)}},
		{"PFADD", sketch[:1], repeated(5000, "PFADD", "{s}hll", "1")},
		{"MSET", nil, [][]string{names(many, "MSET", "")}},
		{"MSETNX", nil, [][]string{names(many, "MSETNX", "")}},
		{"MGET", nil, [][]string{names(many, "MGET")}},
		{"EXISTS", nil, [][]string{names(many, "EXISTS")}},
		{"TOUCH", nil, [][]string{names(many, "TOUCH")}},
		{"KEYS", nil, [][]string{{"KEYS", "*a*b*c*d*"}}},
		{"SCAN", nil, repeated(3, "SCAN", "0", "COUNT", "1000000", "MATCH", "*a*b*c*d*")},
		{"RANDOMKEY", nil, repeated(1000, "RANDOMKEY")},
		{"DEL and MSET", nil, [][]string{names(many, "DEL"), names(many, "MSET", "")}},
		{"UNLINK and MSET", nil, [][]string{names(many, "UNLINK"), names(many, "MSET", "")}},
		{"FLUSHALL and MSET", nil, [][]string{names(many, "MSET", ""), {"FLUSHALL"}}},
		{"LCS", [][]string{{"SET", "{s}a", strings.Repeat("ab", 4000)}, {"SET", "{s}b", strings.Repeat("ba", 4000)}}, repeated(10, "LCS", "{s}a", "{s}b", "IDX")},
		{"MULTI with short commands", nil, transaction(repeated(many, "INCR", "{s}n"))},
		{"MULTI with APPEND", [][]string{set}, transaction(repeated(5000, "APPEND", "{s}big", ""))},
		{"MULTI with GET", [][]string{set}, transaction(repeated(200, "GET", "{s}big"))},
		{"many keys that expire at once", nil, [][]string{
			names(many, "MSET", ""),
			{"EVAL", "for i = 0, 10000 do redis.call('PEXPIRE', string.format('{s}%x', i), 200) end", "1", "{s}0"},
		}},
		{"WATCH", nil, [][]string{names(many, "WATCH"), {"UNWATCH"}}},
		{"EVAL that counts", nil, [][]string{{"EVAL", "for i = 1, 1e7 do end", "0"}}},
		{"EVAL with APPEND", [][]string{set}, [][]string{{"EVAL", "for i = 1, 10000 do redis.call('APPEND', KEYS[1], '') end", "1", "{s}big"}}},
		{"EVAL with SET", nil, [][]string{{"EVAL", "for i = 1, 100000 do redis.call('SET', KEYS[1] .. i, i) end", "1", "{s}e"}}},
		{"COPY", [][]string{set}, repeated(5000, "COPY", "{s}big", "{s}to", "REPLACE")},
		{"DUMP", [][]string{set}, repeated(200, "DUMP", "{s}big")},
	}
}

// A group keeps no client waiting for more than 50 ms because of what another one sends. Half of
// the writes must be quicker, since single ones also wait for disks, in one of some seconds; and
// processors may have three times as much to do as they can. If they have even more, it goes on.
const (
	mostOfAWrite = 3 * 50 * time.Millisecond
	seconds      = 4
	mostSeconds  = 30
)

// TestNoCommandStallsAGroup has one client send the largest that passes, while another one writes a
// small value to the same group again and again.
func TestNoCommandStallsAGroup(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1, Groups: 1, Flags: []string{"--max-value=1mb", "--max-command=4mb"}})
	for _, b := range loads() {
		t.Run(b.name, func(t *testing.T) {
			conn := cluster.MustDial(t, c.At("n1").Redis)
			defer conn.Close()
			do(t, conn, "FLUSHALL")
			for _, args := range b.first {
				if reply := do(t, conn, args...); reply.Kind == kv.Error {
					t.Fatalf("%.20q: %s", args, reply.Str)
				}
			}
			stop := burden(t, c.At("n1").Redis, b.again)
			defer stop()
			writer := cluster.MustDial(t, c.At("n1").Redis)
			defer writer.Close()
			var medians []time.Duration
			for len(medians) < seconds || slices.Min(medians) > mostOfAWrite && len(medians) < mostSeconds {
				var took []time.Duration
				for start := time.Now(); time.Since(start) < time.Second; {
					before := time.Now()
					do(t, writer, "SET", "small", "x")
					took = append(took, time.Since(before))
				}
				slices.Sort(took)
				t.Logf("half of %d writes took up to %v, the longest %v", len(took), took[len(took)/2], took[len(took)-1])
				if medians = append(medians, took[len(took)/2]); medians[len(medians)-1] < mostOfAWrite/3 {
					return
				}
			}
			if least := slices.Min(medians); least > mostOfAWrite {
				t.Errorf("half of the writes took more than %v", least)
			}
		})
	}
}

// burden sends commands in a pipeline, again and again, until the function that it returns is
// called.
func burden(t *testing.T, addr string, commands [][]string) (stop func()) {
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	var all []byte
	for _, args := range commands {
		all = resp.AppendCommand(all, args...)
	}
	var both sync.WaitGroup
	both.Go(func() {
		for len(all) > 0 {
			if _, err := nc.Write(all); err != nil {
				return
			}
		}
	})
	both.Go(func() { _, _ = io.Copy(io.Discard, nc) })
	return func() {
		nc.Close()
		both.Wait()
	}
}
