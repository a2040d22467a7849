package localcluster_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/tests/cluster"
)

// asParent names the folder of a cluster whose node n1 this test's program starts before it exits.
const asParent = "LAUNCH_TEST_AS_PARENT"

func startAndExit(dir string) error {
	os.Unsetenv(asParent)
	c, err := localcluster.Open(dir, os.Args[0], asNode)
	if err == nil {
		_, err = c.Start("n1")
	}
	return err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startDetached starts n1 as `raftkv up --detach` does: it is no child of the test.
func startDetached(t *testing.T, c *localcluster.Cluster) {
	t.Helper()
	parent := exec.Command(os.Args[0])
	parent.Env, parent.Stderr = append(os.Environ(), asParent+"="+c.Dir()), os.Stderr
	must(t, parent.Run())
}

func detachedCluster(t *testing.T) *localcluster.Cluster {
	t.Helper()
	c := newCluster(t, 1)
	startDetached(t, c)
	must(t, c.WaitReady(deadline(t), nil))
	return c
}

func wantStopped(t *testing.T, c *localcluster.Cluster, count int) {
	t.Helper()
	if n, err := c.Stop(grace); n != count || err != nil {
		t.Fatalf("stopped %d nodes, want %d: %v", n, count, err)
	}
}

func processLock(c *localcluster.Cluster, pid int) string {
	return filepath.Join(c.Dir(), ".n1."+itoa(pid)+".lock")
}

// removeProcessLocks leaves the folder as earlier releases do.
func removeProcessLocks(t *testing.T, c *localcluster.Cluster) {
	t.Helper()
	must(t, os.Remove(processLock(c, at(t, c, "n1").PID)))
}

func TestNodeRunsBeforeItHasLockedItsFolder(t *testing.T) {
	c := newCluster(t, 1, "--behave=hang")
	startDetached(t, c)
	wantState(t, c, "n1", localcluster.Running)
	wantStopped(t, c, 1)
	wantState(t, c, "n1", localcluster.Dead)
}

func TestAskingKeepsNoNodeFromStarting(t *testing.T) {
	c := newCluster(t, 1)
	ctx, cancel := context.WithCancel(t.Context())
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	asking.Go(func() {
		for ctx.Err() == nil {
			c.Running()
		}
	})
	for range 10 {
		startDetached(t, c)
		must(t, c.WaitReady(deadline(t), nil))
		must(t, c.Kill("n1"))
	}
}

func TestDetachedNodeIsPausedAndStopped(t *testing.T) {
	for name, change := range map[string]func(*testing.T, *localcluster.Cluster) *localcluster.Cluster{
		"as it was started": func(_ *testing.T, c *localcluster.Cluster) *localcluster.Cluster { return c },
		"started by an earlier release": func(t *testing.T, c *localcluster.Cluster) *localcluster.Cluster {
			removeProcessLocks(t, c)
			return c
		},
		"in a moved folder": func(t *testing.T, c *localcluster.Cluster) *localcluster.Cluster {
			moved := filepath.Join(t.TempDir(), "moved")
			must(t, os.Rename(c.Dir(), moved))
			return openCluster(t, moved)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := change(t, detachedCluster(t))
			defer c.Kill("n1")
			if own, err := c.Own(); own || err != nil {
				t.Errorf("the node is taken for a child: %v", err)
			}
			must(t, c.Pause("n1"))
			wantState(t, c, "n1", localcluster.Paused)
			must(t, c.Resume("n1"))
			must(t, c.WaitReady(deadline(t), nil))
			must(t, c.Pause("n1"))
			wantStopped(t, c, 1)
			cluster.Eventually(t, "the ports are free", func() error { return c.CheckPorts() })
		})
	}
}

func TestNodeWithoutItsFolderIsStopped(t *testing.T) {
	c := detachedCluster(t)
	must(t, os.RemoveAll(at(t, c, "n1").Dir))
	wantStopped(t, c, 1)
}

func TestCopyOfAFolderHasNoProcesses(t *testing.T) {
	c := detachedCluster(t)
	copied := openCluster(t, filepath.Join(t.TempDir(), "copy"))
	must(t, os.CopyFS(copied.Dir(), os.DirFS(c.Dir())))
	wantStopped(t, copied, 0)
	removeProcessLocks(t, copied)
	wantStopped(t, copied, 0)
	wantState(t, c, "n1", localcluster.Running)
}

// The holder may be `raftkv recover`.
func TestOtherHolderOfTheFolderIsNotSignalled(t *testing.T) {
	c := detachedCluster(t)
	must(t, c.Kill("n1"))
	n, holder := at(t, c, "n1"), sleeper(t)
	lock, err := os.Create(filepath.Join(n.Dir, "lock"))
	must(t, err)
	defer lock.Close()
	_, err = lock.WriteString(itoa(holder))
	must(t, errors.Join(err, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX)))
	wantStopped(t, c, 0)
	rewritePID(t, c, n.PID, holder)
	wantStopped(t, c, 0)
}

// The node seems to run in another container.
func TestLockWithAForeignPidIsNotSignalled(t *testing.T) {
	c := newCluster(t, 1)
	start(t, c, "n1")
	own, stranger := at(t, c, "n1").PID, sleeper(t)
	must(t, os.Rename(processLock(c, own), processLock(c, stranger)))
	rewritePID(t, c, own, stranger)
	defer rewritePID(t, c, stranger, own)
	if err := c.Kill("n1"); err == nil || !strings.Contains(err.Error(), "another program") {
		t.Errorf("Kill ends with %v", err)
	}
}

// The node looks dead while its process runs on.
func TestWaitsEndWhenTheRecordIsReplaced(t *testing.T) {
	c := newCluster(t, 1, "--behave=hang")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stranger := sleeper(t)
	processes, err := c.BringUp(ctx, nil, func(n *localcluster.Node, _ context.Context) error {
		rewritePID(t, c, n.PID, stranger)
		time.AfterFunc(200*time.Millisecond, cancel)
		return errors.New("not yet")
	}, nil)
	defer c.StopThose(processes, grace)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("BringUp ends with %v", err)
	}
	must(t, c.Watch(ctx, processes, func(localcluster.Event) {}))
}
