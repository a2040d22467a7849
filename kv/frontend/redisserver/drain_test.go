package redisserver_test

import (
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/routing"
)

// A node that leaves ends the connections of clients that want nothing, answers those who come
// again, and goes when none has come for a while.
func TestDrain(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		w.Drain(time.Hour, time.Now().Add(patience)) // nobody is here to wait for
		resting := w.dial(t)
		resting.ping()
		left := make(chan struct{})
		go func() {
			defer close(left)
			w.Drain(time.Hour, time.Now().Add(time.Hour))
		}()
		resting.wantEnd()
		w.dial(t).ping()
		select {
		case <-left:
			t.Error("it has gone before the time is over")
		default:
		}
		began := time.Now()
		w.Drain(time.Millisecond, began.Add(patience))
		if time.Since(began) >= patience {
			t.Error("it waits for clients that do not come")
		}
		w.Close()
		<-left
	})
}

// redirectingNode leads no slot.
type redirectingNode struct {
	fakeNode
	beforeRedirect func()
}

func (n *redirectingNode) Route(uint16) routing.Route {
	return routing.Route{Group: n.groups[0], LeaderAddr: func() string {
		n.beforeRedirect()
		return "h:7002"
	}}
}

// redirectedClient returns a server, and a client that has just got MOVED.
func redirectedClient(t *testing.T, beforeRedirect func()) (*world, *peer) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	node := &redirectingNode{fakeNode{groups: []*fakeGroup{newFakeGroup(1)}}, beforeRedirect}
	w := &world{addr: l.Addr().String(), done: make(chan error, 1)}
	w.Server = redisserver.New(node, redisserver.Options{MaxValue: 1 << 20, Logger: slog.New(slog.DiscardHandler)})
	go func() { w.done <- w.Serve(l) }()
	t.Cleanup(func() { w.Close(); <-w.done })
	client := w.dial(t)
	client.send("SET", "a", "1")
	client.want("MOVED 15495 h:7002")
	return w, client
}

// The client may be waiting for the other node, and send its next command here just when the connection closes.
func TestDrainSparesARedirectedClient(t *testing.T) {
	w, redirected := redirectedClient(t, func() {})
	idle := w.dial(t)
	idle.ping()
	var draining sync.WaitGroup
	defer draining.Wait()
	defer w.Close()
	draining.Go(func() { w.Drain(time.Hour, time.Now().Add(time.Hour)) })
	idle.wantEnd()
	w.Drain(time.Hour, time.Now()) // one whole pass
	redirected.ping()
}

func TestDrainWaitsAfterALateRedirect(t *testing.T) {
	const learn = 300 * time.Millisecond
	var redirectedAt atomic.Pointer[time.Time]
	w, client := redirectedClient(t, func() {
		time.Sleep(learn)
		redirectedAt.Store(new(time.Now()))
	})
	time.Sleep(learn / 10) // a turn that has not ended yet would count as activity
	w.Drain(learn, time.Now().Add(patience))
	if waited := time.Since(*redirectedAt.Load()); waited < learn {
		t.Fatalf("Drain returned %v after the redirect", waited)
	}
	client.wantEnd()
}
