package node

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// sendSlowSnapshot stops some nodes, and returns while n1 sends a snapshot of group 1 to n3. That takes 12 s from any node, and
// the sender's heartbeats wait behind it.
func (c *nodes) sendSlowSnapshot(stopped ...string) {
	c.lead("n1", 1)
	c.fault("discard entries to n3 group 1 for 5s")
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, 1<<20)
	for i := range 12 {
		random.Read(value)
		if err := c.try("n1", "SET", fmt.Sprint(i), string(value)); err != nil {
			c.t.Fatal(err)
		}
	}
	for range 80 {
		c.do(c.all["n1"], "SET", "a", "1")
	}
	time.Sleep(2 * time.Second) // n2 applies them
	c.fault("compact n1 1")
	c.fault("compact n2 1")
	c.fault("bandwidth n1 n3 1mb/s")
	c.fault("bandwidth n2 n3 1mb/s")
	for _, node := range stopped {
		c.stop(c.all[node])
	}
	c.within(time.Minute, "n3 receives a snapshot", c.all["n3"].cluster.Group(1).Installing)
}

func (c *nodes) within(limit time.Duration, goal string, reached func() bool) {
	c.t.Helper()
	began := time.Now()
	for ; !reached(); time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > limit {
			c.t.Fatalf("not within %v: %s", limit, goal)
		}
	}
	c.t.Logf("%s after %v", goal, time.Since(began))
}

// The sender loses its lease, and no replica can win without the receiver.
func TestSlowSnapshotThatTheQuorumNeeds(t *testing.T) {
	for voters, test := range map[int]struct {
		stopped []string
		limit   time.Duration
	}{3: {[]string{"n2"}, promisedTime}, 5: {[]string{"n4", "n5"}, time.Minute}} {
		t.Run(fmt.Sprint(voters, " voters"), func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := startCluster(t, voters, 1, voters, withStandalone)
				c.sendSlowSnapshot(test.stopped...)
				c.within(test.limit, "a write succeeds", func() bool { return c.try("n1", "SET", "a", "2") == nil })
			})
		})
	}
}

// Behind the cut link the deposed leader goes on sending, and learns of no later term.
func TestReceiverOfASlowSnapshotVotes(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 3, withStandalone)
		c.sendSlowSnapshot()
		g := c.all["n2"].cluster.Group(1)
		c.fault("cut n1 n2")
		c.within(6*time.Second, "n2 is elected", func() bool { return g.Leader() == g.Replica() })
	})
}
