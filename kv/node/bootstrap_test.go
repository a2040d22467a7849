package node

import (
	"context"
	"strings"
	"testing"
	"time"

	"raftkv/kv/cluster/datadir"
	"raftkv/kv/platform/nettest"
	"raftkv/kv/replication/transport"
	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

// equalNodes all have Bootstrap, and nodes 1 to 3 in Join.
type equalNodes struct {
	*nodes
	names *staleNames
}

func newEqualNodes(t *testing.T) equalNodes {
	c := equalNodes{newNodes(t), &staleNames{Network: nettest.Memory}}
	c.edit = func(config *Config) {
		config.Bootstrap, config.Join = true, []string{c.peer(1), c.peer(2), c.peer(3)}
		config.Groups, config.Network = 1, c.names
	}
	return c
}

func (c equalNodes) peer(i int) string { return c.addr(2, i) }

func (c equalNodes) startEmpty(numbers ...int) {
	for _, i := range numbers {
		c.start(i, c.t.TempDir())
	}
}

// oneCluster waits until all nodes are ready, and returns their cluster.
func (c equalNodes) oneCluster() (id string) {
	c.t.Helper()
	for _, n := range c.all {
		cluster.Eventually(c.t, n.ID()+" ready", func() error { return n.Ready(c.t.Context()) })
		if id != "" && n.folder.Cluster() != id {
			c.t.Fatalf("two clusters: %s and %s", id, n.folder.Cluster())
		}
		id = n.folder.Cluster()
	}
	return id
}

// waits checks that a node stays alive without a cluster, and gives the reason.
func (c equalNodes) waits(id, reason string) {
	c.t.Helper()
	time.Sleep(5 * time.Second)
	n := c.all[id]
	if err := n.Ready(c.t.Context()); n.folder.Cluster() != "" || n.Failure() != nil || !strings.Contains(err.Error(), reason) {
		c.t.Fatalf("%s has the cluster %q and says %v; want none, and %q", id, n.folder.Cluster(), err, reason)
	}
}

func TestEqualSettingsBeginOneCluster(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newEqualNodes(t)
		c.startEmpty(1, 2)
		c.waits("n1", "already belong to a cluster: "+c.peer(3))
		dir := c.all["n1"].config.Dir
		c.stop(c.all["n1"])
		c.startEmpty(3)
		c.waits("n2", "already belong to a cluster: "+c.peer(1))
		c.start(1, dir)
		first := c.oneCluster()
		c.voters("n1", "n2", "n3")
		c.allVote(c.all["n1"])

		// n1 loses its folder. No member reaches it, and the members' names lead to empty nodes.
		c.stop(c.all["n1"])
		for from, to := range map[int]int{1: 6, 2: 4, 3: 1} {
			c.names.leadsTo.Store(c.peer(from), c.peer(to))
		}
		c.startEmpty(1, 4)
		time.Sleep(5 * time.Second)
		c.names.leadsTo.Clear()
		if now := c.oneCluster(); now != first {
			t.Errorf("the cluster was %s and is %s", first, now)
		}
	})
}

func TestEqualSettingsAfterLostFolders(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newEqualNodes(t)
		c.startEmpty(1, 2, 3)
		c.oneCluster()
		c.allVote(c.all["n3"])
		c.open(4, t.TempDir())
		c.stop(c.all["n1"])
		c.stop(c.all["n2"])
		c.startEmpty(1, 2)
		c.waits("n1", wire.EmptyFolderProblem)

		// Only n4, which is not listed, keeps its folder. It reaches n2 and n3, but not n1.
		for _, id := range []string{"n1", "n2", "n3"} {
			c.stop(c.all[id])
		}
		c.names.leadsTo.Store(c.peer(1), c.peer(6))
		c.startEmpty(2, 3)
		time.Sleep(5 * time.Second)
		c.startEmpty(1)
		c.waits("n1", "cannot join the existing cluster "+c.all["n4"].folder.Cluster())
		c.waits("n1", "has named it")
	})
}

func TestAnswersThatDoNotMeanNoCluster(t *testing.T) {
	for reason, reply := range map[string]string{
		"advertises the peer address n4:1": `{"cluster": "", "node": "n4", "peer": "n4:1", "process": "1"}`,
		"give all nodes the same list":     `{"cluster": "", "node": "n3", "peer": "PEER", "founder": "PEER", "process": "1"}`,
		"unexpected end of JSON":           ``,
	} {
		t.Run(reason, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := newEqualNodes(t)
				c.startEmpty(1, 2)
				third, err := transport.Listen(transport.Options{
					Addr: c.peer(3), Node: "n3", Network: nettest.Memory, Pulse: c.all["n1"].pulse, Cluster: func() string { return "" },
					Handle: func(context.Context, uint8, []byte) ([]byte, error) {
						return []byte(strings.ReplaceAll(reply, "PEER", c.peer(3))), nil
					},
				})
				if err != nil {
					t.Fatal(err)
				}
				defer third.Close()
				c.waits("n1", reason)
			})
		})
	}
}

func TestCrashWhileAClusterBegins(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newEqualNodes(t)
		n := c.start(1, t.TempDir())
		c.stop(n)
		id, err := datadir.ReadIdentity(n.config.Dir)
		if err != nil {
			t.Fatal(err)
		}
		n.config.newCluster(id)
		if err := id.Write(n.config.Dir); err != nil {
			t.Fatal(err)
		}
		if !c.start(1, n.config.Dir).keys.Required() {
			t.Error("the cluster has no secret")
		}
		c.startEmpty(2, 3)
		if now := c.oneCluster(); now != id.Cluster {
			t.Errorf("the cluster was %s and is %s", id.Cluster, now)
		}
	})
}
