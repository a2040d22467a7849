package group

import (
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/kv/replication/transport"
	"raftkv/shard"
	"raftkv/tests/cluster"
)

// Followers hear of a commit from the leader, long before raft would tell them.
func TestTellCommit(t *testing.T) { synctest.Test(t, testTellCommit) }

func testTellCommit(t *testing.T) {
	timing := Timings["local"]
	timing.Commit = time.Hour
	var networks []*transport.Transport
	var founders []raft.Server
	for i := range 3 {
		network := listenTransport(t, fmt.Sprint("n", i+1))
		networks = append(networks, network)
		founders = append(founders, raft.Server{ID: raft.ServerID(fmt.Sprintf("n%d.1", i+1)), Address: raft.ServerAddress(network.Addr())})
	}
	leads := make(chan int, 100)
	replicas := make([]*Group, len(networks))
	for i, network := range networks {
		g, err := Open(Config{
			ID: 1, Cluster: "c", Node: fmt.Sprint("n", i+1), Replica: founders[i].ID, Dir: t.TempDir(), Timing: timing,
			Transport: network.Group(1, founders[i].ID), Founders: founders,
			Log: raftlog.Options{Logger: hclog.NewNullLogger()},
			Observe: Observer{Leadership: func(_ uint64, serving bool) {
				if serving {
					leads <- i
				}
			}},
			Now: time.Now, Logger: slog.New(slog.DiscardHandler), RaftLog: hclog.NewNullLogger(),
		})
		if err != nil {
			t.Fatal(err)
		}
		replicas[i] = g
		defer g.Close()
	}
	late := time.After(cluster.Patience)
	for {
		select {
		case i := <-leads:
			leader := replicas[i]
			if _, err := leader.Admin(fsm.OwnSlots(1, shard.All)); err != nil {
				continue // another leads now
			}
			for index := leader.State().LastEffect(); ; {
				leader.TellCommit()
				behind := 0
				for _, g := range replicas {
					if g.State().Applied() < index {
						behind++
					}
				}
				switch {
				case behind == 0:
					return
				case !leader.Serving():
				default:
					select {
					case <-late:
						t.Fatalf("%d followers have not heard of the commit", behind)
					case <-time.After(time.Millisecond):
					}
					continue
				}
				break
			}
		case <-late:
			t.Fatal("nobody leads")
		}
	}
}

func TestFollowersReadsAddAnEntryOnlyIfNoOtherFollows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		_, err := leader.Admin(fsm.OwnSlots(1, shard.All))
		s.must(err)
		g := s.running[followers[0]]
		ask := func() { // as a follower that has not yet applied the last write
			request := readRequest{replica: g.Replica()}.encode(1)
			_, err := g.config.Transport.Node().Call(t.Context(), string(g.LeaderPeer()), CallReadInTerm, request)
			s.must(err)
			synctest.Wait()
		}
		first := leader.raft.LastIndex()
		want := func(entries uint64, when string) {
			t.Helper()
			if got := leader.raft.LastIndex() - first; got != entries {
				t.Fatalf("%d new entries %s, want %d", got, when, entries)
			}
		}
		ask()
		want(1, "after the first read, before which the leader has sent no notices")
		for range 50 {
			p := setProposal("k", "v")
			leader.Propose(p)
			p.Wait()
			ask()
			time.Sleep(time.Millisecond)
		}
		want(51, "while writes follow each other")
		time.Sleep(50 * time.Millisecond)
		want(52, "after the last write, whose notice may have missed the follower")
	})
}
