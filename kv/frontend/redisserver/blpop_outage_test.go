package redisserver_test

import (
	"log/slog"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/blocking"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/replication/group"
)

// popServer is a server of one group in virtual time. Its commands are proxied, because a socket would stop that time.
type popServer struct {
	*fakeGroup
	t      *testing.T
	node   *fakeNode
	server *redisserver.Server
}

func withPopServer(t *testing.T, fn func(*testing.T, *popServer)) {
	synctest.Test(t, func(t *testing.T) {
		g, q := newFakeGroup(1), blocking.New()
		g.store.Observe(blockingObserver{q})
		node := &fakeNode{groups: []*fakeGroup{g}}
		server := redisserver.New(node, redisserver.Options{MaxValue: 1 << 20, Logger: slog.New(slog.DiscardHandler), Blocked: q})
		defer server.Close()
		fn(t, &popServer{g, t, node, server})
	})
}

// start returns when the command blocks or has ended.
func (s *popServer) start(command string) <-chan string {
	reply := make(chan string, 1)
	go func() { reply <- serveProxied(s.t, s.server, s.node, `"DB":0`, command) }()
	synctest.Wait()
	return reply
}

// writeThenRefuse applies a write, and refuses all later ones. The owner of a queue must be idle or pausing.
func (s *popServer) writeThenRefuse(err kv.ReplyError, args ...string) {
	s.hold()
	defer s.release()
	s.refuse(0)
	s.write(args...)
	s.refuseWith(err, math.MaxInt)
}

func TestSeparateOutagesDoNotAddUp(t *testing.T) {
	withPopServer(t, func(t *testing.T, s *popServer) {
		reply := s.start("BLPOP q 0")
		for range 3 {
			s.writeThenRefuse(kv.ErrNoLeader, "RPUSH", "q", "for another node")
			time.Sleep(routing.HandoverTimeout * 2 / 3)
			synctest.Wait()
			s.refuse(0)
			s.write("LPOP", "q")
			time.Sleep(time.Second)
		}
		s.write("RPUSH", "q", "a")
		if got := <-reply; got != "[q a]" {
			t.Errorf("BLPOP gets %s", got)
		}
	})
}

func TestOutageAlsoFailsYoungerWaitersOfTheBatch(t *testing.T) {
	withPopServer(t, func(t *testing.T, s *popServer) {
		older := s.start("BLPOP q 0")
		s.writeThenRefuse(kv.ErrLocked, "RPUSH", "q", "a", "b")
		time.Sleep(routing.HandoverTimeout / 2)
		younger := s.start("BLPOP q 0")
		first := <-older
		failed := time.Now()
		if second := <-younger; first != string(kv.ErrLocked) || second != first || time.Since(failed) > routing.PollInterval {
			t.Errorf("the replies are %q and, %v later, %q", first, time.Since(failed), second)
		}
	})
}

func TestOutageKeepsTheElementOfAnEarlierPop(t *testing.T) {
	withPopServer(t, func(t *testing.T, s *popServer) {
		first, second := s.start("BLPOP q 0"), s.start("BLPOP q 0")
		s.beforeReply.Store(new(func(*group.Proposal) {
			time.Sleep(routing.HandoverTimeout)
			s.refuseWith(kv.ErrLocked, 1)
		}))
		s.write("RPUSH", "q", "a", "b")
		if one, two := <-first, <-second; one != "[q a]" || two != string(kv.ErrLocked) {
			t.Errorf("the replies are %q and %q", one, two)
		}
	})
}
