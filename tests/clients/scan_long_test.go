//go:build long

package clients

import (
	"fmt"
	"testing"

	"raftkv/tests/cluster"
)

// It does so, too, if slots go to a group whose master was asked already, and of which the node
// that had them has no copy.
func TestScanOverMovesOfSlots(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 4, Groups: 4, Flags: []string{cluster.Steady}})
	order(t, c, "balance off")
	for i, id := range c.IDs() {
		order(t, c, fmt.Sprintf("leader move --group %d --to %s", i+1, id)) // which is the first of its nodes
	}
	keys := fill(t, c, 900)
	masters := c.RedisAddrs()
	scan := beginSweep(t, masters[1], masters[2], masters[3], masters[0])
	for len(scan.masters) == 4 {
		scan.step()
	}
	order(t, c, "slots move --slots 100-2000 --to 2")
	if got := masterOf(t, c, 100); got != masters[1] {
		t.Fatalf("%s has the slots", got)
	}
	scan.end("after a move of slots", keys)
}
