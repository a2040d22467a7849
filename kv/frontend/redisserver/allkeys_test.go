package redisserver_test

import (
	"fmt"
	"strings"
	"testing"

	"raftkv/kv/frontend/redisserver"
)

// removeAll keeps its cursor in a number, as object caches do that remove their keys by a prefix.
const removeAll = `local cursor, n = 0, 0
repeat
	local page = redis.call('SCAN', cursor, 'MATCH', ARGV[1])
	cursor = tonumber(page[1])
	for _, key in ipairs(page[2]) do n = n + redis.call('DEL', key) end
until cursor == 0
return n`

// Commands on all keys see what their script or transaction has done before them, in its database alone.
func TestAllKeysInScriptsAndTransactions(t *testing.T) {
	p := undivided(t).dial(t)
	do := func(want string, args ...string) {
		t.Helper()
		p.send(args...)
		p.want(want)
	}
	for _, db := range []string{"0", "3"} {
		do("OK", "SELECT", db)
		for i := range 100 {
			do("OK", "SET", fmt.Sprint("wp:", i), "x")
		}
		do("1", "RPUSH", "list", "x")
		do("[101 [list] 101 [wp:new] 0]", "EVAL", `local was, list = redis.call('DBSIZE'), redis.call('KEYS', 'l*')
			redis.call('SET', 'wp:new', 1) redis.call('DEL', 'wp:7') redis.call('GET', 'wp:8')
			return {was, list, redis.call('DBSIZE'), redis.call('KEYS', 'wp:n*'), #redis.call('KEYS', 'wp:7')}`, "0")
		do("100", "EVAL_RO", "return #redis.call('KEYS', 'wp:*')", "0")
		do("130", "EVAL", "for i = 1, 30 do redis.call('SET', 'wp:more' .. i, 1) end "+removeAll, "0", "wp:*")
		do("[list]", "KEYS", "*")
	}
	transact := func(want string, lines ...string) {
		t.Helper()
		do("OK", "MULTI")
		for _, line := range lines {
			do("QUEUED", strings.Fields(line)...)
		}
		do(want, "EXEC")
	}
	transact("[OK 2 OK OK [b] OK 1]", "SET a 1", "DBSIZE", "FLUSHDB", "SET b 1", "KEYS *", "SELECT 0", "DBSIZE")
	transact("[OK]", "FLUSHALL")
	transact("[0 OK [0 []]]", "DBSIZE", "SELECT 3", "SCAN 0")
}

func TestAllKeysOfDividedClustersAreRefusedInScripts(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		p.send("EVAL", "return redis.call('KEYS', '*')", "0")
		if got := p.get(); !strings.Contains(got, "--groups 1") {
			t.Error(got)
		}
	})
}
