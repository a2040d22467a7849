package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/platform/eventlog"
	"raftkv/tests/cluster"
)

// No node's own logs would lift the disk above --min-free, but those of all three do.
func TestNodesOnAFullDiskGiveUpTheirSegmentsTogether(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newNodes(t)
		c.edit = func(config *Config) { config.MinFree, config.Faults = 48<<20, true }
		for i := 1; i <= 3; i++ {
			c.open(i, t.TempDir())
		}
		c.voters("n1", "n2", "n3")
		for range 15 {
			c.do(c.all["n1"], "SET", "a", strings.Repeat("v", 100<<10))
		}
		wantSegments := func(preallocated bool) {
			cluster.Eventually(t, "the segments", func() error {
				for _, n := range c.all {
					if bytes := n.cluster.Group(1).SealableBytes(); bytes >= 16<<20 != preallocated {
						return fmt.Errorf("%s could free %d bytes", n.ID(), bytes)
					}
				}
				return nil
			})
		}
		wantSegments(true)
		for id := range c.all {
			c.fault("full " + id + " 20mb")
		}
		wantSegments(false)
	})
}

func TestNoSnapshotIsTriedWithoutALeader(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newNodes(t)
		dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
		for i, dir := range dirs {
			c.open(i+1, dir)
		}
		c.voters("n1", "n2", "n3")
		for range 40 {
			c.do(c.all["n1"], "SET", "a", string(make([]byte, 200<<10)))
		}
		for _, n := range c.all {
			c.stop(n)
		}
		restarted := time.Now()
		tries := func() int {
			return len(slices.DeleteFunc(lines(t, dirs[1]), func(e eventlog.Event) bool {
				return e.Msg != "taking a snapshot" || e.Time.Before(restarted)
			}))
		}
		c.edit = func(config *Config) { config.MinFree = 1 << 60 }
		c.start(2, dirs[1])
		time.Sleep(time.Minute)
		if n := tries(); n > 0 {
			t.Errorf("%d tries without a leader", n)
		}
		c.edit = func(*Config) {}
		c.start(1, dirs[0])
		c.start(3, dirs[2])
		time.Sleep(10 * time.Second)
		if tries() == 0 {
			t.Error("no try with a leader, although the disk is full")
		}
	})
}
