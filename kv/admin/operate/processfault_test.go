package operate

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

// Each step is a command, and the state of n1 after it. The nodes remember no fault.
func TestProcessesFollowTheirFaults(t *testing.T) {
	for _, steps := range []string{
		"pause n1: paused; pause n1 for 1ms: paused; heal: running",
		"kill n1: dead; kill-all for 1ms: dead; restart n1: dead; heal kill n1: running",
		"pause n1: paused; kill n1 for 1ms: dead; heal pause: running",
		"pause n1: paused; kill n1: dead; heal pause: dead; heal kill: running",
		"pause n1: paused; abandon pause n1 for 1h: paused; heal pause n1 for: paused; heal pause: running",
		"abandon kill n1 for 1ms: dead; heal: running",
		"abandon pause n1 for 1ms: paused; pause n1 for 1ms: running",
		"pause n1: paused; node resume: running; node kill: dead; restart n1: running",
		"kill n1: dead; node start: running; node kill: dead; heal: dead",
		"pause n1: paused; node kill: dead; heal: dead",
		"crash: dead; heal: dead; kill-all: dead; heal: dead",
	} {
		t.Run(steps, func(t *testing.T) {
			t.Parallel()
			c, _ := oneNode(t)
			c.Addrs = echoingNode(t)
			for step := range strings.SplitSeq(steps, "; ") {
				command, want, _ := strings.Cut(step, ": ")
				if err := runStep(t, *c, command); err != nil {
					t.Fatalf("%s: %v", command, err)
				}
				if n, err := c.Local.Node("n1"); err != nil || string(n.State()) != want {
					t.Fatalf("after %q n1 is %s, want %s: %v", command, n.State(), want, err)
				}
			}
		})
	}
}

func runStep(t *testing.T, c Target, command string) (err error) {
	switch verb, rest, _ := strings.Cut(command, " "); verb {
	case "heal":
		_, err = c.Heal(t.Context(), rest)
	case "node":
		actions := ProcessActions()
		_, err = actions[slices.IndexFunc(actions, func(a ProcessAction) bool { return a.Name == rest })].Do(t.Context(), &c, "n1")
	case "abandon": // the command dies once its fault is in effect
		c.AfterStrike = runtime.Goexit
		var command sync.WaitGroup
		command.Go(func() { err = runStep(t, c, rest) })
		command.Wait()
	case "crash":
		n, err := c.Local.Node("n1")
		if err != nil {
			return err
		}
		syscall.Kill(n.PID, syscall.SIGKILL)
		cluster.Eventually(t, "the exit of n1", func() error {
			if n.State() != localcluster.Dead {
				return syscall.EAGAIN
			}
			return nil
		})
	default:
		var f faultinject.Fault
		if f, err = faultinject.Parse(command); err == nil {
			_, err = c.InjectFault(t.Context(), f, false)
		}
	}
	return err
}

// A node that kills or pauses itself answers first, so its client's next command may come before the signal.
func TestRecoveryWaitsForAFaultThatHasBegun(t *testing.T) {
	startAll := func(t *testing.T, c Target) error {
		_, err := c.StartAll(t.Context())
		return err
	}
	for _, tt := range []struct {
		name    string
		pauses  bool
		recover func(*testing.T, Target) error
	}{
		{"node resume", true, func(t *testing.T, c Target) error { return runStep(t, c, "node resume") }},
		{"node start", false, func(t *testing.T, c Target) error { return runStep(t, c, "node start") }},
		{"start all after a pause", true, startAll},
		{"start all after a kill", false, startAll},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c, _ := oneNode(t)
			c.Addrs = echoingNode(t)
			recorded, injected := make(chan struct{}), make(chan error)
			go func() {
				injected <- c.Local.InjectFault(localcluster.Fault{Pauses: tt.pauses}, nil, 0, func() {
					close(recorded)
					time.Sleep(time.Second) // a command that does not wait ends meanwhile
				})
			}()
			<-recorded
			if err := errors.Join(tt.recover(t, *c), <-injected); err != nil {
				t.Fatal(err)
			}
			if n, err := c.Local.Node("n1"); err != nil || n.State() != localcluster.Running {
				t.Errorf("n1 is %s: %v", n.State(), err)
			}
		})
	}
}

func TestResumeDoesNotWaitForALockThatThePausedNodeHolds(t *testing.T) {
	t.Parallel()
	c, n := oneNode(t)
	c.Addrs = echoingNode(t)
	pauseWithLock(t, c, n)
	begun := time.Now()
	err := runStep(t, *c, "node resume")
	const lockTimeout = 10 * time.Second
	if took := time.Since(begun); err != nil || n.State() != localcluster.Running || took >= lockTimeout {
		t.Errorf("n1 is %s after %v: %v", n.State(), took, err)
	}
}

// Another client's heal ends, and clears the setting, when the nodes have noted the fault and cluster.json has not.
func TestFaultAtTheEndOfAHealCanBeHealedThroughANode(t *testing.T) {
	for _, forNode := range []bool{true, false} {
		c, _ := oneNode(t)
		c.Addrs, c.ForNode = echoingNode(t), forNode
		var cleared error
		c.Noted = func(wire.FaultStatus) { cleared = c.Local.SetRevival(localcluster.NoRevival) }
		if err := errors.Join(runStep(t, *c, "kill n1"), cleared); err != nil {
			t.Fatal(err)
		}
		if got := c.Local.Revives(); got != forNode {
			t.Errorf("fault by a node: %v; a heal through a node starts n1: %v", forNode, got)
		}
	}
}

// echoingNode returns the address of a node that accepts every fault and remembers none.
func echoingNode(t *testing.T) func() ([]string, error) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // it has the field "fault", like the answer
		w.Write(body)
	}))
	t.Cleanup(node.Close)
	return func() ([]string, error) { return []string{node.Listener.Addr().String()}, nil }
}
