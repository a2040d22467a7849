//go:build long

package recovery

import (
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

// A cluster whose other nodes live is not lost, and no second one is made of a folder of it.
func TestOthersAreNotLost(t *testing.T) {
	c := cluster.Start(t, cluster.Options{})
	cluster.Must(t, "node", "stop", "n1", "--data", c.Dir())
	left := c.At("n1").Dir
	if said := cluster.Must(t, "recover", "--data", left); !strings.Contains(said, "NOT LOST? n2 and n3 answer") {
		t.Errorf("it says: %s", said)
	}
	said, err := cluster.Run(t, "recover", "--data", left, "--yes")
	if err == nil || !strings.Contains(said, "recovery refused because most nodes are still reachable") {
		t.Errorf("with --yes it says: %s, %v", said, err)
	}
	cluster.Must(t, "node", "start", "n1", "--data", c.Dir())
	cluster.Must(t, "node", "kill", "n3", "--data", c.Dir())
	cluster.Must(t, "node", "stop", "n1", "--data", c.Dir())
	cluster.Must(t, "recover", "--data", left, "--yes") // one of two is no majority
}
