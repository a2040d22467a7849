// Package cluster runs real raftkv processes for tests: started, killed, paused
// and looked at as a person would.
package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/localcluster"
	"raftkv/kv/wire"
	"raftkv/shard"
	_ "raftkv/tests/race" // for less garbage collection
)

// Patience is how long a condition may take that must come true. It is long:
// tests wait for conditions, and only broken code waits as long.
const Patience = 90 * time.Second

// ThinkTime is the pause between two commands of a client that works in the background of a test. Without it, such clients
// take all processors for as long as the test waits for something else.
const ThinkTime = 5 * time.Millisecond

// Patient returns a context for calls of kv/client, with keys, that must succeed. Without a deadline
// they give up after client.DefaultTimeout, in which a busy machine hardly starts its nodes again.
func Patient(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	t.Cleanup(cancel)
	return ctx
}

// Steady is a flag for tests that send a command once, or to the leader alone: a busy machine may
// then keep nodes from running for two seconds until another one leads. Elections take as long.
const Steady = "--profile=wan"

// Options say what to start.
type Options struct {
	Nodes  int      // 0: 3
	Groups int      // that share the slots; 0: 1, so that one node leads all
	Copies int      // of each group; 0: 3
	Flags  []string // of raftkv serve
	// Standalone gives each node an address for clients that know nothing of clusters.
	Standalone bool
}

// Cluster is a running cluster. It is stopped when the test ends.
type Cluster struct {
	*localcluster.Cluster
	t   testing.TB
	ids []string
}

// Start starts a cluster and waits until it serves.
func Start(t testing.TB, opts Options) *Cluster {
	t.Helper()
	c := New(t, opts)
	c.StartAll()
	return c
}

// New makes a cluster without starting it.
func New(t testing.TB, opts Options) *Cluster {
	t.Helper()
	c := create(t, t.TempDir(), opts)
	t.Cleanup(func() {
		if t.Failed() {
			c.logTails()
		}
		c.end()
	})
	return c
}

// end kills all nodes. Data is in a temporary folder: no need for order.
func (c *Cluster) end() {
	for _, id := range c.ids {
		c.Kill(id)
	}
}

func create(t testing.TB, dir string, opts Options) *Cluster {
	t.Helper()
	if opts.Nodes == 0 {
		opts.Nodes = 3
	}
	if opts.Groups == 0 {
		opts.Groups = 1
	}
	l, err := localcluster.Open(dir, Binary(t))
	if err != nil {
		t.Fatal(err)
	}
	base := FreePorts(t, 4*opts.Nodes)
	err = l.Create(localcluster.Spec{
		Nodes: opts.Nodes, Groups: opts.Groups, Copies: cmp.Or(opts.Copies, shard.DefaultCopies), RedisPort: base, HTTPPort: base + opts.Nodes, PeerPort: base + 2*opts.Nodes,
		Flags: append([]string{"--min-free=1mb"}, opts.Flags...),
	})
	if err != nil {
		t.Fatal(err)
	}
	if opts.Standalone {
		if err := l.Standalone(base + 3*opts.Nodes); err != nil {
			t.Fatal(err)
		}
	}
	c := &Cluster{Cluster: l, t: t}
	for _, n := range c.nodes() {
		c.ids = append(c.ids, n.ID)
	}
	return c
}

func (c *Cluster) nodes() []localcluster.Node {
	c.t.Helper()
	nodes, err := c.Nodes()
	if err != nil {
		c.t.Fatal(err)
	}
	return nodes
}

// IDs returns the ids of all nodes.
func (c *Cluster) IDs() []string { return slices.Clone(c.ids) }

// At returns what is known of a node.
func (c *Cluster) At(id string) localcluster.Node {
	c.t.Helper()
	n, err := c.Node(id)
	if err != nil {
		c.t.Fatal(err)
	}
	return n
}

// StartAll starts all nodes that do not run and waits until all serve.
func (c *Cluster) StartAll() {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	var processes []*localcluster.Process
	for _, n := range c.nodes() {
		if n.State() != localcluster.Dead {
			continue
		}
		p, err := c.Start(n.ID)
		if err != nil {
			c.t.Fatal(err)
		}
		processes = append(processes, p)
	}
	if err := c.WaitReady(ctx, processes); err != nil {
		c.t.Fatal(err)
	}
}

// Launch starts a node without waiting until it serves.
func (c *Cluster) Launch(id string) *localcluster.Process {
	c.t.Helper()
	p, err := c.Start(id)
	if err != nil {
		c.t.Fatal(err)
	}
	return p
}

// KillAll ends all nodes at once, as a loss of power does.
func (c *Cluster) KillAll() {
	c.t.Helper()
	var all sync.WaitGroup
	for _, id := range c.ids {
		all.Go(func() { c.must(c.Kill(id)) })
	}
	all.Wait()
}

func (c *Cluster) must(err error) {
	if err != nil && !strings.Contains(err.Error(), "is not running") {
		c.t.Error(err)
	}
}

// Status asks a node that answers for the cluster's status.
func (c *Cluster) Status() (wire.Status, error) {
	var errs []error
	for _, n := range c.nodes() {
		if n.State() != localcluster.Running {
			continue
		}
		s, err := StatusOf(n.HTTP)
		if err == nil {
			return s, nil
		}
		errs = append(errs, err)
	}
	return wire.Status{}, errors.Join(errs...)
}

// StatusOf asks the node at an HTTP address.
func StatusOf(addr string) (s wire.Status, err error) {
	client := http.Client{Timeout: callTimeout}
	response, err := client.Get("http://" + addr + "/v1/status")
	if err != nil {
		return s, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return s, err
	}
	return s, json.Unmarshal(body, &s)
}

// GroupIn returns a group of a status, or an error.
func GroupIn(s wire.Status, id uint32) (wire.GroupStatus, error) {
	if g := s.Group(id); g != nil {
		return *g, nil
	}
	return wire.GroupStatus{}, fmt.Errorf("there is no group %d among %d", id, len(s.Groups))
}

// Leader waits until a node serves as leader and returns its id; with several
// groups, that of one of them. Nodes in but do not count: they are dead or paused,
// and others may not know yet.
func (c *Cluster) Leader(but ...string) string {
	c.t.Helper()
	leader := ""
	c.Eventually("a leader", func() error {
		for _, n := range c.nodes() {
			if n.State() != localcluster.Running || slices.Contains(but, n.ID) {
				continue
			}
			r, err := Dial(n.Redis)
			if err != nil {
				continue
			}
			reply, err := r.Do("GET", "who-leads")
			r.Close()
			if err == nil && reply.Kind != kv.Error {
				leader = n.ID
				return nil
			}
		}
		return errors.New("none")
	})
	return leader
}

// Followers returns the nodes beside the leader.
func (c *Cluster) Followers() []string {
	c.t.Helper()
	leader := c.Leader()
	return slices.DeleteFunc(c.IDs(), func(id string) bool { return id == leader })
}

// Eventually waits until fn returns nil.
func (c *Cluster) Eventually(what string, fn func() error) {
	c.t.Helper()
	Eventually(c.t, what, fn)
}

// Eventually waits until fn returns nil, and fails the test if it takes too long. The longer it takes the
// less often it asks: the processor is for those who bring it about.
func Eventually(t testing.TB, what string, fn func() error) {
	t.Helper()
	var err error
	for began := time.Now(); time.Since(began) < Patience; {
		if err = fn(); err == nil {
			return
		}
		time.Sleep(min(max(time.Since(began)/20, 2*time.Millisecond), 50*time.Millisecond))
	}
	t.Fatalf("waited %v for %s: %v", Patience, what, err)
}

// logTails shows the end of each node's logs.
func (c *Cluster) logTails() {
	for _, n := range c.nodes() {
		for _, file := range []string{filepath.Join("log", "node.jsonl"), "console.log"} {
			b, err := os.ReadFile(filepath.Join(n.Dir, file))
			if err != nil {
				continue
			}
			lines := strings.Split(strings.TrimSpace(string(b)), "\n")
			c.t.Logf("%s %s:\n%s", n.ID, file, strings.Join(lines[max(0, len(lines)-25):], "\n"))
		}
	}
}
