package operate

import (
	"context"
	"errors"
	"fmt"

	"raftkv/kv/admin/localcluster"
)

// Restart performs a rolling restart of the named nodes of a local cluster, or of all. A node stops only when the
// previous one has caught up and no other is missing, so clients are served throughout.
func (c *Target) Restart(ctx context.Context, ids ...string) error {
	if c.Local == nil {
		return errNotLocal
	}
	nodes, err := c.Local.Nodes()
	if err != nil {
		return err
	}
	if len(ids) == 0 {
		for _, n := range nodes {
			ids = append(ids, n.ID)
		}
	}
	for _, id := range ids {
		if _, err := c.Local.Node(id); err != nil {
			return err
		}
	}
	for _, n := range nodes {
		if n.State() == localcluster.Dead {
			return fmt.Errorf("nothing was restarted: all nodes must be up, but %s is not running; start it with `%s`",
				n.ID, c.Command("node", "start", n.ID))
		}
	}
	if err := c.Local.CheckRequired(); err != nil {
		return fmt.Errorf("nothing was restarted: %w", err)
	}
	if err := c.awaitCaughtUp(ctx); err != nil {
		return fmt.Errorf("nothing was restarted: %w", err)
	}
	return c.restartEach(ctx, ids)
}

func (c *Target) restartEach(ctx context.Context, ids []string) error {
	for _, id := range ids {
		err := c.restartOne(ctx, id)
		if err == nil {
			err = c.awaitCaughtUp(ctx)
		}
		if err != nil {
			return err
		}
		c.progressf("%s restarted", id)
	}
	return nil
}

// restartOne stops a node and starts it again. Once signalled, the node is always started again, even if it had to be
// killed or if ctx ends; in the latter case nothing waits until it serves. It stays down only if the cluster was
// stopped meanwhile.
func (c *Target) restartOne(ctx context.Context, id string) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	whole := context.WithoutCancel(ctx)
	killed := c.Local.StopNode(whole, id, StopGrace)
	serves, _, err := c.probeFor(whole, []string{id})
	if err != nil {
		return errors.Join(killed, err)
	}
	whole, serves, end := c.withProgressTimeout(whole, serves)
	defer end()
	_, err = c.Local.BringBack(whole, []string{id}, func(n *localcluster.Node, _ context.Context) error {
		if err := serves(n, ctx); ctx.Err() == nil {
			return err
		}
		return nil
	}, c.Progress)
	if err == nil && ctx.Err() != nil {
		err = fmt.Errorf("%w: %s was restarted, but the remaining nodes were not", errInterrupted, id)
	}
	return errors.Join(killed, err)
}
