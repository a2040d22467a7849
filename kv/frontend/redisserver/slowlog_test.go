package redisserver_test

import (
	"regexp"
	"strings"
	"testing"

	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/redis/resp"
)

// Slow commands are kept with their arguments, but without passwords.
func TestSlowlog(t *testing.T) {
	eachWay(t, redisserver.Options{Password: "secret"}, func(t *testing.T, w *world) {
		p := w.dial(t)
		for _, step := range []struct{ command, want string }{
			{"AUTH secret", "OK"},
			{"CLIENT SETNAME me", "OK"},
			{"CONFIG SET slowlog-log-slower-than -1", "OK"},
			{"SLOWLOG RESET", "OK"},
			{"SLOWLOG LEN", "0"},
			{"CONFIG SET slowlog-log-slower-than x", "ERR CONFIG SET failed (possibly related to argument 'slowlog-log-slower-than') - argument couldn't be parsed into an integer"},
			{"CONFIG SET slowlog-max-len 3 slowlog-max-len 4", "ERR CONFIG SET failed (possibly related to argument 'slowlog-max-len') - duplicate parameter"},
			{"CONFIG SET slowlog-log-slower-than 0 slowlog-max-len -1", "ERR CONFIG SET failed (possibly related to argument 'slowlog-max-len') - argument must be between 0 and 9223372036854775807 inclusive"},
			{"CONFIG SET maxmemory 5", "ERR CONFIG SET failed (possibly related to argument 'maxmemory') - it is set by --max-memory of raftkv serve, not at run time"},
			{"CONFIG SET databases 2",
				"ERR CONFIG SET failed (possibly related to argument 'databases') - this setting is fixed in raftkv; CONFIG GET shows its value"},
			{"CONFIG SET slowlog-max-len 4 slowlog-log-slower-than 0", "OK"},
			{"AUTH default secret", "OK"},
			{"SET k " + strings.Repeat("v", 200), "OK"},
			{"GET k", strings.Repeat("v", 200)},
			{"CONFIG SET slowlog-log-slower-than -1", "OK"},
		} {
			p.send(strings.Fields(step.command)...)
			p.want(step.want)
		}
		all := p.text("SLOWLOG", "GET", "-1")
		for _, part := range []string{"[AUTH (redacted) (redacted)] " + p.LocalAddr().String() + " me]", "[GET k]", "[SET k " + strings.Repeat("v", 128) + "... (72 more bytes)]"} {
			if !strings.Contains(all, part) {
				t.Errorf("%q is not in %s", part, all)
			}
		}
		if strings.Contains(all, "secret") {
			t.Error("the password is shown: ", all)
		}
		p.send("SLOWLOG", "LEN")
		p.want("4")
		if one := p.text("SLOWLOG", "GET", "1"); strings.Count(one, "[") != 3 {
			t.Errorf("one entry: %s", one)
		}
		p.send("SLOWLOG", "RESET")
		p.want("OK")
		p.send("SLOWLOG", "LEN")
		p.want("0")
	})
}

func TestLatency(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, other := w.dial(t), w.dial(t)
		p.send("CONFIG", "SET", "latency-monitor-threshold", "1")
		p.want("OK")
		g := w.groupOf("k")
		g.hold()
		p.send("SET", "k", "v")
		<-g.asked
		other.send("CLIENT", "PAUSE", "5") // time passes
		other.want("OK")
		other.ping()
		g.release()
		p.want("OK")
		if latest := p.text("LATENCY", "LATEST"); !strings.HasPrefix(latest, "[[command ") {
			t.Error(latest)
		}
		if history := p.text("LATENCY", "HISTORY", "command"); !strings.HasPrefix(history, "[[") {
			t.Error(history)
		}
		if graph := p.text("LATENCY", "GRAPH", "command"); !strings.Contains(graph, "#") {
			t.Error(graph)
		}
		if said := p.text("LATENCY", "DOCTOR"); !strings.Contains(said, "slower") {
			t.Error(said)
		}
		p.sees("CONFIG SET latency-monitor-threshold 1000000", "OK") // or what follows may count
		for _, step := range []struct{ command, want string }{{"LATENCY RESET fork", "0"}, {"LATENCY RESET fork command", "1"}, {"LATENCY RESET", "0"}, {"LATENCY LATEST", "[]"}, {"LATENCY HISTORY command", "[]"}} {
			p.send(strings.Fields(step.command)...)
			p.want(step.want)
		}
	})
}

// A monitor sees what all clients do, but no passwords, and is a client like others.
func TestMonitor(t *testing.T) {
	eachWay(t, redisserver.Options{Password: "secret"}, func(t *testing.T, w *world) {
		m, p := w.dial(t), w.dial(t)
		m.text("AUTH", "secret")
		m.send("MONITOR")
		m.want("OK")
		p.send("GET", "early") // is refused, and not shown
		p.want("NOAUTH Authentication required.")
		p.text("HELLO", "2", "AUTH", "default", "secret")
		p.text("CONFIG", "GET", "port")
		p.text("SET", "k", "a \"\x00\n")
		const many = 3000
		go func() {
			for range many {
				p.Write(resp.AppendCommand(nil, "GET", "k"))
			}
		}()
		for range many {
			p.want("a \"\x00\n")
		}
		line := func() string {
			reply, err := resp.ReadReply(m.r)
			if err != nil {
				t.Fatal(err)
			}
			_, text, _ := strings.Cut(string(reply.Str), "] ")
			return text
		}
		if got, want := line(), `"HELLO" "2" "AUTH" "(redacted)" "(redacted)"`; got != want {
			t.Errorf("%s instead of %s", got, want)
		}
		if got, want := line(), `"SET" "k" "a \"\x00\n"`; got != want {
			t.Errorf("%s instead of %s", got, want)
		}
		for range many {
			if got := line(); got != `"GET" "k"` {
				t.Fatal(got)
			}
		}
		m.send("RESET")
		for reply := ""; reply != "RESET"; {
			r, err := resp.ReadReply(m.r)
			if err != nil {
				t.Fatal(err)
			}
			reply = string(r.Str)
		}
		p.ping()
		m.text("AUTH", "secret")
		m.ping()
	})
}

// So much is kept of what a monitor does not read; then it loses its connection, and others go on.
func TestMonitorThatNeverReads(t *testing.T) {
	const most = 1 << 20
	eachWay(t, redisserver.Options{Memory: budget.New(2 * most)}, func(t *testing.T, w *world) {
		m, p := w.dial(t), w.dial(t)
		m.tcp.SetReadBuffer(4 << 10) // so that the sockets hold little
		m.send("MONITOR")
		m.want("OK")
		value, sent := strings.Repeat("v", 64<<10), 0
		for ; w.Stats.SlowReaders.Load() == 0; sent += len(value) {
			p.send("SET", "k", value)
			p.want("OK")
		}
		if sent <= most {
			t.Errorf("it has lost its connection after %d bytes", sent)
		}
		for w.Clients() != 1 {
			p.ping()
		}
	})
}

// What exporters and dashboards read.
func TestInfoCounts(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		for _, command := range []string{"SET k 1", "GET k", "GET none", "MGET k {k}2", "EXISTS k", "nosuch"} {
			p.text(strings.Fields(command)...)
		}
		all := p.text("INFO", "everything")
		for _, field := range []string{"keyspace_hits:2\r", "keyspace_misses:2\r", "total_error_replies:1\r", "errorstat_ERR:count=1\r", "cmdstat_get:calls=2,usec=", "instantaneous_ops_per_sec:", "used_cpu_user:", "used_memory_peak:"} {
			if !strings.Contains(all, "\n"+field) {
				t.Errorf("no %q in %s", field, all)
			}
		}
		if strings.Contains(p.text("INFO"), "cmdstat_") {
			t.Error("plain INFO has commandstats")
		}
	})
}

// The commands of a pipeline are counted together, each by its name and outcome.
func TestInfoCountsPipelines(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		if _, err := p.Write([]byte("SET k v\r\nINCR n\r\nPING\r\nINCR n\r\nINCR k\r\nINCR k\r\nINCR n\r\nSET k w\r\n")); err != nil {
			t.Fatal(err)
		}
		for range 8 {
			p.get()
		}
		all := p.text("INFO", "commandstats")
		for _, line := range []string{"set:calls=2,.*failed_calls=0", "incr:calls=5,.*failed_calls=2", "ping:calls=1,"} {
			if !regexp.MustCompile("cmdstat_" + line).MatchString(all) {
				t.Errorf("no %q in %s", line, all)
			}
		}
	})
}

// CONFIG RESETSTAT lets INFO and LATENCY HISTOGRAM begin anew, and metrics go on.
func TestResetStat(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		for range 3 {
			p.send("SET", "k", "v")
			p.want("OK")
		}
		wants := func(calls string) {
			t.Helper()
			if info := p.text("INFO", "all"); !strings.Contains(info, "cmdstat_set:calls="+calls+",") || !strings.Contains(info, "latency_percentiles_usec_set:p50=") {
				t.Errorf("%s calls: %s", calls, info)
			}
			if times := p.text("LATENCY", "HISTOGRAM", "set", "nosuch"); !strings.HasPrefix(times, "[set [calls "+calls+" histogram_usec [") {
				t.Errorf("%s calls: %s", calls, times)
			}
		}
		wants("3")
		p.send("CONFIG", "RESETSTAT")
		p.want("OK")
		if times := p.text("LATENCY", "HISTOGRAM", "set"); times != "[]" {
			t.Error(times)
		}
		p.send("SET", "k", "v")
		p.want("OK")
		wants("1")
		p.pipeline("MULTI", "SET|k|v", "EXEC", "EVAL|redis.call('set', KEYS[1], 1)|1|k") // the metrics count only what clients send alone
		wants("3")
		total := uint64(0)
		w.Stats.Each(func(name string, _ stats.Outcome, n uint64) {
			if name == "set" {
				total += n
			}
		})
		if total != 4 {
			t.Errorf("the metrics count %d", total)
		}
	})
}
