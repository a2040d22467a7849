package main

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"raftkv/kv/redis/resp"
)

// placement is the node that a crowd connects to.
type placement string

const (
	atLeader    placement = ""
	atFollower  placement = "at a follower"
	withoutCopy placement = "at a node without a copy"
	acrossThree placement = "across three groups"
)

// overloadCase is one load of many clients that do the same.
type overloadCase struct {
	name    string
	clients int
	at      placement
	data    []byte           // commands that run before
	request func(int) []byte // of each client
	replies int              // that each client reads; 0: it never finishes its request
	trigger []byte           // commands of another client, once all have sent theirs
	http    bool             // the request is one of HTTP. With a trigger, replies counts changes
	serial  bool             // the clients come one after the other, and then stay idle
}

func redisCommand(words ...any) []byte {
	args := make([]string, len(words))
	for i, word := range words {
		args[i] = fmt.Sprint(word)
	}
	return resp.AppendCommand(nil, args...)
}

func repeated(n int, each func(i int) []byte) (all []byte) {
	for i := range n {
		all = append(all, each(i)...)
	}
	return all
}

func identical(parts ...[]byte) func(int) []byte {
	all := slices.Concat(parts...)
	return func(int) []byte { return all }
}

func overloadCases() []overloadCase {
	name := func(i int) string { return fmt.Sprintf("member-%09d", i) }
	text := func(bytes int) string { return strings.Repeat("v", bytes) }
	httpRequest := func(line, body string) []byte {
		return fmt.Appendf(nil, "%s HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n\r\n%s", line, len(body), body)
	}
	listOf := func(n int) []byte {
		return repeated(n, func(i int) []byte { return redisCommand("RPUSH", "k", name(i)) })
	}
	mget := []any{"MGET"}
	for i := range 10_000 {
		mget = append(mget, name(i))
	}
	var (
		list    = listOf(20_000)
		hash    = repeated(10_000, func(i int) []byte { return redisCommand("HSET", "k", name(i), name(i)) })
		set     = repeated(20_000, func(i int) []byte { return redisCommand("SADD", "k", name(i)) })
		sorted  = repeated(20_000, func(i int) []byte { return redisCommand("ZADD", "k", i, name(i)) })
		keys    = repeated(20_000, func(i int) []byte { return redisCommand("SET", name(i), text(16)) })
		stream  = repeated(6000, func(i int) []byte { return redisCommand("XADD", "k", "*", "f", i) })
		groups  = repeated(2000, func(i int) []byte { return redisCommand("XGROUP", "CREATE", "k", i, 0) })
		value   = redisCommand("SET", "k", text(1<<20))
		upload  = redisCommand("SET", "k", text(4<<20))
		lrange  = redisCommand("LRANGE", "k", 0, -1)
		multi   = redisCommand("MULTI")
		exec    = redisCommand("EXEC")
		one     = func(words ...any) func(int) []byte { return identical(redisCommand(words...)) }
		consume = func(i int) []byte {
			return redisCommand("XREADGROUP", "GROUP", i%2000, "c", "NOACK", "STREAMS", "k", ">")
		}
	)
	return []overloadCase{
		{
			name: "XREAD of 6,000 entries", clients: 300, request: one("XREAD", "BLOCK", 0, "STREAMS", "k", 0), replies: 1,
			trigger: slices.Concat(multi, stream, exec),
		},
		{name: "LRANGE of 20,000", clients: 300, data: list, request: identical(lrange), replies: 1},
		{name: "LRANGE of 20,000", clients: 300, at: atFollower, data: list, request: identical(lrange), replies: 1},
		{name: "LRANGE of 20,000", clients: 300, at: withoutCopy, data: list, request: identical(lrange), replies: 1},
		{name: "LRANGE in MULTI", clients: 300, data: list, request: identical(multi, lrange, exec), replies: 3},
		{name: "HGETALL of 10,000", clients: 200, data: hash, request: one("HGETALL", "k"), replies: 1},
		{name: "SMEMBERS of 20,000", clients: 200, data: set, request: one("SMEMBERS", "k"), replies: 1},
		{name: "ZRANGE of 20,000", clients: 200, data: sorted, request: one("ZRANGE", "k", 0, -1), replies: 1},
		{name: "XRANGE of 6,000", clients: 200, data: stream, request: one("XRANGE", "k", "-", "+"), replies: 1},
		{name: "SORT_RO of 20,000", clients: 200, data: list, request: one("SORT_RO", "k", "ALPHA"), replies: 1},
		{name: "KEYS of 20,000", clients: 200, data: keys, request: one("KEYS", "*"), replies: 1},
		{name: "MGET of 10,000", clients: 200, data: keys, request: one(mget...), replies: 1},
		{name: "MGET of 10,000", clients: 200, at: acrossThree, data: keys, request: one(mget...), replies: 1},
		{name: "GET of 1 MiB", clients: 300, data: value, request: one("GET", "k"), replies: 1},
		{name: "GET of 1 MiB", clients: 300, at: withoutCopy, data: value, request: one("GET", "k"), replies: 1},
		{name: "XREADGROUP of 6,000", clients: 200, data: slices.Concat(stream, groups), request: consume, replies: 1},
		{name: "pipeline of 1,000 LRANGE", clients: 100, data: listOf(100), request: identical(bytes.Repeat(lrange, 1000)), replies: 1000},
		{
			name: "script with LRANGE", clients: 200, data: list, replies: 1,
			request: one("EVAL", "return redis.call('LRANGE', KEYS[1], 0, -1)", 1, "k"),
		},
		{
			name: "subscribers of 4 MiB", clients: 100, request: one("SUBSCRIBE", "k"), replies: 257,
			trigger: bytes.Repeat(redisCommand("PUBLISH", "k", text(16<<10)), 256),
		},
		{
			name: "idle after GET of 200 kB", clients: 2000, request: one("GET", "k"), replies: 1, serial: true,
			data: redisCommand("SET", "k", text(200_000)),
		},
		{name: "SET of 1 MiB", clients: 300, request: identical(value), replies: 1},
		{name: "unfinished SET of 4 MiB", clients: 100, request: identical(upload[:len(upload)-100])},
		{name: "open MULTI of 2 MiB", clients: 100, request: identical(multi, bytes.Repeat(redisCommand("SET", "k", text(1<<10)), 2<<10))},
		{
			name: "HTTP watch of 2 MiB", clients: 200, http: true, request: identical(httpRequest("GET /v1/watch?prefix=w:", "")), replies: 128,
			trigger: repeated(128, func(i int) []byte { return redisCommand("SET", fmt.Sprint("w:", i), text(16<<10)) }),
		},
		{name: "HTTP GET of a list", clients: 200, http: true, data: list, request: identical(httpRequest("GET /v1/kv/k", "")), replies: 1},
		{name: "HTTP PUT of 1 MiB", clients: 200, http: true, request: identical(httpRequest("PUT /v1/kv/k", text(1<<20))), replies: 1},
	}
}
