//go:build long

package watches

import (
	"fmt"
	"os"
	"strconv"
	"testing"

	"raftkv/tests/cluster"
)

// Nor does it where no node has a copy of every group.
func TestNothingIsMissedByNodesWithoutCopies(t *testing.T) {
	missNothing(t, cluster.Options{Nodes: 5, Groups: 4})
}

// A watch under many writes sees every change once through as many failovers as FAILOVERS says.
func TestFailovers(t *testing.T) {
	failovers := 4
	if text := os.Getenv("FAILOVERS"); text != "" {
		var err error
		if failovers, err = strconv.Atoi(text); err != nil {
			t.Fatal(err)
		}
	}
	c := cluster.Start(t, cluster.Options{})
	k := count(t, c, 32, 0)
	for range failovers {
		leader := c.Leader()
		if err := c.Kill(leader); err != nil {
			t.Fatal(err)
		}
		k.further(30)
		c.Launch(leader)
		k.further(30)
	}
	k.end()
}

// Lists are whole and of one moment while slots move, also where no node has a copy of every group.
func TestListsWhileSlotsMove(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 5, Groups: 4})
	cluster.RunWithRetries(t, "balance", "off", "--data", c.Dir())
	to := 0
	testLists(t, c, c.GoClient(t), func() {
		to++
		c.Eventually("slots move", func() error {
			out, err := cluster.Run(t, "slots", "move", "--slots", "0-12000", "--to", strconv.Itoa(to), "--data", c.Dir())
			if err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			return nil
		})
	})
}
