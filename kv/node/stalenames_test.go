package node

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/platform/nettest"
	"raftkv/kv/replication/group"
	"raftkv/kv/wire"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// staleNames is a network in which addresses may lead to other nodes. As with DNS, a change affects only new connections.
type staleNames struct {
	*nettest.Network
	leadsTo sync.Map
}

func (s *staleNames) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if other, stale := s.leadsTo.Load(addr); stale {
		addr = other.(string)
	}
	return s.Network.Dial(ctx, addr)
}

// Nodes restart with each other's IP addresses, and their names are stale for a while.
func TestNamesLeadToWrongNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, names := newNodes(t), &staleNames{Network: nettest.Memory}
		c.edit = func(config *Config) { config.Network = names }
		dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
		for i, dir := range dirs {
			c.open(i+1, dir)
		}
		c.voters("n1", "n2", "n3")
		time.Sleep(3 * time.Second)
		for _, n := range c.all {
			c.stop(n)
		}
		for i := range dirs {
			names.leadsTo.Store(c.addr(2, i+1), c.addr(2, (i+1)%3+1))
		}
		for i, dir := range dirs {
			c.start(i+1, dir)
		}
		time.Sleep(3 * time.Second)
		status := c.all["n1"].Status(t.Context())
		for _, id := range []string{"n2", "n3"} {
			if n := status.Node(id); n == nil || n.State != wire.NodeUnreachable {
				t.Errorf("the status of %s, whose address leads to another node: %+v", id, n)
			}
		}
		names.leadsTo.Clear()
		for _, n := range c.all {
			cluster.Eventually(t, n.ID()+" ready", func() error { return n.Ready(t.Context()) })
		}
	})
}

// n3 restarts at a new address, and n2 alone still dials the old one. n3 reaches both others.
func TestBalancerWaitsForStaleName(t *testing.T) { inVirtualTime(t, testBalancerWaitsForStaleName) }

func testBalancerWaitsForStaleName(t *testing.T) {
	names := &staleNames{Network: nettest.Memory}
	c := startCluster(t, 3, 3, 3, func(config *Config) {
		if config.ID == "n2" {
			config.Network = names
		}
	})
	dir := c.all["n3"].config.Dir
	c.stop(c.all["n3"])
	for id, node := range []string{"n1", "n1", "n1", "n2"} {
		c.lead(node, uint32(id))
	}
	names.leadsTo.Store(c.addr(2, 3), c.addr(2, 4))
	n3 := c.start(3, dir)
	c.change(c.all["n1"], controller.SetBalance(true))
	leads := func() bool { return slices.ContainsFunc(n3.cluster.Groups(), (*group.Group).Serving) }
	for range 25 {
		time.Sleep(time.Second)
		if leads() {
			t.Fatal("n3 leads a group, although n2 cannot dial it")
		}
	}
	names.leadsTo.Clear()
	c.within(10*time.Second, "n3 leads a group", leads)
}
