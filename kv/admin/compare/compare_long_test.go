//go:build long

package compare_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"raftkv/kv/admin/compare"
	"raftkv/kv/admin/nodeclient"
	"raftkv/tests/cluster"
	"raftkv/tests/realredis"
)

// common makes keys of all types, with more elements than a page has.
const common = `for i = 1, 2500 do
	redis.call('set', 'k' .. i, i) redis.call('rpush', 'list', i) redis.call('hset', 'hash', i, i) redis.call('sadd', 'set', 'm' .. i)
	redis.call('zadd', 'zset', i / 10, i) redis.call('xadd', 'stream', i .. '-1', 'f', i)
end
redis.call('copy', 'stream', 'jobs') redis.call('xgroup', 'create', 'jobs', 'g', 0) redis.call('xreadgroup', 'group', 'g', 'me', 'streams', 'jobs', '>')
redis.call('set', 'lock:{a}', '{"token":7,"free":1}')
redis.call('pfadd', 'hll', 'a') redis.call('set', 'soon', 1, 'ex', 1000)`

func TestDifferences(t *testing.T) {
	var both [2]*compare.Server
	var second *realredis.Conn
	for i := range both {
		port := strconv.Itoa(cluster.FreePorts(t, 1))
		second = realredis.Dial(t, realredis.Start(t, "--port", port, "--bind", "127.0.0.1"))
		second.DoWords("EVAL", common, "0")
		s, err := compare.Dial(nodeclient.Redis{}, "127.0.0.1:"+port)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		both[i] = s
	}
	want := func(differences string, changes ...string) {
		t.Helper()
		for _, line := range changes {
			second.DoWords(strings.Fields(line)...)
		}
		r, err := compare.Run(t.Context(), both[0], both[1], compare.Options{Slack: 100 * time.Second})
		got := strings.NewReplacer(both[0].Addr, "first", both[1].Addr, "second").Replace(fmt.Sprint(r.Differences))
		if err != nil || r.Keys != 2509 || got != differences {
			t.Errorf("after %q: %d keys, %s, %v", changes, r.Keys, got, err)
		}
	}
	want("[]", "PFCOUNT hll", "EXPIRE soon 1001", `SET lock:{a} {"free":1,"token":-7}`)
	want("[{0 hash other value} {0 jobs other value} {0 k1 missing at second} {0 k2 other value} {0 k3 expires at one server only} "+
		"{0 k4 other type: string and set} {0 list other value} {0 set other value} {0 stream other value} {0 zset other value} {5 more missing at first}]",
		"HSET hash 7 x", "XACK jobs g 2400-1", "DEL k1", "SET k2 x", "EXPIRE k3 1000", "DEL k4", "SADD k4 4", "LMOVE list list LEFT RIGHT",
		"SREM set m9", "XDEL stream 2400-1", "ZINCRBY zset 0.001 5", "SELECT 5", "SET more 1")
}
