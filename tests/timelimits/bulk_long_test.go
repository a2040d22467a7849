//go:build long

package timelimits

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/tests/cluster"
)

// The default limits admit the bulk work of queue libraries. The scripts do what the libraries' do.
func TestBulkWorkFitsTheDefaults(t *testing.T) {
	t.Run("one group", func(t *testing.T) { testBulkWork(t, 1) })
	t.Run("three groups", func(t *testing.T) { testBulkWork(t, 3) })
}

func testBulkWork(t *testing.T, groups int) {
	c := cluster.Start(t, cluster.Options{Nodes: 1, Groups: groups, Standalone: true, Flags: []string{cluster.Steady}})
	conn := cluster.MustDial(t, c.At("n1").Standalone)
	defer conn.Close()
	conn.Timeout = cluster.Patience
	want := func(what string, n int, args ...string) {
		t.Helper()
		r := do(t, conn, args...)
		if r.Kind == kv.Error || int(r.Int)+len(r.Elems) != n {
			t.Errorf("%s: %d, %d elements, %.200q; want %d", what, r.Int, len(r.Elems), r.Str, n)
		}
	}
	numbered := func(n int, format string, command ...string) []string {
		for i := range n {
			command = append(command, strings.Fields(fmt.Sprintf(format, i))...)
		}
		return command
	}

	const due = 10_000
	want("delayed jobs", due, numbered(due, "1 %0800d", "ZADD", "delayed")...)
	want("Laravel moves all due jobs", due, "EVAL", `local jobs = redis.call('zrangebyscore', KEYS[1], '-inf', 1)
		redis.call('zremrangebyrank', KEYS[1], 0, #jobs - 1)
		for i = 1, #jobs, 100 do redis.call('rpush', KEYS[2], unpack(jobs, i, math.min(i + 99, #jobs))) end
		return redis.call('llen', KEYS[2])`, "2", "delayed", "ready")

	const finished = 12_000
	want("finished jobs", finished, "EVAL", `for i = 1, ARGV[1] do
			redis.call('hset', 'job:' .. i, 'data', '{}')
			redis.call('zadd', KEYS[1], i, i)
		end
		return redis.call('zcard', KEYS[1])`, "1", "completed", strconv.Itoa(finished))
	want("BullMQ removes all but 100", finished-100, "EVAL", `for _, id in ipairs(redis.call('zrevrange', KEYS[1], 100, -1)) do
			local job = 'job:' .. id
			redis.call('del', job, job .. ':logs', job .. ':dependencies', job .. ':processed', job .. ':failed', job .. ':unsuccessful')
		end
		return redis.call('zremrangebyrank', KEYS[1], 0, -101)`, "1", "completed")

	const keys = 250_000
	want("a script of small keys", keys, "EVAL", "for i = 0, ARGV[1] - 1 do redis.call('set', 'key:' .. i, i) end return ARGV[1] + 0",
		"0", strconv.Itoa(keys))
	want("MGET", 60_000, numbered(60_000, "key:%d", "MGET")...)
	want("DEL", 60_000, numbered(60_000, "key:%d", "DEL")...)
	want("SADD", 300_000, numbered(300_000, "user:%09d", "SADD", "ids")...)

	transaction := [][]string{{"MULTI"}}
	for i := range 3000 {
		transaction = append(transaction, []string{"SET", strconv.Itoa(i), strings.Repeat("x", 5000)})
	}
	if err := conn.SendAll(transaction); err != nil {
		t.Fatal(err)
	}
	for range transaction {
		if r, err := conn.Receive(); err != nil || r.Kind == kv.Error {
			t.Fatalf("%v, %v", r, err)
		}
	}
	want("a pipeline of redis-py", 3000, "EXEC")
}
