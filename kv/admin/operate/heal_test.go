package operate

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"raftkv/kv/admin/localcluster"
)

// The node that is asked to heal may end when it has told all others to, and before it answers.
func TestHealStartsNodesThoughAnAnswerIsLost(t *testing.T) {
	operator, n := oneNode(t)
	if err := operator.Local.InjectFault(localcluster.Fault{Line: "kill-all"}, nil, 0, nil); err != nil {
		t.Fatal(err)
	}
	var asked atomic.Int32
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked.Add(1) == 1 {
			panic(http.ErrAbortHandler)
		}
		io.WriteString(w, `{"healed":[]}`)
	}))
	defer other.Close()
	operator.Addrs = func() ([]string, error) { return []string{strings.TrimPrefix(other.URL, "http://")}, nil }
	out, err := operator.Heal(t.Context(), "")
	if err != nil || len(out.Nodes) != 1 {
		t.Errorf("healed %+v: %v", out, err)
	}
	if again, err := operator.Local.Node("n1"); err != nil || again.State() != localcluster.Running || again.PID == n.PID {
		t.Errorf("n1 is %s: %v", again.State(), err)
	}
}

// What stands for an id is not a way to another order.
func TestHealAsksForNothingElse(t *testing.T) {
	var asked string
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked = r.Method + " " + r.URL.EscapedPath()
		io.WriteString(w, `{"healed":[]}`)
	}))
	defer node.Close()
	c := &Target{Addrs: func() ([]string, error) { return []string{strings.TrimPrefix(node.URL, "http://")}, nil }}
	if _, err := c.Heal(t.Context(), "../nodes/n2"); err != nil || asked != "DELETE /v1/faults/..%2Fnodes%2Fn2" {
		t.Errorf("%s: %v", asked, err)
	}
}

// A node that heals clears the setting at its end, when another client may have killed a node already.
func TestFaultDuringAHealCanBeHealedThroughANode(t *testing.T) {
	operator, _ := oneNode(t)
	c := operator.Local
	err := errors.Join(c.SetRevival(localcluster.ReviveOnce), c.InjectFault(localcluster.Fault{Line: "kill-all"}, nil, 0, nil),
		c.SetRevival(localcluster.NoRevival))
	if err != nil || !c.Revives() {
		t.Errorf("the next heal would leave the node down: %v", err)
	}
}

func TestHealResumesAPausedHolderOfTheLock(t *testing.T) {
	t.Parallel()
	operator, n := oneNode(t)
	lock := pauseWithLock(t, operator, n)
	var holder sync.WaitGroup
	defer holder.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	holder.Go(func() { // in the node's place
		for ctx.Err() == nil && n.State() == localcluster.Paused {
			time.Sleep(10 * time.Millisecond)
		}
		lock.Close()
	})
	out, err := operator.Heal(ctx, "")
	if n.State() != localcluster.Running {
		t.Errorf("the node is %s: %v, %v", n.State(), out, err)
	}
}

// pauseWithLock pauses a node, and holds the lock of cluster.json in its place until the returned file is closed.
func pauseWithLock(t *testing.T, c *Target, n localcluster.Node) *os.File {
	t.Helper()
	lock, err := os.Open(filepath.Join(filepath.Dir(n.Dir), "cluster.json.lock"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { lock.Close() })
	if err := errors.Join(c.Local.Pause(n.ID), syscall.Flock(int(lock.Fd()), syscall.LOCK_EX)); err != nil {
		t.Fatal(err)
	}
	return lock
}
