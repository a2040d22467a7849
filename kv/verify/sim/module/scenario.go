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
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/replication/faultinject"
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
	record := scenario.Run(guest.Terminated, s, &machines{processes: processes{c, protocol.PowerLoss}}, scenario.Options{Timeout: job.Timeout, Dir: trial.OutDir, LeaveHistory: true})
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
	processes

	added []string // by the scenario, not by a sequence; the cluster's mutex guards it
}

var (
	_ scenario.Cluster   = (*machines)(nil)
	_ scenario.Simulator = (*machines)(nil)
)

func (m *machines) Nodes() (nodes []scenario.Node) {
	var added []string
	m.locked(func() { added = m.added })
	for i, name := range m.names() {
		if !m.isGone(name) {
			nodes = append(nodes, scenario.Node{
				ID: name, Redis: address(redisPort, i+1), Standalone: address(standalonePort, i+1), HTTP: address(httpPort, i+1),
				Transient: i >= m.shape.Nodes && !slices.Contains(added, name),
			})
		}
	}
	return nodes
}

func (m *machines) Log(node string) []byte {
	return order(protocol.Order{Op: protocol.Inspect, Machine: node, Path: "node.jsonl", Count: scenario.LogTail}).Payload
}

// Deaths lists none: the host judges all exits, and knows their codes.
func (*machines) Deaths() ([]localcluster.Death, error) { return nil, nil }

// Release leaves the faults of Inject alone. They end by themselves.
func (m *machines) Release(selected func(id string) bool, nodes []string) error {
	return m.processes.Release(func(id string) bool { return selected(id) && !strings.HasPrefix(id, ownFault) }, nodes)
}

// Start lets a node join the present members. A first node that was wiped must not begin another cluster.
func (m *machines) Start(node string) error {
	var join []string
	for _, n := range m.Nodes() {
		if n.ID != node {
			join = append(join, address(peerPort, m.number(n.ID)))
		}
	}
	m.launch(node, join)
	return nil
}

func (m *machines) Add(context.Context) (string, error) {
	name := m.addNode()
	m.locked(func() { m.added = append(m.added, name) })
	return name, nil
}

func (m *machines) Forget(node string) error {
	m.forget(node)
	return nil
}

func (m *machines) Think(ctx context.Context, d time.Duration) { m.think(ctx, d) }

func (m *machines) Inject(ctx context.Context, f trial.Fault, slot func(int) uint16, resolved func(...faultinject.Fault)) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	a := &activeFault{cluster: m.cluster, Fault: f, ctx: ctx, rnd: rand.New(rand.NewPCG(f.Seed, 0)), group: 1}
	if !m.admit(a, cancel) {
		return "", errors.New("cannot inject a fault while a liveness check is running")
	}
	defer m.locked(func() { delete(m.active, a) })
	a.slot = slot(a.rnd.IntN(1 << 20))
	err := a.run(resolved)
	return strings.Join(a.story, "; "), err
}
