package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/cluster/view"
	"raftkv/shard"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// fill makes a node the leader of a group, and writes keys of a size to it.
func (c *nodes) fill(leader *Node, group uint32, keys, size int) {
	t := c.t
	cluster.Eventually(t, fmt.Sprintf("%s leads group %d", leader.ID(), group), func() error {
		if err := leader.cluster.TransferLeader(t.Context(), view.TransferRequest{Group: group, Node: leader.ID()}); err != nil {
			return err
		}
		if !leader.cluster.Group(group).Serving() {
			return fmt.Errorf("it does not yet")
		}
		return nil
	})
	tag := shard.KeyOf(leader.cluster.Map().SlotsOf(group)[0].From())
	for i := 0; i < keys; i += 8 {
		command := []string{"MSET"}
		for n := range 8 {
			command = append(command, fmt.Sprintf("{%s}%d", tag, i+n), strings.Repeat("v", size))
		}
		c.do(leader, command...)
	}
}

// A node whose memory is full has all groups let keys go of which it has copies, also those that nodes with room lead.
//
// It runs in real time: evictions wait for each other on a mutex, which could stop virtual time.
func TestAllGroupsMakeRoom(t *testing.T) {
	const limit, size = 4 << 20, 16 << 10
	c := newNodes(t)
	c.edit = func(config *Config) {
		config.Groups, config.InitialNodes, config.MemoryPolicy = 2, 3, "allkeys-random"
		if config.ID == "n1" {
			config.MaxMemory = limit
		}
	}
	n1 := c.start(1, t.TempDir())
	n2 := c.start(2, t.TempDir())
	c.start(3, t.TempDir())
	for _, n := range c.all {
		cluster.Eventually(t, n.ID()+" ready", func() error { return n.Ready(t.Context()) })
	}
	c.change(n1, controller.SetBalance(false))
	c.fill(n1, 1, limit/size/4, size)
	c.fill(n2, 2, limit/size, size) // more than fits; much more would take nearly all keys of group 1 by chance
	cluster.Eventually(t, "room on n1", func() error {
		if has := n1.StateMemory(); has > limit {
			return fmt.Errorf("%d bytes are used", has)
		}
		return nil
	})
	if one, two := n1.cluster.Group(1).State().Keys(), n1.cluster.Group(2).State().Keys(); one < two/20 {
		t.Errorf("group 1 has %d keys left, group 2 %d", one, two)
	}
}

// A write above the limit evicts one large collection, not its whole sample and not one in each group.
//
// It runs in real time: evictions wait for each other on a mutex, which could stop virtual time.
func TestEvictionCountsLargeCollections(t *testing.T) {
	const limit, elements, size = 16 << 20, 900, 1000
	c := newNodes(t)
	c.edit = func(config *Config) {
		config.Groups, config.InitialNodes, config.MemoryPolicy, config.MaxMemory = 3, 1, "allkeys-random", limit
	}
	n := c.start(1, t.TempDir())
	cluster.Eventually(t, "ready", func() error { return n.Ready(t.Context()) })
	values := slices.Repeat([]string{strings.Repeat("v", size)}, elements)
	var most int64
	for i := range 30 {
		tag := shard.KeyOf(n.cluster.Map().SlotsOf(uint32(i%3 + 1))[0].From())
		c.do(n, append([]string{"RPUSH", fmt.Sprintf("{%s}%d", tag, i)}, values...)...)
		cluster.Eventually(t, "room for the next list", func() error {
			if has := n.StateMemory(); has > limit-limit/16 {
				return fmt.Errorf("%d bytes are used", has)
			}
			return nil
		})
		var keys int64
		for _, g := range n.cluster.Groups() {
			keys += g.State().Keys()
		}
		if most = max(most, keys); keys < most-1 {
			t.Fatalf("%d lists fit, and after list %d only %d are left", most, i, keys)
		}
	}
	if most < 10 || most > 17 {
		t.Errorf("%d lists of 900 KB fit into 16 MiB", most)
	}
}

// A replica that lags is smaller than its group. Its node must not ask the leader to shrink the group to that size.
func TestLaggingReplicaEvictsNothing(t *testing.T) { inVirtualTime(t, testLaggingReplicaEvictsNothing) }

func testLaggingReplicaEvictsNothing(t *testing.T) {
	const limit, size, keys = 1 << 20, 16 << 10, 32
	c := newNodes(t)
	c.edit = func(config *Config) {
		config.Groups, config.InitialNodes, config.MemoryPolicy, config.Faults = 2, 3, "allkeys-random", true
		if config.ID == "n1" {
			config.MaxMemory = limit
		}
	}
	n1, n2 := c.start(1, t.TempDir()), c.start(2, t.TempDir())
	c.start(3, t.TempDir())
	for _, n := range c.all {
		cluster.Eventually(t, n.ID()+" ready", func() error { return n.Ready(t.Context()) })
	}
	c.change(n1, controller.SetBalance(false))
	c.fill(n2, 2, 8, size)
	if _, err := n1.faults.Fault(t.Context(), "discard entries to n1 group 2", false); err != nil {
		t.Fatal(err)
	}
	c.fill(n2, 2, keys, size)
	c.fill(n1, 1, 2*limit/size, size)
	time.Sleep(5 * time.Second)
	if left := n2.cluster.Group(2).State().Keys(); left != keys || n1.StateMemory() > limit {
		t.Errorf("group 2 has %d of %d keys, and n1 uses %d bytes", left, keys, n1.StateMemory())
	}
}

// Hot keys are read only at a follower, which misses one request for its access data while evictions go on.
func TestLRUAsksASlowNodeAgain(t *testing.T) { inVirtualTime(t, testLRUAsksASlowNodeAgain) }

func testLRUAsksASlowNodeAgain(t *testing.T) {
	c := startCluster(t, 3, 1, 3, withStandalone, func(config *Config) { config.MemoryPolicy, config.MaxMemory = "allkeys-lru", 1<<20 })
	c.lead("n1", 1)
	reader, _ := c.pipeline("n2", []string{"PING"})
	value, written := strings.Repeat("v", 4000), 0
	misses := func(rounds int) (missed int) {
		for range rounds {
			write := []string{"MSET"}
			for i := range 16 {
				hot := fmt.Sprint("{t}hot", i)
				if reply, err := reader.Do("GET", hot); err != nil || string(reply.Str) != value {
					write, missed = append(write, hot, value), missed+1
				}
				write, written = append(write, fmt.Sprint("{t}cold", written), value), written+1
			}
			c.do(c.all["n1"], write...)
			time.Sleep(500 * time.Millisecond)
		}
		return missed
	}
	misses(16)
	c.fault("delay n1 n2 120ms for 1s")
	c.fill(c.all["n1"], 1, 16, len(value))
	misses(14)
	if missed := misses(30); missed > 4 {
		t.Errorf("%d hot keys were evicted after the backoff", missed)
	}
}

func TestBalancerAndStatusKnowTheFreeMemory(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const limit, size = 1 << 20, 16 << 10
		c := startCluster(t, 1, 1, 1, func(config *Config) { config.MaxMemory = limit })
		n := c.all["n1"]
		c.fill(n, 1, 40, size)
		time.Sleep(3 * time.Second)
		in, free := n.control.PlanInput(n.cluster.Group(shard.Controller)), limit-n.StateMemory()
		if in.MoveBudgets["n1"] != free/2 || in.KeyBytes[1] < size || in.KeyBytes[1] > size*5/4 {
			t.Errorf("%d bytes are free, and the planner has the budgets %v and the key sizes %v", free, in.MoveBudgets, in.KeyBytes)
		}
		if want := (free - limit/5) / 2; want <= 0 || in.GrowthBudgets["n1"] != want {
			t.Errorf("the budgets for growth are %v, want %d", in.GrowthBudgets, want)
		}
		if room := n.Status(t.Context()).Nodes[0].MemoryRoom; room == nil || *room != free {
			t.Errorf("the status does not show the %d free bytes", free)
		}
	})
}
