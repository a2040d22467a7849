package group

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"raftkv/kv/replication/raftlog"
	"raftkv/snapshot"
)

// slowStore takes some seconds for each snapshot, and counts the stores that are writing one.
type slowStore struct {
	*snapshot.Store
	t       *testing.T
	writing *atomic.Int32
	taken   atomic.Int32
}

func (s *slowStore) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64,
	network raft.Transport) (raft.SnapshotSink, error) {
	if n := s.writing.Add(1); n > 1 {
		s.t.Errorf("%d replicas write snapshots at the same time", n)
	}
	time.Sleep(4 * time.Second)
	s.writing.Add(-1)
	s.taken.Add(1)
	return s.Store.Create(version, index, term, members, membersIndex, network)
}

// One replica writes a snapshot at a time, although all are always due and leaders change. All get their turn.
func TestReplicasTakeTurnsToWriteSnapshots(t *testing.T) { synctest.Test(t, testReplicasTakeTurns) }

func testReplicasTakeTurns(t *testing.T) {
	var replicas [3]atomic.Pointer[Group]
	var configs []Config
	var founders []raft.Server
	var stores []*slowStore
	writing := new(atomic.Int32)
	for i := range replicas {
		node, replica := fmt.Sprint("n", i+1), raft.ServerID(fmt.Sprintf("n%d.1", i+1))
		network := listenTransport(t, node, func(ctx context.Context, method uint8, payload []byte) ([]byte, error) {
			return ServeCall(ctx, func(uint32) *Group { return replicas[i].Load() }, method, payload)
		})
		files, err := snapshot.OpenStore(t.TempDir(), snapshot.StoreOptions{})
		if err != nil {
			t.Fatal(err)
		}
		stores = append(stores, &slowStore{Store: files, t: t, writing: writing})
		founders = append(founders, raft.Server{ID: replica, Address: raft.ServerAddress(network.Addr())})
		configs = append(configs, Config{
			ID: 1, Cluster: "c", Node: node, Replica: replica, Dir: t.TempDir(), Timing: Timings["local"],
			Transport: network.Group(1, replica), Log: raftlog.Options{Logger: hclog.NewNullLogger()},
			Snapshots: stores[i], ReplayBudget: time.Nanosecond,
			Now: time.Now, Logger: slog.New(slog.DiscardHandler), RaftLog: hclog.NewNullLogger(),
		})
	}
	for i, config := range configs {
		config.Founders = founders
		g, err := Open(config)
		if err != nil {
			t.Fatal(err)
		}
		defer g.Close()
		replicas[i].Store(g)
	}
	var handovers sync.WaitGroup
	defer handovers.Wait()
	for second := 1; second <= 60; second++ {
		time.Sleep(time.Second)
		for i := range replicas {
			switch g := replicas[i].Load(); {
			case !g.Serving():
			case second%23 == 0:
				handovers.Go(func() { _ = g.TransferLeadership("") })
			default:
				tick := NewProposal()
				g.Propose(tick)
				tick.Wait()
			}
		}
	}
	for i, store := range stores {
		if taken := store.taken.Load(); taken < 2 {
			t.Errorf("n%d has taken %d snapshots: it does not get its turn", i+1, taken)
		}
	}
}
