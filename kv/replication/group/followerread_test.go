package group

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

// withThreeVoters runs a test in virtual time, on a group that owns all slots and whose replicas have applied all entries.
func withThreeVoters(t *testing.T, test func(s *replicaSet, leader, follower, other *Group)) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		leader, followers := s.elect()
		_, err := leader.Admin(fsm.OwnSlots(1, shard.All))
		s.must(err)
		leader.barrier()
		synctest.Wait()
		test(s, leader, s.running[followers[0]], s.running[followers[1]])
	})
}

// grants reports whether a leader gives a read index to a replica that names a term.
func (s *replicaSet) grants(leader *Group, replica raft.ServerID, term uint64) bool {
	payload := readRequest{term: term, replica: replica}.encode(1)
	_, err := ServeCall(s.t.Context(), func(uint32) *Group { return leader }, CallReadInTerm, payload)
	return err == nil
}

func TestFollowerAndLeaderConfirmARead(t *testing.T) {
	withThreeVoters(t, func(s *replicaSet, leader, follower, _ *Group) {
		failRounds(leader)
		atLeader := make(chan error, 1)
		go func() { atLeader <- leader.ReadIndex(s.t.Context(), Linearizable) }()
		time.Sleep(time.Millisecond)
		for _, mode := range []ReadMode{Linearizable, Prompt, Resolved} {
			s.must(follower.ReadIndex(s.t.Context(), mode))
		}
		if <-atLeader == nil {
			s.t.Error("a follower's request, which may have been delayed, has confirmed a read at the leader")
		}
	})
}

func TestOtherRequestsNeedARound(t *testing.T) {
	for name, change := range map[string]func(s *replicaSet, leader *Group, r *readRequest){
		"later term":                    func(_ *replicaSet, _ *Group, r *readRequest) { r.term++ },
		"earlier term":                  func(_ *replicaSet, _ *Group, r *readRequest) { r.term-- },
		"the leader itself":             func(_ *replicaSet, leader *Group, r *readRequest) { r.replica = leader.Replica() },
		"new replica on a voter's node": func(_ *replicaSet, _ *Group, r *readRequest) { r.replica += "0" },
		"removed voter": func(s *replicaSet, leader *Group, r *readRequest) {
			s.must(leader.RemoveReplica(s.t.Context(), r.replica))
		},
		"non-voter": func(s *replicaSet, leader *Group, r *readRequest) { r.replica = s.addNonvoter(leader) },
		"four voters": func(s *replicaSet, leader *Group, _ *readRequest) {
			s.must(leader.Promote(s.t.Context(), s.addNonvoter(leader)))
		},
		"uncommitted fourth voter": func(s *replicaSet, leader *Group, r *readRequest) {
			added, _ := leader.server(s.addNonvoter(leader))
			s.loseEntries(r.replica, added.ID)
			leader.raft.AddVoter(added.ID, added.Address, 0, 0)
		},
		"uncommitted removal of the leader": func(s *replicaSet, leader *Group, r *readRequest) {
			s.loseEntries(r.replica)
			leader.raft.RemoveServer(leader.Replica(), 0, 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withThreeVoters(t, func(s *replicaSet, leader, follower, _ *Group) {
				r := readRequest{term: leader.Term(), replica: follower.Replica()}
				change(s, leader, &r)
				time.Sleep(10 * time.Millisecond)
				if !s.grants(leader, r.replica, r.term) {
					s.t.Error("no read index, although a quorum answers")
				}
				failRounds(leader)
				if s.grants(leader, r.replica, r.term) {
					s.t.Error("a read index without a quorum")
				}
			})
		})
	}
}

func (s *replicaSet) addNonvoter(leader *Group) raft.ServerID {
	added := s.newServer()
	s.start(added.ID)
	s.must(leader.AddNonvoter(s.t.Context(), added.ID, added.Address))
	time.Sleep(time.Second)
	return added.ID
}

// The follower has joined a later term since its last read, but its request still reaches the old leader.
func TestFollowerSendsItsCurrentTerm(t *testing.T) {
	withThreeVoters(t, func(s *replicaSet, leader, follower, _ *Group) {
		failRounds(leader)
		s.must(follower.ReadIndex(s.t.Context(), Linearizable))
		synctest.Wait()
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n4.1"), Addr: []byte(follower.LeaderPeer())}
		heartbeat := &raft.AppendEntriesRequest{RPCHeader: header, Term: leader.Term() + 1}
		addr := follower.config.Transport.LocalAddr()
		sender := listenTransport(s.t, "n4").Group(1, "n4.1")
		s.must(sender.AppendEntries(follower.Replica(), addr, heartbeat, new(raft.AppendEntriesResponse)))
		if follower.ReadIndex(s.t.Context(), Linearizable) == nil {
			s.t.Error("a follower in a later term has confirmed the old leader")
		}
	})
}

func TestNoReadIndexDuringOrAfterAHandover(t *testing.T) {
	withThreeVoters(t, func(s *replicaSet, leader, follower, next *Group) {
		term := leader.Term()
		leader.serve(0) // as during a handover, and before the barrier
		if s.grants(leader, follower.Replica(), term) {
			s.t.Error("a read index from a leader that does not serve")
		}
		leader.serve(term)
		s.must(leader.TransferLeadership(next.Replica()))
		time.Sleep(time.Second)
		leader.serving.Store(term) // as if Raft's report were late
		if s.grants(leader, follower.Replica(), term) {
			s.t.Error("a read index from a leader that has voted for its successor")
		}
		failRounds(next)
		s.must(follower.ReadIndex(s.t.Context(), Linearizable))
	})
}

func TestFollowerReadsNoExpiredKey(t *testing.T) {
	withThreeVoters(t, func(s *replicaSet, leader, follower, _ *Group) {
		p := NewProposal()
		p.Add(resp.AppendCommand(nil, "SET", "a", "1", "PX", "5"))
		leader.Propose(p)
		p.Wait()
		for _, want := range []bool{true, false} {
			s.must(follower.ReadIndex(s.t.Context(), Linearizable))
			follower.ViewIgnoringLocks(func(st *store.Store) {
				if _, exists := st.Get([]byte("a")); exists != want {
					s.t.Errorf("the key exists: %v, want %v", exists, want)
				}
			})
			time.Sleep(7 * time.Millisecond) // less than tickInterval
		}
	})
}

func TestFollowerWithoutItsLeaderServesOnlyStaleReads(t *testing.T) {
	withThreeVoters(t, func(s *replicaSet, leader, follower, other *Group) {
		s.stop(leader.Replica(), other.Replica())
		s.networks[leader.Replica()].Close()
		for _, mode := range []ReadMode{Linearizable, Prompt, Resolved, Stale} {
			if err := follower.ReadIndex(s.t.Context(), mode); (err == nil) != (mode == Stale) {
				s.t.Errorf("mode %d: %v", mode, err)
			}
		}
	})
}
