//go:build long

package execute

import (
	"bufio"
	"bytes"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/tests/realredis"
)

// ofCollections are the templates of commands on collections, by what they are mostly used on.
var ofCollections = map[string][]string{
	"hash": {
		"HSET <key> <value> <value>", "HSET <key> <value> <value> <value> <value>", "HSET <key> <value>", "HMSET <key> <value> <value>",
		"HSETNX <key> <value> <value>",
		"HGET <key> <value>", "HMGET <key> <value> <value>", "HDEL <key> <value> <value>", "HLEN <key>", "HSTRLEN <key> <value>",
		"HEXISTS <key> <value>",
		"HGETALL <key>", "HKEYS <key>", "HVALS <key>", "HINCRBY <key> <value> <int>", "HINCRBYFLOAT <key> <value> <float>",
		"HSCAN <key> 0 COUNT 100", "HSCAN <key> 0 MATCH <glob> COUNT 100",
		"HRANDFIELD <key> 100", "HRANDFIELD <key> 100 WITHVALUES", "HRANDFIELD <key> 0",
	},
	"list": {
		"LPUSH <key> <value>", "RPUSH <key> <value> <value> <value>", "LPUSHX <key> <value>", "RPUSHX <key> <value>", "LPOP <key>",
		"RPOP <key>", "LPOP <key> <count>", "RPOP <key> <count>",
		"LLEN <key>", "LINDEX <key> <index>", "LSET <key> <index> <value>", "LRANGE <key> <index> <index>", "LTRIM <key> <index> <index>",
		"LREM <key> <index> <value>",
		"LINSERT <key> <side> <value> <value>", "LPOS <key> <value>", "LPOS <key> <value> <lposopt>", "LPOS <key> <value> <lposopt> <lposopt>",
		"RPOPLPUSH <key> <key>", "LMOVE <key> <key> <end> <end>", "LMPOP <keys> <end>", "LMPOP <keys> <end> COUNT <count>",
	},
	"set": {
		"SADD <key> <value>", "SADD <key> <value> <value> <value>", "SREM <key> <value> <value>", "SCARD <key>", "SISMEMBER <key> <value>",
		"SMISMEMBER <key> <value> <value>", "SMEMBERS <key>",
		"SMOVE <key> <key> <value>", "SINTER <key> <key>", "SUNION <key> <key> <key>", "SDIFF <key> <key>",
		"SINTERSTORE <key> <key> <key>", "SUNIONSTORE <key> <key> <key>", "SDIFFSTORE <key> <key> <key>",
		"SINTERCARD <keys>", "SINTERCARD <keys> LIMIT <count>", "SSCAN <key> 0 COUNT 100", "SPOP <key> 100", "SRANDMEMBER <key> 100",
		"SPOP <key> 0",
	},
	"zset": {
		"ZADD <key> <score> <value>", "ZADD <key> <score> <value> <score> <value>", "ZADD <key> <zaddopt> <score> <value>",
		"ZADD <key> <zaddopt> <zaddopt> <score> <value> <score> <value>",
		"ZINCRBY <key> <score> <value>", "ZSCORE <key> <value>", "ZMSCORE <key> <value> <value>", "ZCARD <key>",
		"ZREM <key> <value> <value>", "ZRANK <key> <value>", "ZREVRANK <key> <value>",
		"ZRANGE <key> <index> <index>", "ZRANGE <key> <index> <index> WITHSCORES", "ZRANGE <key> <index> <index> REV",
		"ZREVRANGE <key> <index> <index> WITHSCORES",
		"ZRANGEBYSCORE <key> <bound> <bound>", "ZRANGEBYSCORE <key> <bound> <bound> WITHSCORES LIMIT <index> <index>",
		"ZREVRANGEBYSCORE <key> <bound> <bound> LIMIT <index> <index>",
		"ZRANGE <key> <bound> <bound> BYSCORE", "ZRANGE <key> <bound> <bound> BYSCORE REV LIMIT <index> <index> WITHSCORES",
		"ZRANGE <key> <index> <index> LIMIT 0 1",
		"ZCOUNT <key> <bound> <bound>", "ZREMRANGEBYSCORE <key> <bound> <bound>", "ZREMRANGEBYRANK <key> <index> <index>", "ZPOPMIN <key>",
		"ZPOPMAX <key>", "ZPOPMIN <key> <count>", "ZPOPMAX <key> <count>",
		"ZMPOP <keys> <minmax>", "ZMPOP <keys> <minmax> COUNT <count>", "ZRANGESTORE <key> <key> <index> <index>",
		"ZRANGESTORE <key> <key> <bound> <bound> BYSCORE",
		"ZUNION <keys>", "ZUNION <keys> WITHSCORES", "ZINTER <keys> WITHSCORES", "ZDIFF <keys> WITHSCORES", "ZUNIONSTORE <key> <keys>",
		"ZINTERSTORE <key> <keys> AGGREGATE <aggregate>", "ZDIFFSTORE <key> <keys>",
		"ZUNION 2 <key> <key> WEIGHTS <score> <score> WITHSCORES", "ZINTERCARD <keys>", "ZINTERCARD <keys> LIMIT <count>",
		"ZSCAN <key> 0 COUNT 100", "ZRANDMEMBER <key> 100 WITHSCORES",
	},
	"any": {
		"TYPE <key>", "DEL <key>", "EXISTS <key>", "RENAME <key> <key>", "COPY <key> <key> REPLACE", "EXPIRE <key> 100000",
		"PERSIST <key>", "TTL <key>", "SET <key> <value>", "GET <key>", "APPEND <key> <value>",
		"MGET <key> <key>", "SCAN 0 COUNT 100 TYPE <type>", "SET <key> <value> GET", "GETSET <key> <value>", "INCRBY <key> <int>",
		"SORT <key> ALPHA", "SORT <key> ALPHA DESC LIMIT <index> <index>", "SORT <key>", "SORT <key> ALPHA STORE <key>",
		"STRLEN <key>", "SETRANGE <key> <offset> <value>", "GETDEL <key>", "GETEX <key> PERSIST", "BITCOUNT <key>",
	},
}

func init() {
	for word, of := range map[string][]string{
		"keys": {"1 {t}a", "2 {t}a {t}b", "3 {t}a {t}b {t}c", "0 {t}a", "x {t}a", "9 {t}a"}, "count": {"0", "1", "2", "100", "-1", "x"},
		"end": {"LEFT", "RIGHT", "left", "BAD"}, "side": {"BEFORE", "AFTER", "BAD"},
		"lposopt": {"RANK 1", "RANK 2", "RANK -1", "RANK 0", "COUNT 0", "COUNT 2", "COUNT -1", "MAXLEN 2", "MAXLEN 0", "BAD 1", "RANK"},
		"glob":    {"*", "1*", "[a-h]*"},
		"score":   {"0", "1", "2", "-1", "1.5", "-2.25", "3e4", "inf", "-inf", "+inf", "nan", "x"},
		"bound":   {"0", "1", "(1", "2", "-inf", "+inf", "(inf", "(-1", "1.5", "x", "(3", "100"},
		"zaddopt": {"NX", "XX", "GT", "LT", "CH", "INCR", "nx", "ch"}, "minmax": {"MIN", "MAX", "BAD"},
		"aggregate": {"SUM", "MIN", "MAX", "BAD"}, "type": {"string", "hash", "list", "set", "zset", "stream", "x"},
	} {
		choices[word] = of
	}
}

// unordered are replies whose order is nobody's promise.
func unordered(name string) bool {
	const names = " SMEMBERS SINTER SUNION SDIFF SPOP SRANDMEMBER HRANDFIELD ZRANDMEMBER SSCAN HSCAN ZSCAN HGETALL HKEYS HVALS SCAN "
	return strings.Contains(names, " "+name+" ")
}

func TestRandomCollectionsLikeRedis(t *testing.T) {
	socket := startRedis(t)
	for _, version := range []int{2, 3} {
		for kind, templates := range ofCollections {
			if kind == "any" {
				continue
			}
			t.Run(kind+"/"+string(rune('0'+version)), func(t *testing.T) {
				p := newPair(realredis.Dial(t, socket), version)
				rapid.Check(t, func(rt *rapid.T) {
					p.flush()
					for range rapid.IntRange(1, 60).Draw(rt, "commands") {
						from := templates
						if rapid.IntRange(0, 9).Draw(rt, "other") == 0 {
							from = ofCollections[rapid.SampledFrom([]string{"any", "any", "any", "hash", "list", "set", "zset"}).Draw(rt, "kind")]
						}
						p.compareSorted(rt, drawFrom(rt, from))
					}
					for _, key := range choices["key"] {
						p.compareContent(rt, key)
					}
				})
			})
		}
	}
}

// compareSorted is compare, whatever the order where there is none.
func (p *pair) compareSorted(t rapid.TB, args [][]byte) {
	t.Helper()
	name := strings.ToUpper(string(args[0]))
	if name == "SORT" {
		p.compareSort(t, args)
		return
	}
	if !unordered(name) && !strings.HasPrefix(name, "Z") {
		p.compare(t, isTime(args[0]), args...)
		return
	}
	reply := p.local.do(args...)
	ours, theirs := resp.AppendReply(nil, &reply, p.version), p.redis.Do(args...)
	theirs = bytes.ReplaceAll(bytes.ReplaceAll(theirs, []byte("$2\r\n-0\r\n"), []byte("$1\r\n0\r\n")), []byte(",-0\r\n"),
		[]byte(",0\r\n")) // a score of -0 is 0 here
	if unordered(name) {
		ours, theirs = flat(t, ours), flat(t, theirs)
	}
	if !bytes.Equal(ours, theirs) {
		t.Errorf("%q\n  raftkv %.300q\n  redis  %.300q", args, ours, theirs)
	}
}

// compareSort compares the elements of a SORT in order, each up to its first zero byte. With ALPHA and without STORE,
// Redis's strcoll reads no further, and the order of such ties is arbitrary.
func (p *pair) compareSort(t rapid.TB, args [][]byte) {
	t.Helper()
	encode := func(r kv.Reply) []byte {
		for i := range r.Elems {
			r.Elems[i].Str, _, _ = bytes.Cut(r.Elems[i].Str, []byte{0})
		}
		return resp.AppendReply(nil, &r, p.version)
	}
	reply, err := resp.ReadReply(bufio.NewReader(bytes.NewReader(p.redis.Do(args...))))
	if err != nil {
		t.Fatal(err)
	}
	if ours, theirs := encode(p.local.do(args...)), encode(reply); !bytes.Equal(ours, theirs) {
		t.Errorf("%q\n  raftkv %.300q\n  redis  %.300q", args, ours, theirs)
	}
}

// compareContent compares what a key holds.
func (p *pair) compareContent(t rapid.TB, key string) {
	t.Helper()
	how := map[string][]string{"hash": {"HGETALL", key}, "list": {"LRANGE", key, "0", "-1"}, "set": {"SMEMBERS", key},
		"zset": {"ZRANGE", key, "0", "-1", "WITHSCORES"}, "stream": {"XRANGE", key, "-", "+"}, "string": {"GET", key},
		"none": {"EXISTS", key}}
	var words [][]byte
	for _, w := range how[string(p.local.doWords("TYPE", key).Str)] {
		words = append(words, []byte(w))
	}
	p.compareSorted(t, words)
	p.compare(t, true, []byte("PEXPIRETIME"), []byte(key))
}

// Collections that are large lie in many tree nodes. Nothing of that can be seen.
func TestLargeCollectionsLikeRedis(t *testing.T) {
	p := newPair(realredis.Dial(t, startRedis(t)), 3)
	numbers := rand.New(rand.NewPCG(1, 2))
	n := func() string { return strconv.Itoa(numbers.IntN(3000)) }
	grow := map[string]func() []string{
		"h": func() []string { return []string{"HSET", "h", n(), strings.Repeat(n(), numbers.IntN(40)), n(), ""} },
		"l": func() []string { return []string{[]string{"LPUSH", "RPUSH"}[numbers.IntN(2)], "l", n(), n(), n()} },
		"s": func() []string { return []string{"SADD", "s", n(), n(), n()} },
		"z": func() []string { return []string{"ZADD", "z", n(), "m" + n(), n(), "m" + n(), "1.5", "m" + n()} },
	}
	use := map[string][]func() []string{
		"h": {func() []string { return []string{"HGET", "h", n()} }, func() []string { return []string{"HDEL", "h", n(), n()} },
			func() []string { return []string{"HLEN", "h"} }},
		"l": {
			func() []string { return []string{"LRANGE", "l", n(), n()} }, func() []string { return []string{"LINDEX", "l", "-" + n()} },
			func() []string { return []string{"LSET", "l", n(), n()} },
			func() []string { return []string{"LREM", "l", "-2", n()} },
			func() []string { return []string{"LINSERT", "l", "AFTER", n(), n()} }, func() []string { return []string{"LPOP", "l", "3"} },
			func() []string { return []string{"LPOS", "l", n(), "RANK", "-1"} }, func() []string { return []string{"RPOPLPUSH", "l", "l"} },
		},
		"s": {func() []string { return []string{"SISMEMBER", "s", n()} }, func() []string { return []string{"SREM", "s", n(), n()} },
			func() []string { return []string{"SCARD", "s"} }},
		"z": {
			func() []string { return []string{"ZRANK", "z", "m" + n()} },
			func() []string { return []string{"ZRANGE", "z", n(), n(), "WITHSCORES"} },
			func() []string { return []string{"ZSCORE", "z", "m" + n()} },
			func() []string { return []string{"ZRANGEBYSCORE", "z", "(" + n(), n(), "LIMIT", "3", "20"} },
			func() []string { return []string{"ZREM", "z", "m" + n()} }, func() []string { return []string{"ZCOUNT", "z", n(), "inf"} },
			func() []string { return []string{"ZPOPMIN", "z", "2"} }, func() []string { return []string{"ZREVRANGEBYSCORE", "z", n(), "(1"} },
		},
	}
	do := func(words []string) {
		t.Helper()
		args := make([][]byte, len(words))
		for i, w := range words {
			args[i] = []byte(w)
		}
		p.compareSorted(t, args)
	}
	for round := range 3 {
		for _, key := range []string{"h", "l", "s", "z"} {
			for range 500 {
				do(grow[key]())
				do(use[key][numbers.IntN(len(use[key]))]())
			}
			p.compareContent(t, key)
		}
		for _, key := range []string{"h", "l", "s", "z"} {
			p.exchange(t, key)
		}
		do([]string{"COPY", "z", "{z}2", "REPLACE"})
		do([]string{"LTRIM", "l", "100", "-100"})
		do([]string{"ZREMRANGEBYRANK", "z", "10", "-10"})
		do([]string{"ZREMRANGEBYSCORE", "{z}2", "500", "inf"})
		for _, key := range []string{"l", "z", "{z}2"} {
			p.compareContent(t, key)
		}
		if round == 1 {
			do([]string{"DEL", "h"})
			do([]string{"SET", "l", "x"})
			do([]string{"GETDEL", "l"})
		}
	}
	do([]string{"DEL", "h"})
	do([]string{"DEL", "l"})
	do([]string{"DEL", "s"})
	do([]string{"DEL", "z", "{z}2"})
	for range 100 { // what they have left goes bit by bit
		p.local.do([]byte("DBSIZE"))
	}
	if left := p.local.ctx.Store.Bytes(); left != 0 {
		t.Errorf("%d bytes are left of no key", left)
	}
}

func TestEncodingsLikeRedis(t *testing.T) {
	p := newPair(realredis.Dial(t, startRedis(t)), 2)
	for _, size := range []int{1, 128, 129, 512, 513} {
		hash, scores, numbers := []string{"HSET", "h"}, []string{"ZADD", "z"}, []string{"SADD", "s"}
		for i := range size {
			n := strconv.Itoa(i)
			hash, scores, numbers = append(hash, n, n), append(scores, n, n), append(numbers, n)
		}
		for _, words := range [][]string{hash, scores, numbers} {
			args := make([][]byte, len(words))
			for i, w := range words {
				args[i] = []byte(w)
			}
			p.compare(t, false, args...)
			it, _ := p.local.ctx.Store.Get(args[1])
			ours := kv.BulkString(p.local.ctx.Encoding(args[1], it))
			if a, b := string(resp.AppendReply(nil, &ours, 2)), string(p.redis.Do([]byte("OBJECT"), []byte("ENCODING"), args[1])); a != b {
				t.Errorf("%s of %d: %q, in Redis %q", words[1], size, a, b)
			}
			p.flush()
		}
	}
}

// exchange has each server restore what the other one dumps.
func (p *pair) exchange(t *testing.T, key string) {
	t.Helper()
	dumped, err := resp.ReadReply(bufio.NewReader(bytes.NewReader(p.redis.Do([]byte("DUMP"), []byte(key)))))
	if err != nil {
		t.Fatal(err)
	}
	ours := p.local.doWords("DUMP", key)
	if r := p.local.do([]byte("RESTORE"), []byte(key), []byte("0"), dumped.Str, []byte("REPLACE")); r.Kind == kv.Error {
		t.Fatalf("what redis-server dumps of %s is refused: %s", key, r)
	}
	if r := p.redis.Do([]byte("RESTORE"), []byte(key), []byte("0"), ours.Str, []byte("REPLACE")); string(r) != "+OK\r\n" {
		t.Fatalf("redis-server refuses what is dumped of %s: %s", key, r)
	}
	p.compareContent(t, key)
}
