package operate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	signals "os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/tests/cluster"
)

// asNode makes this test's program act as a node.
const asNode = "OPERATE_TEST_AS_NODE"

func TestMain(m *testing.M) {
	if os.Getenv(asNode) != "" {
		if err := handOver(os.Args); err != nil {
			fmt.Fprintln(os.Stderr, "fake node:", err)
			os.Exit(1)
		}
		return
	}
	cluster.Main(m)
}

// Files in a fake node's folder: that it was told to end, and that it may.
const (
	toldFile = "told"
	mayFile  = "may"
)

// handOver is a node that serves until SIGTERM, and then ends when the test lets it. With --loads it
// works for a while before, and with --hangs it never serves.
func handOver(args []string) error {
	var dir, addr string
	for _, arg := range args {
		if value, ok := strings.CutPrefix(arg, "--data="); ok {
			dir = value
		}
		if value, ok := strings.CutPrefix(arg, "--http="); ok {
			addr = value
		}
	}
	ctx, stop := signals.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	switch {
	case slices.Contains(args, "--hangs"):
		<-ctx.Done()
		return nil
	case slices.Contains(args, "--loads"):
		for began := time.Now(); time.Since(began) < loading; {
		}
	}
	server := &http.Server{Addr: addr, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"nodes":[{"id":"n1","state":"up"}],"groups":[{"id":1,"leader":"n1"}]}`)
	})}
	ended := make(chan error, 1)
	go func() { ended <- server.ListenAndServe() }()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	if err := os.WriteFile(filepath.Join(dir, toldFile), nil, 0o600); err != nil {
		return err
	}
	for !fileExists(filepath.Join(dir, mayFile)) {
		<-time.After(time.Millisecond)
	}
	server.Close()
	<-ended
	return nil
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// oneNode returns a cluster whose only node runs, and its operator.
func oneNode(t *testing.T) (operator *Target, n localcluster.Node) {
	t.Helper()
	return running(t, 1)
}

// running returns the operator of so many nodes, and the first of them.
func running(t *testing.T, nodes int) (operator *Target, n localcluster.Node) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c, err := localcluster.Open(t.TempDir(), self, asNode+"=1")
	if err != nil {
		t.Fatal(err)
	}
	base := cluster.FreePorts(t, 3*nodes)
	if err := c.Create(localcluster.Spec{Nodes: nodes, RedisPort: base, HTTPPort: base + nodes, PeerPort: base + 2*nodes}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for i := range nodes {
			if err := c.Kill(fmt.Sprintf("n%d", i+1)); err != nil {
				t.Error(err)
			}
		}
	})
	if _, err := c.BringUp(t.Context(), nil, (*localcluster.Node).Ready, nil); err != nil {
		t.Fatal(err)
	}
	if n, err = c.Node("n1"); err != nil {
		t.Fatal(err)
	}
	return &Target{
		Local: c, Progress: func(string) {}, Addrs: func() ([]string, error) { return []string{n.HTTP}, nil },
		Command: func(words ...string) string { return strings.Join(words, " ") },
	}, n
}

// restarting begins to restart the only node of a cluster, and returns when that was told to end.
// It ends when letGo is called.
func restarting(ctx context.Context, t *testing.T) (c *localcluster.Cluster, before localcluster.Node, letGo func(), ended <-chan error) {
	t.Helper()
	operator, before := oneNode(t)
	result := make(chan error, 1)
	go func() { result <- operator.Restart(ctx, "n1") }()
	cluster.Eventually(t, "the node is told to end", func() error {
		_, err := os.Stat(filepath.Join(before.Dir, toldFile))
		return err
	})
	return operator.Local, before, func() {
		if err := os.WriteFile(filepath.Join(before.Dir, mayFile), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}, result
}

// Ctrl-C while a node hands over leaves no node stopped.
func TestInterruptedRestartBringsTheNodeBack(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	c, before, letGo, ended := restarting(ctx, t)
	interrupt()
	letGo()
	if err := <-ended; !errors.Is(err, errInterrupted) {
		t.Errorf("interrupted, it ends with %v", err)
	}
	if n, err := c.Node("n1"); err != nil || n.PID == before.PID || n.State() != localcluster.Running {
		t.Errorf("n1 is %s with process %d, before %d: %v", n.State(), n.PID, before.PID, err)
	}
}

// Whoever stops the cluster while a node is restarted finds nothing running afterwards.
func TestRestartStartsNothingInAStoppedCluster(t *testing.T) {
	c, _, letGo, ended := restarting(t.Context(), t)
	stopped := make(chan error, 1)
	go func() {
		_, err := c.Stop(StopGrace)
		stopped <- err
	}()
	cluster.Eventually(t, "the cluster is stopped", func() error {
		if down, err := c.Down(); err != nil || !down {
			return fmt.Errorf("it is not: %w", err)
		}
		return nil
	})
	letGo()
	if err := <-stopped; err != nil {
		t.Error(err)
	}
	if err := <-ended; !errors.Is(err, localcluster.ErrDown) {
		t.Errorf("the restart ends with %v", err)
	}
	if n, err := c.Node("n1"); err != nil || n.State() != localcluster.Dead {
		t.Errorf("n1 is %s: %v", n.State(), err)
	}
}
