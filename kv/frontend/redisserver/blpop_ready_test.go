package redisserver_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/replication/group"
)

// proposes sends a command, and returns when the group has got a proposal.
func (p *peer) proposes(g *fakeGroup, other *peer, args ...string) {
	p.t.Helper()
	before := g.proposed.Load()
	p.send(args...)
	for until := time.Now().Add(patience); g.proposed.Load() == before; other.ping() {
		if time.Now().After(until) {
			p.t.Fatalf("%s is not proposed", args)
		}
	}
}

// awaitPops returns when the server has dispatched the BLPOP of so many clients.
func (p *peer) awaitPops(clients int) {
	p.t.Helper()
	for until := time.Now().Add(patience); strings.Count(p.do("CLIENT", "LIST"), "cmd=blpop") < clients; {
		if time.Now().After(until) {
			p.t.Fatal("a pop has not arrived")
		}
	}
	p.ping()
}

func (p *peer) awaitInfo(field string, want int) {
	p.t.Helper()
	for until := time.Now().Add(patience); !strings.Contains(p.do("INFO", "clients"), fmt.Sprint(field, ":", want)); {
		if time.Now().After(until) {
			p.t.Fatalf("%s does not become %d", field, want)
		}
	}
}

// A pop whose element an earlier command of the log has taken waits, and the commands behind it too.
func TestPopThatMissesItsElementWaits(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		first, second, other, g := w.dial(t), w.dial(t), w.dial(t), w.of("q")
		other.sees("RPUSH q a", "1")
		g.hold()
		first.proposes(g, other, "LPOP", "q")
		second.proposes(g, other, "BLPOP", "q", "0")
		second.send("LLEN", "q")
		g.release()
		first.want("a")
		other.sees("RPUSH q b c", "2")
		second.want("[q b]")
		second.want("1")
	})
}

// A pop that the group refuses, for example because its slot has moved, is tried again and takes one element.
func TestRefusedPopIsRepeated(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		p.sees("RPUSH q a b", "2")
		w.of("q").refuse(2)
		p.sees("BLPOP q 0", "[q a]")
		p.sees("LRANGE q 0 -1", "[b]")
	})
}

// A new pop that sees an element leaves it to a client that was waiting before.
func TestReadyPopPassesNoWaiter(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		waiter, late, other, g := w.dial(t), w.dial(t), w.dial(t), w.of("q")
		waiter.waits(w, other, "BLPOP q 0")
		g.away.Store(true) // the woken waiter needs a read index, which is held
		g.hold()
		looked := g.nextLook()
		g.write("RPUSH", "q", "a")
		<-looked
		g.away.Store(false)
		late.send("BLPOP", "q", "0")
		other.awaitPops(2)
		g.release()
		waiter.want("[q a]")
		other.do("RPUSH", "q", "b")
		late.want("[q b]")
	})
}

// A waiter's pop has missed, and elements arrive before its reply does. The first of them belongs to that waiter.
func TestReadyPopPassesNoWaiterWhosePopHasMissed(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		first, second, late, other, g := w.dial(t), w.dial(t), w.dial(t), w.dial(t), w.of("q")
		first.waits(w, other, "BLPOP q 0")
		second.waits(w, other, "BLPOP q 0")
		missed := make(chan struct{})
		reply, sendReply := context.WithCancel(t.Context())
		defer sendReply()
		g.beforeReply.Store(new(func(p *group.Proposal) {
			if p.Replies[0].Kind != kv.Array {
				close(missed)
				<-reply.Done()
			}
		}))
		g.hold()
		g.write("RPUSH", "q", "stolen", "a")
		eventually(t, "both pops are proposed", func() bool { return g.proposed.Load() == 2 })
		g.write("LPOP", "q")
		g.release()
		<-missed
		g.write("RPUSH", "q", "b", "c")
		late.send("BLPOP", "q", "0")
		other.awaitPops(3)
		sendReply()
		first.want("[q a]")
		second.want("[q b]")
		late.want("[q c]")
	})
}

// Clients that arrive while the last element is on its way to another one are served in their order.
func TestPopsBehindTheLastElementKeepTheirOrder(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		other, g := w.dial(t), w.of("q")
		other.sees("RPUSH q 0", "1")
		g.hold()
		all := []*peer{w.dial(t), w.dial(t), w.dial(t)}
		all[0].proposes(g, other, "BLPOP", "q", "0")
		all[1].proposes(g, other, "BLPOP", "q", "0")
		before := g.proposed.Load()
		all[2].send("BLPOP", "q", "0")
		if other.awaitPops(3); g.proposed.Load() != before {
			t.Error("a pop without an element has been proposed, and has no place in the queue")
		}
		g.release()
		for i, p := range all {
			if p.want(fmt.Sprintf("[q %d]", i)); i == 0 {
				other.awaitInfo("blocked_clients", 2)
			}
			other.do("RPUSH", "q", fmt.Sprint(i+1))
		}
	})
}

// A pop with COUNT may leave too few elements for the next ones, which must not lose their places then.
func TestPopsBehindPopWithCountKeepTheirOrder(t *testing.T) {
	elements := []string{"a", "b", "c", "d", "e", "f"}
	for _, backlog := range []int{2, 3, 5} {
		blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
			other, g := w.dial(t), w.of("q")
			other.do(append([]string{"RPUSH", "q"}, elements[:backlog]...)...)
			g.hold()
			batch, later := w.dial(t), []*peer{w.dial(t), w.dial(t), w.dial(t), w.dial(t)}
			batch.proposes(g, other, "BLMPOP", "0", "1", "q", "LEFT", "COUNT", "2")
			for i, p := range later {
				p.send("BLPOP", "q", fmt.Sprint("{q}", i), "0") // its own key shows that it has joined the queues
				other.awaitInfo("total_blocking_keys", i+2)
			}
			g.release()
			batch.want("[q [a b]]")
			other.do(append([]string{"RPUSH", "q"}, elements[backlog:]...)...)
			for i, p := range later {
				p.want("[q " + elements[2+i] + "]")
			}
		})
	}
}

// A follower that is cut off may show an element that is gone. Its pop would arrive late, and take a newer one.
func TestReadyPopOnFollowerNeedsReadIndex(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, g := w.dial(t), w.of("q")
		p.sees("RPUSH q a b", "2")
		g.away.Store(true)
		p.sees("BLPOP q 0", "[q a]")
		g.alone.Store(true)
		p.sees("BLPOP q 0", string(kv.ErrNoQuorum))
		g.alone.Store(false)
		p.sees("BLPOP q 0", "[q b]")
	})
}

// A late move loses no element.
func TestOnlyMovesSkipTheReadIndexOnAFollowerInSync(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, g := w.dial(t), w.of("q")
		p.sees("RPUSH q a b", "2")
		g.away.Store(true)
		g.alone.Store(true)
		p.sees("BLMOVE q {q}active LEFT RIGHT 0", string(kv.ErrNoQuorum))
		g.inSync.Store(true)
		p.sees("BLPOP q 0", string(kv.ErrNoQuorum))
		p.sees("BLMOVE q {q}active LEFT RIGHT 0", "a")
	})
}

// The pop sees an element that an earlier command of its pipeline will take.
func TestPopInAPipelineWaits(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p, other := w.dial(t), w.dial(t)
		other.sees("RPUSH q a", "1")
		fmt.Fprint(p, "LPOP q\r\nBLPOP q 0\r\nLLEN q\r\n")
		p.want("a")
		other.sees("RPUSH q b c", "2")
		p.want("[q b]")
		p.want("1")
	})
}

func TestPopJoinsTheQueueIfAWaiterTakesTheLastElement(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		other, g := w.dial(t), w.of("q")
		w.dial(t).waits(w, other, "BLPOP q 0")
		g.hold()
		defer g.release()
		g.write("RPUSH", "q", "a")
		<-g.asked
		other.ping()
		w.dial(t).send("BLPOP", "q", "{q}own", "0") // its own key shows that it has joined the queues
		other.awaitInfo("total_blocking_keys", 2)
	})
}

// A proposal may wait long before it leaves the node. A pop with COUNT takes the path of waiting clients.
func TestProposedPopIsInvalidAfterDisconnect(t *testing.T) {
	for _, pop := range []string{"BLPOP q 0", "BLMPOP 0 1 q LEFT COUNT 2"} {
		t.Run(pop, func(t *testing.T) {
			checks := make(chan func() bool, 1)
			g := &hookedGroup{refuse: func(p *group.Proposal) kv.ReplyError {
				checks <- p.Valid
				return ""
			}}
			w, _ := serveRouted(t, g, true)
			g.write("RPUSH", "q", "a")
			g.hold()
			defer g.release()
			p := w.dial(t)
			p.sees(pop)
			valid := <-checks
			if valid == nil || !valid() {
				t.Fatal("the proposal has no check, or is invalid at once")
			}
			p.CloseWrite()
			eventually(t, "the proposal is invalid", func() bool { return !valid() })
		})
	}
}

func TestOnlyWaitingMovesSkipTheReadIndexOnAFollowerInSync(t *testing.T) {
	blocks(t, redisserver.Options{}, func(t *testing.T, w *world) {
		move, pop, other, g := w.dial(t), w.dial(t), w.dial(t), w.of("q")
		move.waits(w, other, "BLMOVE q {q}active LEFT RIGHT 0")
		pop.waits(w, other, "BLPOP q 0")
		g.away.Store(true)
		g.alone.Store(true)
		g.inSync.Store(true)
		g.write("RPUSH", "q", "a", "b")
		move.want("a")
		pop.want(string(kv.ErrNoQuorum))
	})
}
