//go:build long

// Package native searches for violations in whole nodes that run natively, in the virtual time of testing/synctest. Compared
// with the simulator it checks far more operations a second, and has the real log stores and parallel threads. It has no
// crashes, and a seed does not repeat exactly.
package native

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/node"
	"raftkv/kv/platform/nettest"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/replication/raftlog"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
	"raftkv/kv/verify/sim/trial"
)

var (
	firstSeed = flag.Uint64("first-seed", 1, "the first seed")
	seeds     = flag.Uint64("seeds", 2, "how many seeds to run")
	length    = flag.Duration("for", 4*time.Second, "virtual time for which clients work")
)

func TestDenseSearch(t *testing.T) {
	nodeclient.Dial = nettest.Memory.DialContext
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { search(t, trial.Plan(seed, *length, trial.Focus{})) })
		})
	}
}

// search takes the cluster and the workloads of a trial. Its faults are those that need no control of processes.
func search(t *testing.T, plan trial.Trial) {
	c := startCluster(t, plan)
	defer c.close()
	config := check.Config{
		Out: t.ArtifactDir(), For: plan.Length, Seed: plan.Seed, Clients: plan.Clients, Keys: 2, Workloads: plan.Workloads,
		Think: 4 * time.Millisecond, InStep: plan.InStep, Window: time.Second, Within: time.Minute,
		Classes: []check.Class{check.Partitions, check.Storms}, Moves: plan.Groups > 1, Nemesis: c.restartNodes,
	}
	for _, n := range c.configs {
		config.Redis, config.HTTP = append(config.Redis, n.Redis), append(config.HTTP, n.HTTP)
	}
	config.Breaker = check.NewRemoteBreaker(config.HTTP, "", nodeclient.Web{})
	report, err := check.Run(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d nodes, %d groups, %v: %d operations, %d faults", plan.Nodes, plan.Groups, plan.Workloads, report.Operations, len(report.Faults))
	for _, p := range report.Problems {
		t.Error(strings.Join(p.Describe(), "\n"))
	}
	for _, result := range report.Checks {
		if result.Result == history.Undecided {
			t.Errorf("%s is undecided: %s", result.Name, result.Detail)
		}
	}
	if report.Operations == 0 {
		t.Error("no operation was answered")
	}
}

type cluster struct {
	t       *testing.T
	rnd     *rand.Rand
	configs []node.Config
	nodes   []*node.Node
}

func startCluster(t *testing.T, plan trial.Trial) *cluster {
	c, base := &cluster{t: t, rnd: rand.New(rand.NewPCG(plan.Seed, 3))}, nettest.Memory.FreePorts(4*plan.Nodes)
	addr := func(kind, i int) string { return fmt.Sprintf("127.0.0.1:%d", base+kind*plan.Nodes+i) }
	for i := range plan.Nodes {
		config := node.Config{
			ID: fmt.Sprint("n", i+1), Dir: t.TempDir(), Network: nettest.Memory, VirtualTime: true, Faults: true, MinFree: 1 << 20,
			Redis: addr(0, i), HTTP: addr(1, i), Peer: addr(2, i), Standalone: addr(3, i), History: node.DefaultHistory,
			Bootstrap: i == 0, Groups: plan.Groups, InitialNodes: plan.Nodes, Copies: plan.Copies, ReplayBudget: plan.ReplayBudget,
			LogStore: []string{raftlog.WAL, raftlog.BoltDB}[plan.Seed%2],
		}
		if i > 0 {
			config.Join = []string{addr(2, 0)}
		}
		n, err := node.Open(config)
		if err != nil {
			c.close()
			t.Fatal(err)
		}
		c.configs, c.nodes = append(c.configs, config), append(c.nodes, n)
	}
	return c
}

// delay gives a node's links a latency. Without one, an operation takes no virtual time and overlaps few others.
func (c *cluster) delay(n *node.Node) {
	order, _ := json.Marshal(&faultinject.Order{ID: "latency", Fault: "delay 1ms±1ms for 1h"})
	if _, err := n.FaultInjector().Serve(calls.Fault, order); err != nil {
		c.t.Error(err)
	}
}

// restartNodes is a check.Config.Nemesis. Each restart reads the real files again.
func (c *cluster) restartNodes(ctx context.Context, _ func(int) uint16) (restarts []check.Injected) {
	for _, n := range c.nodes {
		c.delay(n)
	}
	for began := time.Now(); ; {
		if timing.Pause(ctx, time.Second+time.Duration(c.rnd.Int64N(int64(2*time.Second)))); ctx.Err() != nil {
			return restarts
		}
		i := c.rnd.IntN(len(c.nodes))
		restarts = append(restarts, check.Injected{Fault: "restart " + c.configs[i].ID, At: time.Since(began).Seconds()})
		if err := c.nodes[i].Close(); err != nil {
			c.t.Error(err)
		}
		n, err := node.Open(c.configs[i])
		if err != nil {
			c.t.Error(err)
			return restarts
		}
		c.nodes[i] = n
	}
}

func (c *cluster) close() {
	var closing sync.WaitGroup
	for _, n := range c.nodes {
		closing.Go(func() {
			if err := n.Failure(); err != nil {
				c.t.Errorf("%s has failed: %v", n.ID(), err)
			}
			_ = n.Close() // without a quorum it cannot hand over
		})
	}
	closing.Wait()
	time.Sleep(3 * time.Minute) // idle HTTP connections end
}
