package node

import (
	"net"
	"strings"
	"testing"

	"raftkv/kv/platform/nettest"
	"raftkv/kv/replication/group"
)

// A node in a container has another address than the one that others reach it by. Here all
// of 127.0.0.0/8 is this machine's.
func TestNodeListensElsewhereThanItIsReached(t *testing.T) {
	inVirtualTime(t, testNodeListensElsewhereThanItIsReached)
}

func testNodeListensElsewhereThanItIsReached(t *testing.T) {
	c := newNodes(t)
	c.edit = func(config *Config) { config.Listen = "127.0.0.2" }
	n := c.open(1, t.TempDir())
	for _, addr := range []string{n.config.Redis, n.config.HTTP, n.config.Peer} {
		_, port, err := net.SplitHostPort(addr)
		if err != nil {
			t.Fatal(err)
		}
		nc, err := nettest.Memory.Dial(t.Context(), "127.0.0.2:"+port)
		if err != nil {
			t.Fatal(err)
		}
		nc.Close()
	}
	if told := n.cluster.Map().Node("n1"); told.Redis != c.addr(0, 1) || told.Peer != c.addr(2, 1) {
		t.Errorf("others are told %+v", told)
	}
}

func TestListeningForOtherMachinesTakesAPassword(t *testing.T) {
	config := Config{Dir: t.TempDir(), Listen: "0.0.0.0"}
	if err := config.fill(); err == nil || !strings.Contains(err.Error(), "--listen") || !strings.Contains(err.Error(), "reachable from other machines") {
		t.Errorf("without a password: %v", err)
	}
	config.Insecure = true
	if err := config.fill(); err != nil || config.nowhere() != "" {
		t.Errorf("%v, nowhere is %q", err, config.nowhere())
	}
	config.Redis = "0.0.0.0:7001"
	if got := config.nowhere(); got != config.Redis {
		t.Errorf("others are sent to %q, and nobody is told", got)
	}
}

// A value that fits no proposal could neither move to another group nor come back from a backup.
func TestLargestValueCanMove(t *testing.T) { inVirtualTime(t, testLargestValueCanMove) }

func testLargestValueCanMove(t *testing.T) {
	c := newNodes(t)
	c.edit = func(config *Config) { config.MaxValue = 100 << 20 }
	if n := c.open(1, t.TempDir()); n.config.MaxValue >= group.MaxProposal {
		t.Errorf("values may have %d bytes", n.config.MaxValue)
	}
}

// A start that fails at its last address releases the addresses that it has already opened.
func TestFailedStartReleasesItsAddresses(t *testing.T) {
	inVirtualTime(t, testFailedStartReleasesItsAddresses)
}

func testFailedStartReleasesItsAddresses(t *testing.T) {
	c := newNodes(t)
	taken, err := nettest.Memory.Listen(c.addr(0, 3))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	config := c.config(1, t.TempDir())
	config.AdvertiseReplicas, config.Replica, config.Standalone = true, c.addr(0, 2), c.addr(0, 3)
	if _, err := Open(config); err == nil || !strings.Contains(err.Error(), "standalone address") {
		t.Fatalf("Open with a taken standalone address: %v", err)
	}
	for _, addr := range []string{config.Redis, config.HTTP, config.Replica} {
		l, err := nettest.Memory.Listen(addr)
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
	}
}
