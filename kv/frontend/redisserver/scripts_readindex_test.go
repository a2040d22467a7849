package redisserver_test

import (
	"net"
	"testing"

	"raftkv/kv"
	"raftkv/kv/frontend/redisserver"
)

// In this test read indexes fail, and entries succeed. So a reply shows whether the script has needed a read index.
func TestScriptNeedsReadIndexUnlessItsEntryValidatesIt(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g, refused := newFakeGroup(1), string(kv.ErrNoQuorum)
	p := serveGroups(t, l, redisserver.Options{MaxCommand: 10 << 10}, g).dial(t)
	g.alone.Store(true)
	for _, x := range []struct{ script, want string }{
		{"return redis.call('incr', KEYS[1])", "1"},
		{"return redis.call('get', KEYS[1])", refused},
		{"return redis.call('setnx', KEYS[1], 5)", refused},
		{"return redis.call('append', KEYS[1], string.rep('v', 20000))", refused}, // too large for an entry
		{"redis.call('incr', KEYS[1]) error('undone')", refused},
		{"return redis.call('incrby', KEYS[1], redis.call('dbsize'))", refused},
		{"return redis.call('incrby', KEYS[1], #redis.pcall('keys', '*'))", refused},
	} {
		if got := p.do("EVAL", x.script, "1", "k"); got != x.want {
			t.Errorf("%s: %q instead of %q", x.script, got, x.want)
		}
	}
	g.away.Store(true)
	g.inSync.Store(true) // only a read index gives the script a time after its request
	if got := p.do("EVAL", "return redis.call('incr', KEYS[1])", "1", "k"); got != refused {
		t.Errorf("on a follower: %q instead of %q", got, refused)
	}
}

// A leader may apply an acknowledged write only during the read index: a follower may have applied it earlier.
func TestScriptWithoutWritesSeesStateAfterItsReadIndex(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, g := w.dial(t), w.of("k")
		p.sees("SET k old", "OK")
		g.hold()
		copied := g.nextLook()
		p.send("EVAL", "return redis.call('get', KEYS[1])", "1", "k")
		<-copied
		g.write("SET", "k", "new")
		g.release()
		p.want("new")
	})
}
