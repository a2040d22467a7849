package group

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/shard"
)

// A replica whose group has no leader applies what its log proves to be committed, and no
// more; raft knows the members, and nothing of the replay.
func TestReplayNeedsNoLeader(t *testing.T) { synctest.Test(t, testReplayNeedsNoLeader) }

func testReplayNeedsNoLeader(t *testing.T) {
	network := listenTransport(t, "n1")

	dir := t.TempDir()
	members := raft.Configuration{Servers: []raft.Server{
		{ID: "n1.1", Address: raft.ServerAddress(network.Addr())}, {ID: "n2.1", Address: "127.0.0.1:1"}, {ID: "n3.1", Address: "127.0.0.1:2"},
	}}
	set := func(index uint64, value string) *raft.Log {
		data := append(fsm.AppendHeader(nil, fsm.Commands, 1), resp.AppendCommand(nil, "SET", "key", value)...)
		return &raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: data, Extensions: raftlog.Claim(index - 1)}
	}
	log, err := raftlog.Open(raftlog.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(log.Check(0), log.SetUint64([]byte("CurrentTerm"), 1), log.StoreLogs([]*raft.Log{
		{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(members)},
		{Index: 2, Term: 1, Type: raft.LogNoop},
		{Index: 3, Term: 1, Type: raft.LogCommand, Data: append(fsm.AppendHeader(nil, fsm.Admin, 1), fsm.OwnSlots(1, shard.All)...)},
		set(4, "old"), set(5, "committed"), set(6, "in flight"),
	}), log.Close())
	if err != nil {
		t.Fatal(err)
	}

	g, err := Open(Config{
		ID: 1, Cluster: "c", Node: "n1", Replica: "n1.1", Dir: dir, Timing: Timings["local"],
		Transport: network.Group(1, "n1.1"), Log: raftlog.Options{Logger: hclog.NewNullLogger()},
		Fatal: func(err error) { t.Error(err) }, Now: time.Now,
		Logger: slog.New(slog.DiscardHandler), RaftLog: hclog.NewNullLogger(),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	if err := g.replay.wait(); err != nil {
		t.Fatal(err)
	}
	var value string
	g.ViewIgnoringLocks(func(s *store.Store) {
		item, _ := s.Get([]byte("key"))
		value = string(item.Value)
	})
	if g.State().Applied() != 5 || value != "committed" {
		t.Errorf("applied up to %d, and the key holds %q", g.State().Applied(), value)
	}
	if g.raft.AppliedIndex() != 0 || g.raft.LastIndex() != 6 || len(g.Servers()) != 3 {
		t.Errorf("raft has applied up to %d of %d, and knows %v", g.raft.AppliedIndex(), g.raft.LastIndex(), g.Servers())
	}
	if status := g.Status("n1"); status.Commit != 5 {
		t.Errorf("it says that the log is committed up to %d", status.Commit)
	}
	if g.Leader() != "" {
		t.Errorf("%s leads", g.Leader())
	}
}

// What is to be replayed counts as applied: a replica whose leader has other entries there has gone
// astray, although its state does not have them yet.
func TestLeaderReplacesNothingThatIsReplayed(t *testing.T) {
	synctest.Test(t, testLeaderReplacesNothingThatIsReplayed)
}

func testLeaderReplacesNothingThatIsReplayed(t *testing.T) {
	release := make(chan struct{})
	g, send := openFollower(t, Timings["wan"], func(c *Config) {
		log, err := raftlog.Open(raftlog.Options{Dir: c.Dir})
		if err != nil {
			t.Fatal(err)
		}
		tick := func(index uint64) *raft.Log {
			return &raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, 1), Extensions: raftlog.Claim(index - 1)}
		}
		err = errors.Join(log.Check(0), log.SetUint64([]byte("CurrentTerm"), 1), log.StoreLogs([]*raft.Log{
			{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(raft.Configuration{Servers: c.Founders})},
			tick(2), tick(3), tick(4),
		}), log.Close())
		if err != nil {
			t.Fatal(err)
		}
		c.Founders, c.Diverged = nil, func() {}
		c.Hurry = func() (slower func()) {
			<-release // the replay begins with that
			return func() {}
		}
	})
	answer, err := send(&raft.AppendEntriesRequest{PrevLogEntry: 1, PrevLogTerm: 1, Entries: []*raft.Log{
		{Index: 2, Term: 100, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, 1)},
	}})
	close(release)
	if g.Diverged() == nil {
		t.Errorf("the entries are replaced: %+v, %v", answer, err)
	}
}

// Before the log is replayed, raft's entries wait; if it
// cannot be replayed, nothing is applied behind it.
func TestNothingOvertakesTheReplay(t *testing.T) { synctest.Test(t, testNothingOvertakesTheReplay) }

func testNothingOvertakesTheReplay(t *testing.T) {
	log, disk := stuckLog(t)
	disk.release <- nil
	entry := &raft.Log{Index: 1, Term: 1, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, 1)}
	if err := log.StoreLog(entry); err != nil {
		t.Fatal(err)
	}
	if err := log.WaitAllDurable(); err != nil {
		t.Fatal(err)
	}
	for _, failure := range []error{nil, errors.New("input/output error")} {
		r := newReplay()
		machine := durableFSM{FSM: fsm.New(fsm.Options{Group: 1}), log: log, replay: r}
		applied := make(chan any, 1)
		go func() { applied <- machine.Apply(entry) }()
		select {
		case <-applied:
			t.Fatal("applied before the log was replayed")
		case <-time.After(20 * time.Millisecond):
		}
		r.finish(failure)
		answer := <-applied
		if err, _ := answer.(error); !errors.Is(err, failure) || failure == nil && machine.Applied() != 1 || failure != nil && machine.Applied() != 0 {
			t.Errorf("with %v: answer %v, applied up to %d", failure, answer, machine.Applied())
		}
		if _, err := machine.Snapshot(); !errors.Is(err, failure) {
			t.Errorf("with %v: a snapshot: %v", failure, err)
		}
	}
}

// Raft hands the replayed entries over again. None is applied twice, and no snapshot is noted under an index that the
// state has passed.
func TestRaftPassesTheReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var applied atomic.Int64
		g, send := openFollower(t, Timings["wan"], func(c *Config) {
			log, err := raftlog.Open(raftlog.Options{Dir: c.Dir})
			if err != nil {
				t.Fatal(err)
			}
			members := raft.EncodeConfiguration(raft.Configuration{Servers: c.Founders})
			logs := []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: members}}
			for index := uint64(2); index <= 6; index++ {
				logs = append(logs, &raft.Log{
					Index: index, Term: 1, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, 1), Extensions: raftlog.Claim(index - 1),
				})
			}
			if err := errors.Join(log.Check(0), log.SetUint64([]byte("CurrentTerm"), 1), log.StoreLogs(logs), log.Close()); err != nil {
				t.Fatal(err)
			}
			c.Founders, c.Observe.Applied = nil, func(int, int, time.Duration) { applied.Add(1) }
		})
		synctest.Wait()
		applied.Store(0)
		for _, c := range []struct{ commit, snapshot uint64 }{{3, 0}, {4, 0}, {5, 5}, {6, 6}} {
			if _, err := send(&raft.AppendEntriesRequest{PrevLogEntry: 6, PrevLogTerm: 1, LeaderCommitIndex: c.commit}); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second/10)
			err := errors.Join(g.Snapshot(), g.OrderSnapshot(ctx))
			cancel()
			if got := g.snapshots.Newest().Index; got != c.snapshot || errors.Is(err, errReplayed) != (got == 0) {
				t.Errorf("at commit index %d: a snapshot of index %d, want %d; %v", c.commit, got, c.snapshot, err)
			}
		}
		if applied.Load() != 1 {
			t.Errorf("%d entries were applied after the replay, want 1", applied.Load())
		}
	})
}

func TestLeaderTellsNoCommitDuringItsReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := openAlone(t)
		defer g.Close()
		replaying := &Group{log: g.log, replay: newReplay()}
		replaying.running.Store(g.raft)
		if before, after := (disk{g.log, replaying}).Committed(), (disk{g.log, g}).Committed(); before != 0 || after == 0 {
			t.Errorf("followers may learn of commits up to %d during the replay, and %d after it", before, after)
		}
	})
}
