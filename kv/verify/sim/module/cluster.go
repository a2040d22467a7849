//go:build wasip1

package module

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/probe"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/sim/guest"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/kv/verify/sim/trial"
	"raftkv/shard"
)

// cluster is the driver's handle on the nodes. Faults overlap, so each returns a function that undoes only its own part.
type cluster struct {
	shape trial.Cluster

	mu     sync.Mutex // guards the rest; never held while waiting
	nodes  []string
	holds  map[string][]hold // by node
	paused map[string]bool
	wiped  map[string]int
	gone   []string // nodes that have left the cluster for good
	faults int      // so far
	limits limits
	taken  map[string]int // see mayLoseData, asOperator and sampleData
	pace   pace
	active map[*activeFault]context.CancelFunc
	alone  bool // one fault runs, and no other may begin

	finalChecks []func(*activeFault) // see checkAtEnd
	lastCheck   func(*activeFault)   // nil, or a check that destroys the data of those
	databases   int                  // that faults have used
}

// startCluster starts the nodes, and returns when all of them serve.
func startCluster(ctx context.Context, shape trial.Cluster) (*cluster, error) {
	c := &cluster{
		shape: shape, holds: make(map[string][]hold), paused: make(map[string]bool), wiped: make(map[string]int),
		taken: make(map[string]int), active: make(map[*activeFault]context.CancelFunc),
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for range shape.Nodes {
		c.addNode()
	}
	for _, addr := range c.addresses(httpPort) {
		for {
			_, err := nodeclient.Question{Addr: addr, Path: "/readyz"}.Raw(ctx)
			if err == nil {
				break
			}
			if timing.Pause(ctx, 100*time.Millisecond); ctx.Err() != nil {
				return nil, fmt.Errorf("the new cluster is not serving requests: %w", err)
			}
		}
	}
	return c, nil
}

// order is for the host's operations that answer at once.
func order(o protocol.Order) protocol.Result {
	result, err := guest.Do(context.Background(), o)
	if err != nil {
		panic(err) // host and module are of different builds
	}
	return result
}

func (c *cluster) names() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.nodes)
}

// addresses lists a port of the initial nodes.
func (c *cluster) addresses(port int) (addrs []string) {
	for i := range c.shape.Nodes {
		addrs = append(addrs, address(port, i+1))
	}
	return addrs
}

func (c *cluster) addNode() (name string) {
	c.mu.Lock()
	name = nodeName(len(c.nodes) + 1)
	c.nodes = append(c.nodes, name)
	c.mu.Unlock()
	if file := trial.LyingDisks[c.shape.Unsafe]; file != "" {
		order(protocol.Order{Op: protocol.IgnoreSync, Machine: name, Path: file})
	}
	_ = c.Start(name) // it never fails
	return name
}

// count adds to one of the cluster's counters, and returns the sum.
func (c *cluster) count(counters map[string]int, name string, delta int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	counters[name] += delta
	return counters[name]
}

func (c *cluster) number(name string) int { return slices.Index(c.names(), name) + 1 }

// launch starts a process. If the cluster has refused the node's old folder, it first empties that, as the error advises.
func (c *cluster) launch(name string, join []string) {
	if c.count(c.wiped, name, 0) > 0 {
		exit := order(protocol.Order{Op: protocol.LastExit, Machine: name}).Exit
		if exit != nil && exit.Restored && exit.Code == 1 && (&localcluster.Exit{Output: exit.Output}).Unexplained() != "" {
			order(protocol.Order{Op: protocol.Wipe, Machine: name})
		}
	}
	spec := nodeSpec{Cluster: c.shape, Number: c.number(name), Join: join, Audited: true}
	c.locked(func() { spec.Limits, c.paused[name] = c.limits, false })
	order(protocol.Order{Op: protocol.Start, Machine: name, Args: []string{modeNode, string(encode(spec))}})
}

func (c *cluster) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// members lists the nodes that have not left.
func (c *cluster) members() []string { return slices.DeleteFunc(c.names(), c.isGone) }

// forget keeps a dead node from being started again.
func (c *cluster) forget(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gone = append(c.gone, name)
}

func (c *cluster) isGone(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Contains(c.gone, name)
}

// impair holds back, or with a delay slows down, some links.
func impair(links protocol.Links, delay time.Duration) (repair func()) {
	id := order(protocol.Order{Op: protocol.Impair, Links: links, Hold: delay == 0, Delay: delay}).ID
	return sync.OnceFunc(func() { order(protocol.Order{Op: protocol.Repair, ID: id}) })
}

// split holds back all traffic between two sets of nodes.
func split(a, b []string) (repair func()) {
	if len(a) == 0 || len(b) == 0 { // an empty list would select all machines
		return func() {}
	}
	return all(impair(protocol.Links{From: a, To: b}, 0), impair(protocol.Links{From: b, To: a}, 0))
}

func all(undo ...func()) func() {
	return func() {
		for _, f := range undo {
			f()
		}
	}
}

// others lists all nodes but the given ones.
func (c *cluster) others(but ...string) []string {
	return slices.DeleteFunc(c.names(), func(name string) bool { return slices.Contains(but, name) })
}

// stall delays the goroutines of some nodes at a point, for d or until undo.
func (c *cluster) stall(point probe.Point, d time.Duration, names ...string) (undo func()) {
	set := func(d time.Duration) {
		c.ask(names, nodeRequest{Stalls: map[probe.Point]time.Duration{point: d}})
	}
	set(d)
	return func() { set(0) }
}

func (c *cluster) askAll(request nodeRequest) map[string]nodeAnswer { return c.ask(c.names(), request) }

// ask sends a request to some nodes. Paused nodes execute it when they resume, and like dead ones give an empty answer.
func (c *cluster) ask(names []string, request nodeRequest) map[string]nodeAnswer {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Millisecond)
	defer cancel()
	answers := make([]nodeAnswer, len(names))
	var asking sync.WaitGroup
	for i, name := range names {
		asking.Go(func() {
			result, err := guest.Do(ctx, protocol.Order{Op: protocol.Ask, Machine: name, Payload: encode(request)})
			if err == nil && result.Payload != nil {
				_ = json.Unmarshal(result.Payload, &answers[i]) // the same module encoded it
			}
		})
	}
	asking.Wait()
	byName := make(map[string]nodeAnswer)
	for i, name := range names {
		byName[name] = answers[i]
	}
	return byName
}

// roles returns the node that leads a group in the latest term, or "", and the other nodes with a replica.
func (c *cluster) roles(group uint32) (leader string, followers []string) {
	answers, latest := c.askAll(nodeRequest{}), uint64(0)
	for _, name := range c.names() {
		if term := answers[name].Leads[group]; term > latest {
			leader, latest = name, term
		}
	}
	return leader, slices.DeleteFunc(c.others(leader), func(name string) bool { return !slices.Contains(answers[name].Has, group) })
}

func (c *cluster) leader(group uint32) string {
	leader, _ := c.roles(group)
	return leader
}

// shardMap returns the map of the first node that has one, or nil. A node that has lost its disk answers with an empty map.
func (c *cluster) shardMap(ctx context.Context) *shard.Map {
	for _, name := range c.members() {
		if m := c.mapOf(ctx, name); m != nil && len(m.Groups) > 0 {
			return m
		}
	}
	return nil
}

// newestMap returns the newest map of some nodes, or nil.
func (c *cluster) newestMap(ctx context.Context, names []string) (newest *shard.Map) {
	for _, name := range names {
		if m := c.mapOf(ctx, name); m != nil && (newest == nil || m.Epoch > newest.Epoch) {
			newest = m
		}
	}
	return newest
}

func (c *cluster) mapOf(ctx context.Context, name string) *shard.Map {
	ctx, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	m := new(shard.Map)
	if err := (nodeclient.Question{Addr: address(httpPort, c.number(name)), Path: "/v1/map"}).Into(ctx, m); err != nil {
		return nil
	}
	return m
}

// inject starts a fault of package faultinject. A killed node's machine also loses power, unless the fault's seed is a
// multiple of four: then the next process finds data that is not durable.
func (c *cluster) inject(f faultinject.Fault) (line string, undo func(), err error) {
	seed := f.Seed
	if !f.ByChance() {
		f.Seed = 0
	}
	if f, err = f.Resolve(faultinject.World{Nodes: c.names(), Leader: c.leader}); err != nil {
		return "", nil, err
	}
	if !f.OfProcess() {
		undo, err = c.injectInNodes(f)
		return f.String(), undo, err
	}
	kill := protocol.PowerLoss
	if seed%4 == 0 {
		kill = protocol.Kill
	}
	undo, err = processes{c, kill}.begin(f)
	return f.String(), undo, err
}

// injectInNodes has the nodes' own fault injectors start a fault.
func (c *cluster) injectInNodes(f faultinject.Fault) (heal func(), err error) {
	c.mu.Lock()
	c.faults++
	id := fmt.Sprint("f", c.faults)
	c.mu.Unlock()
	heal = func() { c.askAll(nodeRequest{Heal: id}) }
	answers := c.askAll(nodeRequest{Fault: &faultinject.Order{ID: id, Fault: f.String()}})
	for _, name := range c.names() {
		if text := answers[name].Error; text != "" {
			heal()
			return nil, fmt.Errorf("%s: %s", name, text)
		}
	}
	return heal, nil
}
