//go:build long && !race

package node

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"raftkv/kv/replication/forward"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// HTTP returns a whole collection from any node, even if it is too large for the reply to a proxied request.
func TestDoReadsLargeCollectionOnAnyNode(t *testing.T) {
	const fields = forward.MaxReplyBytes>>20 + 1
	c := newNodesOnTCP(t)
	c.edit = func(config *Config) { config.Profile = "wan" } // large entries must cause no election
	n1 := c.open(1, t.TempDir())
	c.change(n1, controller.SetBalance(false))
	n2 := c.open(2, t.TempDir())
	c.voters("n1", "n2")
	value := strings.Repeat("v", 1<<20)
	for i := range fields {
		c.do(n1, "HSET", "h", strconv.Itoa(i), value)
	}
	for _, n := range []*Node{n1, n2} {
		cluster.Eventually(t, "the hash from "+n.ID(), func() error {
			if !n.routes.Remote(1).Fenced() {
				return errors.New("the feature level is not raised yet")
			}
			if reply := n.Do(t.Context(), []byte("HVALS"), []byte("h")); len(reply.Elems) != fields {
				return fmt.Errorf("%d values: %.200s", len(reply.Elems), reply.Str)
			}
			return nil
		})
	}
}
