package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"raftkv/kv/admin/localcluster"
)

// AddNode lets a local cluster grow by a node, and returns it when it serves.
func (c *Target) AddNode(ctx context.Context) (localcluster.Node, error) {
	if c.Local == nil {
		return localcluster.Node{}, errNotLocal
	}
	added, release, err := c.Local.Add(ctx)
	if errors.Is(err, localcluster.ErrDown) {
		return added, fmt.Errorf("%w: start it first, with `%s`", err, c.Command("up", "--detach"))
	}
	if err != nil {
		return added, err
	}
	defer release()
	if _, err := c.startNodes(ctx, []string{added.ID}, (*localcluster.Node).Ready, (*localcluster.Cluster).BringBack); err != nil {
		if stopped := c.Local.StopNode(context.WithoutCancel(ctx), added.ID, StopGrace); stopped != nil {
			return added, errors.Join(err, stopped)
		}
		if !added.HasJoined() { // else it has a vote, perhaps
			err = errors.Join(err, c.Local.Forget(added.ID))
		}
		return added, err
	}
	return c.Local.Node(added.ID)
}

// ForgetNode stops a local cluster from starting a node that was removed from it. It ignores nodes of other clusters,
// and one that runs: that has a new folder, and joins again.
func (c *Target) ForgetNode(id string) error {
	if c.Local == nil {
		return nil
	}
	nodes, err := c.Local.Nodes()
	if err != nil || !slices.ContainsFunc(nodes, func(n localcluster.Node) bool { return n.ID == id && n.State() != localcluster.Running }) {
		return err
	}
	return c.Local.Forget(id)
}
