package redisserver_test

import (
	"testing"

	"raftkv/kv/frontend/redisserver"
)

func TestNotifySetting(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		for set, shown := range map[string]string{"KEA": "AKE", "$gE": "g$E", "g$lshzxetdK": "AK", "nmKEA": "AKEm", "n": "n", "xKE": "xKE"} {
			p.sees("CONFIG SET notify-keyspace-events "+set, "OK")
			p.sees("CONFIG GET notify-keyspace-events", "[notify-keyspace-events "+shown+"]")
		}
		p.sees("CONFIG SET notify-keyspace-events Kq", "ERR CONFIG SET failed (possibly related to argument 'notify-keyspace-events') - Invalid event class character. Use 'Ag$lshzxeKEtmdn'.")
		p.send("CONFIG", "SET", "notify-keyspace-events", "")
		p.want("OK")
		p.sees("CONFIG GET notify-keyspace-events", "[notify-keyspace-events ]")
	})
}

// Subscribers hear of a change by the name of the command in the log.
func TestSPopOfAScriptKeepsItsName(t *testing.T) {
	w := undivided(t)
	p := w.dial(t)
	p.sees("SADD s a", "1")
	p.send("EVAL", "return redis.call('spop', KEYS[1])", "1", "s")
	p.want("a")
	p.sees("EXISTS s", "0")
	g := w.groups[0]
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.logged["RAFTKV.SPOP"] {
		t.Errorf("the log has %v", g.logged)
	}
}
