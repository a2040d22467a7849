package node

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"raftkv/kv/replication/changelog"
	"raftkv/tests/cluster"
)

// A watch on a follower sees a change at once, even if no entry follows it. Raft alone would send the commit index only
// after a second or more.
func TestFollowersReportSingleChanges(t *testing.T) {
	inVirtualTime(t, testFollowersReportSingleChanges)
}

func testFollowersReportSingleChanges(t *testing.T) {
	c := newNodes(t)
	first := c.open(1, t.TempDir())
	c.open(2, t.TempDir())
	c.open(3, t.TempDir())
	c.allVote(first)
	c.voters("n1", "n2", "n3")
	for i := range 5 {
		delay := receivesChange(t, c, fmt.Sprint(i))
		if delay >= 500*time.Millisecond {
			t.Errorf("change %d arrives after %v", i, delay)
		}
	}
}

// receivesChange returns the delay with which a watch on a follower receives a change.
func receivesChange(t *testing.T, c *nodes, value string) time.Duration {
	t.Helper()
	var follower *Node
	cluster.Eventually(t, "a follower", func() error {
		if follower = followerOfFirst(c); follower == nil {
			return errors.New("nobody leads group 1")
		}
		return nil
	})
	w, err := follower.subscriptions.Watch(t.Context(), changelog.Options{Prefix: "config"})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if _, err := w.Next(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	c.do(follower, "SET", "config", value)
	done := time.Now()
	for {
		batch, err := w.Next(t.Context(), time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		if len(batch.Changes) > 0 {
			return time.Since(done)
		}
	}
}

// followerOfFirst returns a node that has a copy of group 1 and does not lead it, or nil.
func followerOfFirst(c *nodes) *Node {
	if leaderOfFirst(c) == nil {
		return nil
	}
	for _, n := range c.all {
		if g := n.cluster.Group(1); g != nil && !g.Serving() {
			return n
		}
	}
	return nil
}
