package group

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"raftkv/kv/replication/raftlog"
	"raftkv/kv/replication/transport"
)

// replicaSet runs the replicas of one group, which can be stopped and started again.
type replicaSet struct {
	change []func(*Config)

	t        *testing.T
	founders []raft.Server
	networks map[raft.ServerID]*transport.Transport
	dirs     map[raft.ServerID]string
	running  map[raft.ServerID]*Group
	disks    map[raft.ServerID]*smallDisk
}

// startReplicaSet starts a group of so many voters.
func startReplicaSet(t *testing.T, voters int, change ...func(*Config)) *replicaSet {
	s := &replicaSet{
		t: t, networks: map[raft.ServerID]*transport.Transport{}, dirs: map[raft.ServerID]string{}, running: map[raft.ServerID]*Group{},
		disks: map[raft.ServerID]*smallDisk{}, change: change,
	}
	for range voters {
		s.founders = append(s.founders, s.newServer())
	}
	for _, founder := range s.founders {
		s.start(founder.ID)
	}
	return s
}

func (s *replicaSet) newServer() raft.Server {
	node := fmt.Sprint("n", len(s.dirs)+1)
	id := raft.ServerID(node + ".1")
	s.dirs[id], s.disks[id] = s.t.TempDir(), new(smallDisk)
	s.disks[id].free.Store(1 << 30)
	s.networks[id] = listenTransport(s.t, node, func(ctx context.Context, method uint8, payload []byte) ([]byte, error) {
		return ServeCall(ctx, func(uint32) *Group { return s.disks[id].replica.Load() }, method, payload)
	})
	return raft.Server{ID: id, Address: raft.ServerAddress(s.networks[id].Addr())}
}

func (s *replicaSet) start(id raft.ServerID) {
	config := Config{
		ID: 1, Cluster: "c", Node: string(id[:2]), Replica: id, Dir: s.dirs[id], Timing: Timings["local"],
		Transport: s.networks[id].Group(1, id), Log: raftlog.Options{Logger: hclog.NewNullLogger(), Faults: s.disks[id], MinFree: 1 << 20},
		Now: time.Now, Logger: slog.New(slog.DiscardHandler), RaftLog: hclog.NewNullLogger(),
	}
	if slices.ContainsFunc(s.founders, func(f raft.Server) bool { return f.ID == id }) {
		config.Founders = s.founders
	}
	for _, change := range s.change {
		change(&config)
	}
	g, err := Open(config)
	s.must(err)
	s.running[id] = g
	s.disks[id].replica.Store(g)
	s.t.Cleanup(func() { s.stop(id) })
}

func (s *replicaSet) stop(ids ...raft.ServerID) {
	for _, id := range ids {
		if g := s.running[id]; g != nil {
			delete(s.running, id)
			s.must(g.Close())
		}
	}
}

func (s *replicaSet) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// elect waits for a leader that commits entries, and returns it and the other running replicas.
func (s *replicaSet) elect() (leader *Group, followers []raft.ServerID) {
	s.t.Helper()
	for range 30 {
		time.Sleep(time.Second)
		for id, g := range s.running {
			if _, err := g.SettledServers(); err == nil {
				return g, slices.DeleteFunc(slices.Sorted(maps.Keys(s.running)), func(other raft.ServerID) bool { return other == id })
			}
		}
	}
	s.t.Fatalf("the replicas %v elect no leader", slices.Sorted(maps.Keys(s.running)))
	return nil, nil
}

// awaitElection returns the winner of an election, which need not be able to commit.
func (s *replicaSet) awaitElection() *Group {
	s.t.Helper()
	for range 300 {
		time.Sleep(100 * time.Millisecond)
		for _, g := range s.running {
			if g.raft.State() == raft.Leader && g.raft.Stats()["last_log_term"] == fmt.Sprint(g.raft.CurrentTerm()) {
				return g
			}
		}
	}
	s.t.Fatal("no replica wins an election")
	return nil
}

// loseEntries makes appends with entries to the replicas get lost, until the returned function is called.
func (s *replicaSet) loseEntries(ids ...raft.ServerID) (heal func()) {
	var healed atomic.Bool
	for _, id := range ids {
		g := s.running[id]
		g.config.Transport.OnAppend(func(args *raft.AppendEntriesRequest, previous time.Time) error {
			if !healed.Load() && len(args.Entries) > 0 {
				return errors.New("lost")
			}
			return g.checkAppend(args, previous)
		})
	}
	return func() { healed.Store(true) }
}

// A follower that has missed a change of members still votes for the new member, which has the longer log.
func TestStaleFollowerVotesForNewMember(t *testing.T) {
	for name, sawAddition := range map[string]bool{"unknown to it": false, "a non-voter to it": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := startReplicaSet(t, 3)
				leader, followers := s.elect()
				stale, replaced, added := followers[0], followers[1], s.newServer()
				if !sawAddition {
					s.stop(stale)
				}
				s.start(added.ID)
				s.must(leader.AddNonvoter(t.Context(), added.ID, added.Address))
				time.Sleep(time.Second)
				s.stop(stale)
				s.must(leader.Promote(t.Context(), added.ID))
				s.must(leader.RemoveReplica(t.Context(), replaced))

				s.stop(replaced, leader.Replica())
				s.start(stale)
				if next, _ := s.elect(); next.Replica() != added.ID {
					t.Errorf("%s leads without the committed entries", next.Replica())
				}
			})
		})
	}
}

// The leader dies when only the removed voter can have received its removal. The others need that voter for a quorum.
func TestElectionAfterUnfinishedRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 4)
		leader, followers := s.elect()
		s.stop(followers[1:]...)
		leader.raft.RemoveServer(followers[0], 0, 0) // as if the others had died just after RemoveReplica asked them
		time.Sleep(time.Second)
		if len(leader.Servers()) != 3 {
			t.Fatalf("the leader did not begin the removal: %v", leader.Servers())
		}

		s.stop(leader.Replica())
		s.start(followers[1])
		s.start(followers[2])
		s.elect()
	})
}

// A leader stores a promotion only locally. The next leader can reach only the non-voter with entries, and dies. The
// first leader then needs the vote of that replica, and the third voter needs the vote of the first leader.
func TestElectionAfterUnfinishedPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		first, followers := s.elect()
		added := s.newServer()
		s.start(added.ID)
		s.must(first.AddNonvoter(t.Context(), added.ID, added.Address))
		time.Sleep(time.Second)
		healFollowers, healAdded := s.loseEntries(followers...), s.loseEntries(added.ID)
		first.raft.AddVoter(added.ID, added.Address, 0, 0)
		time.Sleep(200 * time.Millisecond)
		s.stop(first.Replica())
		healAdded()
		second := s.awaitElection()
		// Raft sends entries of earlier terms without the no-op only if replication wins a race, so the test does it.
		earlier := &raft.AppendEntriesRequest{Term: second.raft.CurrentTerm(), Entries: []*raft.Log{{Index: second.raft.LastIndex(), Term: 1}}}
		delayed := make(chan error)
		go func() { delayed <- second.delayAppend(added.ID, earlier) }()
		time.Sleep(time.Second)

		s.stop(second.Replica())
		if err := <-delayed; !errors.Is(err, raft.ErrLeadershipLost) {
			t.Errorf("an uncommitted entry of an earlier term goes to the non-voter: %v", err)
		}
		healFollowers()
		s.start(first.Replica())
		s.elect()
	})
}

// A removed voter learns of its removal, and so does not campaign. A late leadership transfer to it has no effect.
func TestRemovedVoterStaysQuiet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 4)
		leader, followers := s.elect()
		removed, _ := leader.server(followers[0])
		term, network := leader.Term(), leader.config.Transport
		s.must(leader.RemoveReplica(t.Context(), removed.ID))
		time.Sleep(3 * time.Second)
		if state := s.running[removed.ID].raft.State(); state != raft.Follower {
			t.Errorf("the removed replica is a %v", state)
		}

		transfer := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}}
		s.must(network.TimeoutNow(removed.ID, removed.Address, transfer, new(raft.TimeoutNowResponse)))
		time.Sleep(3 * time.Second)
		if leader.Term() != term {
			t.Errorf("the leader of term %d has stepped down", term)
		}
	})
}

// Nodes can swap their addresses during a term. A vote belongs to the candidate, not to its address.
func TestOneVoteForTwoCandidatesAtOneAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		voter, _ := leader.server(followers[0])
		ask := func(candidate raft.ServerID) bool {
			request := &raft.RequestVoteRequest{Term: 9, LastLogIndex: 100, LastLogTerm: 8, LeadershipTransfer: true}
			request.RPCHeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(candidate), Addr: []byte("same:1")}
			var response raft.RequestVoteResponse
			s.must(leader.config.Transport.RequestVote(voter.ID, voter.Address, request, &response))
			return response.Granted
		}
		if got := []bool{ask(followers[1]), ask(leader.Replica()), ask(followers[1])}; !slices.Equal(got, []bool{true, false, true}) {
			t.Errorf("votes for the first, the second and again the first candidate: %v", got)
		}
	})
}

// A removed voter that does not know of its removal campaigns again and again. It neither wins nor raises the term.
func TestRemovedVoterDoesNotDisturb(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 4)
		leader, followers := s.elect()
		removed, term := followers[0], leader.Term()
		s.stop(removed)
		s.must(leader.RemoveReplica(t.Context(), removed))
		s.start(removed)
		time.Sleep(10 * time.Second)
		if leader.Term() != term {
			t.Errorf("the leader of term %d has stepped down", term)
		}

		s.stop(leader.Replica())
		if next, _ := s.elect(); next.Replica() == removed {
			t.Error("the removed replica leads")
		}
	})
}
