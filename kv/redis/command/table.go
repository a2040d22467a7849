package command

import (
	"slices"
	"strings"
)

// row is a command as the table below writes it: flags as words, keys as first, last,
// step. What containers hold is in subcommands.go, what arguments are in
// syntax.go, what differs from Redis in differences.go.
type row struct {
	name    string
	arity   int
	flags   string
	keys    [3]int
	group   string
	since   string
	summary string
	onStore bool
}

// The last column of a row: who executes the command.
const (
	onStore   = true  // kv/redis/execute, which has a function for it
	elsewhere = false // the connection, or the state machine of a group
)

var (
	oneKey   = [3]int{1, 1, 1}
	allKeys  = [3]int{1, -1, 1}
	twoKeys  = [3]int{1, 2, 1}
	pairKeys = [3]int{1, -1, 2}
	subKey   = [3]int{2, 2, 1}
	noKeys   = [3]int{}
)

// rows is the one list of all commands: what is not here does not exist.
var rows = []row{
	// Strings.
	{"append", 3, "write denyoom fast", oneKey, "string", "2.0.0", "Appends a string to the value of a key. Creates the key if it doesn't exist.", onStore},
	{"decr", 2, "write denyoom fast", oneKey, "string", "1.0.0", "Decrements the integer value of a key by one. Uses 0 as initial value if the key doesn't exist.", onStore},
	{"decrby", 3, "write denyoom fast", oneKey, "string", "1.0.0", "Decrements a number from the integer value of a key. Uses 0 as initial value if the key doesn't exist.", onStore},
	{"delifeq", 3, "write fast", oneKey, "string", "9.0.0", "Deletes a key if its value equals the given one.", onStore},
	{"get", 2, "readonly fast", oneKey, "string", "1.0.0", "Returns the string value of a key.", onStore},
	{"getdel", 2, "write fast", oneKey, "string", "6.2.0", "Returns the string value of a key after deleting the key.", onStore},
	{"getex", -2, "write fast", oneKey, "string", "6.2.0", "Returns the string value of a key after setting its expiration time.", onStore},
	{"getrange", 4, "readonly", oneKey, "string", "2.4.0", "Returns a substring of the string stored at a key.", onStore},
	{"getset", 3, "write denyoom fast", oneKey, "string", "1.0.0", "Returns the previous string value of a key after setting it to a new value.", onStore},
	{"incr", 2, "write denyoom fast", oneKey, "string", "1.0.0", "Increments the integer value of a key by one. Uses 0 as initial value if the key doesn't exist.", onStore},
	{"incrby", 3, "write denyoom fast", oneKey, "string", "1.0.0", "Increments the integer value of a key by a number. Uses 0 as initial value if the key doesn't exist.", onStore},
	{"incrbyfloat", 3, "write denyoom fast", oneKey, "string", "2.6.0", "Increment the floating point value of a key by a number. Uses 0 as initial value if the key doesn't exist.", onStore},
	{"lcs", -3, "readonly", twoKeys, "string", "7.0.0", "Finds the longest common substring.", onStore},
	{"mget", -2, "readonly fast", allKeys, "string", "1.0.0", "Atomically returns the string values of one or more keys.", onStore},
	{"mset", -3, "write denyoom", pairKeys, "string", "1.0.1", "Atomically creates or modifies the string values of one or more keys.", onStore},
	{"msetex", -4, "write denyoom movablekeys", [3]int{2, -1, 2}, "string", "8.4.0", "Sets several keys with one expiry time.", onStore},
	{"msetnx", -3, "write denyoom", pairKeys, "string", "1.0.1", "Atomically modifies the string values of one or more keys only when all keys don't exist.", onStore},
	{"psetex", 4, "write denyoom", oneKey, "string", "2.6.0", "Sets both string value and expiration time in milliseconds of a key. The key is created if it doesn't exist.", onStore},
	{"set", -3, "write denyoom", oneKey, "string", "1.0.0", "Sets the string value of a key, ignoring its type. The key is created if it doesn't exist.", onStore},
	{"setex", 4, "write denyoom", oneKey, "string", "2.0.0", "Sets the string value and expiration time of a key. Creates the key if it doesn't exist.", onStore},
	{"setnx", 3, "write denyoom fast", oneKey, "string", "1.0.0", "Set the string value of a key only when the key doesn't exist.", onStore},
	{"setrange", 4, "write denyoom", oneKey, "string", "2.2.0", "Overwrites a part of a string value with another by an offset. Creates the key if it doesn't exist.", onStore},
	{"strlen", 2, "readonly fast", oneKey, "string", "2.2.0", "Returns the length of a string value.", onStore},
	{"substr", 4, "readonly", oneKey, "string", "1.0.0", "Returns a substring from a string value.", onStore},

	// Bits of strings.
	{"bitcount", -2, "readonly", oneKey, "bitmap", "2.6.0", "Counts the bits that are set in a string, or in a part of it.", onStore},
	{"bitfield", -2, "write denyoom", oneKey, "bitmap", "3.2.0", "Reads, sets and adds to numbers of any width within a string.", onStore},
	{"bitfield_ro", -2, "readonly fast", oneKey, "bitmap", "6.0.0", "Reads numbers of any width within a string.", onStore},
	{"bitop", -4, "write denyoom", [3]int{2, -1, 1}, "bitmap", "2.6.0", "Combines strings bit by bit with AND, OR, XOR or NOT and keeps the outcome in a key.", onStore},
	{"bitpos", -3, "readonly", oneKey, "bitmap", "2.8.7", "Finds the first bit of a string that is set, or that is not.", onStore},
	{"getbit", 3, "readonly fast", oneKey, "bitmap", "2.2.0", "Returns one bit of a string.", onStore},
	{"setbit", 4, "write denyoom", oneKey, "bitmap", "2.2.0", "Sets one bit of a string, which grows if it must. Returns what the bit was.", onStore},

	// HyperLogLogs, which are strings.
	{"pfadd", -2, "write denyoom fast", oneKey, "hyperloglog", "2.8.9", "Lets a HyperLogLog see elements, of which it counts the different ones. Creates the key if it doesn't exist.", onStore},
	{"pfcount", -2, "readonly", allKeys, "hyperloglog", "2.8.9", "Returns about how many different elements HyperLogLogs have seen together, some 0.8% off.", onStore},
	{"pfmerge", -2, "write denyoom", allKeys, "hyperloglog", "2.8.9", "Lets a HyperLogLog see what others have seen.", onStore},

	// Hashes.
	{"hdel", -3, "write fast", oneKey, "hash", "2.0.0", "Deletes fields of a hash.", onStore},
	{"hexists", 3, "readonly fast", oneKey, "hash", "2.0.0", "Tells whether a hash has a field.", onStore},
	{"hexpire", -6, "write denyoom fast", oneKey, "hash", "7.4.0", "Lets fields of a hash expire after some seconds.", onStore},
	{"hexpireat", -6, "write denyoom fast", oneKey, "hash", "7.4.0", "Lets fields of a hash expire at a Unix time in seconds.", onStore},
	{"hexpiretime", -5, "readonly fast", oneKey, "hash", "7.4.0", "Returns when fields expire, as Unix times in seconds.", onStore},
	{"hget", 3, "readonly fast", oneKey, "hash", "2.0.0", "Returns the value of a field.", onStore},
	{"hgetall", 2, "readonly", oneKey, "hash", "2.0.0", "Returns all fields of a hash with their values.", onStore},
	{"hgetdel", -5, "write fast", oneKey, "hash", "8.0.0", "Returns fields of a hash and deletes them.", onStore},
	{"hgetex", -5, "write fast", oneKey, "hash", "8.0.0", "Returns fields of a hash, and sets or removes their deadlines.", onStore},
	{"hincrby", 4, "write denyoom fast", oneKey, "hash", "2.0.0", "Adds an integer to the value of a field.", onStore},
	{"hincrbyfloat", 4, "write denyoom fast", oneKey, "hash", "2.6.0", "Adds a number to the value of a field.", onStore},
	{"hkeys", 2, "readonly", oneKey, "hash", "2.0.0", "Returns the names of all fields of a hash.", onStore},
	{"hlen", 2, "readonly fast", oneKey, "hash", "2.0.0", "Returns how many fields a hash has.", onStore},
	{"hmget", -3, "readonly fast", oneKey, "hash", "2.0.0", "Returns the values of several fields.", onStore},
	{"hmset", -4, "write denyoom fast", oneKey, "hash", "2.0.0", "Is HSET with another reply.", onStore},
	{"hpersist", -5, "write fast", oneKey, "hash", "7.4.0", "Removes the deadlines of fields.", onStore},
	{"hpexpire", -6, "write denyoom fast", oneKey, "hash", "7.4.0", "Lets fields of a hash expire after some milliseconds.", onStore},
	{"hpexpireat", -6, "write denyoom fast", oneKey, "hash", "7.4.0", "Lets fields of a hash expire at a Unix time in milliseconds.", onStore},
	{"hpexpiretime", -5, "readonly fast", oneKey, "hash", "7.4.0", "Returns when fields expire, as Unix times in milliseconds.", onStore},
	{"hpttl", -5, "readonly fast", oneKey, "hash", "7.4.0", "Returns in how many milliseconds fields expire.", onStore},
	{"hrandfield", -2, "readonly", oneKey, "hash", "6.2.0", "Returns fields of a hash at random.", onStore},
	{"hscan", -3, "readonly", oneKey, "hash", "2.8.0", "Returns the fields of a hash, some at a time.", onStore},
	{"hset", -4, "write denyoom fast", oneKey, "hash", "2.0.0", "Sets fields of a hash, and returns how many are new.", onStore},
	{"hsetex", -6, "write denyoom fast", oneKey, "hash", "8.0.0", "Sets fields of a hash with a deadline.", onStore},
	{"hsetnx", 4, "write denyoom fast", oneKey, "hash", "2.0.0", "Sets a field that does not exist yet.", onStore},
	{"hstrlen", 3, "readonly fast", oneKey, "hash", "3.2.0", "Returns how long the value of a field is.", onStore},
	{"httl", -5, "readonly fast", oneKey, "hash", "7.4.0", "Returns in how many seconds fields expire.", onStore},
	{"hvals", 2, "readonly", oneKey, "hash", "2.0.0", "Returns the values of all fields of a hash.", onStore},

	// Lists.
	{"blmove", 6, "write denyoom blocking", twoKeys, "list", "6.2.0", "Is LMOVE, and waits for an element.", onStore},
	{"blmpop", -5, "write blocking movablekeys", noKeys, "list", "7.0.0", "Is LMPOP, and waits for an element.", onStore},
	{"blpop", -3, "write blocking", [3]int{1, -2, 1}, "list", "2.0.0", "Takes the first element of the first list that has one, and waits for it.", onStore},
	{"brpop", -3, "write blocking", [3]int{1, -2, 1}, "list", "2.0.0", "Takes the last element of the first list that has one, and waits for it.", onStore},
	{"brpoplpush", 4, "write denyoom blocking", twoKeys, "list", "2.2.0", "Is RPOPLPUSH, and waits for an element.", onStore},
	{"lindex", 3, "readonly", oneKey, "list", "1.0.0", "Returns an element of a list by its index.", onStore},
	{"linsert", 5, "write denyoom", oneKey, "list", "2.2.0", "Puts an element before or behind another one.", onStore},
	{"llen", 2, "readonly fast", oneKey, "list", "1.0.0", "Returns how many elements a list has.", onStore},
	{"lmove", 5, "write denyoom", twoKeys, "list", "6.2.0", "Takes an element off one list and puts it on another.", onStore},
	{"lmpop", -4, "write movablekeys", noKeys, "list", "7.0.0", "Takes elements off the first list that has some.", onStore},
	{"lpop", -2, "write fast", oneKey, "list", "1.0.0", "Takes the first elements off a list.", onStore},
	{"lpos", -3, "readonly", oneKey, "list", "6.0.6", "Returns where an element stands in a list.", onStore},
	{"lpush", -3, "write denyoom fast", oneKey, "list", "1.0.0", "Puts elements in front of a list.", onStore},
	{"lpushx", -3, "write denyoom fast", oneKey, "list", "2.2.0", "Puts elements in front of a list that exists.", onStore},
	{"lrange", 4, "readonly", oneKey, "list", "1.0.0", "Returns a part of a list.", onStore},
	{"lrem", 4, "write", oneKey, "list", "1.0.0", "Removes elements that are equal to one.", onStore},
	{"lset", 4, "write denyoom", oneKey, "list", "1.0.0", "Replaces an element of a list.", onStore},
	{"ltrim", 4, "write", oneKey, "list", "1.0.0", "Removes all but a part of a list.", onStore},
	{"rpop", -2, "write fast", oneKey, "list", "1.0.0", "Takes the last elements off a list.", onStore},
	{"rpoplpush", 3, "write denyoom", twoKeys, "list", "1.2.0", "Takes the last element off one list and puts it in front of another.", onStore},
	{"rpush", -3, "write denyoom fast", oneKey, "list", "1.0.0", "Puts elements behind a list.", onStore},
	{"rpushx", -3, "write denyoom fast", oneKey, "list", "2.2.0", "Puts elements behind a list that exists.", onStore},

	// Sets.
	{"sadd", -3, "write denyoom fast", oneKey, "set", "1.0.0", "Adds members to a set.", onStore},
	{"scard", 2, "readonly fast", oneKey, "set", "1.0.0", "Returns how many members a set has.", onStore},
	{"sdiff", -2, "readonly", allKeys, "set", "1.0.0", "Returns the members of a set that others do not have.", onStore},
	{"sdiffstore", -3, "write denyoom", allKeys, "set", "1.0.0", "Keeps what SDIFF returns in a key.", onStore},
	{"sinter", -2, "readonly", allKeys, "set", "1.0.0", "Returns the members that all of several sets have.", onStore},
	{"sintercard", -3, "readonly movablekeys", noKeys, "set", "7.0.0", "Returns how many members SINTER would return.", onStore},
	{"sinterstore", -3, "write denyoom", allKeys, "set", "1.0.0", "Keeps what SINTER returns in a key.", onStore},
	{"sismember", 3, "readonly fast", oneKey, "set", "1.0.0", "Tells whether a set has a member.", onStore},
	{"smembers", 2, "readonly", oneKey, "set", "1.0.0", "Returns all members of a set.", onStore},
	{"smismember", -3, "readonly fast", oneKey, "set", "6.2.0", "Tells which of several members a set has.", onStore},
	{"smove", 4, "write fast", twoKeys, "set", "1.0.0", "Moves a member from one set to another.", onStore},
	{"spop", -2, "write fast", oneKey, "set", "1.0.0", "Takes members off a set at random.", onStore},
	{"srandmember", -2, "readonly", oneKey, "set", "1.0.0", "Returns members of a set at random.", onStore},
	{"srem", -3, "write fast", oneKey, "set", "1.0.0", "Removes members of a set.", onStore},
	{"sscan", -3, "readonly", oneKey, "set", "2.8.0", "Returns the members of a set, some at a time.", onStore},
	{"sunion", -2, "readonly", allKeys, "set", "1.0.0", "Returns the members of several sets.", onStore},
	{"sunionstore", -3, "write denyoom", allKeys, "set", "1.0.0", "Keeps what SUNION returns in a key.", onStore},

	// Places, which are members of sorted sets.
	{"geoadd", -5, "write denyoom", oneKey, "geo", "3.2.0", "Gives members of a sorted set their places on the earth.", onStore},
	{"geodist", -4, "readonly", oneKey, "geo", "3.2.0", "Returns how far two members are apart.", onStore},
	{"geohash", -2, "readonly", oneKey, "geo", "3.2.0", "Returns the places of members as geohashes.", onStore},
	{"geopos", -2, "readonly", oneKey, "geo", "3.2.0", "Returns the longitudes and latitudes of members.", onStore},
	{"georadius", -6, "write denyoom movablekeys", oneKey, "geo", "3.2.0", "Returns the members near a place, or keeps them in a key.", onStore},
	{"georadius_ro", -6, "readonly", oneKey, "geo", "3.2.10", "Is GEORADIUS without STORE.", onStore},
	{"georadiusbymember", -5, "write denyoom movablekeys", oneKey, "geo", "3.2.0", "Returns the members near a member, or keeps them in a key.", onStore},
	{"georadiusbymember_ro", -5, "readonly", oneKey, "geo", "3.2.10", "Is GEORADIUSBYMEMBER without STORE.", onStore},
	{"geosearch", -7, "readonly", oneKey, "geo", "6.2.0", "Returns the members within a circle or a box.", onStore},
	{"geosearchstore", -8, "write denyoom", twoKeys, "geo", "6.2.0", "Keeps what GEOSEARCH returns in a key.", onStore},

	// Sorted sets.
	{"bzmpop", -5, "write blocking movablekeys", noKeys, "sorted-set", "7.0.0", "Is ZMPOP, and waits for a member.", onStore},
	{"bzpopmax", -3, "write blocking fast", [3]int{1, -2, 1}, "sorted-set", "5.0.0", "Takes the member with the highest score off the first sorted set that has one, and waits for it.", onStore},
	{"bzpopmin", -3, "write blocking fast", [3]int{1, -2, 1}, "sorted-set", "5.0.0", "Takes the member with the lowest score off the first sorted set that has one, and waits for it.", onStore},
	{"zadd", -4, "write denyoom fast", oneKey, "sorted-set", "1.2.0", "Gives members of a sorted set their scores.", onStore},
	{"zcard", 2, "readonly fast", oneKey, "sorted-set", "1.2.0", "Returns how many members a sorted set has.", onStore},
	{"zcount", 4, "readonly fast", oneKey, "sorted-set", "2.0.0", "Returns how many members have scores in a range.", onStore},
	{"zdiff", -3, "readonly movablekeys", noKeys, "sorted-set", "6.2.0", "Returns the members of a sorted set that others do not have.", onStore},
	{"zdiffstore", -4, "write denyoom movablekeys", oneKey, "sorted-set", "6.2.0", "Keeps what ZDIFF returns in a key.", onStore},
	{"zincrby", 4, "write denyoom fast", oneKey, "sorted-set", "1.2.0", "Adds to the score of a member.", onStore},
	{"zinter", -3, "readonly movablekeys", noKeys, "sorted-set", "6.2.0", "Returns the members that all of several sorted sets have.", onStore},
	{"zintercard", -3, "readonly movablekeys", noKeys, "sorted-set", "7.0.0", "Returns how many members ZINTER would return.", onStore},
	{"zinterstore", -4, "write denyoom movablekeys", oneKey, "sorted-set", "2.0.0", "Keeps what ZINTER returns in a key.", onStore},
	{"zlexcount", 4, "readonly fast", oneKey, "sorted-set", "2.8.9", "Returns how many members are in a range of names, if all scores are equal.", onStore},
	{"zmpop", -4, "write movablekeys", noKeys, "sorted-set", "7.0.0", "Takes members off the first sorted set that has some.", onStore},
	{"zmscore", -3, "readonly fast", oneKey, "sorted-set", "6.2.0", "Returns the scores of several members.", onStore},
	{"zpopmax", -2, "write fast", oneKey, "sorted-set", "5.0.0", "Takes the members with the highest scores off a sorted set.", onStore},
	{"zpopmin", -2, "write fast", oneKey, "sorted-set", "5.0.0", "Takes the members with the lowest scores off a sorted set.", onStore},
	{"zrandmember", -2, "readonly", oneKey, "sorted-set", "6.2.0", "Returns members of a sorted set at random.", onStore},
	{"zrange", -4, "readonly", oneKey, "sorted-set", "1.2.0", "Returns a part of a sorted set, by places, scores or names.", onStore},
	{"zrangebylex", -4, "readonly", oneKey, "sorted-set", "2.8.9", "Returns the members in a range of names, if all scores are equal.", onStore},
	{"zrangebyscore", -4, "readonly", oneKey, "sorted-set", "1.0.5", "Returns the members with scores in a range.", onStore},
	{"zrangestore", -5, "write denyoom", twoKeys, "sorted-set", "6.2.0", "Keeps what ZRANGE returns in a key.", onStore},
	{"zrank", -3, "readonly fast", oneKey, "sorted-set", "2.0.0", "Returns how many members have lower scores than one.", onStore},
	{"zrem", -3, "write fast", oneKey, "sorted-set", "1.2.0", "Removes members of a sorted set.", onStore},
	{"zremrangebylex", 4, "write", oneKey, "sorted-set", "2.8.9", "Removes the members in a range of names, if all scores are equal.", onStore},
	{"zremrangebyrank", 4, "write", oneKey, "sorted-set", "2.0.0", "Removes the members at a range of places.", onStore},
	{"zremrangebyscore", 4, "write", oneKey, "sorted-set", "1.2.0", "Removes the members with scores in a range.", onStore},
	{"zrevrange", -4, "readonly", oneKey, "sorted-set", "1.2.0", "Returns a part of a sorted set, with the highest scores first.", onStore},
	{"zrevrangebylex", -4, "readonly", oneKey, "sorted-set", "2.8.9", "Is ZRANGEBYLEX from the other end.", onStore},
	{"zrevrangebyscore", -4, "readonly", oneKey, "sorted-set", "2.2.0", "Is ZRANGEBYSCORE from the other end.", onStore},
	{"zrevrank", -3, "readonly fast", oneKey, "sorted-set", "2.0.0", "Returns how many members have higher scores than one.", onStore},
	{"zscan", -3, "readonly", oneKey, "sorted-set", "2.8.0", "Returns the members of a sorted set, some at a time.", onStore},
	{"zscore", 3, "readonly fast", oneKey, "sorted-set", "1.2.0", "Returns the score of a member.", onStore},
	{"zunion", -3, "readonly movablekeys", noKeys, "sorted-set", "6.2.0", "Returns the members of several sorted sets.", onStore},
	{"zunionstore", -4, "write denyoom movablekeys", oneKey, "sorted-set", "2.0.0", "Keeps what ZUNION returns in a key.", onStore},

	// Streams. Of XGROUP and XINFO, COMMAND tells flags and keys only with what they hold.
	{"xack", -4, "write fast", oneKey, "stream", "5.0.0", "Acknowledges entries, so that they are no longer pending in a consumer group.", onStore},
	{"xadd", -5, "write denyoom fast", oneKey, "stream", "5.0.0", "Appends an entry to a stream, and returns its ID.", onStore},
	{"xautoclaim", -6, "write fast", oneKey, "stream", "6.2.0", "Gives a consumer pending entries that have been idle for long.", onStore},
	{"xclaim", -6, "write fast", oneKey, "stream", "5.0.0", "Gives a consumer pending entries by their IDs.", onStore},
	{"xdel", -3, "write fast", oneKey, "stream", "5.0.0", "Removes entries of a stream.", onStore},
	{"xgroup", -2, "write", subKey, "stream", "5.0.0", "A container for commands that change consumer groups.", onStore},
	{"xinfo", -2, "readonly", subKey, "stream", "5.0.0", "A container for commands that describe streams.", onStore},
	{"xlen", 2, "readonly fast", oneKey, "stream", "5.0.0", "Returns how many entries a stream has.", onStore},
	{"xpending", -3, "readonly", oneKey, "stream", "5.0.0", "Returns the entries that consumers have received and not acknowledged.", onStore},
	{"xrange", -4, "readonly", oneKey, "stream", "5.0.0", "Returns the entries with IDs in a range.", onStore},
	{"xread", -4, "readonly blocking movablekeys", noKeys, "stream", "5.0.0", "Returns the entries of streams behind some IDs, and may wait for them.", onStore},
	{"xreadgroup", -7, "write blocking movablekeys", noKeys, "stream", "5.0.0", "Gives a consumer new entries or its pending ones, and may wait for new ones.", onStore},
	{"xrevrange", -4, "readonly", oneKey, "stream", "5.0.0", "Is XRANGE, the last entry first.", onStore},
	{"xsetid", -3, "write denyoom fast", oneKey, "stream", "5.0.0", "Sets the last ID of a stream.", onStore},
	{"xtrim", -4, "write", oneKey, "stream", "5.0.0", "Removes the oldest entries of a stream.", onStore},

	// Sorting.
	{"sort", -2, "write denyoom movablekeys", oneKey, "generic", "1.0.0", "Returns the elements of a list, set or sorted set in order, or keeps them in a key.", onStore},
	{"sort_ro", -2, "readonly movablekeys", oneKey, "generic", "7.0.0", "Is SORT without STORE.", onStore},

	// Keys of any type.
	{"copy", -3, "write denyoom", twoKeys, "generic", "6.2.0", "Copies the value of a key to a new key.", onStore},
	{"del", -2, "write", allKeys, "generic", "1.0.0", "Deletes one or more keys.", onStore},
	{"dump", 2, "readonly", oneKey, "generic", "2.6.0", "Returns the value of a key in the form that RESTORE takes.", onStore},
	{"exists", -2, "readonly fast", allKeys, "generic", "1.0.0", "Determines whether one or more keys exist.", onStore},
	{"expire", -3, "write fast", oneKey, "generic", "1.0.0", "Sets the expiration time of a key in seconds.", onStore},
	{"expireat", -3, "write fast", oneKey, "generic", "1.2.0", "Sets the expiration time of a key to a Unix timestamp.", onStore},
	{"expiretime", 2, "readonly fast", oneKey, "generic", "7.0.0", "Returns the expiration time of a key as a Unix timestamp.", onStore},
	{"keys", 2, "readonly", noKeys, "generic", "1.0.0", "Returns all key names that match a pattern.", onStore},
	{"move", 3, "write fast", oneKey, "generic", "1.0.0", "Moves a key to another database, unless that has one of this name.", elsewhere},
	{"memory", -2, "", noKeys, "server", "4.0.0", "A container for memory diagnostics commands.", elsewhere},
	{"object", -2, "", noKeys, "generic", "2.2.3", "A container for object introspection commands.", elsewhere},
	{"persist", 2, "write fast", oneKey, "generic", "2.2.0", "Removes the expiration time of a key.", onStore},
	{"pexpire", -3, "write fast", oneKey, "generic", "2.6.0", "Sets the expiration time of a key in milliseconds.", onStore},
	{"pexpireat", -3, "write fast", oneKey, "generic", "2.6.0", "Sets the expiration time of a key to a Unix milliseconds timestamp.", onStore},
	{"pexpiretime", 2, "readonly fast", oneKey, "generic", "7.0.0", "Returns the expiration time of a key as a Unix milliseconds timestamp.", onStore},
	{"pttl", 2, "readonly fast", oneKey, "generic", "2.6.0", "Returns the expiration time in milliseconds of a key.", onStore},
	{"randomkey", 1, "readonly", noKeys, "generic", "1.0.0", "Returns a random key name from the database.", onStore},
	{"rename", 3, "write", twoKeys, "generic", "1.0.0", "Renames a key and overwrites the destination.", onStore},
	{"renamenx", 3, "write fast", twoKeys, "generic", "1.0.0", "Renames a key only when the target key name doesn't exist.", onStore},
	{"restore", -4, "write denyoom", oneKey, "generic", "2.6.0", "Creates a key with a value that DUMP returned, here or in Redis. A ttl of 0 is none.", onStore},
	{"restore-asking", -4, "write denyoom asking", oneKey, "server", "3.0.0", "Is RESTORE, by the name that redis-server's MIGRATE uses in a cluster.", onStore},
	{"scan", -2, "readonly", noKeys, "generic", "2.8.0", "Iterates over the key names in the database.", onStore},
	{"touch", -2, "readonly fast", allKeys, "generic", "3.2.1", "Returns the number of existing keys out of those specified after updating the time they were last accessed.", onStore},
	{"ttl", 2, "readonly fast", oneKey, "generic", "1.0.0", "Returns the expiration time in seconds of a key.", onStore},
	{"type", 2, "readonly fast", oneKey, "generic", "1.0.0", "Determines the type of value stored at a key.", onStore},
	{"unlink", -2, "write fast", allKeys, "generic", "4.0.0", "Asynchronously deletes one or more keys.", onStore},
	{"dbsize", 1, "readonly fast", noKeys, "server", "1.0.0", "Returns the number of keys in the database.", onStore},
	{"flushall", -1, "write", noKeys, "server", "1.0.0", "Removes all keys from all databases.", onStore},
	{"flushdb", -1, "write", noKeys, "server", "1.0.0", "Remove all keys from the current database.", onStore},

	// Transactions and sessions.
	{"discard", 1, "noscript loading stale fast allow_busy", noKeys, "transactions", "2.0.0", "Discards a transaction.", elsewhere},
	{"exec", 1, "noscript loading stale skip_slowlog", noKeys, "transactions", "1.2.0", "Executes all commands in a transaction.", elsewhere},
	{"multi", 1, "noscript loading stale fast allow_busy", noKeys, "transactions", "1.2.0", "Starts a transaction.", elsewhere},
	{"unwatch", 1, "noscript loading stale fast allow_busy", noKeys, "transactions", "2.2.0", "Forgets about watched keys of a transaction.", elsewhere},
	{"watch", -2, "noscript loading stale fast allow_busy", allKeys, "transactions", "2.2.0", "Monitors changes to keys to determine the execution of a transaction.", elsewhere},
	{"raftkv.bring", 4, "write denyoom admin noscript", oneKey, "server", "7.2.0", "Brings a part of a restore into the slot of a key. Nobody sees it until RAFTKV.SHOW.", onStore},
	{"raftkv.show", -4, "write admin noscript", oneKey, "server", "7.2.0", "Shows what a restore has brought into the slot of a key.", onStore},
	{"raftkv.delifversion", 3, "write fast", oneKey, "string", "7.2.0", "Deletes a key if it has this version.", onStore},
	{"raftkv.put", -3, "write denyoom", oneKey, "generic", "7.2.0", "Is SET for a value of any type, as DUMP returns it. The HTTP port writes collections with it.", onStore},
	{"raftkv.spop", -3, "write fast", oneKey, "set", "7.2.0", "Removes the members that SPOP has chosen in a script.", onStore},
	{"raftkv.move", 3, "write fast", twoKeys, "generic", "7.2.0", "Renames a key unless the new name is taken, and tells whether it has.", onStore},
	{"raftkv.version", -2, "readonly fast noscript", oneKey, "string", "7.2.0", "Returns the version of a key, which grows with each change; 0 if it does not exist.", onStore},
	{"raftkv.once", -5, "write denyoom", oneKey, "transactions", "7.2.0", "Executes a command at most once for a client id and sequence number and repeats its first reply.", elsewhere},

	// Connections.
	{"auth", -2, "noscript loading stale fast no_auth allow_busy", noKeys, "connection", "1.0.0", "Authenticates the connection.", elsewhere},
	{"client", -2, "", noKeys, "connection", "2.4.0", "A container for client connection commands.", elsewhere},
	{"echo", 2, "loading stale fast", noKeys, "connection", "1.0.0", "Returns the given string.", elsewhere},
	{"hello", -1, "noscript loading stale fast no_auth allow_busy", noKeys, "connection", "6.0.0", "Handshakes with the Redis server.", elsewhere},
	{"ping", -1, "fast", noKeys, "connection", "1.0.0", "Returns the server's liveliness response.", elsewhere},
	{"quit", -1, "noscript loading stale fast no_auth allow_busy", noKeys, "connection", "1.0.0", "Closes the connection.", elsewhere},
	{"reset", 1, "noscript loading stale fast no_auth allow_busy", noKeys, "connection", "6.2.0", "Resets the connection.", elsewhere},
	{"select", 2, "loading stale fast", noKeys, "connection", "1.0.0", "Changes the selected database.", elsewhere},

	// Messages.
	{"psubscribe", -2, "pubsub noscript loading stale", noKeys, "pubsub", "2.0.0", "Listens for messages published to channels that match one or more patterns.", elsewhere},
	{"publish", 3, "pubsub loading stale fast", noKeys, "pubsub", "2.0.0", "Posts a message to a channel.", elsewhere},
	{"pubsub", -2, "", noKeys, "pubsub", "2.8.0", "A container for Pub/Sub commands.", elsewhere},
	{"punsubscribe", -1, "pubsub noscript loading stale", noKeys, "pubsub", "2.0.0", "Stops listening to messages published to channels that match one or more patterns.", elsewhere},
	{"spublish", 3, "pubsub loading stale fast", oneKey, "pubsub", "7.0.0", "Posts a message to a shard channel.", elsewhere},
	{"ssubscribe", -2, "pubsub noscript loading stale", allKeys, "pubsub", "7.0.0", "Listens for messages published to shard channels.", elsewhere},
	{"subscribe", -2, "pubsub noscript loading stale", noKeys, "pubsub", "2.0.0", "Listens for messages published to channels.", elsewhere},
	{"sunsubscribe", -1, "pubsub noscript loading stale", allKeys, "pubsub", "7.0.0", "Stops listening to messages posted to shard channels.", elsewhere},
	{"unsubscribe", -1, "pubsub noscript loading stale", noKeys, "pubsub", "2.0.0", "Stops listening to messages posted to channels.", elsewhere},

	// The cluster.
	{"asking", 1, "fast", noKeys, "cluster", "3.0.0", "Signals that a cluster client is following an -ASK redirect.", elsewhere},
	{"cluster", -2, "", noKeys, "cluster", "3.0.0", "A container for Redis Cluster commands.", elsewhere},
	{"readonly", 1, "loading stale fast", noKeys, "cluster", "3.0.0", "Enables read-only queries for a connection to a replica node.", elsewhere},
	{"readwrite", 1, "loading stale fast", noKeys, "cluster", "3.0.0", "Enables read-write queries for a connection to a replica node.", elsewhere},

	// The server.
	{"acl", -2, "", noKeys, "server", "6.0.0", "A container for access list commands.", elsewhere},
	{"bgrewriteaof", 1, "admin noscript no_async_loading", noKeys, "server", "1.0.0", "Is refused: the log is cut as it goes.", elsewhere},
	{"bgsave", -1, "admin noscript no_async_loading", noKeys, "server", "1.0.0", "Is refused: snapshots are made when they are due.", elsewhere},
	{"failover", -1, "admin noscript stale", noKeys, "server", "6.2.0", "Is refused: see raftkv leader move.", elsewhere},
	{"replicaof", 3, "admin noscript stale no_async_loading", noKeys, "server", "5.0.0", "Is refused: the cluster places its replicas.", elsewhere},
	{"save", 1, "admin noscript no_async_loading no_multi", noKeys, "server", "1.0.0", "Is refused: acknowledged writes are on disk.", elsewhere},
	{"shutdown", -1, "admin noscript loading stale no_multi allow_busy", noKeys, "server", "1.0.0", "Is refused: clients cannot stop a node.", elsewhere},
	{"slaveof", 3, "admin noscript stale no_async_loading", noKeys, "server", "1.0.0", "Is refused: the cluster places its replicas.", elsewhere},
	{"sync", 1, "admin noscript no_async_loading no_multi", noKeys, "server", "1.0.0", "Is refused: see raftkv backup.", elsewhere},
	{"psync", -3, "admin noscript no_async_loading no_multi", noKeys, "server", "2.8.0", "Is refused: see raftkv backup.", elsewhere},
	{"replconf", -1, "admin noscript loading stale allow_busy", noKeys, "server", "3.0.0", "Is refused: see raftkv backup.", elsewhere},
	{"swapdb", 3, "write fast", noKeys, "server", "4.0.0", "Is refused: it would rename every key of both databases.", elsewhere},
	{"command", -1, "loading stale", noKeys, "server", "2.8.13", "Returns detailed information about all commands.", elsewhere},
	{"config", -2, "", noKeys, "server", "2.0.0", "A container for server configuration commands.", elsewhere},
	{"debug", -2, "admin noscript loading stale", noKeys, "server", "1.0.0", "A container for debugging commands.", elsewhere},
	{"eval", -3, "noscript stale skip_monitor no_mandatory_keys movablekeys", noKeys, "scripting", "2.6.0", "Executes a Lua script.", elsewhere},
	{"eval_ro", -3, "readonly noscript stale skip_monitor no_mandatory_keys movablekeys", noKeys, "scripting", "7.0.0", "Executes a Lua script that only reads.", elsewhere},
	{"evalsha", -3, "noscript stale skip_monitor no_mandatory_keys movablekeys", noKeys, "scripting", "2.6.0", "Executes a Lua script by its SHA1 digest.", elsewhere},
	{"evalsha_ro", -3, "readonly noscript stale skip_monitor no_mandatory_keys movablekeys", noKeys, "scripting", "7.0.0", "Executes a Lua script that only reads by its SHA1 digest.", elsewhere},
	{"fcall", -3, "noscript stale skip_monitor no_mandatory_keys movablekeys", noKeys, "scripting", "7.0.0", "Is refused: there are no functions. See EVALSHA.", elsewhere},
	{"fcall_ro", -3, "readonly noscript stale skip_monitor no_mandatory_keys movablekeys", noKeys, "scripting", "7.0.0", "Is refused: there are no functions. See EVALSHA_RO.", elsewhere},
	{"function", -2, "", noKeys, "scripting", "7.0.0", "A container for function commands.", elsewhere},
	{"info", -1, "loading stale", noKeys, "server", "1.0.0", "Returns information and statistics about the server.", elsewhere},
	{"lastsave", 1, "loading stale fast", noKeys, "server", "1.0.0", "Returns the Unix timestamp of the last successful save to disk.", elsewhere},
	{"latency", -2, "", noKeys, "server", "2.8.13", "A container for latency diagnostics commands.", elsewhere},
	{"lolwut", -1, "readonly fast", noKeys, "server", "5.0.0", "Displays computer art and the Redis version.", elsewhere},
	{"module", -2, "", noKeys, "server", "4.0.0", "A container for module commands.", elsewhere},
	{"monitor", 1, "admin noscript loading stale", noKeys, "server", "1.0.0", "Shows the commands of all clients as the node takes them.", elsewhere},
	{"raftkv.changes", -1, "readonly noscript blocking", noKeys, "server", "7.2.0", "Returns what has changed since the last call, of the keys that RAFTKV.WATCH named. Waits for it, up to a second.", elsewhere},
	{"raftkv.fault", -2, "admin noscript loading stale", noKeys, "server", "7.2.0", "Breaks the cluster on purpose: a fault such as CUT n1 n2 FOR 10s, LIST, or HEAL [id].", elsewhere},
	{"raftkv.list", -2, "readonly noscript", noKeys, "server", "7.2.0", "Returns the keys that begin with a prefix in order, page by page.", elsewhere},
	{"raftkv.watch", -2, "readonly noscript", noKeys, "server", "7.2.0", "Begins to watch the keys that begin with a prefix, for RAFTKV.CHANGES.", elsewhere},
	{"role", 1, "noscript loading stale fast", noKeys, "server", "2.8.12", "Returns the replication role.", elsewhere},
	{"script", -2, "", noKeys, "scripting", "2.6.0", "A container for Lua scripts management commands.", elsewhere},
	{"sentinel", -2, "", noKeys, "server", "2.8.4", "A container for the commands by which clients find a working node.", elsewhere},
	{"slowlog", -2, "", noKeys, "server", "2.2.12", "A container for slow log commands.", elsewhere},
	{"time", 1, "loading stale fast", noKeys, "server", "2.6.0", "Returns the server time.", elsewhere},
	{"waitaof", 4, "blocking", noKeys, "generic", "7.2.0", "Returns how many nodes have flushed the preceding writes to disk.", elsewhere},
	{"wait", 3, "blocking", noKeys, "generic", "3.0.0", "Blocks until the asynchronous replication of all preceding write commands sent by the connection is completed.", elsewhere},
}

// categoriesOf are the ACL categories of commands by group.
var categoriesOf = map[string]string{
	"string":       "@string",
	"bitmap":       "@bitmap",
	"geo":          "@geo",
	"hyperloglog":  "@hyperloglog",
	"generic":      "@keyspace",
	"connection":   "@connection",
	"hash":         "@hash",
	"list":         "@list",
	"set":          "@set",
	"sorted-set":   "@sortedset",
	"stream":       "@stream",
	"transactions": "@transaction",
	"scripting":    "@scripting",
	"pubsub":       "@pubsub",
}

// otherCategories are those of commands that are not of their group's, as in Redis.
var otherCategories = map[string]string{
	"asking":         "@connection",
	"command":        "@connection",
	"dbsize":         "@keyspace",
	"flushall":       "@keyspace @dangerous",
	"flushdb":        "@keyspace @dangerous",
	"info":           "@dangerous",
	"keys":           "@keyspace @dangerous",
	"lastsave":       "@admin @dangerous",
	"pubsub|help":    "",
	"readonly":       "@connection",
	"readwrite":      "@connection",
	"restore":        "@keyspace @dangerous",
	"restore-asking": "@keyspace @dangerous",
	"role":           "@admin @dangerous",
	"sort":           "@set @sortedset @list @dangerous",
	"sort_ro":        "@set @sortedset @list @dangerous",
	"swapdb":         "@keyspace @dangerous",
	"wait":           "@connection",
	"waitaof":        "@connection",
}

// tipsOf are the command tips, as in Redis: they tell clients which nodes to ask and
// what to make of the answers. MSETNX has none: in parts it would not be atomic.
var tipsOf = map[string]string{
	"client|info":                   "nondeterministic_output",
	"client|list":                   "nondeterministic_output",
	"cluster|bumpepoch":             "nondeterministic_output",
	"cluster|count-failure-reports": "nondeterministic_output",
	"cluster|getkeysinslot":         "nondeterministic_output",
	"cluster|info":                  "nondeterministic_output",
	"cluster|links":                 "nondeterministic_output",
	"cluster|nodes":                 "nondeterministic_output",
	"cluster|replicas":              "nondeterministic_output",
	"cluster|shards":                "nondeterministic_output",
	"cluster|slaves":                "nondeterministic_output",
	"cluster|slots":                 "nondeterministic_output",
	"command":                       "nondeterministic_output_order",
	"command|docs":                  "nondeterministic_output_order",
	"command|info":                  "nondeterministic_output_order",
	"command|list":                  "nondeterministic_output_order",
	"config|set":                    "request_policy:all_nodes response_policy:all_succeeded",
	"dbsize":                        "request_policy:all_shards response_policy:agg_sum",
	"del":                           "request_policy:multi_shard response_policy:agg_sum",
	"dump":                          "nondeterministic_output",
	"exists":                        "request_policy:multi_shard response_policy:agg_sum",
	"flushall":                      "request_policy:all_shards response_policy:all_succeeded",
	"flushdb":                       "request_policy:all_shards response_policy:all_succeeded",
	"function|delete":               "request_policy:all_shards response_policy:all_succeeded",
	"function|kill":                 "request_policy:all_shards response_policy:one_succeeded",
	"function|load":                 "request_policy:all_shards response_policy:all_succeeded",
	"function|restore":              "request_policy:all_shards response_policy:all_succeeded",
	"function|flush":                "request_policy:all_shards response_policy:all_succeeded",
	"function|stats":                "nondeterministic_output request_policy:all_shards response_policy:special",
	"function|list":                 "nondeterministic_output_order",
	"info":                          "nondeterministic_output request_policy:all_shards response_policy:special",
	"keys":                          "request_policy:all_shards nondeterministic_output_order",
	"lastsave":                      "nondeterministic_output",
	"latency|doctor":                "nondeterministic_output request_policy:all_nodes response_policy:special",
	"latency|graph":                 "nondeterministic_output request_policy:all_nodes response_policy:special",
	"latency|histogram":             "nondeterministic_output request_policy:all_nodes response_policy:special",
	"latency|history":               "nondeterministic_output request_policy:all_nodes response_policy:special",
	"latency|latest":                "nondeterministic_output request_policy:all_nodes response_policy:special",
	"latency|reset":                 "request_policy:all_nodes response_policy:all_succeeded",
	"memory|doctor":                 "nondeterministic_output request_policy:all_shards response_policy:special",
	"memory|malloc-stats":           "nondeterministic_output request_policy:all_shards response_policy:special",
	"memory|purge":                  "request_policy:all_shards response_policy:all_succeeded",
	"memory|stats":                  "nondeterministic_output request_policy:all_shards response_policy:special",
	"mget":                          "request_policy:multi_shard",
	"module|list":                   "nondeterministic_output_order",
	"mset":                          "request_policy:multi_shard response_policy:all_succeeded",
	"object|encoding":               "nondeterministic_output",
	"object|freq":                   "nondeterministic_output",
	"object|idletime":               "nondeterministic_output",
	"object|refcount":               "nondeterministic_output",
	"ping":                          "request_policy:all_shards response_policy:all_succeeded",
	"pttl":                          "nondeterministic_output",
	"randomkey":                     "request_policy:all_shards nondeterministic_output",
	"scan":                          "nondeterministic_output request_policy:special",
	"script|exists":                 "request_policy:all_shards response_policy:agg_logical_and",
	"script|flush":                  "request_policy:all_nodes response_policy:all_succeeded",
	"script|kill":                   "request_policy:all_shards response_policy:one_succeeded",
	"script|load":                   "request_policy:all_nodes response_policy:all_succeeded",
	"slowlog|get":                   "request_policy:all_nodes nondeterministic_output",
	"slowlog|len":                   "request_policy:all_nodes response_policy:agg_sum nondeterministic_output",
	"slowlog|reset":                 "request_policy:all_nodes response_policy:all_succeeded",
	"time":                          "nondeterministic_output",
	"touch":                         "request_policy:multi_shard response_policy:agg_sum",
	"ttl":                           "nondeterministic_output",
	"unlink":                        "request_policy:multi_shard response_policy:agg_sum",
	"wait":                          "request_policy:all_shards response_policy:agg_min",
	"waitaof":                       "request_policy:all_shards response_policy:agg_min",
	"hgetall":                       "nondeterministic_output_order",
	"hkeys":                         "nondeterministic_output_order",
	"hrandfield":                    "nondeterministic_output",
	"hscan":                         "nondeterministic_output",
	"hvals":                         "nondeterministic_output_order",
	"sdiff":                         "nondeterministic_output_order",
	"sinter":                        "nondeterministic_output_order",
	"smembers":                      "nondeterministic_output_order",
	"spop":                          "nondeterministic_output",
	"srandmember":                   "nondeterministic_output",
	"sscan":                         "nondeterministic_output",
	"sunion":                        "nondeterministic_output_order",
	"xadd":                          "nondeterministic_output",
	"xautoclaim":                    "nondeterministic_output",
	"xclaim":                        "nondeterministic_output",
	"xinfo|consumers":               "nondeterministic_output",
	"xpending":                      "nondeterministic_output",
	"xtrim":                         "nondeterministic_output",
	"zrandmember":                   "nondeterministic_output",
	"zscan":                         "nondeterministic_output",
}

// long are the commands that look at whole values, and do more with them than copy them.
var long = map[string]bool{"bitcount": true, "bitop": true, "bitpos": true, "dump": true, "lcs": true, "pfcount": true, "pfmerge": true, "raftkv.put": true, "restore": true, "restore-asking": true}

// rewrites are the commands that change part of a value, or move it, and write all of it.
var rewrites = map[string]bool{
	"append": true, "bitfield": true, "bitop": true, "copy": true, "expire": true, "expireat": true, "getex": true, "persist": true, "pexpire": true,
	"pexpireat": true, "pfadd": true, "pfmerge": true, "raftkv.move": true, "rename": true, "renamenx": true, "setbit": true, "setrange": true,
}

var (
	table      []*Spec // by name
	byName     = make(map[string]*Spec)
	byFullName = make(map[string]*Spec) // and what containers hold
)

func init() {
	for _, r := range rows {
		s := newSpec(r)
		table = append(table, s)
		byName[s.Name], byFullName[s.Name] = s, s
	}
	for _, r := range subrows {
		container, _, _ := strings.Cut(r.name, "|")
		holder := byName[container]
		r.group = holder.Group
		s := newSpec(r)
		holder.Subcommands = append(holder.Subcommands, s)
		byFullName[s.Name] = s
	}
	for _, s := range byFullName {
		s.Categories = s.categories() // a container has fewer
	}
	slices.SortFunc(table, func(a, b *Spec) int { return strings.Compare(a.Name, b.Name) })
	for i, s := range table {
		s.Number = i
	}
}

func newSpec(r row) *Spec {
	s := &Spec{
		Name:     r.name,
		Number:   -1,
		Arity:    r.arity,
		Flags:    strings.Fields(r.flags),
		FirstKey: r.keys[0], LastKey: r.keys[1], Step: r.keys[2],
		Group: r.group, Since: r.since, Summary: r.summary,
		Arguments: mustParseSyntax(syntaxOf[r.name]),
		Tips:      strings.Fields(tipsOf[r.name]),
		Differs:   differences[r.name],
		Level:     r.level(),
		Long:      long[r.name],
		Rewrites:  rewrites[r.name],
		OnStore:   r.onStore,
	}
	if s.readsStreams = r.group == "stream" && slices.Contains(s.Flags, "movablekeys"); s.readsStreams { // where they may be
		s.FirstKey, s.LastKey, s.Step = -s.Arity-2, -1, 1
	}
	if s.CountAt = countAt[r.name]; s.CountAt > 0 && s.OnStore && s.FirstKey == 0 { // COMMAND says that it has none
		s.FirstKey, s.LastKey, s.Step = s.CountAt+1, -1, 1
	}
	s.write = slices.Contains(s.Flags, "write")
	s.denyOOM = slices.Contains(s.Flags, "denyoom")
	return s
}

// categories returns the ACL categories. A container has none of its own: those of what
// it holds count.
func (s *Spec) categories() (out []string) {
	if !s.container() {
		name, _, _ := strings.Cut(s.Name, "|")
		words, other := otherCategories[s.Name]
		if !other {
			words, other = otherCategories[name]
		}
		if !other {
			words = categoriesOf[s.Group]
		}
		out = strings.Fields(words)
		switch {
		case s.write:
			out = append(out, "@write")
		case slices.Contains(s.Flags, "readonly") && s.Group != "scripting":
			out = append(out, "@read")
		}
		if slices.Contains(s.Flags, "admin") {
			out = append(out, "@admin", "@dangerous")
		}
		if s.Blocks() {
			out = append(out, "@blocking")
		}
	}
	if slices.Contains(s.Flags, "fast") {
		return append(out, "@fast")
	}
	return append(out, "@slow")
}
