package fsm

import (
	"bytes"
	"fmt"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/resp"
	"raftkv/shard/agreed"
)

// BenchmarkApply writes keys that are there, many to an entry, as a follower does.
func BenchmarkApply(b *testing.B) {
	const keys, perEntry = 1_000_000, 1000
	m := newMachine()
	value := bytes.Repeat([]byte("v"), 100)
	var entries [][]byte
	for from := 0; from < keys; from += perEntry {
		entry := AppendHeader(nil, Commands, 1)
		for i := range perEntry {
			entry = resp.AppendCommand(entry, []byte("SET"), fmt.Appendf(nil, "key:%010d", (from+i)*7919%keys), value)
		}
		entries = append(entries, entry)
	}
	apply := func(entry []byte) {
		m.index++
		m.Apply(&raft.Log{Index: m.index, Term: 1, Type: raft.LogCommand, Data: entry})
	}
	for _, e := range entries {
		apply(e)
	}
	for n := 0; b.Loop(); n++ {
		apply(entries[n%len(entries)])
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/perEntry, "ns/command")
}

// BenchmarkElements changes one collection of 100,000 elements or more, with as many commands to an entry as 64 clients have.
func BenchmarkElements(b *testing.B) {
	const elements, perEntry = 100_000, 32
	value := strings.Repeat("v", 100)
	for name, command := range map[string]func(n int) []byte{
		"SET":  func(n int) []byte { return cmd("SET", "key:"+scattered(n%elements), value) },
		"HSET": func(n int) []byte { return cmd("HSET", "k", "field:"+scattered(n%elements), value) },
		"SADD": func(n int) []byte { return cmd("SADD", "k", "member:"+scattered(n)) },
		"ZADD": func(n int) []byte { return cmd("ZADD", "k", scattered(n), "member:"+scattered(n%elements)) },
		"LPUSH,RPOP": func(n int) []byte {
			if n >= elements && n/perEntry%2 == 0 {
				return cmd("RPOP", "k")
			}
			return cmd("LPUSH", "k", value)
		},
	} {
		b.Run(name, func(b *testing.B) {
			m := newMachine()
			m.apply(Raise, 1, RaiseLevel(agreed.NewestLevel))
			defer debug.SetGCPercent(debug.SetGCPercent(300)) // about as in a server
			entries := make([][]byte, elements/perEntry+b.N/perEntry+1)
			for i := range entries {
				entries[i] = AppendHeader(nil, Commands, 1)
				for n := range perEntry {
					entries[i] = append(entries[i], command(i*perEntry+n)...)
				}
			}
			b.ReportAllocs()
			for i, entry := range entries {
				if i == elements/perEntry {
					b.ResetTimer()
				}
				m.index++
				m.Apply(&raft.Log{Index: m.index, Term: 1, Type: raft.LogCommand, Data: entry})
			}
		})
	}
}

// BenchmarkLargeAdd applies one SADD of many members. Level 7 inserts them one by one.
func BenchmarkLargeAdd(b *testing.B) {
	args := []string{"SADD", "k"}
	for n := range 300_000 {
		args = append(args, "user:"+scattered(n))
	}
	command := cmd(args...)
	for _, level := range []int{7, agreed.NewestLevel} {
		b.Run("level "+strconv.Itoa(level), func(b *testing.B) {
			for b.Loop() {
				atLevel(level).apply(Commands, 1, command)
			}
		})
	}
}

func scattered(n int) string { return strconv.Itoa(int(uint32(n) * 2654435761)) }
