package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// ProcessAction is an action on the process of one node.
type ProcessAction struct {
	Name, Short string
	// do returns what it did, and what else the user should know.
	do func(context.Context, *Target, string) (done, note string, err error)
	// already is the state in which there is nothing to do.
	already  localcluster.State
	noopText string
	recovers bool // the node serves afterwards
}

// ProcessActions lists all actions.
func ProcessActions() []ProcessAction {
	return []ProcessAction{
		{"kill", "Kill a node's process (SIGKILL)", signalAction((*localcluster.Cluster).Kill, "killed"),
			localcluster.Dead, "is not running", false},
		{"stop", "Transfer leadership, then stop a node", stopNode, localcluster.Dead, "is not running", false},
		{"pause", "Pause a node's process (SIGSTOP)", signalAction((*localcluster.Cluster).Pause, "paused"),
			localcluster.Paused, "is already paused", false},
		{"resume", "Resume a paused process (SIGCONT)", signalAction((*localcluster.Cluster).Resume, "resumed"),
			localcluster.Running, "is not paused", true},
		{"start", "Start a stopped node and wait until it is ready", startNode, localcluster.Running, "is already running", true},
	}
}

// Do performs the action and returns a description of the result.
func (o ProcessAction) Do(ctx context.Context, c *Target, id string) (string, error) {
	if c.Local == nil {
		return "", errNotLocal
	}
	id, err := o.resolveRole(ctx, c, id)
	if err != nil {
		return "", err
	}
	n, err := c.Local.Node(id)
	if err == nil && o.recovers && n.State() == localcluster.Running { // a paused node may hold the lock that AwaitFault waits for
		c.Local.AwaitFault()
		n, err = c.Local.Node(id)
	}
	if err != nil {
		return "", c.explainUnknownNode(ctx, id, err)
	}
	if n.State() == o.already && !n.Exiting() {
		return fmt.Sprintf("%s %s", n.ID, o.noopText), nil
	}
	done, note, err := o.do(ctx, c, n.ID)
	if errors.Is(err, localcluster.ErrNotRunning) {
		return "", fmt.Errorf("%w: start it with `%s`", err, c.Command("node", "start", n.ID))
	}
	if err != nil {
		return "", err
	}
	if o.recovers {
		c.forgetEnded(ctx)
	}
	if n, err = c.Local.Node(n.ID); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s %s (pid %d)%s", n.ID, done, n.PID, note), nil
}

// resolveRole returns the node that a name such as "leader" or "follower(2)" stands for, as in a fault. Other names stay.
func (o ProcessAction) resolveRole(ctx context.Context, c *Target, name string) (string, error) {
	if _, err := c.Local.Node(name); err == nil || errors.Is(err, localcluster.ErrNoCluster) || !faultinject.IsRoleName(name) {
		return name, nil
	}
	if o.recovers {
		return "", fmt.Errorf("cannot %s %s: only a running node has a role. Use the node's id from `%s`",
			o.Name, name, c.Command("node", "list"))
	}
	f, err := c.ParseFault(ctx, []string{string(faultinject.Kill), name})
	if err != nil {
		return "", err
	}
	if len(f.Nodes) != 1 {
		return "", fmt.Errorf("%s stands for %s, but this command takes one node", name, humanize.List(f.Nodes))
	}
	return f.Nodes[0], nil
}

// explainUnknownNode explains the error that the local cluster has no such node: the node may have joined from
// elsewhere.
func (c *Target) explainUnknownNode(ctx context.Context, id string, err error) error {
	var status wire.Status
	if errors.Is(err, localcluster.ErrNoCluster) {
		return err
	}
	if _, failed := c.Fetch(ctx, "/v1/status", &status); failed != nil {
		return err
	}
	if status.Node(id) == nil {
		return err
	}
	return fmt.Errorf("cannot control node %s because `raftkv up` did not start it: "+
		"stop or start its `raftkv serve` process directly on its host", id)
}

// errNotLocal means that the nodes' processes are not managed on this machine.
var errNotLocal = fmt.Errorf("%w on this machine: node processes can only be controlled in a local cluster started by `raftkv up`",
	localcluster.ErrNoCluster)

// signalAction returns an action that sends a signal.
func signalAction(send func(*localcluster.Cluster, string) error, done string) func(context.Context, *Target, string) (string, string, error) {
	return func(_ context.Context, c *Target, id string) (string, string, error) {
		return done, "", send(c.Local, id)
	}
}

// stopNode stops a node gracefully, with a note if the other nodes need it.
func stopNode(ctx context.Context, c *Target, id string) (done, note string, err error) {
	if err := c.Local.StopNode(ctx, id, StopGrace); err != nil {
		return "", "", err
	}
	nodes, err := c.Local.Nodes()
	running, err2 := c.Local.Running()
	if needed := c.nodesNeeded(ctx, len(nodes)); running < needed && !c.hasNoVotes(ctx, id) {
		note = fmt.Sprintf("; %d of %s running, %d needed to serve all keys", running, humanize.Count(len(nodes), "node"), needed)
	}
	return "stopped", note, errors.Join(err, err2)
}

// hasNoVotes reports whether a node is a voter in no group, for example after a drain.
func (c *Target) hasNoVotes(ctx context.Context, id string) bool {
	m := new(shard.Map)
	if _, err := c.Fetch(ctx, "/v1/map", m); err != nil {
		return false
	}
	return !slices.ContainsFunc(m.Groups, func(g shard.Group) bool {
		r := g.On(id)
		return r != nil && r.Voter
	})
}

// startNode starts a node and waits until it serves, or only until it runs if too few other nodes do.
func startNode(ctx context.Context, c *Target, id string) (done, note string, err error) {
	running, err := c.startSubset(ctx, []string{id}, (*localcluster.Cluster).BringUp)
	if err != nil || running == 0 {
		return "is ready", "", err
	}
	nodes, err := c.Local.Nodes()
	return "started", fmt.Sprintf("; waiting for a quorum (%d of %s running, %d needed)", running, humanize.Count(len(nodes), "node"),
		c.nodesNeeded(ctx, len(nodes))), err
}

// StartAll starts the dead nodes, resumes the paused ones, waits until they serve, and returns a description.
func (c *Target) StartAll(ctx context.Context) (string, error) {
	if c.Local == nil {
		return "", errNotLocal
	}
	nodes, err := c.Local.SettledNodes()
	if err != nil {
		return "", err
	}
	var ids []string
	for _, n := range nodes {
		if n.State() != localcluster.Running {
			ids = append(ids, n.ID)
		}
	}
	if len(ids) == 0 {
		return "all nodes are already running", nil
	}
	running, err := c.mend(ctx, ids, (*localcluster.Cluster).BringUp)
	if err != nil {
		return "", err
	}
	c.forgetEnded(ctx)
	return c.back(ctx, ids, running), nil
}
