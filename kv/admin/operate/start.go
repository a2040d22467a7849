package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"raftkv/kv/admin/localcluster"
	"raftkv/shard"
)

// BringUp starts the named nodes, or all, unless they run, and waits until probe succeeds. It reports long waits.
func (c *Target) BringUp(ctx context.Context, ids []string, probe localcluster.Probe) ([]*localcluster.Process, error) {
	before, _ := c.Local.Nodes() // startNodes reports the error
	started, err := c.startNodes(ctx, ids, probe, (*localcluster.Cluster).BringUp)
	if err == nil && slices.ContainsFunc(before, func(n localcluster.Node) bool { return n.Held() }) {
		c.forgetEnded(ctx)
	}
	return started, err
}

// startFunc starts nodes. It is (*localcluster.Cluster).BringUp if the user wants them to run even in a stopped
// cluster, and BringBack if they should only run as before.
type startFunc func(*localcluster.Cluster, context.Context, []string, localcluster.Probe, func(string)) ([]*localcluster.Process, error)

func (c *Target) startNodes(ctx context.Context, ids []string, probe localcluster.Probe, start startFunc) ([]*localcluster.Process, error) {
	ctx, probe, end := c.withProgressTimeout(ctx, probe)
	defer end()
	processes, err := start(c.Local, ctx, ids, probe, c.Progress)
	if paused := (localcluster.PausedError{}); errors.As(err, &paused) {
		err = fmt.Errorf("%w; run `%s`", err, c.Command("node", "resume", paused.Node))
	}
	if err != nil && errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		err = fmt.Errorf("%w\nIf most nodes have lost their data for good, `raftkv recover --help` explains how to recover", err)
	}
	return processes, err
}

// startSubset starts some nodes, which can serve only if enough others run. If too few run, it waits only until the
// nodes answer, and short is the number of running nodes.
func (c *Target) startSubset(ctx context.Context, ids []string, start startFunc) (short int, err error) {
	probe, short, err := c.probeFor(ctx, ids)
	if err == nil {
		_, err = c.startNodes(ctx, ids, probe, start)
	}
	return short, err
}

// probeFor returns the probe that the given nodes can pass once started. If too few nodes would run to serve, short is
// their number.
func (c *Target) probeFor(ctx context.Context, ids []string) (probe localcluster.Probe, short int, err error) {
	nodes, err := c.Local.Nodes()
	if err != nil {
		return nil, 0, err
	}
	running := 0
	for _, n := range nodes {
		if slices.Contains(ids, n.ID) || n.State() == localcluster.Running && !n.Exiting() {
			running++
		}
	}
	if running < c.nodesNeeded(ctx, len(nodes)) {
		return (*localcluster.Node).Healthy, running, nil
	}
	return (*localcluster.Node).Ready, 0, nil
}

// nodesNeeded is how many of a cluster's nodes must run so that each group has a
// quorum, wherever its replicas lie.
func (c *Target) nodesNeeded(ctx context.Context, nodes int) int {
	m := new(shard.Map)
	_, _ = c.Fetch(ctx, "/v1/map", m) // if nobody answers, groups are taken to have the usual number
	return nodes - (shard.CopiesOn(m.WantedCopies(), nodes)-1)/2
}
