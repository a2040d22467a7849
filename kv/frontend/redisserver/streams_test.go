package redisserver_test

import (
	"strings"
	"testing"
	"time"

	"raftkv/kv/frontend/redisserver"
)

// All who read a stream get a new entry. Of a group, the consumer gets it that has waited longest.
func TestWaitingForStreams(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		q, one, other, ann, bob, cy := w.dial(t), w.dial(t), w.dial(t), w.dial(t), w.dial(t), w.dial(t)
		q.sees("XADD {s}a 1 f old", "1-0")
		q.sees("XGROUP CREATE {s}a g $", "OK")
		q.sees("XGROUP CREATE {s}a h $", "OK")
		one.waits(w, q, "XREAD BLOCK 0 STREAMS {s}a $")
		other.waits(w, q, "XREAD BLOCK 0 STREAMS {s}b {s}a $ 2")
		ann.waits(w, q, "XREADGROUP GROUP g ann BLOCK 0 STREAMS {s}a >")
		bob.waits(w, q, "XREADGROUP GROUP g bob BLOCK 0 STREAMS {s}a >")
		cy.waits(w, q, "XREADGROUP GROUP h cy BLOCK 0 STREAMS {s}a >")

		for until := time.Now().Add(patience); !strings.Contains(q.do("INFO", "clients"), "blocked_clients:5"); { // each has found what $ means
			if time.Now().After(until) {
				t.Fatal("not all clients wait")
			}
		}
		q.sees("XADD {s}a 2 f new", "2-0")
		for _, p := range []*peer{one, ann, cy} {
			p.want("[[{s}a [[2-0 [f new]]]]]")
		}
		q.sees("SET {s}b text", "OK")
		q.sees("DEL {s}b", "1")
		q.sees("XADD {s}b 1 f b", "1-0")
		other.want("[[{s}b [[1-0 [f b]]]]]")
		q.sees("XPENDING {s}a g", "[1 2-0 2-0 [[ann 1]]]")
		ann.sees("XREADGROUP GROUP g ann BLOCK 0 STREAMS {s}a 0", "[[{s}a [[2-0 [f new]]]]]")
		ann.sees("XREADGROUP GROUP g ann BLOCK 1 STREAMS {s}a >", "(nil)")
		one.sees("XREAD BLOCK 1 STREAMS {s}a $", "(nil)")

		cy.waits(w, q, "XREADGROUP GROUP h cy BLOCK 0 STREAMS {s}a >")
		q.sees("XGROUP DESTROY {s}a h", "1")
		cy.want("NOGROUP No such key '{s}a' or consumer group 'h' in XREADGROUP with GROUP option")
		q.sees("DEL {s}a", "1")
		bob.want("NOGROUP No such key '{s}a' or consumer group 'g' in XREADGROUP with GROUP option")
	})
}

// What a script has made of the clock is what the log has, and it never waits.
func TestStreamsInScripts(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		id := p.do("EVAL", "return redis.call('XADD', KEYS[1], 'MAXLEN', '~', 10, '*', 'f', 'v')", "1", "s")
		p.sees("XRANGE s - +", "[["+id+" [f v]]]")
		if got := p.do("EVAL", "return {redis.call('XREAD', 'STREAMS', KEYS[1], 0)[1][1], redis.call('XREAD', 'BLOCK', 0, 'STREAMS', KEYS[1], '$')}", "1", "s"); got != "[s (nil)]" {
			t.Error(got)
		}
	})
}

// A command on keys may name none, since its arguments are wrong or it asks for help.
func TestCommandsThatNameNoKey(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		for command, want := range map[string]string{"LMPOP 0 a LEFT": "ERR numkeys should be greater than 0", "XREAD COUNT 1 a": "ERR syntax error", "XGROUP HELP": "CREATECONSUMER"} {
			words := strings.Fields(command)
			answers := []string{p.do(words...), p.do(append([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}, words...)...)}
			for _, beside := range [][]string{{"PING"}, {"EVAL", "return 1", "0"}, {"SET", "a", "1"}} {
				p.do("MULTI")
				p.do(beside...)
				p.do(words...)
				answers = append(answers, p.do("EXEC"))
			}
			for _, got := range answers {
				if !strings.Contains(got, want) {
					t.Errorf("%s: %s", command, got)
				}
			}
		}
	})
}
