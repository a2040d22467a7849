package redisserver_test

import (
	"net"
	"strings"
	"testing"

	"raftkv/kv/frontend/redisserver"
)

func serveOneGroup(t *testing.T, opts redisserver.Options) *world {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return serveGroups(t, l, opts, newFakeGroup(1))
}

// redis8Transcript has commands with the replies of redis-server 8.8.
const redis8Transcript = `hsetex h fields 2 a 1 b 2 -> 1
hsetex h fnx fields 2 a 9 c 3 -> 0
hsetex h fxx fields 2 a 9 c 3 -> 0
hsetex h fxx exat 9000000000 fields 1 a 5 -> 1
hsetex h keepttl fields 1 a 6 -> 1
hexpiretime h fields 3 a b c -> [9000000000 -1 -2]
hgetex h pxat 9000000001000 fields 3 b c b -> [2 (nil) 2]
hgetex h persist fields 1 a -> [6]
hexpiretime h fields 2 a b -> [-1 9000000001]
hsetex h fields 1 b 7 -> 1
hexpiretime h fields 1 b -> [-1]
hsetex h fields 1 c 3 ex 1000 -> 1
hgetex h px 0 fields 2 c c -> [3 (nil)]
hsetex h pxat 1 fields 2 b 8 d 4 -> 1
hgetall h -> [a 6]
hgetdel h fields 3 a a b -> [6 (nil) (nil)]
exists h -> 0
hgetex h ex 10 fields 1 a -> [(nil)]
hgetex h ex 1 persist fields 1 a -> ERR Only one of EX, PX, EXAT, PXAT or PERSIST arguments can be specified
hgetex h ex -1 fields 1 a -> ERR invalid expire time, must be >= 0
hsetex h fnx fxx fields 1 a 1 -> ERR Only one of FXX or FNX arguments can be specified
hsetex h fields 2 a 1 -> ERR wrong number of arguments
hsetex h fields 0 a 1 -> ERR invalid number of fields
msetex 2 x 1 y 2 exat 9000000000 -> 1
msetex 2 y 3 z 3 nx -> 0
msetex 2 y 3 z 3 xx -> 0
msetex 2 y 4 z 4 keepttl -> 1
expiretime y -> 9000000000
expiretime z -> -1
mget x y z -> [1 4 4]
msetex 2 x 1 z 1 pxat 1 -> 1
exists x y z -> 1
hgetdel y fields 1 a -> WRONGTYPE Operation against a key holding the wrong kind of value
msetex 0 x 1 -> ERR invalid numkeys value
msetex 2 x 1 -> ERR wrong number of key-value pairs
msetex 1 x 1 get -> ERR syntax error
msetex 1 x 1 ex 0 -> ERR invalid expire time in 'msetex' command`

// In a script the commands run in a workspace, and other commands enter the log. The hash makes the script log commands
// instead of final values. Database 1 checks that exactly the keys get its prefix.
func TestCommandsOfRedis8(t *testing.T) {
	for name, prefix := range map[string][]string{
		"direct": nil,
		"script": {"EVAL", "server.call('hincrby', 'other', 'n', 1) return server.pcall(unpack(ARGV))", "0"},
	} {
		t.Run(name, func(t *testing.T) {
			p := serveOneGroup(t, redisserver.Options{}).dial(t)
			p.send("SELECT", "1")
			p.want("OK")
			for line := range strings.SplitSeq(redis8Transcript, "\n") {
				call, want, _ := strings.Cut(line, " -> ")
				p.send(append(prefix, strings.Fields(call)...)...)
				if got := p.get(); got != want {
					t.Errorf("%s: got %s, want %s", call, got, want)
				}
			}
		})
	}
}

func TestCommandsInScriptsAndTransactionsAreCounted(t *testing.T) {
	p := serveOneGroup(t, redisserver.Options{}).dial(t)
	for _, step := range [][2]string{{"MULTI", "OK"}, {"SET a 1", "QUEUED"}, {"EXEC", "[OK]"}, {"WAITAOF 1 0 0", "[1 0]"}} {
		p.send(strings.Fields(step[0])...)
		p.want(step[1])
	}
	p.send("EVAL", "redis.call('incr', KEYS[1]) redis.call('pubsub', 'numpat') return redis.call('info', 'commandstats')", "1", "a")
	info := p.get()
	for _, name := range []string{"set", "incr", "pubsub"} {
		if !strings.Contains(info, "cmdstat_"+name+":calls=1,") {
			t.Errorf("%s is not counted once in %s", name, info)
		}
	}
}
