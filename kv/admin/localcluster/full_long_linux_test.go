//go:build long

package localcluster_test

import (
	"testing"

	"raftkv/kv/admin/localcluster"
	"raftkv/tests/cluster"
	"raftkv/tests/smalldisk"
)

// Nodes can be killed, started and stopped though their disk is full.
func TestClusterOnAFullDisk(t *testing.T) {
	disk := smalldisk.Mount(t, 1<<20)
	c := openCluster(t, disk.Dir)
	base := cluster.FreePorts(t, 6)
	if err := c.Create(localcluster.Spec{Nodes: 2, RedisPort: base, HTTPPort: base + 2, PeerPort: base + 4}); err != nil {
		t.Fatal(err)
	}
	defer c.Stop(grace)
	start(t, c, "n1", "n2")
	disk.Leave(0)
	for range 3 {
		if err := c.Kill("n1"); err != nil {
			t.Fatal(err)
		}
		startDetached(t, c)
		must(t, c.WaitReady(deadline(t), nil))
	}
	if n, err := c.Stop(grace); n != 2 || err != nil {
		t.Errorf("stopped %d: %v", n, err)
	}
	if down, err := c.Down(); !down || err != nil {
		t.Errorf("it is down: %v, %v", down, err)
	}
}
