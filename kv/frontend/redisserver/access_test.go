package redisserver_test

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"raftkv/kv/frontend/acl"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/redis/command"
	"raftkv/kv/security/access"
	"raftkv/kv/security/password"
)

// withAuthenticator returns a gate whose users are kept in memory.
func withAuthenticator(secret string) *access.Authenticator {
	var kept atomic.Pointer[access.Users]
	kept.Store(new(access.Users))
	return &access.Authenticator{Passwords: password.Fixed(secret), StoredUsers: kept.Load, Change: func(_ context.Context, change func(access.Users) (access.Users, error)) error {
		next, err := change(*kept.Load())
		if err == nil {
			kept.Store(&next)
		}
		return err
	}}
}

// hashedPassword is a password as ACL SETUSER takes it, in a hash that costs nothing.
func hashedPassword(text string) string {
	key, err := pbkdf2.Key(sha256.New, text, []byte("saltsalt"), 1, sha256.Size)
	if err != nil {
		panic(err)
	}
	return fmt.Sprintf("#pbkdf2-sha256$1$%x$%x", "saltsalt", key)
}

func (p *peer) says(command, want string) {
	p.t.Helper()
	fmt.Fprintf(p, "%s\r\n", command)
	if got, err := p.r.ReadString('\n'); err != nil || !strings.HasPrefix(got, want) {
		p.t.Errorf("%s: %q, want %q: %v", command, got, want, err)
	}
}

// Users do what their role and their keys permit, by every way to a key, and changes reach those
// who are connected.
func TestUserPermissions(t *testing.T) {
	one, two := hashedPassword("one"), hashedPassword("two")
	eachWay(t, redisserver.Options{Access: withAuthenticator("boss")}, func(t *testing.T, w *world) {
		boss, app := w.dial(t), w.dial(t)
		boss.says("AUTH boss", "+OK")
		boss.says("ACL SETUSER app on "+one+" resetkeys ~app:* +@read", "+OK")
		app.says("AUTH app two", "-WRONGPASS")
		app.says("AUTH app one", "+OK")
		app.says("ACL WHOAMI", "$3")
		app.r.ReadString('\n')
		app.says("GET app:1", "$-1")
		for _, x := range [][2]string{
			{"GET other", "-NOPERM No permissions to access a key"},
			{"MGET {a}app:1 {a}other", "-NOPERM No permissions"},
			{"OBJECT ENCODING other", "-NOPERM No permissions"},
			{"SET app:1 x", "-NOPERM User app has no permissions to run the 'set' command"},
			{"RAFTKV.ONCE app:1 me 1 SET app:1 x", "-NOPERM User app"},
			{"EVAL \"return 1\" 0", "-NOPERM User app"},
			{"FLUSHALL", "-NOPERM User app has no permissions to run the 'flushall' command"},
			{"ACL SETUSER app +@all", "-NOPERM User app has no permissions to run the 'acl|setuser' command"},
			{"KEYS *", "-NOPERM"}, {"KEYS ap*", "-NOPERM"}, {"SCAN 0", "-NOPERM"}, {"SCAN 0 MATCH app:* MATCH *", "-NOPERM"}, {"RANDOMKEY", "-NOPERM"},
			{"RAFTKV.FAULT LIST", "-NOPERM"}, {"MONITOR", "-NOPERM"},
		} {
			app.says(x[0], x[1])
		}
		boss.says("ACL SETUSER app +@write", "+OK")
		app.says("SET app:1 x", "+OK")
		app.says("RAFTKV.ONCE app:{1} me 1 SET other{1} x", "-NOPERM")
		app.says("MULTI", "+OK")
		app.says("SET other x", "-NOPERM")
		app.says("EXEC", "-EXECABORT")
		app.says("MULTI", "+OK")
		app.says("SET app:1 late", "+QUEUED")
		boss.says("ACL SETUSER app -@write", "+OK")
		app.says("EXEC", "-EXECABORT Transaction discarded because of: NOPERM User app has no permissions to run the 'set' command")
		boss.says("ACL SETUSER app +@write", "+OK")
		app.says("EVAL \"return redis.call('GET','other')\" 0", "-ERR The user executing the script")

		// Two passwords while clients change over; without the first, its connections end.
		boss.says("ACL SETUSER app "+two, "+OK")
		again := w.dial(t)
		again.says("AUTH app two", "+OK")
		boss.says("ACL SETUSER app !"+one[1:], "+OK")
		again.says("GET app:1", "$1")
		again.r.ReadString('\n')
		boss.says("ACL DELUSER app nobody", ":1")
		again.says("GET app:1", "-NOAUTH")
		again.wantEnd()
		boss.says("ACL SETUSER late on "+two, "+OK")
		late := w.dial(t)
		late.says("AUTH late two", "+OK")
		boss.says("CLIENT KILL USER nobody", "-ERR")
		boss.says("CLIENT KILL USER late", ":1")
		late.wantEnd()
		boss.says("ACL SETUSER chief on "+two+" ~app:* +@all", "+OK") // the prefix would hold for nothing that admins do
		chief := w.dial(t)
		chief.says("AUTH chief two", "+OK")
		chief.says("SET app:1 x", "+OK")
		chief.says("MONITOR", "-NOPERM")
		boss.says("ACL SETUSER default off", "-ERR")
		boss.says("ACL SETUSER x ~a?", "-ERR Error in ACL SETUSER modifier '~a?'")
	})
}

// Whoever is told something without asking hears no more once the right to it is gone.
func TestRevokedUserGetsNoPushes(t *testing.T) {
	one, two := hashedPassword("one"), hashedPassword("two")
	ways := map[string]string{
		"SUBSCRIBE app:1": "+@read ~app:*", "PSUBSCRIBE app:*": "+@read ~app:*", "SSUBSCRIBE app:1": "+@read ~app:*",
		"CLIENT TRACKING ON": "+@read ~app:*", "CLIENT TRACKING ON BCAST PREFIX app:": "+@read ~app:*", "MONITOR": "+@all allkeys",
	}
	changes := map[string]string{
		"ACL DELUSER app": "", "ACL SETUSER app off": "", "ACL SETUSER app !" + one[1:] + " " + two: "",
		"ACL SETUSER app -@all": "CLIENT TRACKING ON", "ACL SETUSER app resetkeys ~other": "CLIENT TRACKING ON", // who is told of what was read before
	}
	answers := map[bool]string{true: ">3", false: "+OK"}
	gate := withAuthenticator("boss")
	eachWay(t, redisserver.Options{Access: gate, LoginTimeout: patience}, func(t *testing.T, w *world) {
		boss := w.dial(t)
		boss.says("AUTH boss", "+OK")
		for way, rights := range ways {
			for change, but := range changes {
				if way == but {
					continue
				}
				boss.says("ACL SETUSER app reset on "+one+" "+rights, "+OK")
				app := w.dial(t)
				app.says("HELLO 3 AUTH app one", "%")
				for line := ""; !strings.Contains(line, "modules"); { // the last field of HELLO, and its value
					line, _ = app.r.ReadString('\n')
				}
				app.says("", "*0")
				app.says(way, answers[strings.Contains(way, "SUBSCRIBE")])
				boss.says(change, "")
				gate.Review()
				if _, err := io.Copy(io.Discard, app.r); err != nil {
					t.Errorf("%s goes on after %s: %v", way, change, err)
				}
			}
		}
	})
}

// A node that has not heard for a while who may do what lets in nobody but the user default, and ends
// what it tells others.
func TestStaleUsersCannotLogIn(t *testing.T) {
	var silent atomic.Bool
	gate := withAuthenticator("boss")
	gate.Fresh = func() bool { return !silent.Load() }
	eachWay(t, redisserver.Options{Access: gate, LoginTimeout: patience}, func(t *testing.T, w *world) {
		silent.Store(false)
		boss, app, listener := w.dial(t), w.dial(t), w.dial(t)
		boss.says("AUTH boss", "+OK")
		boss.says("ACL SETUSER app on "+hashedPassword("one")+" allkeys +@read", "+OK")
		app.says("AUTH app one", "+OK")
		listener.says("AUTH app one", "+OK")
		listener.send("SUBSCRIBE", "a")
		listener.want("[subscribe a 1]")
		silent.Store(true)
		app.says("GET a", "-CLUSTERDOWN cannot check permissions: this node's list of users")
		w.dial(t).says("AUTH app one", "-CLUSTERDOWN cannot check permissions: this node's list of users")
		boss.says("GET a", "$-1")
		listener.wantEnd()
		silent.Store(false)
		app.says("GET a", "$-1")
	})
}

// Who has logged in as the user default by a password that is none any more logs in again.
func TestOldPasswordEndsItsConnections(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	source := new(password.Source)
	write := func(lines string) {
		t.Helper()
		err := os.WriteFile(file, []byte(lines), 0o600)
		if err == nil {
			_, err = source.Refresh()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	write("new\n")
	source, err := password.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	gate := &access.Authenticator{Passwords: source}
	blocks(t, redisserver.Options{Access: gate, LoginTimeout: patience}, func(t *testing.T, w *world) {
		write("new\nold\n")
		before, after := w.dial(t), w.dial(t)
		before.says("AUTH old", "+OK")
		after.says("AUTH new", "+OK")
		subscriber := w.dial(t)
		subscriber.send("HELLO", "3", "AUTH", "default", "old")
		subscriber.get()
		subscriber.sees("SUBSCRIBE a", "[subscribe a 1]")
		subscriber.send("BLPOP", "empty", "0")
		after.awaitInfo("blocked_clients", 1)
		worker := w.dial(t)
		worker.says("AUTH old", "+OK")
		worker.waits(w, after, "BLPOP jobs 0")
		write("new\n")
		gate.Review()
		before.wantEnd()
		after.sees("RPUSH jobs a", "1")
		worker.want("NOAUTH Authentication required.")
		worker.wantEnd()
		after.sees("LPOP jobs", "a")
		subscriber.wantEnd()
		after.says("PING", "+PONG")
	})
}

func TestUnchangedRulesLogNobodyOut(t *testing.T) {
	gate := withAuthenticator("boss")
	eachWay(t, redisserver.Options{Access: gate, LoginTimeout: patience}, func(t *testing.T, w *world) {
		const rules = "ACL SETUSER app reset on >secret ~app:* +@read"
		boss, app, returning, cache := w.dial(t), w.dial(t), w.dial(t), w.dial(t)
		boss.says("AUTH boss", "+OK")
		boss.says(rules, "+OK")
		for _, p := range []*peer{app, returning, cache} {
			p.says("AUTH app secret", "+OK")
		}
		cache.says("CLIENT TRACKING ON BCAST PREFIX app:", "+OK")
		boss.says(rules, "+OK")
		gate.Review()
		app.says("GET app:1", "$-1")
		cache.says("GET app:1", "$-1")

		boss.says("ACL SETUSER app resetpass "+hashedPassword("next"), "+OK")
		app.says("GET app:1", "-NOAUTH")
		app.wantEnd()
		returning.says("AUTH app next", "+OK")
		returning.says("GET app:1", "$-1")
	})
}

func TestDenialsInScriptsAreLogged(t *testing.T) {
	eachWay(t, redisserver.Options{Access: withAuthenticator("boss")}, func(t *testing.T, w *world) {
		boss, app := w.dial(t), w.dial(t)
		boss.says("AUTH boss", "+OK")
		boss.says("ACL SETUSER app on "+hashedPassword("one")+" ~app:* +@write", "+OK")
		app.says("AUTH app one", "+OK")
		for name, reason := range map[string]string{"SET": "key", "PUBLISH": "channel"} {
			app.says(`EVAL "return redis.call(ARGV[1],'other','x')" 0 `+name, "-ERR The user executing the script")
			boss.send("ACL", "LOG")
			if got := boss.get(); !strings.HasPrefix(got, "[[count 1 reason "+reason+" context lua object other username app ") {
				t.Errorf("%s: %s", name, got)
			}
		}
	})
}

// Guesses are told of, and end the connection.
func TestWrongPasswords(t *testing.T) {
	eachWay(t, redisserver.Options{Password: "boss"}, func(t *testing.T, w *world) {
		stranger := w.dial(t)
		for range 5 {
			stranger.says("AUTH guess", "-WRONGPASS")
		}
		if text, err := stranger.r.ReadString('\n'); err == nil {
			t.Errorf("after five guesses the connection goes on: %q", text)
		}
		boss := w.dial(t)
		boss.says("AUTH boss", "+OK")
		boss.says("ACL LOG", "*1")
		for _, want := range []string{"*20", "$5", "count", ":5", "$6", "reason", "$4", "auth"} {
			if got, _ := boss.r.ReadString('\n'); strings.TrimSpace(got) != want {
				t.Errorf("ACL LOG says %q, want %q", got, want)
			}
		}
	})
}

// What a client was not let do is noted once, also behind a command that was executed with it.
func TestDenialsAreLoggedOnce(t *testing.T) {
	one := hashedPassword("one")
	eachWay(t, redisserver.Options{Access: withAuthenticator("boss")}, func(t *testing.T, w *world) {
		boss, app := w.dial(t), w.dial(t)
		boss.says("AUTH boss", "+OK")
		boss.says("ACL SETUSER app on "+one+" resetkeys ~app:* +@read", "+OK")
		app.says("AUTH app one", "+OK")
		app.Write([]byte("GET app:1\r\nGET other\r\n"))
		app.want("(nil)")
		app.want("NOPERM No permissions to access a key")
		boss.send("ACL", "LOG")
		if got := boss.get(); !strings.HasPrefix(got, "[[count 1 reason key ") {
			t.Error(got)
		}
	})
}

// A script can ask what its user may do.
func TestScriptsAskForRights(t *testing.T) {
	one := hashedPassword("one")
	eachWay(t, redisserver.Options{Access: withAuthenticator("boss")}, func(t *testing.T, w *world) {
		boss, app := w.dial(t), w.dial(t)
		boss.says("AUTH boss", "+OK")
		boss.says("ACL SETUSER app on "+one+" resetkeys ~app:* +@write", "+OK")
		app.says("AUTH app one", "+OK")
		const may = "return {" +
			"tostring(redis.acl_check_cmd('set', 'app:1', 'x')), tostring(redis.acl_check_cmd('set', 'other', 'x'))," +
			"tostring(redis.acl_check_cmd('set')), tostring(redis.acl_check_cmd('flushall')), tostring(redis.acl_check_cmd('config', 'get'))," +
			"tostring(redis.acl_check_cmd('publish', 'other', 'x'))}"
		app.send("EVAL", may, "0")
		app.want("[true false true false false false]")
		boss.send("EVAL", may, "0")
		boss.want("[true true true true true true]")
	})
}

// Every command has a role that somebody chose: a new one is added to its line here.
func TestRoleOfEveryCommand(t *testing.T) {
	got := make(map[access.Role][]string)
	for _, s := range command.All() {
		if len(s.Subcommands) == 0 || s.Arity == -1 {
			got[acl.Role(s)] = append(got[acl.Role(s)], s.Name)
		}
		for _, sub := range s.Subcommands {
			got[acl.Role(sub)] = append(got[acl.Role(sub)], sub.Name)
		}
	}
	for role, want := range rolesOfCommands {
		names := strings.Fields(want)
		slices.Sort(names)
		slices.Sort(got[role])
		if !slices.Equal(got[role], names) {
			t.Errorf("role %q:\n%s", role, strings.Join(got[role], " "))
		}
	}
}

var rolesOfCommands = map[access.Role]string{
	access.None: "auth hello quit reset",
	access.Read: `acl|cat acl|genpass acl|help acl|whoami asking bitcount bitfield_ro bitpos client|caching client|getname client|getredir
		client|help client|id client|info client|no-touch client|reply client|setinfo client|setname client|tracking client|trackinginfo
		cluster|countkeysinslot cluster|getkeysinslot cluster|help cluster|info cluster|keyslot cluster|links cluster|myid cluster|myshardid
		cluster|nodes cluster|shards cluster|slot-stats cluster|slots command command|count command|docs command|getkeys command|getkeysandflags command|help
		command|info command|list config|help dbsize discard dump echo eval_ro evalsha_ro exec exists expiretime fcall fcall_ro
		function|dump function|help function|kill
		function|list function|stats get getbit getrange info keys lastsave latency|help lcs lolwut memory|doctor memory|help
		memory|malloc-stats memory|purge memory|stats memory|usage mget module|help multi object|encoding object|freq object|help
		object|idletime object|refcount pexpiretime pfcount ping psubscribe pttl pubsub|channels pubsub|help pubsub|numpat pubsub|numsub
		pubsub|shardchannels pubsub|shardnumsub punsubscribe raftkv.changes raftkv.list raftkv.version raftkv.watch randomkey readonly readwrite role scan script|exists script|help
		select slowlog|help ssubscribe strlen subscribe substr sunsubscribe time touch ttl type unsubscribe unwatch wait watch hexists hget hgetall hkeys hlen hmget hrandfield hscan hstrlen hvals
		lindex llen lpos lrange scard sdiff sinter sintercard sismember smembers smismember sort_ro srandmember sscan sunion zcard zcount zdiff zinter
		zintercard zlexcount zmscore zrandmember zrange zrangebylex zrangebyscore zrank zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan
		xgroup|help xinfo|consumers xinfo|groups xinfo|help xinfo|stream xlen xpending xrange xread xrevrange
		sentinel|get-master-addr-by-name sentinel|help sentinel|master sentinel|masters sentinel|myid sentinel|replicas
		sentinel|sentinels sentinel|slaves waitaof
		zscore zunion
		geodist geohash geopos georadius_ro georadiusbymember_ro geosearch hexpiretime hpexpiretime hpttl httl`,
	access.Write: `append bitfield bitop copy decr decrby del delifeq eval evalsha expire expireat function|delete function|flush
		function|load function|restore getdel getex getset
		incr incrby incrbyfloat move mset msetnx persist pexpire pexpireat pfadd pfmerge psetex publish raftkv.delifversion raftkv.move raftkv.once raftkv.put raftkv.spop rename renamenx restore
		restore-asking script|load set setbit setex setnx setrange spublish unlink blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin hdel hincrby hincrbyfloat hmset hset
		hsetnx linsert lmove lmpop lpop lpush lpushx lrem lset ltrim rpop rpoplpush rpush rpushx sadd sdiffstore sinterstore smove sort spop srem
		sunionstore zadd zdiffstore zincrby zinterstore zmpop zpopmax zpopmin zrangestore zrem zremrangebylex zremrangebyrank zremrangebyscore
		xack xadd xautoclaim xclaim xdel xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid xreadgroup xsetid xtrim
		hgetdel hgetex hsetex msetex
		zunionstore
		geoadd georadius georadiusbymember geosearchstore hexpire hexpireat hpersist hpexpire hpexpireat`,
	access.Admin: `acl|deluser acl|dryrun acl|getuser acl|list acl|load acl|log acl|save acl|setuser acl|users bgrewriteaof bgsave
		client|kill client|list client|no-evict client|pause client|unblock client|unpause cluster|addslots cluster|addslotsrange
		cluster|bumpepoch cluster|count-failure-reports cluster|saveconfig
		cluster|delslots cluster|delslotsrange cluster|failover cluster|flushslots cluster|forget cluster|meet cluster|replicas
		cluster|replicate cluster|reset cluster|set-config-epoch cluster|setslot cluster|slaves config|get config|resetstat config|rewrite
		config|set debug failover flushall flushdb latency|doctor latency|graph latency|histogram latency|history latency|latest latency|reset module|list monitor
		psync replconf sync
		raftkv.bring raftkv.fault raftkv.show replicaof save script|flush script|kill shutdown slaveof slowlog|get slowlog|len slowlog|reset swapdb`,
}

// Every user may subscribe to Sentinel's patterns, which also match channels that anybody can publish to.
func TestSentinelPatternsRevealNoOtherChannel(t *testing.T) {
	eachWay(t, redisserver.Options{Access: withAuthenticator("boss")}, func(t *testing.T, w *world) {
		admin, listener, shop := w.dial(t), w.dial(t), w.dial(t)
		admin.sees("AUTH boss", "OK")
		admin.sees("ACL SETUSER shop on "+hashedPassword("p")+" ~shop:* +@read resetchannels", "OK")
		listener.sees("AUTH boss", "OK")
		shop.sees("AUTH shop p", "OK")
		for i, pattern := range []string{"switch-master", "[-+]odown"} {
			channel := strings.Replace(pattern, "[-+]", "+", 1)
			shop.sees("PSUBSCRIBE "+pattern, fmt.Sprintf("[psubscribe %s %d]", pattern, i+1))
			listener.sees("PSUBSCRIBE "+pattern, fmt.Sprintf("[psubscribe %s %d]", pattern, i+1))
			admin.sees("PUBLISH "+channel+" private", "1")
			listener.want("[pmessage " + pattern + " " + channel + " private]")
		}
	})
}
