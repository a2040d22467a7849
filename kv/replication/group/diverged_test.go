package group

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
)

// slowStart is a disk whose writes of the term take a while. Raft makes one when it starts.
type slowStart struct{ stuckDisk }

func (*slowStart) Before(operation string) error {
	if operation == "stable" {
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}

// Later appends follow the accepted entries, so they could never reveal the difference.
func TestAppendDuringTheStartIsCheckedForDivergence(t *testing.T) {
	for name, openAfter := range map[string]time.Duration{"during Open": 0, "before Open": 50 * time.Millisecond} {
		t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { testEarlyAppend(t, openAfter) }) })
	}
}

func testEarlyAppend(t *testing.T, openAfter time.Duration) {
	config, send := followerConfig(t, Timings["wan"])
	tick := func(index uint64, at int64) *raft.Log {
		return &raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, 1), AppendedAt: time.Unix(at, 0)}
	}
	log, err := raftlog.Open(raftlog.Options{Dir: config.Dir})
	if err != nil {
		t.Fatal(err)
	}
	members := raft.EncodeConfiguration(raft.Configuration{Servers: config.Founders})
	own := []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: members}, tick(2, 1000)}
	if err := errors.Join(log.Check(0), log.SetUint64([]byte("CurrentTerm"), 1), log.StoreLogs(own), log.Close()); err != nil {
		t.Fatal(err)
	}
	config.Founders, config.Diverged, config.Log.Faults = nil, func() {}, new(slowStart)

	sent := make(chan error, 1)
	go func() {
		time.Sleep(10 * time.Millisecond)
		_, err := send(&raft.AppendEntriesRequest{PrevLogEntry: 1, PrevLogTerm: 1, Entries: []*raft.Log{tick(2, 2000), tick(3, 2000)}})
		sent <- err
	}()
	time.Sleep(openAfter)
	g, err := Open(config)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	if err := <-sent; err == nil || g.Diverged() == nil {
		t.Errorf("the append returned %v, and the replica's divergence is %v", err, g.Diverged())
	}
}

// A request that waits on would hold up those of other groups on its connection.
func TestFailedOpenRefusesWaitingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config, send := followerConfig(t, Timings["wan"])
		config.Dir = filepath.Join(os.DevNull, "group")
		sent := make(chan error, 1)
		go func() {
			_, err := send(&raft.AppendEntriesRequest{Entries: []*raft.Log{{Index: 1, Term: 1, Type: raft.LogNoop}}})
			sent <- err
		}()
		time.Sleep(50 * time.Millisecond)
		if _, err := Open(config); err == nil {
			t.Fatal("a replica opened without a folder")
		}
		failed := time.Now()
		if err := <-sent; err == nil || time.Since(failed) > time.Second {
			t.Errorf("the append returned %v after %v", err, time.Since(failed))
		}
	})
}

// A leader tells no time for an entry that it has compacted.
func TestPreviousEntryIsComparedByItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, send := openFollower(t, Timings["wan"], func(c *Config) { c.Diverged = func() {} })
		own := &raft.Log{Index: 2, Term: 100, Type: raft.LogNoop, AppendedAt: time.Unix(1000, 0)}
		if _, err := send(&raft.AppendEntriesRequest{PrevLogEntry: 1, PrevLogTerm: 1, Entries: []*raft.Log{own}}); err != nil {
			t.Fatal(err)
		}
		other := time.Unix(2000, 0)
		for _, at := range []time.Time{{}, own.AppendedAt, other} {
			err := g.checkAppend(&raft.AppendEntriesRequest{Term: 100, PrevLogEntry: 2, PrevLogTerm: 100}, at)
			if want := at.Equal(other); (err != nil) != want || (g.Diverged() != nil) != want {
				t.Errorf("with the time %v: %v; divergence %v", at, err, g.Diverged())
			}
		}
	})
}
