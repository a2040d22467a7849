//go:build long

package group

import (
	"errors"
	"testing"

	"raftkv/kv/replication/forward"
	"raftkv/tests/cluster"
)

// It runs in real time, because a round trip takes no virtual time. An election does not change the result.
func TestWindowStaysClosedTowardsAnOlderLeader(t *testing.T) {
	s := startReplicaSet(t, 3)
	s.firstUnknownCall.Store(uint32(forward.CallProposePipelined))
	cluster.Eventually(t, "a follower that has measured its round trip", func() error {
		for _, g := range s.running {
			if g.leaderRoundTrip() == 0 {
				continue
			}
			p := proposal("PING")
			g.Forwarder().Propose(p)
			p.Wait()
			if d := g.Forwarder().networkTime(); d != 0 {
				t.Errorf("the window has a network time of %v", d)
			}
			return nil
		}
		return errors.New("none has")
	})
}
