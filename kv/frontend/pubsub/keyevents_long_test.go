//go:build long

package pubsub_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/shard/agreed"
	"raftkv/tests/realredis"
)

// Those who subscribe to what happens to collections hear the same as in Redis.
func TestEventsOfCollectionsLikeRedis(t *testing.T) {
	socket := realredis.Start(t)
	redis, there := realredis.Dial(t, socket), realredis.Dial(t, socket)
	redis.DoWords("CONFIG", "SET", "notify-keyspace-events", "KEA")
	there.DoWords("PSUBSCRIBE", "*")
	hub, here := pubsub.New(), subscriber{new(listener), make(chan string, 100)}
	hub.Add(here, pubsub.Patterns, "*")
	o := &teller{hub: hub}
	x := &execute.Ctx{Store: store.New(), MaxValue: 1 << 20, Level: agreed.NewestLevel}
	x.Store.Observe(o)
	for i, line := range strings.Split(`SADD {e}s 1 2 3
		SADD {e}s 1
		SUNIONSTORE {e}d {e}s
		SUNIONSTORE {e}d {e}s
		SINTERSTORE {e}d {e}s {e}none
		SINTERSTORE {e}d {e}s {e}none
		SMOVE {e}s {e}d 1
		SPOP {e}d
		SADD {e}one 1
		RAFTKV.SPOP {e}one 1
		SREM {e}s 2 3
		HSET {e}h a 1
		HINCRBY {e}h a 1
		HINCRBYFLOAT {e}h a 1.5
		HSETNX {e}h b 1
		HMSET {e}h b 1
		HDEL {e}h a b
		ZADD {e}z 1 a 2 b 3 c 4 d
		ZADD {e}z INCR 1 a
		ZADD {e}z ch incr 1 a
		ZADD {e}z 1 incr
		ZINCRBY {e}z 1 a
		ZRANGESTORE {e}y {e}z 0 -1
		ZUNIONSTORE {e}y 1 {e}z
		ZINTERSTORE {e}y 2 {e}z {e}none
		ZPOPMIN {e}z
		ZMPOP 1 {e}z MAX
		BZPOPMAX {e}z 0
		ZREMRANGEBYRANK {e}z 0 -1
		GEOADD {e}z 1 1 a
		GEOSEARCHSTORE {e}y {e}z FROMMEMBER a BYRADIUS 1 m
		GEORADIUSBYMEMBER {e}z a 1 m STOREDIST {e}y
		GEORADIUS {e}z 1 1 1 km
		GEORADIUS {e}z 9 9 1 km STORE {e}y
		XGROUP CREATE x g 0 MKSTREAM
		XGROUP CREATECONSUMER x g c
		XADD x 1 f v
		XADD x 2 f v
		XREADGROUP GROUP g c STREAMS x >
		XCLAIM x g c 0 1
		XACK x g 1
		XDEL x 1
		XTRIM x MAXLEN 0
		XSETID x 9
		XGROUP SETID x g 0
		XGROUP DELCONSUMER x g c
		XGROUP DESTROY x g
		ZADD min 1 a 2 b
		ZMPOP 1 min MAX
		RPUSH left 1 2 3
		LMPOP 1 left RIGHT
		BLMPOP 0 1 left LEFT COUNT 5
		RPUSH {e}l 3 1 2
		LPUSHX {e}l 4
		LMOVE {e}l {e}l LEFT RIGHT
		RPOPLPUSH {e}l {e}l
		LMOVE {e}l {e}m LEFT RIGHT
		RPOPLPUSH {e}l {e}m
		BLMOVE {e}l {e}m RIGHT LEFT 0
		BRPOPLPUSH {e}l {e}m 0
		LTRIM {e}m 0 2
		LSET {e}m 0 7
		LINSERT {e}m BEFORE 7 8
		LREM {e}m 0 8
		BLPOP {e}m 0
		SORT {e}m STORE {e}sorted
		SORT {e}m STORE {e}sorted
		SORT {e}none STORE {e}sorted
		COPY {e}m {e}copy
		COPY {e}m {e}copy REPLACE
		SET {e}text 1
		SUNIONSTORE {e}text {e}none
		RENAME {e}copy {e}m
		DEL {e}m`, "\n") {
		var args [][]byte
		for _, word := range strings.Fields(line) {
			args = append(args, []byte(word))
		}
		o.spec, o.args = command.Lookup(args[0]), args
		x.Store.Advance(time.Now().UnixMilli(), uint64(i+1))
		execute.Run(x, o.spec, args)
		if o.spec.Name == "raftkv.spop" { // what SPOP in a script becomes
			args = [][]byte{[]byte("SPOP"), args[1]}
		}
		redis.Do(args...)
		// Reading up to the end is how the test waits for all.
		hub.Publish(pubsub.Channels, []byte("end"), nil)
		redis.DoWords("PUBLISH", "end", "")
		end := string(resp.AppendCommand(nil, "pmessage", "*", "end", ""))
		var ours, theirs []string
		for len(ours) == 0 || ours[len(ours)-1] != end {
			ours = append(ours, <-here.heard)
		}
		for len(theirs) == 0 || theirs[len(theirs)-1] != end {
			theirs = append(theirs, string(there.Next()))
		}
		if !slices.Equal(ours, theirs) {
			t.Errorf("%s\n  raftkv %q\n  redis  %q", strings.TrimSpace(line), ours, theirs)
		}
	}
}
