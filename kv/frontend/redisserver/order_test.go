package redisserver_test

import (
	"bufio"
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/nettest"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/group"
)

// serveInMemory is serveRouted for virtual time. It returns a function that pipelines commands, and expects no error.
func serveInMemory(t *testing.T, g *hookedGroup) (pipeline func(commands ...string)) {
	l, err := nettest.Memory.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g.fakeGroup = newFakeGroup(1)
	n := &routedNode{fakeNode: &fakeNode{groups: []*fakeGroup{g.fakeGroup}}}
	n.set(routing.Route{Group: g, Leader: true})
	server := redisserver.New(n, redisserver.Options{MaxValue: 1 << 20, Logger: slog.New(slog.DiscardHandler), NoEventLoops: true})
	var serving sync.WaitGroup
	serving.Go(func() { server.ServeAs(l, n, l.Addr().String()) })
	t.Cleanup(func() {
		server.Close()
		l.Close()
		serving.Wait()
	})
	return func(commands ...string) {
		nc, err := nettest.Memory.DialContext(t.Context(), "tcp", l.Addr().String())
		if err != nil {
			t.Error(err)
			return
		}
		defer nc.Close()
		var raw []byte
		for _, c := range commands {
			raw = resp.AppendCommand(raw, strings.Split(c, "|")...)
		}
		nc.Write(raw)
		in := bufio.NewReader(nc)
		for _, c := range commands {
			if r, err := resp.ReadReply(in); err != nil || r.Kind == kv.Error {
				t.Errorf("%s: %s, %v", c, r.Str, err)
				return
			}
		}
	}
}

// The pipeline has been parsed before the script locks its key, and writes that key in many entries.
func TestPendingWritesWaitForRetryingScript(t *testing.T) {
	for name, writes := range map[string][]string{
		"plain":            {"INCR|hot"},
		"behind a write":   {"INCR|b", "INCR|hot"},
		"transaction":      {"MULTI", "INCR|hot", "EXPIRE|hot|60", "EXEC"},
		"shared workspace": {"INCR|hot", incrScript + "a", "INCR|hot"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tries := 0
				pipeline := serveInMemory(t, &hookedGroup{refuse: func(p *group.Proposal) kv.ReplyError {
					if bytes.Contains(p.Commands, []byte("slow")) {
						tries++
						time.Sleep(2100 * time.Microsecond)
					}
					time.Sleep(time.Millisecond)
					return ""
				}})
				unit := slices.Concat([]string{incrScript + "a"}, writes, []string{"LRANGE|l|0|9"})
				var rival sync.WaitGroup
				rival.Go(func() { pipeline(slices.Repeat(unit, 70)...) })
				synctest.Wait()
				pipeline("EVAL|redis.call('incr', KEYS[1]) redis.call('incr', KEYS[2])|2|hot|slow")
				rival.Wait()
				if tries < 2 || tries > 3 { // the second try may meet a write that was proposed before the lock
					t.Errorf("the script took %d tries", tries)
				}
			})
		})
	}
}
