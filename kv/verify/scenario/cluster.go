package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/processfault"
	"raftkv/kv/verify/sim/trial"
	"raftkv/shard"
)

// Cluster controls the processes of a cluster that has been started for one scenario. Its methods are safe for concurrent use.
type Cluster interface {
	processfault.Cluster
	// Nodes lists the members, in the order in which they were added.
	Nodes() []Node
	// Log returns the end of a node's log, also of a dead node, as JSON lines. The first line may be cut.
	Log(node string) []byte
	// Deaths lists the exits that no fault explains.
	Deaths() ([]localcluster.Death, error)
	// Add starts a new node, which joins the others. Forget takes a dead node out of Nodes.
	Add(ctx context.Context) (node string, err error)
	Forget(node string) error
}

// Simulator is a Cluster that can inject faults below the network, among them trial.Sequences.
type Simulator interface {
	// Inject returns when the fault is undone, and describes it. slot returns the slot of keys in use, by any number.
	// resolved gets the faults of f.Lines, with their nodes, before they begin.
	Inject(ctx context.Context, f trial.Fault, slot func(choice int) uint16, resolved func(...faultinject.Fault)) (story string, err error)
	// Think is check.Config.Pause: sequences shorten and prolong the pauses of the workload's clients.
	Think(ctx context.Context, d time.Duration)
}

// Node is a member of a Cluster, with its addresses.
type Node struct {
	ID, Redis, Standalone, HTTP string
	Transient                   bool // a sequence has added it, and may be removing it
}

// LogTail is how many bytes Cluster.Log returns at most.
const LogTail = 1 << 20

// askTimeout bounds one HTTP request. It exceeds the time for which a node waits for a paused one.
const askTimeout = 6 * time.Second

func (r *Runner) node(id string) (Node, error) {
	nodes := r.cluster.Nodes()
	if i := slices.IndexFunc(nodes, func(n Node) bool { return n.ID == id }); i >= 0 {
		return nodes[i], nil
	}
	return Node{}, mistake{fmt.Errorf("unknown node %q (nodes: %s)", id, list(nodeIDs(nodes)))}
}

func nodeIDs(nodes []Node) (ids []string) {
	for _, n := range nodes {
		ids = append(ids, n.ID)
	}
	return ids
}

// members lists the nodes that must serve and agree in the end.
func (r *Runner) members() []Node {
	return slices.DeleteFunc(r.cluster.Nodes(), func(n Node) bool { return n.Transient })
}

// awake lists the nodes that run and are not paused.
func (r *Runner) awake() []Node {
	return slices.DeleteFunc(r.cluster.Nodes(), func(n Node) bool { return r.cluster.Paused(n.ID) || !r.cluster.Running(n.ID) })
}

func (r *Runner) ask(ctx context.Context, n Node, method, path string, body, out any) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return nodeclient.Question{Addr: n.HTTP, Method: method, Path: path, Body: body, Web: r.opts.Web}.Into(ctx, out)
}

var errNoNode = errors.New("no node is running")

// askAny asks one node after the other until one answers or finally refuses. Nodes in last are asked last.
func (r *Runner) askAny(ctx context.Context, method, path string, body, out any, last ...string) error {
	nodes, err := r.awake(), errNoNode
	for _, late := range []bool{false, true} {
		for _, n := range nodes {
			if slices.Contains(last, n.ID) != late {
				continue
			}
			if err = r.ask(ctx, n, method, path, body, out); err == nil || refused(err) {
				return err
			}
		}
	}
	return err
}

// refused reports whether a node has rejected a request for what it says, not for the node's own trouble.
func refused(err error) bool {
	refusal, ok := errors.AsType[*nodeclient.Refusal](err)
	return ok && refusal.Code < 500
}

// refusalGrace is how long order repeats a refused request. Nodes also refuse while they start, or elect a leader.
const refusalGrace = 3 * time.Second

// order repeats askAny until it succeeds.
func (r *Runner) order(ctx context.Context, method, path string, body, out any, last ...string) error {
	began := time.Now()
	return r.await(ctx, r.opts.Timeout, method+" "+path+" succeeds", func() error {
		err := r.askAny(ctx, method, path, body, out, last...)
		if errors.Is(err, errNoNode) || refused(err) && time.Since(began) > refusalGrace {
			return mistake{err}
		}
		return err
	})
}

// shardMap returns the newest map that a node has.
func (r *Runner) shardMap(ctx context.Context) (newest *shard.Map, err error) {
	err = errNoNode
	for _, n := range r.awake() {
		m := new(shard.Map)
		if err = r.ask(ctx, n, "", "/v1/map", nil, m); err == nil && (newest == nil || m.Epoch > newest.Epoch) {
			newest = m
		}
	}
	if newest == nil {
		return nil, err
	}
	return newest, nil
}

// await repeats try until it returns nil or a mistake. After the limit it returns a mismatch with the last error.
func (r *Runner) await(ctx context.Context, limit time.Duration, expected string, try func() error) error {
	deadline := time.Now().Add(limit)
	for pause := 10 * time.Millisecond; ; pause = min(pause*3/2, 100*time.Millisecond) {
		err := try()
		switch {
		case err == nil || errors.As(err, new(mistake)):
			return err
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case r.held.Load():
			deadline = time.Now().Add(limit)
		case time.Now().After(deadline):
			if m, ok := errors.AsType[mismatch](err); ok {
				return mismatch{m.expected, fmt.Sprintf("%s (timed out after %v)", m.actual, limit)}
			}
			return mismatch{expected, fmt.Sprintf("%v (timed out after %v)", err, limit)}
		}
		timing.Pause(ctx, pause)
	}
}
