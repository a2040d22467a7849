package redisserver_test

import (
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"raftkv/kv/frontend/redisserver"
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

// The client may be waiting for the other node, and send its next command here just when the connection closes.
func TestDrainSparesARedirectedClient(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	node := &ownerOfK{fakeNode{groups: []*fakeGroup{newFakeGroup(1)}}}
	w := &world{addr: l.Addr().String()}
	w.Server = redisserver.New(node, redisserver.Options{MaxValue: 1 << 20, Logger: slog.New(slog.DiscardHandler)})
	var running sync.WaitGroup
	defer running.Wait()
	defer w.Close()
	running.Go(func() {
		if err := w.Serve(l); err != nil {
			t.Error(err)
		}
	})
	redirected := w.dial(t)
	redirected.send("SET", "a", "1")
	redirected.want("MOVED 15495 h:7002")
	idle := w.dial(t)
	idle.ping()
	running.Go(func() { w.Drain(time.Hour, time.Now().Add(time.Hour)) })
	idle.wantEnd()
	w.Drain(time.Hour, time.Now()) // one whole pass
	redirected.ping()

	w.Drain(time.Second/2, time.Now().Add(patience))
	w.Drain(time.Millisecond, time.Now())
	redirected.wantEnd()
}
