package node

import (
	"bytes"
	"runtime/debug"
	"sync/atomic"
	"syscall"
	"testing"
)

// fullAtFirst is a disk that is full when a replica writes its first entry, for some times behind the
// first one, which is that of the controller's group.
type fullAtFirst struct{ foundings atomic.Int32 }

func (d *fullAtFirst) Before(operation string) error {
	if operation != "append" || !bytes.Contains(debug.Stack(), []byte("raft.BootstrapCluster")) {
		return nil
	}
	if n := d.foundings.Add(1); n > 1 && n < 5 {
		return syscall.ENOSPC
	}
	return nil
}
func (d *fullAtFirst) Free() (uint64, bool)          { return 0, false }
func (d *fullAtFirst) Torn() (float64, func(), bool) { return 0, nil, false }

// A replica that cannot be opened where the map places it does not stop its node, and is opened as soon as
// it can be.
func TestReplicaIsOpenedLater(t *testing.T) { inVirtualTime(t, testReplicaIsOpenedLater) }

func testReplicaIsOpenedLater(t *testing.T) {
	c := newNodes(t)
	disk := new(fullAtFirst)
	c.edit = func(config *Config) { config.DiskFaults = disk }
	n := c.open(1, t.TempDir())
	c.do(n, "SET", "a", "1")
	if got := disk.foundings.Load(); got < 5 {
		t.Errorf("there were %d tries", got)
	}
	if err := n.Failure(); err != nil {
		t.Error(err)
	}
}
