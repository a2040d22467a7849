package node

import (
	"errors"
	"fmt"
	"testing"

	"raftkv/shard"
	"raftkv/tests/cluster"
)

// Nodes may come back with each other's addresses: the groups then have them as the map does, and so
// their members can go on to change.
func TestNodesSwapAddresses(t *testing.T) { inVirtualTime(t, testNodesSwapAddresses) }

func testNodesSwapAddresses(t *testing.T) {
	c := newNodes(t)
	n1 := c.open(1, t.TempDir())
	dirs := map[int]string{2: t.TempDir(), 3: t.TempDir()}
	for i, dir := range dirs {
		c.open(i, dir)
	}
	c.voters("n1", "n2", "n3")
	c.do(n1, "SET", "a", "1")
	c.stop(c.all["n2"])
	c.stop(c.all["n3"])
	c.edit = func(config *Config) {
		i := map[string]int{"n2": 3, "n3": 2}[config.ID]
		config.Redis, config.HTTP, config.Peer = c.addr(0, i), c.addr(1, i), c.addr(2, i)
	}
	for i, dir := range dirs {
		c.start(i, dir)
	}
	cluster.Eventually(t, "members at their new addresses", func() error {
		m := n1.cluster.Map()
		if m.Node("n2").Peer != c.addr(2, 3) || m.Node("n3").Peer != c.addr(2, 2) {
			return errors.New("the map has not heard yet")
		}
		for _, g := range n1.cluster.Groups() {
			for _, s := range g.Servers() {
				if want := m.Node(shard.NodeOf(s.ID)).Peer; string(s.Address) != want {
					return fmt.Errorf("group %d has %s at %s, want %s", g.ID(), s.ID, s.Address, want)
				}
			}
		}
		return nil
	})
	if got := c.do(n1, "GET", "a"); got != "1" {
		t.Errorf("a is %q", got)
	}
}

// A machine may be replaced by one with its addresses and a node of another name, which joins although
// the map has the dead node there.
func TestNodeJoinsInPlaceOfADeadOne(t *testing.T) {
	inVirtualTime(t, testNodeJoinsInPlaceOfADeadOne)
}

func testNodeJoinsInPlaceOfADeadOne(t *testing.T) {
	c := newNodes(t)
	n1 := c.open(1, t.TempDir())
	n2 := c.open(2, t.TempDir())
	c.open(3, t.TempDir())
	c.voters("n1", "n2", "n3")
	c.do(n1, "SET", "a", "1")
	c.stop(n2)
	c.edit = func(config *Config) {
		config.Redis, config.HTTP, config.Peer = c.addr(0, 2), c.addr(1, 2), c.addr(2, 2)
	}
	if got := c.do(c.open(4, t.TempDir()), "GET", "a"); got != "1" {
		t.Errorf("a is %q", got)
	}
}
