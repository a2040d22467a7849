package transport

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// chunkEachSecond is a snapshot on a slow link.
type chunkEachSecond struct{}

func (chunkEachSecond) Read(b []byte) (int, error) {
	time.Sleep(time.Second)
	return len(b), nil
}

// snapshotPair is a leader and a follower whose main loop copies snapshots, as raft's does.
type snapshotPair struct {
	leader, follower *Group
	loading          atomic.Int64 // a time.Duration
	index            uint64       // of the next snapshot
}

func newSnapshotPair(t *testing.T) *snapshotPair {
	p := &snapshotPair{leader: listen(t, "c", nil).Group(1, "a.1"), follower: listen(t, "c", nil).Group(1, "b.1")}
	p.follower.SetHeartbeatHandler(func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{Term: 3, Success: true}, nil) })
	p.follower.OnHeartbeat(func(_ uint64, answer func()) bool {
		answer()
		return true
	})
	serve(p.follower, func(rpc raft.RPC) {
		if rpc.Reader == nil {
			rpc.Respond(&raft.RequestPreVoteResponse{}, nil)
			return
		}
		_, err := io.Copy(io.Discard, rpc.Reader)
		time.Sleep(time.Duration(p.loading.Load()))
		rpc.Respond(&raft.InstallSnapshotResponse{Term: 3, Success: true}, err)
	})
	return p
}

func (p *snapshotPair) send(seconds int64) error {
	args := &raft.InstallSnapshotRequest{RPCHeader: header, SnapshotVersion: 1, Term: 3, LastLogIndex: p.index, Size: seconds * chunkSize}
	return p.leader.InstallSnapshot("b.1", p.follower.LocalAddr(), args, new(raft.InstallSnapshotResponse), chunkEachSecond{})
}

func (p *snapshotPair) askForVote(candidate *Group) error {
	args := &raft.RequestPreVoteRequest{RPCHeader: header}
	return candidate.RequestPreVote("b.1", p.follower.LocalAddr(), args, new(raft.RequestPreVoteResponse))
}

func TestWhenATransferEnds(t *testing.T) {
	for name, c := range map[string]struct{ heartbeats, candidate, senderAsks, deposed, learner, completes bool }{
		"slow":                         {completes: true},
		"a candidate beside a leader":  {heartbeats: true, candidate: true, completes: true},
		"a candidate without a leader": {candidate: true},
		"the sender as a candidate":    {candidate: true, senderAsks: true, completes: true},
		"from a deposed leader":        {deposed: true},
		"to a learner":                 {deposed: true, learner: true, completes: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, began := newSnapshotPair(t), time.Now()
				p.leader.SetLeads(func(uint64) bool { return c.heartbeats })
				p.leader.SetTerm(func() uint64 {
					if c.deposed && time.Since(began) >= 2*time.Second {
						return 4
					}
					return 3
				})
				candidate := listen(t, "c", nil).Group(1, "c.1")
				if c.senderAsks {
					candidate = p.leader
				}
				voters := []raft.ServerID{"b.1"}
				if c.learner {
					voters = nil
				}
				p.leader.SetVoters(func() []raft.ServerID { return voters })
				var others sync.WaitGroup
				defer others.Wait()
				for second := range 40 {
					others.Go(func() {
						time.Sleep(time.Duration(second) * time.Second)
						to := p.follower.LocalAddr()
						if c.heartbeats {
							p.leader.AppendEntries("b.1", to, &raft.AppendEntriesRequest{RPCHeader: header, Term: 3}, new(raft.AppendEntriesResponse))
						}
						if c.candidate {
							p.askForVote(candidate)
						}
					})
				}
				if err := p.send(40); (err == nil) != c.completes || err != nil && time.Since(began) > 6*time.Second {
					t.Errorf("it ends after %v with %v", time.Since(began), err)
				}
			})
		})
	}
}

func TestAllowedSilenceDoublesUntilANewerSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, candidate := newSnapshotPair(t), listen(t, "c", nil).Group(1, "c.1")
		for i, c := range []struct {
			index     uint64
			completes bool
		}{{10, false}, {9, false}, {10, true}, {11, false}} {
			var asking sync.WaitGroup
			asking.Go(func() {
				time.Sleep(7500 * time.Millisecond)
				p.askForVote(candidate)
			})
			p.index = c.index
			if err := p.send(10); (err == nil) != c.completes {
				t.Errorf("transfer %d ends with %v", i, err)
			}
			asking.Wait()
		}
	})
}

// After a power cut the sender's connection stays open at the receiver.
func TestSenderEndsItsOwnStalledTransfer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSnapshotPair(t)
		var sending sync.WaitGroup
		defer sending.Wait()
		stalled, w := io.Pipe()
		defer w.Close()
		args := &raft.InstallSnapshotRequest{RPCHeader: header, SnapshotVersion: 1, Term: 3, Size: 1}
		sending.Go(func() {
			p.leader.InstallSnapshot("b.1", p.follower.LocalAddr(), args, new(raft.InstallSnapshotResponse), stalled)
		})
		time.Sleep(leaderSilence + time.Second)
		if err := p.askForVote(p.leader); err != nil {
			t.Error(err)
		}
	})
}

func TestInstallingIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSnapshotPair(t)
		want := func(after time.Duration, installing bool, when string) {
			t.Helper()
			time.Sleep(after)
			if p.follower.Installing() != installing {
				t.Errorf("%s: want %v", when, installing)
			}
		}
		want(0, false, "at first")
		p.loading.Store(int64(2 * installTimeout))
		var sending sync.WaitGroup
		sending.Go(func() { p.send(100) })
		want(90*time.Second, true, "receiving")
		want(installTimeout/2, true, "loading")
		want(installTimeout, false, "hanging")
		want(installTimeout, false, "long after")
		sending.Wait()
		p.loading.Store(0)
		for transfer := 2; transfer <= maxTransfers+1; transfer++ {
			sending.Go(func() { p.send(2) })
			want(time.Second, transfer <= maxTransfers, "in a loop")
			sending.Wait()
		}
	})
}

// Appends and snapshots arrive over different connections.
func TestAppendIsNotCheckedDuringAnInstall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newSnapshotPair(t)
		checked := make(chan time.Time, 1)
		p.follower.OnAppend(func(*raft.AppendEntriesRequest, time.Time) error {
			checked <- time.Now()
			return errors.New("refused")
		})
		p.loading.Store(int64(2 * time.Second))
		began := time.Now()
		var sending sync.WaitGroup
		defer sending.Wait()
		sending.Go(func() { p.send(1) })
		time.Sleep(2 * time.Second)
		args := &raft.AppendEntriesRequest{RPCHeader: header, Term: 3, Entries: []*raft.Log{{Index: 1, Term: 3}}}
		p.leader.AppendEntries("b.1", p.follower.LocalAddr(), args, new(raft.AppendEntriesResponse))
		if after := (<-checked).Sub(began); after < 3*time.Second {
			t.Errorf("the append is checked after %v, and the installation takes 3s", after)
		}
	})
}
