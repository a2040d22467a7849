//go:build wasip1

package module

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim/guest"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/kv/verify/sim/trial"
)

// runScenario runs the interpreter of scenarios on a new cluster.
func runScenario(job scenario.Job) error {
	s, err := scenario.Parse("", job.Code)
	if err != nil {
		return err
	}
	s.Setup = job.Setup
	ctx := context.Background()
	c, err := startCluster(ctx, s.Cluster)
	if err != nil {
		return err
	}
	// The host reads a long history much faster, and has the memory for it.
	record := scenario.Run(guest.Terminated, s, &machines{c: c}, scenario.Options{Timeout: job.Timeout, Dir: trial.OutDir, LeaveHistory: true})
	if (s.Schedule || len(c.finalChecks) > 0) && record.Failure == nil && len(record.Problems) == 0 {
		c.checkSettled(guest.Terminated)
	}
	if err := os.MkdirAll(trial.OutDir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(path.Join(trial.OutDir, scenario.RecordFile), encode(record), 0o600)
}

// machines is a simulated cluster as a scenario controls it.
type machines struct {
	c *cluster

	mu    sync.Mutex
	added []string // by the scenario, not by a sequence
}

var (
	_ scenario.Cluster   = (*machines)(nil)
	_ scenario.Simulator = (*machines)(nil)
)

func (m *machines) Nodes() (nodes []scenario.Node) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i, name := range m.c.names() {
		if !m.c.isGone(name) {
			nodes = append(nodes, scenario.Node{
				ID: name, Redis: address(redisPort, i+1), Standalone: address(standalonePort, i+1), HTTP: address(httpPort, i+1),
				Transient: i >= m.c.shape.Nodes && !slices.Contains(m.added, name),
			})
		}
	}
	return nodes
}

func (m *machines) Running(node string) bool {
	return order(protocol.Order{Op: protocol.Inspect, Machine: node}).Running
}

func (m *machines) Log(node string) []byte {
	return order(protocol.Order{Op: protocol.Inspect, Machine: node, Path: "node.jsonl", Count: scenario.LogTail}).Payload
}

// Deaths lists none: the host judges all exits, and knows their codes.
func (*machines) Deaths() ([]localcluster.Death, error) { return nil, nil }

func control(op protocol.Op, node string) error {
	order(protocol.Order{Op: op, Machine: node})
	return nil
}

// Start lets a node join the present members. A first node that was wiped must not begin another cluster.
func (m *machines) Start(node string) error {
	if m.c.count(m.c.down, node, 0) > 0 {
		return nil // a fault of Inject starts it when it ends
	}
	var join []string
	for _, n := range m.Nodes() {
		if n.ID != node {
			join = append(join, address(peerPort, m.c.number(n.ID)))
		}
	}
	m.c.launch(node, join)
	return nil
}

func (m *machines) Kill(node string) error   { return control(protocol.PowerLoss, node) }
func (m *machines) Pause(node string) error  { return control(protocol.Pause, node) }
func (m *machines) Resume(node string) error { return control(protocol.Resume, node) }
func (m *machines) Wipe(node string) error   { return control(protocol.Wipe, node) }

func (m *machines) Add(context.Context) (string, error) {
	name := m.c.addNode()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.added = append(m.added, name)
	return name, nil
}

func (m *machines) Forget(node string) error {
	m.c.forget(node)
	return nil
}

func (m *machines) Paused(node string) bool { return m.c.count(m.c.paused, node, 0) > 0 }

func (m *machines) Think(ctx context.Context, d time.Duration) { m.c.think(ctx, d) }

func (m *machines) Inject(ctx context.Context, f trial.Fault, slot func(int) uint16) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	a := &activeFault{cluster: m.c, Fault: f, ctx: ctx, rnd: rand.New(rand.NewPCG(f.Seed, 0)), group: 1}
	if !m.c.admit(a, cancel) {
		return "", errors.New("cannot inject a fault while a liveness check is running")
	}
	defer m.c.locked(func() { delete(m.c.active, a) })
	a.slot = slot(a.rnd.IntN(1 << 20))
	err := a.run()
	return strings.Join(a.story, "; "), err
}
