package group

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"raftkv/kv/replication/raftlog"
	"raftkv/kv/replication/transport"
)

// stuckWriter blocks writes from when it is armed until it is released.
type stuckWriter struct {
	mu              sync.Mutex
	stuck, released chan struct{} // nil: not armed
}

func (w *stuckWriter) arm() (stuck <-chan struct{}, release func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	released := make(chan struct{})
	w.stuck, w.released = make(chan struct{}), released
	return w.stuck, sync.OnceFunc(func() { close(released) })
}

func (w *stuckWriter) Write(b []byte) (int, error) {
	w.mu.Lock()
	stuck, released := w.stuck, w.released
	w.stuck, w.released = nil, nil
	w.mu.Unlock()
	if stuck != nil {
		close(stuck)
		<-released
	}
	return len(b), nil
}

// While raft's main loop is busy, a follower answers heartbeats of its term, which reads
// and elections wait for, and no others: a term is raft's loop's to change.
func TestHeartbeatsBesideRaftsLoop(t *testing.T) { synctest.Test(t, testHeartbeatsBesideRaftsLoop) }

func testHeartbeatsBesideRaftsLoop(t *testing.T) {
	log := new(stuckWriter)
	g, send := openFollower(t, Timings["wan"], func(c *Config) {
		c.RaftLog = hclog.New(&hclog.LoggerOptions{Output: log, Level: hclog.Warn})
	})
	beat := func(term uint64) chan *raft.AppendEntriesResponse {
		answered := make(chan *raft.AppendEntriesResponse, 1)
		go func() {
			answer, err := send(&raft.AppendEntriesRequest{Term: term})
			if err != nil {
				t.Errorf("a heartbeat of term %d: %v", term, err)
			}
			answered <- answer
		}()
		return answered
	}
	if answer := <-beat(100); !answer.Success || g.raft.CurrentTerm() != 100 {
		t.Fatalf("the first heartbeat: %+v, in term %d", answer, g.raft.CurrentTerm())
	}

	stuck, release := log.arm()
	defer release()
	refused := make(chan struct{})
	go func() {
		defer close(refused)
		send(&raft.AppendEntriesRequest{PrevLogEntry: 1, PrevLogTerm: 99}) // raft says why it refuses that
	}()
	<-stuck
	if answer := <-beat(100); !answer.Success {
		t.Errorf("a heartbeat of its term: %+v", answer)
	}
	next := beat(101)
	select {
	case answer := <-next:
		t.Errorf("a heartbeat of the next term was answered beside raft's loop: %+v", answer)
		next <- answer
	case <-time.After(300 * time.Millisecond):
	}
	if term := g.raft.CurrentTerm(); term != 100 {
		t.Errorf("the term is %d, changed beside raft's loop", term)
	}
	release()
	if answer := <-next; !answer.Success || answer.Term != 101 || g.raft.CurrentTerm() != 101 {
		t.Errorf("a heartbeat of the next term: %+v, in term %d", answer, g.raft.CurrentTerm())
	}
	<-refused
}

// n2.1 votes for n1.1, and its answer is late. Meanwhile n3.1 is elected for the next term, and
// its heartbeat comes first. The late vote must not make n1.1 a leader of that term, too.
func TestLateVote(t *testing.T) { synctest.Test(t, testLateVote) }

func testLateVote(t *testing.T) {
	nets := map[raft.ServerID]*transport.Transport{"n1.1": listenTransport(t, "n1"), "n2.1": listenTransport(t, "n2"), "n3.1": listenTransport(t, "n3")}
	var founders []raft.Server
	for _, id := range []raft.ServerID{"n1.1", "n2.1", "n3.1"} {
		founders = append(founders, raft.Server{ID: id, Address: nets[id].Group(1, id).LocalAddr()})
	}
	const patience = 20 * time.Second
	asked, release := make(chan uint64, 1), make(chan struct{})
	next := make(chan string, 64) // what n1.1 does after the late vote
	played, stop := context.WithCancel(t.Context())
	var players sync.WaitGroup
	t.Cleanup(players.Wait)
	t.Cleanup(stop)
	play := func(id raft.ServerID) *transport.Group {
		g := nets[id].Group(1, id)
		g.Admit()
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(nets[id].Addr())}
		players.Go(func() {
			voted := uint64(0) // in which term
			for {
				var rpc raft.RPC
				select {
				case rpc = <-g.Consumer():
				case <-played.Done():
					return
				}
				switch r := rpc.Command.(type) {
				case *raft.RequestPreVoteRequest:
					if voted > 0 && r.Term > voted { // another may have taken longer than the vote
						next <- fmt.Sprintf("asks for votes behind term %d", r.Term-1)
					}
					rpc.Respond(&raft.RequestPreVoteResponse{RPCHeader: header, Term: r.Term, Granted: voted == 0}, nil)
				case *raft.RequestVoteRequest:
					if id == "n2.1" && voted == 0 {
						voted = r.Term
						asked <- r.Term
						<-release
						rpc.Respond(&raft.RequestVoteResponse{RPCHeader: header, Term: r.Term, Granted: true}, nil)
						continue
					}
					rpc.Respond(&raft.RequestVoteResponse{RPCHeader: header, Term: r.Term}, nil)
				case *raft.AppendEntriesRequest:
					next <- fmt.Sprintf("leads in term %d", r.Term)
					rpc.Respond(nil, raft.ErrRaftShutdown)
				}
			}
		})
		return g
	}
	play("n2.1")
	leader := play("n3.1")
	timing := Timings["local"]
	timing.Election = time.Minute // one election, however slow
	g, err := Open(Config{
		ID: 1, Cluster: "c", Node: "n1", Replica: "n1.1", Dir: t.TempDir(), Timing: timing,
		Transport: nets["n1.1"].Group(1, "n1.1"), Log: raftlog.Options{Logger: hclog.NewNullLogger()}, Founders: founders,
		Now: time.Now, Logger: slog.New(slog.DiscardHandler), RaftLog: hclog.NewNullLogger(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { g.Close() })
	term := <-asked
	answer := new(raft.AppendEntriesResponse)
	err = leader.AppendEntries("n1.1", founders[0].Address, &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n3.1"), Addr: []byte(nets["n3.1"].Addr())}, Term: term + 1,
	}, answer)
	close(release)
	if err != nil || answer.Term != term+1 {
		t.Fatalf("the heartbeat of term %d: %+v, %v", term+1, answer, err)
	}
	want := fmt.Sprintf("asks for votes behind term %d", term+1) // when it has not heard of n3.1 for a while
	select {
	case got := <-next:
		if got != want {
			t.Errorf("after the late vote it %s, want: %s", got, want)
		}
	case <-time.After(patience):
		t.Error("after the late vote it does nothing")
	}
}

// failingDisk stores no more terms and votes once it is told to.
type failingDisk struct{ fails atomic.Bool }

func (d *failingDisk) Before(operation string) error {
	if operation == "stable" && d.fails.Load() {
		return syscall.EIO
	}
	return nil
}

func (*failingDisk) Torn() (float64, func(), bool) { return 0, nil, false }

func (*failingDisk) Free() (uint64, bool) { return 0, false }

// A replica that cannot store a term stops, and until then says nothing in that term.
func TestTermThatCannotBeStored(t *testing.T) { synctest.Test(t, testTermThatCannotBeStored) }

func testTermThatCannotBeStored(t *testing.T) {
	disk, stops := new(failingDisk), make(chan error, 8)
	var network *transport.Transport
	g := openAloneIn(t, t.TempDir(), func(c *Config) {
		network = listenTransport(t, "n2")
		c.Log.Faults = disk
		c.Fatal = func(err error) { stops <- err }
	})
	disk.fails.Store(true)
	next := g.Term() + 1
	said := make(chan error, 1)
	go func() {
		said <- network.Group(1, "n2.1").AppendEntries("n1.1", g.config.Transport.LocalAddr(), &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2.1"), Addr: []byte(network.Addr())},
			Term:      next,
		}, new(raft.AppendEntriesResponse))
	}()
	if err := <-stops; !errors.Is(err, syscall.EIO) {
		t.Errorf("it stops because of %v", err)
	}
	select {
	case err := <-said:
		t.Errorf("it answers in a term that is not stored: %v", err)
		said <- err
	case <-time.After(100 * time.Millisecond):
	}
	if err := g.Close(); err != nil && !errors.Is(err, syscall.EIO) {
		t.Error(err)
	}
	if err := <-said; err == nil {
		t.Error("it has answered at its end")
	}
}
