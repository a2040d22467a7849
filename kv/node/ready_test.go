package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"raftkv/kv/frontend/routing"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

func TestNotReadyWhileStopping(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 3)
		n := c.all["n1"]
		n.drain() // the first step of Close, which may take seconds
		time.Sleep(time.Second)
		if err := c.request("GET", "/readyz", "", nil); err == nil || !strings.Contains(err.Error(), "stopping") {
			t.Errorf("/readyz: %v", err)
		}
	})
}

func TestNotReadyWhileReplacingLostVote(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 3)
		c.do(c.all["n1"], "SET", "a", "1")
		c.stop(c.all["n2"])
		c.fault("discard entries,snapshots to n2 group 1")
		n2 := c.start(2, t.TempDir())
		var err error
		for range 40 {
			time.Sleep(200 * time.Millisecond)
			if err = n2.Ready(t.Context()); err == nil {
				t.Fatalf("n2 is ready, but the voters are %v", c.raftVoters(1, "n1"))
			}
		}
		if !strings.Contains(err.Error(), "group 1 has only 2 of 3 voters") {
			t.Error(err)
		}
		c.all["n1"].faults.Heal(t.Context(), "")
		cluster.Eventually(t, "n2 ready", func() error { return n2.Ready(t.Context()) })
		if voters := c.raftVoters(1, "n1"); len(voters) != 3 {
			t.Errorf("n2 is ready, but the voters are %v", voters)
		}
	})
}

// holds waits until status, INFO and the metrics agree on a condition of a node.
func (c *nodes) holds(node, condition, words string) {
	c.t.Helper()
	n := c.all[node]
	cluster.Eventually(c.t, node+" has "+condition, func() error {
		status := n.Status(c.t.Context())
		if got := status.Node(node).Degraded; !strings.Contains(got, words) || n.Past(0).Degraded != got {
			return fmt.Errorf("status says %q", got)
		}
		if info := fmt.Sprint(n.Info([]routing.Part{}).Fields); !strings.Contains(info, condition) {
			return fmt.Errorf("INFO has %s", info)
		}
		families, err := n.metrics.Gatherer().Gather()
		for _, family := range families {
			for _, series := range family.GetMetric() {
				if family.GetName() == "raftkv_unhealthy" && series.GetGauge().GetValue() == 1 && strings.Contains(series.String(), condition) {
					return nil
				}
			}
		}
		return fmt.Errorf("no metric has it (%v)", err)
	})
}

func TestSignalsAgree(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 3)
		c.lead("n1", 0)
		c.lead("n1", 1)
		for _, x := range []struct{ fault, node, condition, words string }{
			{"slow-fsync n2 3s", "n2", "slow_disk", "disk takes seconds"},
			{"cut n1 n2", "n1", "cut_link", "cannot reach n2"},
			{"discard entries group 1", "n1", "uncommitted", "leads group 1, but cannot commit"},
		} {
			c.fault(x.fault)
			c.all["n1"].cluster.Group(1).Publish()
			c.holds(x.node, x.condition, x.words)
			c.all["n1"].faults.Heal(t.Context(), "")
			cluster.Eventually(t, "the end of "+x.condition, func() error {
				for _, n := range c.all["n3"].Status(t.Context()).Nodes {
					if n.Degraded != "" {
						return fmt.Errorf("%s: %s", n.ID, n.Degraded)
					}
				}
				return nil
			})
		}
	})
}

func TestLeaderlessGroupIsUnservedWithoutReplica(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 5, 1, 3)
		c.lead("n4", 0)
		c.stop(c.all["n2"])
		c.stop(c.all["n3"])
		c.holds("n5", "unserved", "reaches no leader of group 1")
	})
}

// Four live nodes keep three copies, so the fourth has no vote to wait for.
func TestReadyAlthoughAnotherNodeIsDead(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 5, 1, 3)
		dir := c.all["n4"].config.Dir
		c.stop(c.all["n5"])
		time.Sleep(5 * time.Second)
		c.change(c.all["n1"], controller.SetCopies(5))
		c.stop(c.all["n4"])
		c.open(4, dir)
	})
}
