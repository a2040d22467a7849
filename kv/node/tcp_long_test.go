//go:build long

package node

import (
	"testing"

	"raftkv/tests/cluster"
)

// newNodesOnTCP begins a test of a cluster on real sockets and in real time. Such tests mostly wait, so they run in parallel.
func newNodesOnTCP(t *testing.T) *nodes {
	t.Parallel()
	c := newNodes(t)
	c.tcp, c.base = true, cluster.FreePorts(t, 3*mostNodes)
	return c
}
