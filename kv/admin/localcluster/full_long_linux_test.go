//go:build long

package localcluster_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"raftkv/kv/admin/localcluster"
	"raftkv/tests/cluster"
)

// Nodes can be killed, started and stopped though their disk is full.
func TestClusterOnAFullDisk(t *testing.T) {
	dir := t.TempDir()
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, "size=1m"); err != nil {
		t.Skip("no small disk can be mounted here:", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	c := openCluster(t, dir)
	base := cluster.FreePorts(t, 6)
	if err := c.Create(localcluster.Spec{Nodes: 2, RedisPort: base, HTTPPort: base + 2, PeerPort: base + 4}); err != nil {
		t.Fatal(err)
	}
	defer c.Stop(grace)
	start(t, c, "n1", "n2")
	full, err := os.Create(filepath.Join(dir, "full"))
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	for err == nil {
		_, err = full.Write(make([]byte, 4096))
	}
	if !errors.Is(err, unix.ENOSPC) {
		t.Fatal(err)
	}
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
