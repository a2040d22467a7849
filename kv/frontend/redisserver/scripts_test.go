package redisserver_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/redis/command"
)

// do sends a command of words and returns the reply as shown does.
func (p *peer) do(args ...string) string {
	p.t.Helper()
	p.send(args...)
	return p.get()
}

func TestScripts(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		const get = "return redis.call('get', KEYS[1])"
		for _, x := range []struct{ command, want string }{
			{"EVAL|return redis.call('set', KEYS[1], ARGV[1])|1|k|v", "OK"},
			{"EVAL|" + get + "|1|k", "v"},
			{"EVALSHA|" + command.ScriptSHA(get) + "|1|k", "v"},
			{"EVALSHA|" + strings.ToUpper(command.ScriptSHA(get)) + "|1|k", "v"},
			{"EVALSHA_RO|" + command.ScriptSHA(get) + "|1|k", "v"},
			{"EVALSHA|" + strings.Repeat("0", 40) + "|0", "NOSCRIPT No matching script. Please use EVAL."},
			{"SCRIPT|LOAD|return 7", command.ScriptSHA("return 7")},
			{"SCRIPT|EXISTS|" + command.ScriptSHA("return 7") + "|x", "[1 0]"},
			{"SCRIPT|LOAD|return return", "ERR Error compiling script (new function): user_script:1: "},
			{"SCRIPT|FLUSH", "OK"},
			{"SCRIPT|EXISTS|" + command.ScriptSHA("return 7"), "[0]"},
			{"EVAL|return {redis.call('rpush', KEYS[1], 'a'), redis.call('blpop', KEYS[1], 0), redis.call('blpop', KEYS[1], 0)}|1|l", "[1 [l a] (nil)]"},
			{"SCRIPT|KILL", "NOTBUSY No scripts in execution right now."},
			{"EVAL|return 1|x", "ERR value is not an integer or out of range"},
			{"EVAL|return 1|1", "ERR Number of keys can't be greater than number of args"},
			{"EVAL|return 1|-1", "ERR Number of keys can't be negative"},
			{"EVAL|return 1|2|a|b", "CROSSSLOT Keys in request don't hash to the same slot"},
			{"EVAL|return redis.pcall('object', 'encoding')|0", "ERR Wrong number of args calling Redis command from script"},
			{"EVAL|return redis.pcall('memory', 'usage')|0", "ERR Wrong number of args calling Redis command from script"},
			{"EVAL|return redis.pcall('object', 'none', 'k')|0", "ERR Unknown Redis command called from script"},
			// Keys that were not declared.
			{"EVAL|return redis.call('get', 'k')|0", "v"},
			{"EVAL|return redis.call('ping')|0", "PONG"},
			{"EVAL|return #redis.call('time')|0", "2"},
			// SORT looks up keys that nobody has named.
			{"RPUSH|{k}l|a|b", "2"},
			{"SET|{k}w_a|2", "OK"},
			{"SET|{k}w_b|1", "OK"},
			{"EVAL|return redis.call('sort', KEYS[1], 'BY', '{k}w_*', 'GET', '#', 'GET', '{k}w_*')|1|{k}l", "[b 1 a 2]"},
			{"SORT|{k}l|BY|w_*", "CROSSSLOT Keys in request don't hash to the same slot"},
			{"EVAL|return redis.call('memory', 'usage', KEYS[1]) > 50|1|{k}w_a", "1"},
			{"EVAL|return redis.call('object', 'encoding', KEYS[1])|1|{k}w_a", "int"},
			// What is refused.
			{"EVAL|return redis.pcall('get', 'other')|1|k", "ERR Script attempted to access a non local key in a cluster node"},
			{"EVAL_RO|return redis.pcall('set', KEYS[1], 1)|1|k", "ERR Write commands are not allowed from read-only scripts."},
			{"EVAL|#!lua flags=no-writes\nreturn redis.pcall('set', KEYS[1], 1)|1|k", "ERR Write commands are not allowed from read-only scripts."},
			{"EVAL|return redis.pcall('multi')|0", "ERR This Redis command is not allowed from script"},
			{"EVAL|return redis.pcall('nosuch')|0", "ERR Unknown Redis command called from script"},
			// An error leaves nothing behind.
			{"EVAL|redis.call('set', KEYS[1], 1) redis.call('set', '{k}2', 1) error('no')|1|k", "ERR user_script:1: no script: "},
			{"GET|k", "v"},
			{"GET|{k}2", "(nil)"},
			{"EVAL|redis.call('del', KEYS[1]) redis.call('set', KEYS[1], 'w', 'PX', 100000) return redis.call('pttl', KEYS[1]) > 0|1|k", "1"},
			{"GET|k", "w"},
			{"EVAL|return redis.call('persist', KEYS[1])|1|k", "1"},
			{"TTL|k", "-1"},
			{"EVAL|return redis.call('expireat', KEYS[1], 9000000000)|1|k", "1"},
			{"EXPIRETIME|k", "9000000000"},
			{"EVAL|return redis.call('del', KEYS[1])|1|k", "1"},
			{"EXISTS|k", "0"},
		} {
			if got := p.do(strings.Split(x.command, "|")...); !strings.HasPrefix(got, x.want) {
				t.Errorf("%s: %q instead of %q", x.command, got, x.want)
			}
		}
	})
}

// Scripts, transactions and plain writes that change one key do not lose each other's work.
func TestScriptsAreAtomic(t *testing.T) {
	const clients, times = 8, 100
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		if got := w.dial(t).do("EVAL", "return redis.call('setnx', KEYS[1], 0)", "1", "n"); got != "1" {
			t.Error(got)
		}
		var all sync.WaitGroup
		for i := range clients {
			p := w.dial(t)
			all.Go(func() {
				for range times {
					var got string
					switch i % 4 {
					case 0:
						got = p.do("INCR", "n")
					case 1, 2:
						got = p.do("EVAL", "return redis.call('set', KEYS[1], redis.call('get', KEYS[1]) + 1)", "1", "n")
					case 3:
						p.do("MULTI")
						p.do("INCR", "n")
						got = p.do("EXEC")
					}
					if strings.HasPrefix(got, "ERR") || strings.HasPrefix(got, "BUSY") {
						t.Error(got)
					}
				}
			})
		}
		all.Wait()
		if got := w.dial(t).do("GET", "n"); got != fmt.Sprint(clients*times) {
			t.Errorf("%s instead of %d", got, clients*times)
		}
	})
}

// Scripts take elements of a large list while others change it: each comes once.
func TestScriptsShareALargeList(t *testing.T) {
	const clients, times = 6, 60
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, n := w.dial(t), 0
		for range 20 {
			words := []string{"RPUSH", "{k}l"}
			for range 500 {
				n++
				words = append(words, fmt.Sprintf("element %d", n))
			}
			p.do(words...)
		}
		took := make([][]string, clients)
		var all sync.WaitGroup
		for i := range clients {
			p := w.dial(t)
			all.Go(func() {
				for range times {
					var got string
					switch i % 3 {
					case 0:
						got = p.do("LPOP", "{k}l")
					case 1:
						got = p.do("EVAL", "redis.call('get', KEYS[2]) return redis.call('lpop', KEYS[1])", "2", "{k}l", "{k}x")
					case 2:
						p.do("WATCH", "{k}l")
						p.do("MULTI")
						p.do("EVAL", "return redis.call('lpop', KEYS[1])", "1", "{k}l")
						got = strings.Trim(p.do("EXEC"), "[]")
					}
					if strings.HasPrefix(got, "element") {
						took[i] = append(took[i], got)
					} else if i%3 != 2 {
						t.Error(got)
					}
				}
			})
		}
		all.Wait()
		once := make(map[string]bool)
		for _, x := range slices.Concat(took...) {
			if once[x] {
				t.Errorf("%q came twice", x)
			}
			once[x] = true
		}
		if got := w.dial(t).do("LLEN", "{k}l"); got != fmt.Sprint(n-len(once)) {
			t.Errorf("%s are left of %d, and %d came", got, n, len(once))
		}
	})
}

// An endless script holds back the writes of its slot alone, and SCRIPT KILL ends it.
func TestEndlessScript(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		endless, p := w.dial(t), w.dial(t)
		endless.send("EVAL", "redis.call('set', KEYS[1], 1) while true do end", "1", "k")
		killed := ""
		for until := time.Now().Add(patience); killed != "OK" && time.Now().Before(until); {
			if got := p.do("SET", "other", "1"); got != "OK" {
				t.Error(got)
			}
			if got := p.do("GET", "k"); got != "(nil)" {
				t.Error(got)
			}
			killed = p.do("SCRIPT", "KILL")
		}
		if got := endless.get(); !strings.HasPrefix(got, "ERR Script killed by user") {
			t.Error(got)
		}
		if got := p.do("GET", "k"); got != "(nil)" {
			t.Error(got)
		}
		if got := p.do("EVAL", "return redis.call('incr', KEYS[1])", "1", "k"); got != "1" {
			t.Error(got)
		}
	})
}

// EXEC runs scripts with the other commands, at one moment.
func TestScriptsInTransactions(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, other := w.dial(t), w.dial(t)
		for _, x := range []struct{ command, want string }{
			{"SET|k|1", "OK"},
			{"WATCH|k", "OK"},
			{"MULTI", "OK"},
			{"INCR|k", "QUEUED"},
			{"EVAL|redis.call('set', KEYS[1], 9) error('no')|1|k", "QUEUED"},
			{"EVAL|return redis.call('incrby', KEYS[1], 5)|1|k", "QUEUED"},
			{"PING", "QUEUED"},
			{"GET|k", "QUEUED"},
			{"EXEC", "[2 ERR user_script:1: no script: 8ceb9a8ea6f44ef6ef1d4f5a0ea24d1d1f9ea6a1, on @user_script:1. 7 PONG 7]"},
			{"GET|k", "7"},
			{"MULTI", "OK"},
			{"EVAL|return 1|0", "QUEUED"},
			{"EVAL|return redis.call('get', 'k')|0", "QUEUED"},
			{"EXEC", "[1 7]"},
			{"MULTI", "OK"},
			{"EVAL|return 1|1|a", "QUEUED"},
			{"EVAL|return 1|1|b", "QUEUED"},
			{"EXEC", "CROSSSLOT Keys in request don't hash to the same slot"},
			{"WATCH|k", "OK"},
		} {
			got := p.do(strings.Split(x.command, "|")...)
			if x.command == "EXEC" { // without digests
				got, x.want = digest.ReplaceAllString(got, ""), digest.ReplaceAllString(x.want, "")
			}
			if got != x.want {
				t.Errorf("%s: %q instead of %q", x.command, got, x.want)
			}
		}
		other.do("SET", "k", "changed")
		p.do("MULTI")
		p.do("EVAL", "return redis.call('set', KEYS[1], 'lost')", "1", "k")
		if got := p.do("EXEC"); got != "(nil)" {
			t.Error(got)
		}
		if got := p.do("GET", "k"); got != "changed" {
			t.Error(got)
		}
	})
}

// A transaction that uses too many keys does nothing, whatever its scripts did, and a script that
// does leaves those after it their keys.
func TestTooManyKeysInTransactions(t *testing.T) {
	const limit = 100 << 10
	script := func(keys int) []string { // with keys of 1000 bytes
		const text = "for i = 1, ARGV[1] + 0 do redis.call('exists', '{a}' .. string.rep('k', 994) .. 100 + i) end"
		return []string{"EVAL", text, "0", fmt.Sprint(keys)}
	}
	const most = limit / (1000 + limits.KeyOverhead)
	eachWay(t, redisserver.Options{MaxCommand: limit}, func(t *testing.T, w *world) {
		p := w.dial(t)
		for _, x := range []struct {
			command []string
			want    string
		}{
			{[]string{"MULTI"}, "OK"},
			{[]string{"SET", "{a}x", "1"}, "QUEUED"},
			{script(most), "QUEUED"},
			{[]string{"EXISTS", "{a}" + strings.Repeat("y", 1000)}, "QUEUED"},
			{[]string{"EXEC"}, `ERR the keys .* \(flag --max-command\); nothing of it was done`},
			{[]string{"GET", "{a}x"}, `\(nil\)`},
			{[]string{"MULTI"}, "OK"},
			{script(most + 1), "QUEUED"},
			{[]string{"SET", "{a}1", "v"}, "QUEUED"},
			{[]string{"GET", "{a}1"}, "QUEUED"},
			{[]string{"EXEC"}, `\[ERR the keys .* nothing of it was done OK v\]`},
			{[]string{"GET", "{a}1"}, "v"},
		} {
			if got := p.do(x.command...); !regexp.MustCompile("^" + x.want + "$").MatchString(got) {
				t.Errorf("%.40q: %.200q instead of %q", x.command, got, x.want)
			}
		}
	})
}

var digest = regexp.MustCompile("[0-9a-f]{40}")

// A transaction that only reads can tell versions: they are those of the state.
func TestVersionsInTransactions(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		for _, g := range w.groups {
			g.store.EnableVersions()
		}
		p := w.dial(t)
		p.do("SET", "k", "v")
		alone := p.do("RAFTKV.VERSION", "k")
		p.do("MULTI")
		p.do("RAFTKV.VERSION", "k")
		if got := p.do("EXEC"); got != "["+alone+"]" || strings.HasPrefix(alone, "ERR") {
			t.Errorf("%s, alone %s", got, alone)
		}
	})
}

// A script whose reply is refused has done nothing. One that returns an error of its own has.
func TestRepliesThatAreRefused(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		for _, x := range []struct{ command, want string }{
			{"EVAL|redis.call('incr', KEYS[1]) return string.rep('x', 67108864)|1|n", "ERR the script's reply is too long"},
			{"EXISTS|n", "0"},
			{"EVAL|redis.call('incr', KEYS[1]) return redis.error_reply('no')|1|n", "ERR no"},
			{"GET|n", "1"},
		} {
			if got := p.do(strings.Split(x.command, "|")...); !strings.HasPrefix(got, x.want) {
				t.Errorf("%s: %.100q instead of %q", x.command, got, x.want)
			}
		}
	})
}
