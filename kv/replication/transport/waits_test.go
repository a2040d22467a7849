package transport

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/platform/nettest"
)

func listenOn(t *testing.T, network Network, node string, handle Handler) *Transport {
	t.Helper()
	tr, err := Listen(Options{
		Network: network, Addr: nettest.Memory.FreeAddr(), Node: node, Cluster: func() string { return "c" }, Handle: handle,
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { tr.Close() })
	return tr
}

func accept(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{Term: 1, Success: true}, nil) }

func appendOf(size int) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{RPCHeader: header, Term: 1, Entries: []*raft.Log{{Index: 1, Term: 1, Data: make([]byte, size)}}}
}

// slowNetwork receives 100 KB a second on each connection, until a connection has had limit bytes.
type slowNetwork struct {
	Network
	limit int
}

func (n slowNetwork) Listen(addr string) (net.Listener, error) {
	l, err := n.Network.Listen(addr)
	return slowListener{l, n.limit}, err
}

func (n slowNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := n.Network.Dial(ctx, addr)
	return &slowConn{Conn: c, left: n.limit, closed: make(chan struct{})}, err
}

type slowListener struct {
	net.Listener
	limit int
}

func (l slowListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return &slowConn{Conn: c, left: l.limit, closed: make(chan struct{})}, err
}

type slowConn struct {
	net.Conn
	left   int
	closed chan struct{}
	once   sync.Once
}

func (c *slowConn) Read(b []byte) (int, error) {
	if c.left <= 0 {
		<-c.closed
	}
	n, err := c.Conn.Read(b[:min(len(b), 10_000)])
	c.left -= n
	time.Sleep(time.Duration(n) * time.Second / 100_000)
	return n, err
}

func (c *slowConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// A request or an answer of any size arrives as long as bytes move, and fails soon after they have stopped.
func TestDeadlinesMeasureSilence(t *testing.T) {
	const size = 6_000_000 // a minute
	for name, limit := range map[string]int{"moving": 2 * size, "stopped halfway": size / 2, "stopped near the end": size - 20_000} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := slowNetwork{nettest.Memory, limit}
				a := listenOn(t, network, "a", nil)
				b := listenOn(t, network, "b", func(context.Context, uint8, []byte) ([]byte, error) { return make([]byte, size), nil })
				serve(b.Group(1, "b.1"), accept)
				began := time.Now()
				err := a.Group(1, "a.1").AppendEntries("b.1", raft.ServerAddress(b.Addr()), appendOf(size), new(raft.AppendEntriesResponse))
				if limit < size {
					if took := time.Since(began); !errors.Is(err, os.ErrDeadlineExceeded) || took > time.Minute+bulkTimeout {
						t.Errorf("after %v: %v", took, err)
					}
					return
				}
				if err != nil {
					t.Error(err)
				}
				if answer, err := a.Call(t.Context(), b.Addr(), 1, nil); err != nil || len(answer) != size {
					t.Errorf("an answer of %d bytes, %v", len(answer), err)
				}
			})
		})
	}
}

// A replica that closes waits neither for its own slow append, nor for another group's.
func TestCloseEndsASlowAppend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := slowNetwork{nettest.Memory, 1 << 30}
		a, b := listenOn(t, network, "a", nil), listenOn(t, network, "b", nil)
		groups, ended := []*Group{a.Group(1, "a.1"), a.Group(2, "a.2")}, make(chan error, 2)
		for _, g := range groups {
			go func() {
				ended <- g.AppendEntries("b.1", raft.ServerAddress(b.Addr()), appendOf(12_000_000), new(raft.AppendEntriesResponse))
			}()
			time.Sleep(time.Second)
		}
		for _, g := range slices.Backward(groups) {
			closed := time.Now()
			g.Close()
			if err := <-ended; err == nil || time.Since(closed) > 2*progressInterval {
				t.Errorf("group %d: %v after %v", g.id, err, time.Since(closed))
			}
		}
		time.Sleep(time.Minute) // the receiver reads what is buffered
	})
}

// A member that answers nothing gets one commit notice, and the newest one afterwards.
func TestOneUnansweredNotice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := listen(t, "c", nil), listen(t, "c", nil)
		ga, peers := a.Group(1, "a.1"), []raft.Server{{ID: "b.1", Address: raft.ServerAddress(b.Addr())}}
		told, installed := make(chan uint64, 100), make(chan struct{})
		serve(b.Group(1, "b.1"), func(rpc raft.RPC) {
			told <- rpc.Command.(*raft.AppendEntriesRequest).LeaderCommitIndex
			<-installed
			accept(rpc)
		})
		if _, err := a.peer(b.Addr()).bulk.get(t.Context()); err != nil {
			t.Fatal(err)
		}
		for index := range uint64(99) {
			ga.TellCommit(peers, 1, index+1)
		}
		close(installed)
		synctest.Wait()
		ga.TellCommit(peers, 1, 100)
		synctest.Wait()
		var got []uint64
		for len(told) > 0 {
			got = append(got, <-told)
		}
		if want := []uint64{1, 99, 100}; !slices.Equal(got, want) {
			t.Errorf("notices %v, want %v", got, want)
		}
	})
}

// Requests for a replica that takes none are refused from a number or a size on, and other groups are served.
func TestFullQueueRefuses(t *testing.T) {
	for name, c := range map[string]struct{ size, fit int }{"messages": {1, queued}, "bytes": {maxAppendBytes, queuedBytes / maxAppendBytes}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, b := listen(t, "c", nil), listen(t, "c", nil)
				b.Group(1, "b.1")
				serve(b.Group(2, "b.2"), accept)
				stuck, to := a.Group(1, "a.1"), raft.ServerAddress(b.Addr())
				var refused atomic.Int64
				var senders sync.WaitGroup
				for range 1 + c.fit + 2 { // the first is being executed
					senders.Go(func() {
						if errors.Is(stuck.AppendEntries("b.1", to, appendOf(c.size), new(raft.AppendEntriesResponse)), errQueueFull) {
							refused.Add(1)
						}
					})
					synctest.Wait()
				}
				if err := a.Group(2, "a.2").AppendEntries("b.2", to, appendOf(1), new(raft.AppendEntriesResponse)); err != nil || refused.Load() != 2 {
					t.Errorf("%d requests were refused, want 2; the other group: %v", refused.Load(), err)
				}
				senders.Wait()
			})
		})
	}
}

func TestCallsHoldUpNoVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := listen(t, "c", nil), listen(t, "c", func(ctx context.Context, _ uint8, _ []byte) ([]byte, error) {
			<-ctx.Done()
			return nil, nil
		})
		serve(b.Group(1, "b.1"), func(rpc raft.RPC) { rpc.Respond(new(raft.RequestVoteResponse), nil) })
		ga := a.Group(1, "a.1")
		vote := func() {
			t.Helper()
			if err := ga.RequestVote("b.1", raft.ServerAddress(b.Addr()), new(raft.RequestVoteRequest), new(raft.RequestVoteResponse)); err != nil {
				t.Error(err)
			}
		}
		vote()
		for range maxCalls {
			go a.Call(t.Context(), b.Addr(), 1, nil)
		}
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := a.Call(ctx, b.Addr(), 1, nil); !errors.Is(err, kv.ErrBusy) {
			t.Errorf("one call too many: %v", err)
		}
		vote()
	})
}

// names is a network in which every address leads to the same node, as a name in DNS does.
type names struct {
	Network
	leadsTo atomic.Pointer[Transport]
}

func (n *names) Dial(ctx context.Context, _ string) (net.Conn, error) {
	return n.Network.Dial(ctx, n.leadsTo.Load().Addr())
}

// A connection to a node with another address is kept only while the address leads there.
func TestWrongNodeIsDialedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		named := func(name string) *Transport {
			return listenOn(t, nettest.Memory, name, func(context.Context, uint8, []byte) ([]byte, error) {
				time.Sleep(3 * recheckInterval)
				return []byte(name), nil
			})
		}
		right, wrong, network := named("right"), named("wrong"), &names{Network: nettest.Memory}
		a := listenOn(t, network, "a", nil)
		ask := func() string {
			answer, _ := a.Call(t.Context(), right.Addr(), 1, nil)
			return string(answer)
		}
		network.leadsTo.Store(wrong)
		for range 3 { // it may be a second name of that node, so a recheck breaks no call
			if got := ask(); got != "wrong" {
				t.Fatalf("%q answers", got)
			}
		}
		network.leadsTo.Store(right)
		ask()
		if got := ask(); got != "right" {
			t.Errorf("%q answers", got)
		}
	})
}

// A late answer must not confirm the leader for reads that began while it was on its way.
func TestConfirmationHasTheTimeOfItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leader, follower := listen(t, "c", nil).Group(1, "a.1"), listen(t, "c", nil).Group(1, "b.1")
		serve(follower, func(rpc raft.RPC) {
			time.Sleep(10 * time.Millisecond)
			rpc.Respond(&raft.AppendEntriesResponse{Term: 3, Success: true}, nil)
		})
		if _, err := leader.peer("b.1", follower.LocalAddr()).urgent.get(t.Context()); err != nil { // Confirm does not wait for a dial
			t.Fatal(err)
		}
		acked := make(chan time.Time, 1)
		leader.OnAck(func(_ raft.ServerID, _ uint64, sent time.Time, _ uint64) { acked <- sent })
		began := time.Now()
		leader.Confirm([]raft.Server{{ID: "b.1", Address: follower.LocalAddr()}}, 3)
		if sent := <-acked; !sent.Equal(began) {
			t.Errorf("the answer counts for %v after its request", sent.Sub(began))
		}
	})
}
