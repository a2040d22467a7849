package node

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/platform/nettest"
	"raftkv/kv/replication/group"
	"raftkv/kv/replication/transport"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// promisedTime is the README's bound for a healthy majority to take writes again.
const promisedTime = 15 * time.Second

func withStandalone(config *Config) {
	config.Standalone = fmt.Sprint("127.0.0.1:", nettest.Memory.FreePorts(1))
}

// try sends a command to a node's standalone port, and gives it 2 s.
func (c *nodes) try(node string, args ...string) error {
	conn, err := dialRedis(c.t, c.all[node].config.Standalone)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer time.AfterFunc(2*time.Second, func() { conn.Close() }).Stop()
	reply, err := conn.Do(args...)
	if err != nil {
		return err
	}
	return reply.Err()
}

// writesResume demands that some nodes write to group 0, to each other group and across them within promisedTime.
func (c *nodes) writesResume(nodes ...string) {
	c.t.Helper()
	began := time.Now()
	for _, node := range nodes {
		for _, line := range []string{"SET a 2", "SET b 2", "SET c 2", "SCRIPT LOAD return'" + node + "'", "MSET a 3 b 3 c 3"} {
			cluster.Eventually(c.t, line+" at "+node, func() error { return c.try(node, strings.Fields(line)...) })
		}
	}
	c.t.Logf("writes resumed after %v", time.Since(began))
	if time.Since(began) > promisedTime {
		c.t.Errorf("that is more than %v", promisedTime)
	}
}

// hasEvent waits until a node knows of an event of a group with these words in the reason.
func (c *nodes) hasEvent(node string, kind wire.EventKind, group uint32, reason string) {
	c.t.Helper()
	cluster.Eventually(c.t, fmt.Sprintf("an event of group %d with %q", group, reason), func() error {
		events, _ := c.all[node].Events(wire.EventPosition{})
		events = slices.DeleteFunc(slices.Clone(events), func(e wire.Event) bool { return e.Kind != kind || e.Group != group })
		if !slices.ContainsFunc(events, func(e wire.Event) bool { return strings.Contains(e.Reason, reason) }) {
			return fmt.Errorf("%+v", events)
		}
		return nil
	})
}

// The balancer is off.
func TestSickLeaderResigns(t *testing.T) {
	for fault, reason := range map[string]string{
		"full n2":                 "resigned: its disk is nearly full",
		"slow-fsync n2 3s":        "resigned: its disk takes seconds",
		"discard entries from n2": "resigned: its entries do not reach",
		"hold entries from n2":    "resigned: its entries do not reach",
	} {
		t.Run(fault, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := startCluster(t, 3, 1, 3, withStandalone)
				c.lead("n2", shard.Controller)
				c.lead("n2", 1)
				time.Sleep(time.Second) // all nodes learn of it
				c.fault(fault)
				defer c.all["n1"].faults.Heal(t.Context(), "")
				c.writesResume("n1", "n3")
				c.hasEvent("n1", wire.EventLeader, shard.Controller, reason)
				c.hasEvent("n1", wire.EventLeader, 1, reason)
			})
		})
	}
}

// n2 cannot ask n3, and n1 refuses n3's pre-votes as long as it gets heartbeats.
func TestSickLeaderWithCutLinkResigns(t *testing.T) {
	for _, fault := range []string{"full n2 1KB", "slow-fsync n2 3s", "discard entries from n2"} {
		t.Run(fault, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := startCluster(t, 3, 1, 3, withStandalone)
				c.lead("n1", shard.Controller)
				c.lead("n2", 1)
				defer c.all["n1"].faults.Heal(t.Context(), "")
				c.fault("cut n2 n3")
				time.Sleep(2 * time.Second)
				c.fault(fault)
				_ = c.try("n1", "SET", "a", "1") // the fault shows only with a write
				c.resigns("n2", 1, promisedTime-5*time.Second)
				c.writesResume("n1", "n3")
			})
		})
	}
}

// resigns waits until a node no longer serves a group.
func (c *nodes) resigns(node string, group uint32, within time.Duration) {
	c.t.Helper()
	for began := time.Now(); c.all[node].cluster.Group(group).Serving(); time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > within {
			c.t.Fatalf("%s still leads group %d after %v", node, group, within)
		}
	}
}

// The receiver confirms the parts of a large append before it decides about the whole.
func TestRefusedBytesAreNoProgress(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 3, withStandalone)
		c.lead("n2", 1)
		defer c.all["n1"].faults.Heal(t.Context(), "")
		c.fault("discard entries from n2")
		if err := c.try("n2", "SET", "a", strings.Repeat("x", 128<<10)); err == nil {
			t.Error("the fault has no effect")
		}
		c.resigns("n2", 1, 6*time.Second)
	})
}

// Small entries may pass where others do not, so one commit does not end the doubling.
func TestProbationDoubles(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 3, withStandalone)
		for _, want := range []bool{false, true} {
			c.lead("n2", 1)
			time.Sleep(time.Second)
			c.do(c.all["n2"], "SET", "a", "1")
			time.Sleep(time.Second)
			c.fault("discard entries from n2 group 1")
			_ = c.try("n2", "SET", "a", "2") // the fault shows only with a write
			c.resigns("n2", 1, 6*time.Second)
			c.all["n1"].faults.Heal(t.Context(), "")
			if time.Sleep(13 * time.Second); c.all["n2"].Health().Sick() != want {
				t.Errorf("n2 is sick 13 s after it has resigned: %v, want %v", !want, want)
			}
		}
	})
}

// Both followers have recovered from faults of their own, but are still on probation.
func TestReplicaOnProbationSucceedsSickLeader(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 3, withStandalone)
		defer c.all["n1"].faults.Heal(t.Context(), "")
		for _, node := range []string{"n2", "n2", "n3"} { // the second probation of n2 lasts for 20 s
			c.lead(node, 1)
			time.Sleep(time.Second)
			c.fault("discard entries from " + node + " group 1")
			_ = c.try(node, "SET", "a", "2") // the fault shows only with a write
			c.resigns(node, 1, 6*time.Second)
			c.all["n1"].faults.Heal(t.Context(), "")
		}
		c.lead("n1", 1)
		c.fault("full n1")
		c.resigns("n1", 1, 3*time.Second)
	})
}

// The only other voter could not commit, and the leader at least serves reads.
func TestFullLeaderStaysIfSuccessorDoesNotReachIt(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 3)
		defer c.all["n1"].faults.Heal(t.Context(), "")
		c.lead("n1", 1)
		c.stop(c.all["n3"])
		c.fault("discard entries from n2 group 1")
		c.fault("full n1")
		if time.Sleep(5 * time.Second); !c.all["n1"].cluster.Group(1).Serving() {
			t.Error("n1 has resigned")
		}
	})
}

// A replica whose entries were lost leaves the next election to the others, however long its successor has led.
func TestReplicaOnProbationLetsOthersCampaign(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 5, 1, 5, withStandalone)
		defer c.all["n1"].faults.Heal(t.Context(), "")
		c.lead("n1", 1)
		c.fault("discard entries from n1 group 1")
		_ = c.try("n1", "SET", "a", "1") // the fault shows only with a write
		c.resigns("n1", 1, 6*time.Second)
		time.Sleep(5 * time.Second)
		sick := c.all["n1"].cluster.Group(1)
		for range 12 {
			c.lead("n2", 1)
			time.Sleep(time.Second)
			c.fault("discard all from n2 group 1 for 1500ms")
			if time.Sleep(2 * time.Second); sick.Leader() == sick.Replica() {
				t.Fatal("n1 has won again")
			}
		}
	})
}

// Raft's backoff keeps the leader stalled for some seconds after its followers have space again.
func TestLeaderStaysWhenFollowersRecover(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 3, withStandalone)
		c.lead("n2", 1)
		g := c.all["n2"].cluster.Group(1)
		term := g.Term()
		c.fault("full n1 1KB")
		c.fault("full n3 1KB")
		if err := c.try("n2", "SET", "a", "1"); err == nil {
			t.Error("the faults have no effect")
		}
		time.Sleep(10 * time.Second)
		c.all["n1"].faults.Heal(t.Context(), "")
		if time.Sleep(12 * time.Second); g.Term() != term || g.Stalled() {
			t.Errorf("the leader of term %d serves in term %d; stalled: %v", term, g.Term(), g.Stalled())
		}
	})
}

func TestRefusedQuestionIsNoResignation(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 3, withStandalone)
		c.lead("n1", shard.Controller)
		c.lead("n2", 1)
		defer c.all["n1"].faults.Heal(t.Context(), "")
		for _, node := range []string{"n1", "n3", "n2"} {
			c.fault("full " + node)
		}
		time.Sleep(3 * time.Second)
		c.fault("isolate n2")
		c.hasEvent("n1", wire.EventLeader, 1, "elected; n2")
	})
}

func TestLeaderWithoutProgressStays(t *testing.T) {
	for name, inject := range map[string]func(*nodes){
		"no voter would do better": func(c *nodes) { c.fault("discard entries group 1") },
		"a scenario holds its entries": func(c *nodes) {
			c.order("POST", "/v1/faults", `{"fault":"discard entries from n2","scripted":true}`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := startCluster(t, 3, 1, 3, withStandalone)
				c.lead("n2", 1)
				g := c.all["n2"].cluster.Group(1)
				term := g.Term()
				inject(c)
				if err := c.try("n2", "SET", "a", "1"); err == nil {
					t.Error("the fault has no effect")
				}
				time.Sleep(10 * time.Second)
				if g.Term() != term {
					t.Errorf("the leader of term %d has resigned", term)
				}
				c.all["n1"].faults.Heal(t.Context(), "")
			})
		})
	}
}

// narrowNetwork carries 32 KiB/s on each connection that it dials. The fault "bandwidth" delays whole messages instead.
type narrowNetwork struct{ transport.Network }

func (n narrowNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	nc, err := n.Network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return narrowConn{nc}, nil
}

type narrowConn struct{ net.Conn }

func (c narrowConn) Write(b []byte) (written int, err error) {
	for piece := range slices.Chunk(b, 4<<10) {
		time.Sleep(time.Duration(len(piece)>>10) * time.Second / 32)
		n, err := c.Conn.Write(piece)
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

func TestArrivingBytesAreProgress(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 3, withStandalone, func(config *Config) { config.Network = narrowNetwork{config.Network} })
		c.lead("n2", 1)
		g := c.all["n2"].cluster.Group(1)
		term := g.Term()
		if err := c.try("n2", "SET", "a", strings.Repeat("x", 384<<10)); err == nil {
			t.Error("the value has needed no time")
		}
		time.Sleep(12 * time.Second)
		if got := c.do(c.all["n2"], "GET", "a"); len(got) != 384<<10 || g.Term() != term {
			t.Errorf("%d bytes are stored, and the leader of term %d serves in term %d", len(got), term, g.Term())
		}
	})
}

// The chain of the Omni-Paxos paper: only n3 reaches both others.
func TestLeadersMoveAwayFromCutLink(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 3, 3, withStandalone)
		for group, node := range []string{"n1", "n1", "n2", "n3"} {
			c.lead(node, uint32(group))
		}
		c.change(c.all["n1"], controller.SetBalance(true))
		time.Sleep(5 * time.Second) // the nodes get used to each other's traffic
		c.fault("cut n1 n2")
		defer c.all["n1"].faults.Heal(t.Context(), "")
		c.writesResume("n3", "n1", "n2")
		c.hasEvent("n3", wire.EventLetLead, shard.Controller, "n1 cannot reach n2")
		c.hasEvent("n3", wire.EventLeader, shard.Controller, "cannot reach n2")
		c.hasEvent("n3", wire.EventLetLead, 2, "n2 cannot reach n1")
	})
}

// A node that starts behind a cut link has never heard the other end.
func TestLeadersMoveAwayFromCutLinkAfterRestart(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 3, 3, withStandalone)
		for group, node := range []string{"n3", "n1", "n1", "n3"} {
			c.lead(node, uint32(group))
		}
		dir := c.all["n2"].config.Dir
		c.stop(c.all["n2"])
		c.change(c.all["n1"], controller.SetBalance(true))
		c.fault("cut n1 n2")
		defer c.all["n1"].faults.Heal(t.Context(), "")
		c.open(2, dir) // it is ready when it reaches all leaders
		c.writesResume("n2", "n1")
	})
}

func TestBalancerSparesSickNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 3, 3, withStandalone)
		c.lead("n1", shard.Controller)
		c.change(c.all["n1"], controller.SetBalance(true))
		c.fault("slow-fsync n2 3s")
		c.writesResume("n1")
		leads := func() bool { return slices.ContainsFunc(c.all["n2"].cluster.Groups(), (*group.Group).Serving) }
		time.Sleep(5 * time.Second)
		for range 20 {
			if time.Sleep(500 * time.Millisecond); leads() || !c.all["n1"].cluster.Bulletin().Health["n2"].SlowDisk {
				t.Fatalf("n2 leads: %v; %+v", leads(), c.all["n1"].cluster.Bulletin())
			}
		}
		c.all["n1"].faults.Heal(t.Context(), "")
		if time.Sleep(15 * time.Second); !leads() {
			t.Error("n2 gets no group back")
		}
	})
}

// One fast write does not show that a disk has stopped stalling.
func TestBalancerWaitsAfterSlowDisk(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 3, 3, withStandalone)
		for group, node := range []string{"n1", "n1", "n2", "n3"} {
			c.lead(node, uint32(group))
		}
		c.change(c.all["n1"], controller.SetBalance(true))
		time.Sleep(2 * time.Second)
		c.fault("slow-fsync n2 3s")
		c.all["n2"].cluster.Group(2).Publish()
		c.resigns("n2", 2, promisedTime)
		if !c.all["n2"].Health().RecentlySlow {
			t.Error("n2 has stopped serving, but one fast write would make it healthy")
		}
		c.all["n1"].faults.Heal(t.Context(), "")
		leads := func() bool { return slices.ContainsFunc(c.all["n2"].cluster.Groups(), (*group.Group).Serving) }
		if time.Sleep(9 * time.Second); leads() {
			t.Error("n2 has got a group back at once")
		}
		if time.Sleep(6 * time.Second); !leads() {
			t.Error("n2 gets no group back")
		}
	})
}
