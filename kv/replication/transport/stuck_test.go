package transport

import (
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// stuckLink is a connection to a node that takes nothing once it is stuck.
type stuckLink struct {
	net.Conn
	stuck   *atomic.Bool
	blocked chan struct{} // has one for each write that waits
	mended  chan struct{}
}

func (s *stuckLink) Write(b []byte) (int, error) {
	if s.stuck.Load() {
		s.blocked <- struct{}{}
		<-s.mended
	}
	return s.Conn.Write(b)
}

// listenStuck opens a transport whose connections to addr get stuck.
func listenStuck(t *testing.T, addr string, stuck *atomic.Bool, blocked, mended chan struct{}) *Transport {
	t.Helper()
	a, err := listenInMemory(Options{
		Addr: "127.0.0.1:0", Node: "a", Cluster: func() string { return "c" }, Logger: slog.New(slog.DiscardHandler),
		NodeAt: func(addr string) string { return addr },
		Wrap: func(nc net.Conn, node func() string) net.Conn {
			if node() == addr {
				return &stuckLink{nc, stuck, blocked, mended}
			}
			return nc
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { a.Close() })
	return a
}

// A node that takes nothing holds up no message to the others: neither one that confirms reads, nor one
// that tells of a commit. It gets its own when it goes on.
func TestStuckNodeBlocksNoOtherPeer(t *testing.T) { synctest.Test(t, testStuckNodeBlocksNoOtherPeer) }

func testStuckNodeBlocksNoOtherPeer(t *testing.T) {
	hello := func(context.Context, uint8, []byte) ([]byte, error) { return nil, nil }
	b, c := listen(t, "c", hello), listen(t, "c", nil)
	var stuck atomic.Bool
	blocked, mended := make(chan struct{}, 10), make(chan struct{})
	a := listenStuck(t, b.Addr(), &stuck, blocked, mended)
	ga := a.Group(1, "a.1")
	acks, told := make(chan raft.ServerID, 10), make(chan raft.ServerID, 10)
	ga.OnAck(func(peer raft.ServerID, _ uint64, _ time.Time, _ uint64) { acks <- peer })
	var peers []raft.Server
	for id, tr := range map[raft.ServerID]*Transport{"b.1": b, "c.1": c} {
		peer := raft.Server{ID: id, Address: raft.ServerAddress(tr.Addr())}
		if peers = append(peers, peer); id == "b.1" {
			peers[0], peers[len(peers)-1] = peer, peers[0] // the stuck one is asked first
		}
		g := tr.Group(1, id)
		answerBeats(g, func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{Term: 3, Success: true}, nil) })
		serve(g, func(rpc raft.RPC) {
			told <- id
			rpc.Respond(&raft.AppendEntriesResponse{Term: 3, Success: true}, nil)
		})
		for _, l := range []*link{a.peer(tr.Addr()).urgent, a.peer(tr.Addr()).bulk} {
			if _, err := l.get(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	hear := func(what string, from <-chan raft.ServerID, want raft.ServerID) {
		t.Helper()
		select {
		case got := <-from:
			if got != want {
				t.Errorf("%s: %s was heard of, want %s", what, got, want)
			}
		case <-time.After(10 * time.Second):
			t.Errorf("%s: nothing was heard of %s", what, want)
		}
	}

	stuck.Store(true)
	ctx, cancel := context.WithCancel(t.Context())
	go a.Call(ctx, b.Addr(), 1, nil)
	go ga.AppendEntries("b.1", peers[0].Address, &raft.AppendEntriesRequest{RPCHeader: header, Term: 3, PrevLogEntry: 1}, new(raft.AppendEntriesResponse))
	<-blocked
	<-blocked
	go func() {
		ga.Confirm(peers, 3)
		ga.TellCommit(peers, 3, 1)
	}()
	hear("a read", acks, "c.1")
	hear("a commit", told, "c.1")
	cancel()
	stuck.Store(false)
	close(mended)
	hear("the append that was stuck", told, "b.1")
	hear("the commit behind it", told, "b.1")
}

// A call that was given up while it waited behind another one is not sent when the node goes on: the driver
// of a migration would make the target own slots after its time.
func TestCallThatWaitedTooLongIsNotSent(t *testing.T) {
	synctest.Test(t, testCallThatWaitedTooLongIsNotSent)
}

func testCallThatWaitedTooLongIsNotSent(t *testing.T) {
	asked := make(chan uint8, 10)
	b := listen(t, "c", func(_ context.Context, method uint8, _ []byte) ([]byte, error) {
		asked <- method
		return nil, nil
	})
	var stuck atomic.Bool
	blocked, mended := make(chan struct{}, 10), make(chan struct{})
	a := listenStuck(t, b.Addr(), &stuck, blocked, mended)
	if _, err := a.peer(b.Addr()).urgent.get(t.Context()); err != nil {
		t.Fatal(err)
	}
	stuck.Store(true)
	done := make(chan error, 2)
	call := func(ctx context.Context, method uint8) {
		_, err := a.Call(ctx, b.Addr(), method, nil)
		done <- err
	}
	go call(t.Context(), 1)
	<-blocked
	ctx, cancel := context.WithCancel(t.Context())
	go call(ctx, 2)
	synctest.Wait()
	cancel()
	stuck.Store(false)
	close(mended)
	<-done
	<-done
	if _, err := a.Call(t.Context(), b.Addr(), 3, nil); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if method := <-asked; method == 2 {
			t.Error("it was asked too late")
		}
	}
}
