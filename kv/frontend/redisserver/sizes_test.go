package redisserver_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/redis/resp"
)

// Large values are refused once they are too much together, and nothing is done.
func TestSizeOfACommand(t *testing.T) {
	eachWay(t, redisserver.Options{MaxCommand: 4 << 20}, func(t *testing.T, w *world) {
		p := w.dial(t)
		value := strings.Repeat("v", 1<<20)
		limit := 4 << 20
		args := []string{"MSET"}
		for i := range limit / len(value) {
			args = append(args, fmt.Sprint("{k}", i), value)
		}
		beyond := func(name string) {
			t.Helper()
			want := fmt.Sprintf("the limit is %d (flag --max-command)", limit)
			if got := p.get(); !strings.HasPrefix(got, "ERR '"+name+"' has ") || !strings.Contains(got, want) {
				t.Errorf("%.200q", got)
			}
		}
		p.send(args...)
		beyond("mset")
		p.send("MULTI")
		p.want("OK")
		p.send(args[:len(args)-2]...)
		p.want("QUEUED")
		p.send("SET", "{k}", value)
		beyond("multi")
		p.send("EXEC")
		p.want("EXECABORT Transaction discarded because of previous errors.")
		p.send("EXISTS", "{k}", "{k}0")
		p.want("0")
	})
}

// WATCH is bounded as the transaction is: EXEC sends the keys, too.
func TestSizeOfWatchedKeys(t *testing.T) {
	eachWay(t, redisserver.Options{MaxCommand: 4 << 20}, func(t *testing.T, w *world) {
		p := w.dial(t)
		key := func(i, size int) string { return fmt.Sprintf("{k}%0*d", size-3, i) }
		if got, want := p.do("WATCH", key(0, redisserver.DefaultMaxKey+1)), fmt.Sprintf("the limit is %d", redisserver.DefaultMaxKey); !strings.Contains(got, want) {
			t.Errorf("%.200q instead of %q", got, want)
		}
		fit := 4 << 20 / (redisserver.DefaultMaxKey + limits.ArgOverhead + limits.KeyOverhead)
		for i := range fit {
			if got := p.do("WATCH", key(i, redisserver.DefaultMaxKey)); got != "OK" {
				t.Fatalf("key %d: %.200q", i, got)
			}
		}
		if got := p.do("WATCH", key(fit, redisserver.DefaultMaxKey)); !strings.HasPrefix(got, "ERR 'watch' has ") {
			t.Errorf("%.200q", got)
		}
		if got := p.do("UNWATCH") + p.do("WATCH", key(fit, redisserver.DefaultMaxKey)); got != "OKOK" {
			t.Errorf("%.200q", got)
		}
	})
}

// What a session remembers stays short enough to move with its slot.
func TestAnswersThatQuote(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		p.do("SET", "k", "1")
		if got := p.do("RAFTKV.ONCE", "k", "client", "1", "EXPIRE", "k", "100", strings.Repeat("x", 2000)); got != "ERR Unsupported option" {
			t.Errorf("%.200q", got)
		}
		if got := p.do("RAFTKV.SHOW", "k", strings.Repeat("x", 200), "ALIVE"); !strings.HasPrefix(got, "ERR a restore is named") {
			t.Errorf("%.200q", got)
		}
	})
}

// A large write must fit into the free memory. A script is judged by its net growth, so it may move a backlog.
func TestLargeWritesNeedFreeMemory(t *testing.T) {
	var free atomic.Int64
	eachWay(t, redisserver.Options{FreeMemory: free.Load}, func(t *testing.T, w *world) {
		p, value := w.dial(t), strings.Repeat("v", 700<<10)
		free.Store(1 << 20)
		p.send("MSET", "{k}1", value, "{k}2", value)
		p.want(string(limits.ErrNoRoom))
		p.send("EVAL", "for i = 1, 2 do redis.call('set', '{k}' .. i, ARGV[1]) end", "0", value)
		p.want(string(limits.ErrNoRoom))
		request := []byte(`{"User":"default","Exec":true}` + "\n")
		request = resp.AppendCommand(resp.AppendCommand(request, "SET", "{k}1", value), "SET", "{k}2", value)
		if answer, err := w.ServeProxied(t.Context(), w.node, nil, request); !strings.Contains(string(answer), string(limits.ErrNoRoom)) {
			t.Errorf("a proxied transaction: %q, %v", answer, err)
		}
		free.Store(2 << 20)
		p.send("MSET", "{k}1", value, "{k}2", value)
		p.want("OK")
		free.Store(0)
		p.send("EVAL", "for i = 1, 2 do redis.call('rename', '{k}' .. i, '{k}moved' .. i) end return 1", "0")
		p.want("1")
	})
}

// At full memory workers go on as long as the reserve lasts, and producers are refused.
func TestWorkersGoOnAtFullMemory(t *testing.T) {
	var free atomic.Int64
	eachWay(t, redisserver.Options{FreeMemory: free.Load}, func(t *testing.T, w *world) {
		p := w.dial(t)
		p.do("RPUSH", "{q}wait", "a", "b", "c", "d")
		p.do("SET", "{q}lock", "token", "EXAT", "9000000000")
		p.do("HSET", "{q}job", "f", "v")
		w.node.full.Store(true)
		eval := func(text string) []string { return []string{"EVAL", text, "2", "{q}wait", "{q}lock"} }
		take := eval("return redis.call('zadd', '{q}reserved', 1, redis.call('lpop', KEYS[1]) .. string.rep('x', 1000))")
		for _, x := range []struct {
			free    int64
			command []string
			want    string
		}{
			{-1, []string{"RPUSH", "{q}wait", "e"}, "OOM"},
			{-1, eval("redis.call('del', '{q}none') return redis.call('rpush', KEYS[1], 'e')"), "OOM"},
			{-1, eval("return redis.call('set', KEYS[2], 'other')"), "OOM"},
			{-1, eval("redis.call('hgetex', '{q}job', 'fields', 1, 'f') return redis.call('rpush', KEYS[1], 'e')"), "OOM"},
			{-1, eval("redis.call('hgetdel', '{q}job', 'fields', 1, 'none') return redis.call('rpush', KEYS[1], 'e')"), "OOM"},
			{-1, eval("redis.call('persist', KEYS[2]) return redis.call('rpush', KEYS[1], 'e')"), "OOM"},
			{-1, eval("return redis.call('set', KEYS[2], 'token', 'px', 30000)"), "OK"},
			{-1, take, "1"},
			{-1, []string{"BLMOVE", "{q}wait", "{q}active", "LEFT", "LEFT", "1"}, "b"},
			{-limits.WorkerReserve, take, "OOM"},
			{-limits.WorkerReserve, []string{"LMOVE", "{q}wait", "{q}active", "LEFT", "LEFT"}, "OOM"},
			{-limits.WorkerReserve, []string{"LPOP", "{q}wait"}, "c"},
		} {
			free.Store(x.free)
			if got := p.do(x.command...); !strings.HasPrefix(got, x.want) {
				t.Errorf("%q with %d bytes free: %q instead of %q", x.command, x.free, got, x.want)
			}
		}
	})
}

// The leader checks a large proposal again, one after the other, unless the script has only moved its data.
func TestGrowingScriptsAreCheckedByTheLeader(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		const script = "for i = 1, ARGV[2] do redis.call('set', KEYS[1] .. i, ARGV[1]) end"
		p := w.dial(t)
		for i, c := range []struct {
			keys   string
			exempt bool
		}{{"4", false}, {"4", true}, {"6", false}} {
			p.do("EVAL", script, "1", "{k}", strings.Repeat(string(rune('a'+i)), 700<<10), c.keys)
			if got := w.of("k").worker.Load(); got != c.exempt {
				t.Errorf("script %d is exempt: %v", i, got)
			}
		}
	})
}

// The leader may refuse a large proposal for lack of memory, which must not hit a read.
func TestReadsStayOutOfLargeProposals(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		request := resp.AppendCommand([]byte(`{"User":"default"}`+"\n"), "SET", "k", strings.Repeat("v", 300<<10))
		if _, err := w.ServeProxied(t.Context(), w.node, nil, resp.AppendCommand(request, "STRLEN", "k")); err != nil {
			t.Fatal(err)
		}
		if w.of("k").most != 1 {
			t.Error("the read has shared the proposal")
		}
	})
}
