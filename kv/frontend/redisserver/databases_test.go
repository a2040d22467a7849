package redisserver_test

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/tracking"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
)

// undivided runs a server of one group.
func undivided(t *testing.T) *world { return undividedWith(t, redisserver.Options{}) }

func undividedWith(t *testing.T, opts redisserver.Options) *world {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g := newFakeGroup(1)
	g.store.TrackDeletions()
	return serveGroups(t, l, opts, g)
}

// samples are calls of commands for which a key, and 1 for each other argument, make no sense.
var samples = map[string]string{
	"hgetdel": "hgetdel a fields 1 1",
	"hgetex":  "hgetex a persist fields 1 1",
	"hsetex":  "hsetex a fields 1 1 1",
	"msetex":  "msetex 2 c 1 e 1 nx",

	"bitfield":         "bitfield a set u8 0 1 get u8 0",
	"bitfield_ro":      "bitfield_ro a get u8 0",
	"bitop":            "bitop or a a b",
	"blmove":           "blmove a c left right 1",
	"blmpop":           "blmpop 1 2 e a left",
	"blpop":            "blpop e a 1",
	"brpop":            "brpop e a 1",
	"bzmpop":           "bzmpop 1 2 e a min",
	"bzpopmax":         "bzpopmax e a 1",
	"bzpopmin":         "bzpopmin e a 1",
	"copy":             "copy a c",
	"eval":             "eval return{KEYS[1],redis.call('incr',KEYS[1]),redis.call('get','b')} 1 a",
	"eval_ro":          "eval_ro return{KEYS[1],redis.call('get',KEYS[1]),redis.call('get','b')} 1 a",
	"flushdb":          "flushdb",
	"hrandfield":       "hrandfield a 9",
	"keys":             "keys *",
	"lcs":              "lcs a b",
	"linsert":          "linsert a before 5 1",
	"lmove":            "lmove a c left left",
	"lmpop":            "lmpop 2 e a left count 2",
	"memory":           "memory usage a",
	"move":             "move a 5",
	"mset":             "mset a 1 b 2 c 3",
	"msetnx":           "msetnx c 3 d 4",
	"object":           "object encoding a",
	"pfadd":            "pfadd c x",
	"pfcount":          "pfcount c",
	"pfmerge":          "pfmerge c d",
	"raftkv.once":      "raftkv.once a me 1 incr a",
	"rename":           "rename a c",
	"renamenx":         "renamenx a c",
	"scan":             "scan 0 count 1000",
	"setbit":           "setbit a 7 1",
	"sintercard":       "sintercard 2 a b",
	"sort":             "sort l by w_* get # get w_* get h_*->1 store c",
	"sort_ro":          "sort_ro l by w_* get # get w_* get h_*->1 get *",
	"spop":             "spop a 9",
	"srandmember":      "srandmember a 9",
	"zdiff":            "zdiff 2 a b",
	"zdiffstore":       "zdiffstore c 2 a b",
	"zinter":           "zinter 2 a b",
	"zintercard":       "zintercard 2 a b",
	"zinterstore":      "zinterstore c 2 a b",
	"zlexcount":        "zlexcount a - +",
	"zmpop":            "zmpop 2 e a min",
	"zrandmember":      "zrandmember a 9",
	"zrangebylex":      "zrangebylex a - +",
	"zremrangebylex":   "zremrangebylex a - +",
	"zrevrangebylex":   "zrevrangebylex a + -",
	"zunion":           "zunion 2 a b",
	"zunionstore":      "zunionstore c 2 a b",
	"zremrangebyscore": "zremrangebyscore a 0 1",

	"hexpire":      "hexpire a 0 fields 1 1",
	"hexpireat":    "hexpireat a 9000000000 fields 1 1",
	"hexpiretime":  "hexpiretime a fields 1 1",
	"hpersist":     "hpersist a fields 1 1",
	"hpexpire":     "hpexpire a 0 fields 1 1",
	"hpexpireat":   "hpexpireat a 9000000000000 fields 1 1",
	"hpexpiretime": "hpexpiretime a fields 1 1",
	"hpttl":        "hpttl a fields 1 1",
	"httl":         "httl a fields 1 1",

	"xack":       "xack a 5 1",
	"xadd":       "xadd a 9 f v",
	"xautoclaim": "xautoclaim a 5 c 0 0",
	"xclaim":     "xclaim a 5 c 0 1 force time 1",
	"xgroup":     "xgroup create c g 0 mkstream",
	"xinfo":      "xinfo groups a",
	"xpending":   "xpending a 5",
	"xrange":     "xrange a - +",
	"xread":      "xread streams a c 0 0",
	"xreadgroup": "xreadgroup group 5 c streams a b > >",
	"xrevrange":  "xrevrange a + -",
	"xtrim":      "xtrim a maxlen 0",

	"georadius":            "georadius a -180 -85 99 km store c",
	"georadius_ro":         "georadius_ro a -180 -85 99 km",
	"georadiusbymember":    "georadiusbymember a 1 99 km storedist c",
	"georadiusbymember_ro": "georadiusbymember_ro a 1 99 km",
	"geosearch":            "geosearch a frommember 1 byradius 99 km",
	"geosearchstore":       "geosearchstore c a frommember 1 byradius 99 km",
}

// sampleOf returns a valid call of a command.
func sampleOf(spec *command.Spec) []string {
	words := strings.Fields(samples[spec.Name])
	if len(words) == 0 {
		words = []string{spec.Name}
		for range spec.KeyCount(max(spec.Arity, -spec.Arity)) {
			words = append(words, "a")
		}
		for len(words) < max(spec.Arity, -spec.Arity) {
			words = append(words, "1")
		}
	}
	return words
}

// untried are commands on keys that cannot be tried like this: there is no node that lists or watches, and what
// is restored must first be dumped. EVALSHA goes the way of EVAL.
var untried = []string{"evalsha", "evalsha_ro", "fcall", "fcall_ro", "raftkv.list", "raftkv.put", "raftkv.watch", "restore", "restore-asking", "raftkv.version", "raftkv.delifversion"}

// filled are calls that make a key hold something, by the groups of the commands that are tried on it.
var filled = map[string]string{"stream": "xgroup create %s %s 0 mkstream", "hash": "hset %s 1 %s", "list": "rpush %s 5 %s", "set": "sadd %s 1 %s", "sorted-set": "zadd %s 1 1 2 %s", "geo": "zadd %s 1 1 2 %s"}

// Whatever a client does in its database, it neither sees nor changes what others have in theirs. Each command of
// the table that has to do with keys is tried: with keys of the same names in the other database, and without.
func TestDatabasesAreApart(t *testing.T) {
	w := undivided(t)
	us, them := w.dial(t), w.dial(t)
	call := func(p *peer, words ...string) string {
		p.send(words...)
		return p.get()
	}
	do := func(p *peer, lines ...string) (replies string) { // in one pipeline
		fmt.Fprint(p, strings.Join(lines, "\r\n")+"\r\n")
		for range lines {
			replies += p.get() + " "
		}
		return replies
	}
	fill := func(p *peer, group, value string, keys ...string) {
		lines := []string{"rpush l 1 2", "mset w_1 " + value + " w_2 1", "hset h_1 1 " + value}
		for _, key := range keys {
			if lines = append(lines, fmt.Sprintf(cmp.Or(filled[group], "set %s %s"), key, value)); group == "stream" {
				lines = append(lines, fmt.Sprintf("xadd %s 1 f %s", key, value))
			}
		}
		do(p, lines...)
	}
	held := func(p *peer, group string) string {
		var lines []string
		for _, key := range strings.Fields("a b c d e l w_1 h_1") {
			if group == "stream" && call(p, "TYPE", key) == "stream" { // its dump has times
				lines = append(lines, "XRANGE "+key+" - +", "XINFO GROUPS "+key)
			} else {
				lines = append(lines, "DUMP "+key)
			}
		}
		return do(p, lines...)
	}
	for _, spec := range command.All() {
		named := slices.Contains([]string{"dbsize", "flushdb", "keys", "memory", "object", "randomkey", "scan"}, spec.Name)
		if !spec.OnKeys() && !named || slices.Contains(untried, spec.Name) {
			continue
		}
		words := sampleOf(spec)
		for ours := range 2 {
			var replies []string
			for _, others := range []bool{false, true} {
				do(us, "FLUSHALL", fmt.Sprint("SELECT ", ours))
				call(them, "SELECT", fmt.Sprint(1-ours))
				fill(us, spec.Group, "5", "a", "b")
				before := ""
				if others {
					fill(them, spec.Group, "7", "a", "b", "c", "e")
					before = held(them, spec.Group)
				}
				reply := call(us, words...)
				if strings.HasPrefix(reply, "ERR") || strings.HasPrefix(reply, "WRONGTYPE") || strings.Contains(reply, "\x00db") {
					t.Errorf("%q in database %d: %q", words, ours, reply)
				}
				if spec.Name == "randomkey" {
					reply = fmt.Sprint(len(reply) < 4)
				}
				call(us, "UNWATCH")
				replies = append(replies, reply+" and then "+held(us, spec.Group))
				if others && held(them, spec.Group) != before {
					t.Errorf("%q in database %d has changed database %d", words, ours, 1-ours)
				}
			}
			if replies[0] != replies[1] {
				t.Errorf("%q in database %d: %q, and %q if there are keys in database %d", words, ours, replies[0], replies[1], 1-ours)
			}
		}
	}
}

// SORT finds keys by elements, which may be anything, names of other databases included.
func TestSortFindsNoOtherDatabase(t *testing.T) {
	w := undivided(t)
	us, them := w.dial(t), w.dial(t)
	for _, words := range [][]string{{"SELECT", "1"}, {"SET", "a", "secret"}} {
		us.send(words...)
		us.get()
	}
	them.send("RPUSH", "l", database.Prefix(1)+"a")
	them.get()
	them.send("SORT", "l", "ALPHA", "BY", "nosort", "GET", "*")
	if got := them.get(); got != "[(nil)]" {
		t.Errorf("SORT finds %s", got)
	}
}

// A transaction goes on in the database that it selects, and a script does so for itself alone.
func TestSelectInTransactionsAndScripts(t *testing.T) {
	w := undivided(t)
	p := w.dial(t)
	for _, step := range [][2]string{
		{"SELECT 2", "OK"},
		{"SET a two", "OK"},
		{"MULTI", "OK"},
		{"GET a", "QUEUED"},
		{"SELECT 1", "QUEUED"},
		{"SET a one", "QUEUED"},
		{"EVAL return{KEYS[1],redis.call('get',KEYS[1])} 1 a", "QUEUED"},
		{"OBJECT REFCOUNT a", "QUEUED"},
		{"EXEC", "[two OK OK [a one] 1]"},
		{"GET a", "one"},
		{"MULTI", "OK"},
		{"SELECT 2", "QUEUED"},
		{"DISCARD", "OK"},
		{"GET a", "one"},
		{"EVAL redis.call('select',2)return{redis.call('get','a'),redis.call('move','a',0)} 0", "[two 1]"},
		{"GET a", "one"},
		{"COPY a a DB 2 REPLACE", "1"},
		{"MOVE a 2", "0"},
		{"MOVE a 1", "ERR source and destination objects are the same"},
		{"SELECT 16", "ERR DB index is out of range"},
		{"RESET", "RESET"},
		{"GET a", "two"},
		{"INFO keyspace", ""},
	} {
		p.send(strings.Fields(step[0])...)
		if got := p.get(); got != step[1] && step[1] != "" {
			t.Errorf("%s: %q instead of %q", step[0], got, step[1])
		}
	}
}

// The keys of the databases are stored under names that begin so. In database 0 no client can say them.
func TestNoKeyIsInTwoDatabases(t *testing.T) {
	w := undivided(t)
	us, them := w.dial(t), w.dial(t)
	us.send("SELECT", "1")
	us.get()
	us.send("SET", "a", "1")
	us.get()
	name := database.Prefix(1) + "a"
	for _, refused := range [][]string{
		{"GET", name}, {"MSET", "b", "1", name, "2"}, {"COPY", name, "b", "DB", "2"}, {"MOVE", name, "2"}, {"KEYS", database.Prefix(1) + "*"},
		{"SCAN", "0", "MATCH", database.Prefix(1) + "*"}, {"RAFTKV.ONCE", "b", "me", "1", "DEL", name}, {"OBJECT", "ENCODING", name},
		{"EVAL", "return redis.call('get',KEYS[1])", "1", name}, {"EVAL", "return redis.call('get',ARGV[1])", "0", name}, {"WATCH", name},
	} {
		them.send(refused...)
		if got := them.get(); !strings.Contains(got, "are reserved for other databases") {
			t.Errorf("%q: %s", refused, got)
		}
	}
	for _, allowed := range [][]string{{"SET", "b", name}, {"SET", database.Prefix(1)[:5], "1"}} {
		them.send(allowed...)
		if got := them.get(); got != "OK" {
			t.Errorf("%q: %s", allowed, got)
		}
	}
}

// The prefixes of users are those of names in any database.
func TestUsersInDatabases(t *testing.T) {
	w := undividedWith(t, redisserver.Options{Access: withAuthenticator("boss")})
	boss, app := w.dial(t), w.dial(t)
	boss.says("AUTH boss", "+OK")
	boss.says("ACL SETUSER app on "+hashedPassword("one")+" resetkeys ~app:* +@write", "+OK")
	app.says("AUTH app one", "+OK")
	app.says("SELECT 1", "+OK")
	for _, x := range [][2]string{
		{"SET app:1 x", "+OK"}, {"SET other x", "-NOPERM"}, {`SET "{\x00db1}app:1" x`, "-NOPERM"}, {`SET "{\x00db2}app:1" x`, "-NOPERM"},
		{"MOVE app:1 2", ":1"}, {"MOVE other 2", "-NOPERM"}, {"KEYS *", "-NOPERM"}, {"KEYS app:*", "*0"}, {"SCAN 0", "-NOPERM"},
		{"SORT app:l BY app:w* GET app:*", "*0"}, {"SORT app:l GET other:*", "-NOPERM"},
		{"MULTI", "+OK"}, {"SORT app:l BY app:w* STORE app:s", "+QUEUED"}, {"LPOP app:l", "+QUEUED"}, {"EXEC", "*2"},
	} {
		app.says(x[0], x[1])
	}
}

// What clients are told without asking has the names that they know.
func TestNotificationsInDatabases(t *testing.T) {
	table := tracking.New()
	w := undividedWith(t, redisserver.Options{Tracking: table})
	w.groups[0].store.Observe(trackingObserver{table, w.groups[0]})
	p, all, q, m := w.dial(t), w.dial(t), w.dial(t), w.dial(t)
	for _, c := range []*peer{p, all} {
		c.send("HELLO", "3")
		c.get()
	}
	p.sees("SELECT 1", "OK")
	p.sees("CLIENT TRACKING ON", "OK")
	p.sees("GET a", "(nil)")
	all.sees("CLIENT TRACKING ON BCAST PREFIX a", "OK")
	q.sees("SET a 0", "OK")
	all.want("[invalidate [a]]")
	q.sees("SELECT 1", "OK")
	q.sees("SET b 1", "OK")
	m.sees("MONITOR", "OK")
	q.send("EVAL", "return redis.call('set',KEYS[1],1)", "1", "a")
	q.want("OK")
	p.want("[invalidate [a]]")
	all.want("[invalidate [a]]")
	for _, want := range []string{`"EVAL" "return redis.call('set',KEYS[1],1)" "1" "a"`, `[1 lua] "set" "a" "1"`} {
		if got := m.get(); !strings.Contains(got, "[1 ") || !strings.HasSuffix(got, want) {
			t.Errorf("MONITOR shows %s", got)
		}
	}
}

// All keys of a database are in one slot. To a watched key that is not there, only itself matters.
func TestWatchOfMissingKeys(t *testing.T) {
	w := undivided(t)
	us, them := w.dial(t), w.dial(t)
	call := func(p *peer, line string) string {
		p.send(strings.Fields(line)...)
		return p.get()
	}
	for _, db := range []string{"SELECT 0", "SELECT 1"} {
		call(us, db)
		call(them, db)
		for _, c := range []struct {
			others []string
			want   string
		}{
			{[]string{"SET {x}b 1", "DEL {x}b"}, "[OK 1]"},
			{[]string{"SET {x}a 1"}, "(nil)"},
			{[]string{"SET {x}a 1", "DEL {x}a"}, "(nil)"},
		} {
			for _, queued := range []string{"SET {x}c 1", "EVAL return(redis.call('set','{x}c',1)) 0"} {
				call(us, "DEL {x}a {x}c")
				call(us, "WATCH {x}a")
				for _, line := range c.others {
					call(them, line)
				}
				call(us, "MULTI")
				call(us, queued)
				call(us, "EXISTS {x}c")
				if got := call(us, "EXEC"); got != c.want {
					t.Errorf("%s, after %q: EXEC of %s answers %s, not %s", db, c.others, queued, got, c.want)
				}
			}
		}
	}
}

// Where groups share the slots there is one database.
func TestDividedClustersHaveOneDatabase(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		for _, refused := range []string{"SELECT 1", "MOVE a 1", "SWAPDB 0 1"} {
			p.send(strings.Fields(refused)...)
			if got := p.get(); !strings.Contains(got, "not allowed in cluster mode") {
				t.Errorf("%s: %q", refused, got)
			}
		}
	})
}
