package redisserver_test

import (
	"fmt"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/frontend/redisserver"
)

// What needs no group does not cut a pipeline into many proposals, and is answered in its place.
func TestPipelineStaysOneProposal(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		const rounds = 20
		for i, c := range []struct{ between, want string }{
			{"PING", "PONG"}, {"ECHO e", "e"}, {"PUBLISH news m", "0"}, {"MGET a b", "CROSSSLOT"}, {"NOSUCH", "ERR unknown command"},
		} {
			p, key := w.dial(t), fmt.Sprint("k", i)
			before := w.of(key).proposed.Load()
			fmt.Fprint(p, strings.Repeat("INCR "+key+"\r\n"+c.between+"\r\n", rounds))
			for n := range rounds {
				p.want(fmt.Sprint(n + 1))
				if got := p.get(); !strings.HasPrefix(got, c.want) {
					t.Fatalf("%s: %q", c.between, got)
				}
			}
			if n := w.of(key).proposed.Load() - before; n > 2 { // the first read of a socket may be short
				t.Errorf("writes with %s between them were %d proposals", c.between, n)
			}
		}
	})
}

// Whoever hears a message finds what its publisher has written before.
func TestMessageWaitsForEarlierWrites(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		listener, writer, other := w.dial(t), w.dial(t), w.dial(t)
		listener.send("SUBSCRIBE", "news")
		listener.want("[subscribe news 1]")
		g := w.of("k")
		g.hold()
		fmt.Fprint(writer, "SET k 1\r\nPUBLISH news written\r\nSET k 2\r\n")
		<-g.asked
		other.send("PUBLISH", "news", "meanwhile")
		other.want("1")
		g.release()
		listener.want("[message news meanwhile]")
		listener.want("[message news written]")
	})
}

// A leader that nobody confirms may have been replaced: it answers no read from its state.
func TestReadsNeedAReadIndex(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		p.sees("SET k old", "OK")
		w.of("k").alone.Store(true)
		for _, read := range []string{"GET k", "DUMP k", "KEYS *"} {
			p.sees(read, string(kv.ErrNoQuorum))
		}
	})
}
