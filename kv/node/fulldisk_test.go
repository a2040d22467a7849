package node

import (
	"fmt"
	"strings"
	"testing"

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
