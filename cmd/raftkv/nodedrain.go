package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv/admin/operate"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/controller"
)

func newNodeDrain() *cobra.Command {
	var where admin
	var wait, force bool
	cmd := &cobra.Command{
		Use:   "drain ID",
		Short: "Move all replicas and leader roles off a node",
		Long: `Move all replicas and leader roles off a node, and assign it no new ones. A node is drained once it
has no data replicas and no vote in group 0, the metadata group. You can then stop and remove it.
'raftkv node list' shows the progress. --wait shows it too, and returns when the node is drained;
it fails if too few other nodes are up to take over the vote.

The drain is refused if too few nodes would remain for the current number of replicas (see
'raftkv copies'). Add a node first, or pass --force to continue with fewer replicas: an odd number,
or two. The last usable node cannot be drained.`,
		Example: `  raftkv node drain n4
  raftkv node drain n4 --wait
  raftkv node drain n3 --force     # of three nodes: two copies remain
  raftkv node drain n4 --addr 127.0.0.1:8001 --json`,
		Args:              exactArgs("ID"),
		ValidArgsFunction: where.nodeNames,
		RunE: func(cmd *cobra.Command, args []string) error {
			id := args[0]
			var reply wire.Drained
			if err := where.order(cmd.Context(), http.MethodPost, nodePath(id, "drain"), forceBody(force), &reply); err != nil {
				return err
			}
			fewer := ""
			if reply.Copies > 0 {
				fewer = fmt.Sprintf("; groups keep at most %s", humanize.Count(reply.Copies, "replica"))
			}
			if wait {
				if fewer != "" {
					where.progress(cmd, "%s is draining%s", id, fewer)
				}
				if err := where.awaitEmpty(cmd, id); err != nil {
					return err
				}
				return where.say(cmd, reply, "%s is drained; you can now stop and remove it", id)
			}
			if !reply.Changed {
				return where.say(cmd, reply, "%s is already draining", id)
			}
			return where.say(cmd, reply, "%s is draining; check progress with `%s`%s", id, where.command("node", "list"), fewer)
		},
	}
	where.add(cmd.Flags())
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until the node is drained, and show the progress")
	cmd.Flags().BoolVar(&force, "force", false, "drain it even if groups keep fewer replicas")
	return cmd
}

func newNodeUndrain() *cobra.Command {
	var where admin
	cmd := &cobra.Command{
		Use:               "undrain ID",
		Short:             "Undo 'raftkv node drain'",
		Long:              "Undo 'raftkv node drain': the node may have replicas and lead groups again.",
		Example:           "  raftkv node undrain n2\n  raftkv node undrain n2 --addr 127.0.0.1:8001 --json",
		Args:              exactArgs("ID"),
		ValidArgsFunction: where.nodeNames,
		RunE: func(cmd *cobra.Command, args []string) error {
			id := args[0]
			return where.changeMap(cmd, http.MethodPost, nodePath(id, "undrain"), nil, id+" is active", id+" is not draining")
		},
	}
	where.add(cmd.Flags())
	return cmd
}

// forceBody returns the body of a request with --force, or nil.
func forceBody(force bool) any {
	if !force {
		return nil
	}
	return map[string]bool{"force": true}
}

// nodePath is where an order about a node is given.
func nodePath(id, order string) string { return "/v1/nodes/" + url.PathEscape(id) + "/" + order }

// voteNeededFor is how long group 0 must need a vote before a drain fails. Another node may be just starting.
const voteNeededFor = 3 * time.Second

// awaitEmpty waits until a node may be stopped, and shows the progress. It fails if group 0 cannot do without the node's vote.
func (a *admin) awaitEmpty(cmd *cobra.Command, id string) error {
	c, err := a.cluster(cmd)
	if err != nil {
		return err
	}
	told, needed, lastSpared := "", false, time.Now()
	err = operate.Await(cmd.Context(), math.MaxInt64, id+" to drain", func(ctx context.Context) (bool, error) {
		v, err := a.look(ctx)
		if err != nil {
			return false, nil // the next node may answer
		}
		var left string
		if left, needed = v.holds(id); needed {
			return time.Since(lastSpared) > voteNeededFor, nil
		}
		lastSpared = time.Now()
		if left == "" { // the map may be old, and Raft may not have followed it
			status, err := c.DrainStatus(ctx, id)
			if left = status.Waits; err != nil {
				left = "is not confirmed to be empty: " + err.Error()
			} else if status.Empty {
				return true, nil
			}
		}
		if left != told {
			told = left
			a.progress(cmd, "%s %s", id, left)
		}
		return false, nil
	})
	if errors.Is(err, context.Canceled) {
		return fmt.Errorf("stopped waiting, but %s is still draining: check progress with `%s`, or cancel with `%s`",
			id, a.command("balance", "plan"), a.command("node", "undrain", id))
	}
	if needed {
		return fmt.Errorf("%s no longer holds data, but group 0 still needs its vote, because too few other nodes are up: "+
			"add a node, or start those that are down, before you stop it", id)
	}
	return err
}

// holds describes the replicas and the vote that a draining node still has to give up. needed says that only a vote is
// left, which no other node can take.
func (v view) holds(id string) (leaving string, needed bool) {
	for _, n := range listNodes(v) {
		if n.ID == id && n.Replicas > 0 {
			return fmt.Sprintf("has %s and leads %s", humanize.Count(n.Replicas, "replica"), humanize.Count(n.Leads, "group")), false
		}
	}
	votes, goes := v.m.ControllerVote(id, func(n *shard.Node) bool { return v.answers(n.ID) })
	if goes {
		return "no longer holds data, and is handing off its vote in group 0 (metadata)", false
	}
	return "", votes
}

func newNodeRemove() *cobra.Command {
	var where admin
	var force bool
	cmd := &cobra.Command{
		Use:   "remove ID",
		Short: "Remove a drained, stopped node from the cluster",
		Long: `Remove a node from the cluster. Drain it and stop it first: a node cannot be removed while it holds
replicas, or while it is running, because it would rejoin. 'raftkv up' does not restart a removed node.

--force declares the node's data permanently lost and abandons its replicas. The cluster never
accepts that data directory again, and a group that needs it for a quorum stays down. If the node is
waiting with an empty directory, it then joins as a new node. Make sure that the old process has
stopped: if it is only partitioned, it may keep serving a group that has a single replica.`,
		Example: `  raftkv node drain n4 --wait
  raftkv node stop n4
  raftkv node remove n4`,
		Args:              exactArgs("ID"),
		ValidArgsFunction: where.nodeNames,
		RunE: func(cmd *cobra.Command, args []string) error {
			id := args[0]
			var reply controller.Reply
			if err := where.order(cmd.Context(), http.MethodDelete, "/v1/nodes/"+url.PathEscape(id), forceBody(force), &reply); err != nil {
				return err
			}
			if c, err := where.cluster(cmd); err != nil {
				return err
			} else if err := c.ForgetNode(id); err != nil {
				return err
			}
			if !reply.Changed {
				return where.say(cmd, reply, "there is no node %s to remove; see `%s`", id, where.command("node", "list"))
			}
			return where.say(cmd, reply, "%s removed", id)
		},
	}
	where.add(cmd.Flags())
	cmd.Flags().BoolVar(&force, "force", false, "abandon the node's replicas because its data is permanently lost")
	return cmd
}

func newNodeRestart() *cobra.Command {
	var where askedNode
	var rolling bool
	cmd := &cobra.Command{
		Use:   "restart (ID | --rolling)",
		Short: "Gracefully restart one node, or all nodes in turn",
		Long: `Restart one node of a cluster started with 'raftkv up', or all nodes in turn with --rolling. Each node
first transfers leadership and redirects its clients, and catches up before the next one restarts.
All nodes must be up.

Nodes restart with this binary, so the command also upgrades them.`,
		Example: `  raftkv node restart n1
  raftkv node restart --rolling`,
		ValidArgsFunction: where.nodeNames,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 || rolling == (len(args) == 1) {
				return misuse{errors.New("expected either one node ID or --rolling")}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := where.cluster(cmd)
			if err == nil {
				c.Local, err = where.local.open(c.Password) // it says what is missing if there is none
			}
			if err != nil {
				return err
			}
			nodes, err := c.Local.Nodes()
			if err != nil {
				return err
			}
			if len(nodes) < 3 {
				fmt.Fprintf(cmd.ErrOrStderr(), "with %s, clients wait while one is restarted\n", humanize.Count(len(nodes), "node"))
			}
			c.Progress = func(line string) { fmt.Fprintln(cmd.OutOrStdout(), line) }
			return c.Restart(cmd.Context(), args...)
		},
	}
	where.local.add(cmd.Flags())
	cmd.Flags().BoolVar(&rolling, "rolling", false, "restart all nodes, one after the other")
	return cmd
}
