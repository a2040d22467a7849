//go:build long

package clients

import (
	"testing"

	"raftkv/tests/cluster"
)

func TestCacheOverFailovers(t *testing.T) {
	testCache(t, cluster.Start(t, cluster.Options{}), 10)
}

// Where no node has a copy of every group, nothing else holds.
func TestCacheOnFiveNodes(t *testing.T) {
	testCache(t, cluster.Start(t, cluster.Options{Nodes: 5, Groups: 4}), 5)
}
