package group

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

func TestLeaderWithSlowDisk(t *testing.T) {
	const s, ms = time.Second, time.Millisecond
	for name, c := range map[string]struct {
		delays  [3]time.Duration // of the leader and its followers
		lasts   time.Duration
		resigns bool
	}{
		"only the leader is slow":     {[3]time.Duration{3 * s, 0, 0}, 15 * s, true},
		"the leader's disk hangs":     {[3]time.Duration{14 * s, 0, 0}, 15 * s, true},
		"one write is slow":           {[3]time.Duration{3 * s, 0, 0}, 3*s - 100*ms, false},
		"it takes less than a second": {[3]time.Duration{800 * ms, 0, 0}, 15 * s, false},
		"all are slow":                {[3]time.Duration{3 * s, 3 * s, 3 * s}, 15 * s, false},
		"all are nearly as slow":      {[3]time.Duration{1100 * ms, 900 * ms, 900 * ms}, 15 * s, false},
		"no majority is fast":         {[3]time.Duration{3 * s, 3 * s, 0}, 15 * s, false},
		"only the followers are slow": {[3]time.Duration{0, 7 * s, 7 * s}, 15 * s, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				set := startReplicaSet(t, 3)
				old, followers := set.elect()
				_, err := old.Admin(fsm.OwnSlots(1, shard.All))
				set.must(err)
				ids, term := append([]raft.ServerID{old.Replica()}, followers...), old.Term()
				for i, id := range ids {
					set.disks[id].delay.Store(int64(c.delays[i]))
				}
				old.Publish() // one write, and then the group is idle
				time.Sleep(c.lasts)
				if c.resigns && !set.running[ids[1]].Serving() && !set.running[ids[2]].Serving() {
					t.Error("no other replica has taken over")
				}
				for _, disk := range set.disks {
					disk.delay.Store(0)
				}
				time.Sleep(2*c.delays[0] + c.delays[1] + 4*s)
				if stayed := old.Term() == term; stayed == c.resigns {
					t.Errorf("the leader of term %d serves in term %d", term, old.Term())
				}
				if old.SlowDisk() {
					t.Error("the idle disk still counts as slow")
				}
			})
		})
	}
}

// The replica on probation is the only candidate, and it needs the vote of one that abstains.
func TestAbstentionOnlyDelaysAnElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startReplicaSet(t, 3)
		old, followers := s.elect()
		voter, candidate := s.running[followers[0]], s.running[followers[1]]
		for _, g := range []*Group{old, voter} {
			g.config.Transport.OnAppend(func(args *raft.AppendEntriesRequest, previous time.Time) error {
				if args.Term == 0 { // a test of the link, which would end the probation
					return errors.New("lost")
				}
				return g.checkAppend(args, previous)
			})
		}
		voter.config.Transport.Abstain(time.Hour)
		candidate.fitness.onProbation.Store(true)
		time.Sleep(2 * fitnessInterval)
		s.stop(old.Replica())
		abstention := candidate.config.Timing.abstention()
		time.Sleep(abstention / 2)
		if candidate.Serving() || voter.Serving() {
			t.Error("a replica has campaigned during its abstention")
		}
		if leader := s.awaitServing(2 * abstention); leader != candidate {
			t.Errorf("%s leads", leader.Replica())
		}
	})
}
