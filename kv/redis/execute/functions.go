package execute

import (
	"fmt"

	"raftkv/kv"
	"raftkv/kv/redis/command"
)

// function executes one command.
type function func(c *Ctx, args [][]byte) kv.Reply

// functions has one for each command of the table that runs on a store.
var functions = map[string]function{
	"append":              appendValue,
	"bitcount":            bitCount,
	"bitfield":            bitField,
	"bitfield_ro":         bitFieldRO,
	"bitop":               bitOp,
	"bitpos":              bitPos,
	"copy":                copyKey,
	"dbsize":              dbSize,
	"decr":                decr,
	"decrby":              decrBy,
	"del":                 del,
	"delifeq":             delIfEqual,
	"dump":                dump,
	"exists":              exists,
	"expire":              expire,
	"expireat":            expireAt,
	"expiretime":          expireTime,
	"flushall":            flush,
	"flushdb":             flushDB,
	"get":                 get,
	"getbit":              getBit,
	"getdel":              getDel,
	"getex":               getEx,
	"getrange":            getRange,
	"getset":              getSet,
	"incr":                incr,
	"incrby":              incrBy,
	"incrbyfloat":         incrByFloat,
	"keys":                search,
	"lcs":                 lcs,
	"mget":                mget,
	"mset":                mset,
	"msetex":              msetEx,
	"msetnx":              msetNX,
	"persist":             persist,
	"pexpire":             pExpire,
	"pexpireat":           pExpireAt,
	"pexpiretime":         pExpireTime,
	"pfadd":               pfAdd,
	"pfcount":             pfCount,
	"pfmerge":             pfMerge,
	"psetex":              psetEx,
	"pttl":                pTTL,
	"raftkv.bring":        handledByFSM,
	"raftkv.delifversion": delIfVersion,
	"raftkv.show":         handledByFSM,
	"raftkv.version":      version,
	"randomkey":           randomKey,
	"raftkv.put":          put,
	"raftkv.spop":         onKey((*Ctx).openSet, sRem),
	"raftkv.move":         move,
	"rename":              rename,
	"renamenx":            renameNX,
	"restore":             restore,
	"restore-asking":      restore,
	"scan":                search,
	"set":                 set,
	"setbit":              setBit,
	"setex":               setEx,
	"setnx":               setNX,
	"setrange":            setRange,
	"strlen":              strLen,
	"substr":              getRange,
	"touch":               exists,
	"ttl":                 ttl,
	"type":                typeOf,
	"unlink":              del,

	// Collections.
	"blmove":           withTimeout(lMove),
	"blmpop":           withTimeout(bLMPop),
	"blpop":            withTimeout(bLPop),
	"brpop":            withTimeout(bRPop),
	"brpoplpush":       withTimeout(rPopLPush),
	"bzmpop":           withTimeout(bZMPop),
	"bzpopmax":         withTimeout(bZPopMax),
	"bzpopmin":         withTimeout(bZPopMin),
	"hdel":             onKey((*Ctx).hash, hDel),
	"hexists":          onKey((*Ctx).hash, hExists),
	"hget":             onKey((*Ctx).hash, hGet),
	"hgetall":          hGetAll,
	"hincrby":          hIncrBy,
	"hincrbyfloat":     hIncrByFloat,
	"hkeys":            hKeys,
	"hlen":             onKey((*Ctx).hash, hLen),
	"hmget":            onKey((*Ctx).hash, hMGet),
	"hmset":            hSet,
	"hrandfield":       hRandField,
	"hscan":            hScan,
	"hset":             hSet,
	"hsetnx":           onKey((*Ctx).hash, hSetNX),
	"hstrlen":          onKey((*Ctx).hash, hStrLen),
	"hvals":            hVals,
	"lindex":           onKey((*Ctx).openList, lIndex),
	"linsert":          lInsert,
	"llen":             lLen,
	"lmove":            lMove,
	"lmpop":            lMPop,
	"lpop":             lPop,
	"lpos":             lPos,
	"lpush":            lPush,
	"lpushx":           lPushX,
	"lrange":           lRange,
	"lrem":             lRem,
	"lset":             onKey((*Ctx).openList, lSet),
	"ltrim":            lTrim,
	"rpop":             rPop,
	"rpoplpush":        rPopLPush,
	"rpush":            rPush,
	"rpushx":           rPushX,
	"sadd":             onKey((*Ctx).openSet, sAdd),
	"scard":            sCard,
	"sdiff":            sDiff,
	"sdiffstore":       sDiffStore,
	"sinter":           sInter,
	"sintercard":       sInterCard,
	"sinterstore":      sInterStore,
	"sismember":        onKey((*Ctx).openSet, sIsMember),
	"smembers":         sMembers,
	"smismember":       onKey((*Ctx).openSet, sMIsMember),
	"smove":            sMove,
	"spop":             sPop,
	"srandmember":      sRandMember,
	"srem":             onKey((*Ctx).openSet, sRem),
	"sscan":            sScan,
	"sunion":           sUnion,
	"sunionstore":      sUnionStore,
	"zadd":             zAdd,
	"zcard":            zCard,
	"zcount":           zCount,
	"zdiff":            zDiff,
	"zdiffstore":       zDiffStore,
	"zincrby":          zIncrBy,
	"zinter":           zInter,
	"zintercard":       zInterCard,
	"zinterstore":      zInterStore,
	"zlexcount":        zLexCount,
	"zmpop":            zMPop,
	"zmscore":          onKey((*Ctx).sortedSet, zMScore),
	"zpopmax":          zPopMax,
	"zpopmin":          zPopMin,
	"zrandmember":      zRandMember,
	"zrange":           zRange,
	"zrangebylex":      zRangeByLex,
	"zrangebyscore":    zRangeByScore,
	"zrangestore":      zRangeStore,
	"zrank":            zRank,
	"zrem":             onKey((*Ctx).sortedSet, zRem),
	"zremrangebylex":   zRemRangeByLex,
	"zremrangebyrank":  zRemRangeByRank,
	"zremrangebyscore": zRemRangeByScore,
	"zrevrange":        zRevRange,
	"zrevrangebylex":   zRevRangeByLex,
	"zrevrangebyscore": zRevRangeByScore,
	"zrevrank":         zRevRank,
	"zscan":            zScan,
	"zscore":           onKey((*Ctx).sortedSet, zScore),
	"zunion":           zUnion,
	"zunionstore":      zUnionStore,

	"hexpire":      hExpire,
	"hexpireat":    hExpire,
	"hexpiretime":  hExpireTime,
	"hgetdel":      onKey((*Ctx).hash, hGetDel),
	"hgetex":       onKey((*Ctx).hash, hGetEx),
	"hsetex":       onKey((*Ctx).hash, hSetEx),
	"hpersist":     hPersist,
	"hpexpire":     hExpire,
	"hpexpireat":   hExpire,
	"hpexpiretime": hPExpireTime,
	"hpttl":        hPTTL,
	"httl":         hTTL,

	"geoadd":               geoAdd,
	"geodist":              geoDist,
	"geohash":              geoHash,
	"geopos":               geoPos,
	"georadius":            geoRadius,
	"georadius_ro":         geoRadius,
	"georadiusbymember":    geoRadiusByMember,
	"georadiusbymember_ro": geoRadiusByMember,
	"geosearch":            geoSearch,
	"geosearchstore":       geoSearchStore,

	"xack":       xAck,
	"xadd":       xAdd,
	"xautoclaim": xAutoClaim,
	"xclaim":     xClaim,
	"xdel":       onKey((*Ctx).stream, xDel),
	"xgroup":     xGroup,
	"xinfo":      xInfo,
	"xlen":       onKey((*Ctx).stream, xLen),
	"xpending":   xPending,
	"xrange":     xRange,
	"xread":      xRead,
	"xreadgroup": xRead,
	"xrevrange":  xRevRange,
	"xsetid":     xSetID,
	"xtrim":      xTrim,
	"sort":       sortKey,
	"sort_ro":    sortKey,
}

// byNumber indexes functions by Spec.Number, which saves a lookup by name for each command.
var byNumber = func() (out []function) {
	for _, spec := range command.All() {
		out = append(out, functions[spec.Name])
	}
	return out
}()

// firstStringKey holds, by Spec.Number, the number of a command's first key that must be a string, counted from 1; 0
// for none. By default, all keys of a command on strings must be strings.
var firstStringKey = func() (out []int) {
	exceptions := map[string]int{
		"bitop": 2,
		// These take keys of any type, or check the type themselves.
		"get": 0, "mget": 0, "mset": 0, "msetex": 0, "msetnx": 0, "psetex": 0, "set": 0, "setex": 0, "setnx": 0,
		"raftkv.delifversion": 0, "raftkv.version": 0,
	}
	for _, spec := range command.All() {
		first, listed := exceptions[spec.Name]
		if !listed && (spec.Group == "string" || spec.Group == "bitmap" || spec.Group == "hyperloglog") {
			first = 1
		}
		out = append(out, first)
	}
	return out
}()

// handledByFSM is the placeholder for commands that the state machine executes itself, because they affect more than
// keys.
func handledByFSM(_ *Ctx, args [][]byte) kv.Reply {
	return kv.ErrorReply(fmt.Sprintf("ERR '%s' is not available here", args[0]))
}

// onKey adapts a command that begins by opening its first key. run gets the collection, which is empty if the key does
// not exist. Commands that report invalid arguments before WRONGTYPE, as Redis does, open the key themselves.
func onKey[H any](open func(*Ctx, []byte) (H, kv.ReplyError), run func(H, [][]byte) kv.Reply) function {
	return func(c *Ctx, a [][]byte) kv.Reply {
		h, err := open(c, a[1])
		if err != "" {
			return err.Reply()
		}
		return run(h, a)
	}
}
