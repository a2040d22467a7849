package group

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"raftkv/kv/platform/nettest"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/raftlog"
	"raftkv/kv/replication/transport"
	"raftkv/tests/cluster"
)

// listenTransport returns a node's transport on a free port. handle answers calls, if there are any.
func listenTransport(t *testing.T, node string, handle ...transport.Handler) *transport.Transport {
	t.Helper()
	options := transport.Options{
		Network: nettest.Memory, Addr: nettest.Memory.FreeAddr(), Node: node,
		Cluster: func() string { return "c" }, Logger: slog.New(slog.DiscardHandler),
	}
	options.Handle = func(context.Context, uint8, []byte) ([]byte, error) { return nil, errors.New("nobody answers") }
	for _, h := range handle {
		options.Handle = h
	}
	network, err := transport.Listen(options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { network.Close() })
	return network
}

// openFollower opens replica n1.1 of a group whose other one is n2.1. send sends it what
// n2.1 would as the leader, of term 100 unless it says another.
func openFollower(t *testing.T, timing Timing, change ...func(*Config)) (g *Group, send func(*raft.AppendEntriesRequest) (*raft.AppendEntriesResponse, error)) {
	t.Helper()
	config, send := followerConfig(t, timing)
	for _, c := range change {
		c(&config)
	}
	g, err := Open(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { g.Close() })
	return g, send
}

// followerConfig is openFollower without opening the replica.
func followerConfig(t *testing.T, timing Timing) (Config, func(*raft.AppendEntriesRequest) (*raft.AppendEntriesResponse, error)) {
	follower, leader := listenTransport(t, "n1"), listenTransport(t, "n2")
	here, there := raft.ServerAddress(follower.Addr()), raft.ServerAddress(leader.Addr())
	config := Config{
		ID: 1, Cluster: "c", Node: "n1", Replica: "n1.1", Dir: t.TempDir(), Timing: timing,
		Transport: follower.Group(1, "n1.1"),
		Log:       raftlog.Options{Logger: hclog.NewNullLogger()},
		Founders:  []raft.Server{{ID: "n1.1", Address: here}, {ID: "n2.1", Address: there}},
		Now:       time.Now, Logger: slog.New(slog.DiscardHandler), RaftLog: hclog.NewNullLogger(),
	}
	to := leader.Group(1, "n2.1")
	return config, func(args *raft.AppendEntriesRequest) (*raft.AppendEntriesResponse, error) {
		args.RPCHeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2.1"), Addr: []byte(there)}
		if args.Term == 0 {
			args.Term = 100
		}
		answer := new(raft.AppendEntriesResponse)
		return answer, to.AppendEntries("n1.1", here, args, answer)
	}
}

// openAlone opens the only replica of a group and waits until it serves. Who asks closes it.
func openAlone(t *testing.T) *Group {
	t.Helper()
	return openAloneIn(t, t.TempDir())
}

// openAloneIn is openAlone in a folder.
func openAloneIn(t *testing.T, dir string, change ...func(*Config)) *Group {
	t.Helper()
	network := listenTransport(t, "n1")
	serves := make(chan struct{}, 1)
	config := Config{
		ID: 1, Cluster: "c", Node: "n1", Replica: "n1.1", Dir: dir, Timing: Timings["local"],
		Transport: network.Group(1, "n1.1"),
		Log:       raftlog.Options{Logger: hclog.NewNullLogger()},
		Founders:  []raft.Server{{ID: "n1.1", Address: raft.ServerAddress(network.Addr())}},
		Observe: Observer{Leadership: func(_ uint64, serving bool) {
			if serving {
				serves <- struct{}{}
			}
		}},
		Now: time.Now, Logger: slog.New(slog.DiscardHandler), RaftLog: hclog.NewNullLogger(),
	}
	for _, c := range change {
		c(&config)
	}
	g, err := Open(config)
	if err != nil {
		t.Fatal(err)
	}
	select {
	case <-serves:
	case <-time.After(cluster.Patience):
		g.Close()
		t.Fatal("nobody leads the group")
	}
	return g
}

// holdState keeps the state machine from applying anything until release is called.
func holdState(g *Group) (release func()) {
	held, end, viewed := make(chan struct{}), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(viewed)
		g.ViewIgnoringLocks(func(*store.Store) {
			close(held)
			<-end
		})
	}()
	<-held
	return func() {
		close(end)
		<-viewed
	}
}
