package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/summary"
	"raftkv/kv/wire"
	"raftkv/shard"
)

func newNode() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "node",
		Short: "Manage nodes and their processes",
		Example: `  raftkv node list
  raftkv node drain n4     # move its replicas to other nodes
  raftkv node kill n1      # like kill -9
  raftkv node kill leader  # of group 1; also follower, or "leader(2)"
  raftkv node start n1
  raftkv node add          # one more, on this machine
  raftkv node pause n2     # like a hung machine
  raftkv node resume n2`,
	}
	members := []*cobra.Command{newNodeList(), newNodeHealth(), newNodeDrain(), newNodeUndrain(), newNodeRemove(), newNodeInvite(), newNodeAdd(), newNodeRestart()}
	for _, order := range operate.ProcessActions() {
		members = append(members, newNodeProcess(order))
	}
	family(cmd, members...)
	return cmd
}

// newNodeProcess makes the command of something that is done to a node's process.
func newNodeProcess(order operate.ProcessAction) *cobra.Command {
	var where askedNode
	cmd := &cobra.Command{
		Use:               order.Name + " ID",
		Short:             order.Short,
		Example:           fmt.Sprintf("  raftkv node %s n1\n  raftkv node %s n1 --data demo", order.Name, order.Name),
		Args:              exactArgs("ID"),
		ValidArgsFunction: where.nodeNames,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := where.cluster(cmd)
			if err == nil {
				c.Local, err = where.local.open(c.Password) // it says what is missing if there is none
			}
			if err != nil {
				return err
			}
			done, err := order.Do(cmd.Context(), c, args[0])
			if err == nil {
				fmt.Fprintln(cmd.OutOrStdout(), done)
			}
			return err
		},
	}
	where.local.add(cmd.Flags())
	return cmd
}

// listedNode is what `raftkv node list` tells of a node.
type listedNode struct {
	ID       string `json:"id"`
	State    string `json:"state"` // active, draining or dead
	Draining bool   `json:"draining"`
	Redis    string `json:"redis"`
	HTTP     string `json:"http"`
	Peer     string `json:"peer"`
	Group0   string `json:"group0"`   // its part in the controller's group: leads, votes, copy or none
	Replicas int    `json:"replicas"` // of groups with slots: those of group 0 do not count
	Leads    int    `json:"leads"`    // such groups
	Slots    int    `json:"slots"`    // of the groups that it leads

	unavailable string // the table's word for a State of dead
}

const stateDead = "dead"

// unavailableState names the state of an unavailable node, which may be running. n is nil if the scene lacks the node.
func unavailableState(n *summary.Node, s *summary.Scene) string {
	switch {
	case n == nil || n.State == summary.Dead:
	case n.State == summary.CutOff:
		return "cut off"
	case n.Unreachable == "":
		return "unresponsive"
	case s.Status.Leader(shard.Controller) == "":
		return "unknown"
	}
	return stateDead
}

func newNodeList() *cobra.Command {
	var where admin
	cmd := &cobra.Command{
		Use:   "list",
		Short: "Show all nodes: state, addresses, replicas, and what they lead",
		Long: `Show all nodes of the cluster. A node is active, draining (its replicas and leaderships move to other
nodes), or unavailable as 'raftkv status' finds it: dead, cut off or unresponsive. With --json, the state
of every unavailable node is dead.

Every node has a replica of group 0, the metadata group, which stores the shard map. META shows
the node's role in it: leader, voter or learner (no vote). A dead node's vote may be reassigned until
it returns. REPLICAS, LEADERS and SLOTS count only the data groups.`,
		Example: `  raftkv node list
  raftkv node list --addr 127.0.0.1:8002
  raftkv node list --json | jq '.[] | select(.state != "active")'`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return where.printAccount(cmd, func(v view, s *summary.Scene) (any, func(io.Writer) error) {
				nodes := listNodes(v)
				for i := range nodes {
					if n := s.Node(nodes[i].ID); n == nil || n.State.UnavailableReason() != "" {
						nodes[i].State, nodes[i].unavailable = stateDead, unavailableState(n, s)
					}
				}
				return nodes, func(out io.Writer) error { return printNodes(out, nodes) }
			})
		},
	}
	where.add(cmd.Flags())
	return cmd
}

func listNodes(v view) []listedNode {
	out := []listedNode{}
	for _, n := range v.m.Nodes {
		l := listedNode{Group0: "none", ID: n.ID, State: string(n.State), Draining: n.State == shard.Draining, Redis: n.Redis, HTTP: n.HTTP, Peer: n.Peer}
		for i := range v.m.Groups {
			g := &v.m.Groups[i]
			if g.ID == shard.Controller {
				l.Group0 = v.part(g, n.ID)
				continue
			}
			if g.On(n.ID) != nil || v.votesInRaft(g.ID, n.ID) {
				l.Replicas++
			}
			if v.status.Leader(g.ID) == n.ID {
				l.Leads++
				l.Slots += shard.SlotCount(v.m.SlotsOf(g.ID))
			}
		}
		out = append(out, l)
	}
	return out
}

// part tells what a node is in a group.
func (v view) part(g *shard.Group, node string) string {
	switch r := g.On(node); {
	case v.status.Leader(g.ID) == node:
		return "leads"
	case r != nil && r.Voter, v.votesInRaft(g.ID, node):
		return "votes"
	case r == nil:
		return "none"
	}
	return "copy"
}

// votesInRaft tells whether a group's leader replicates to a voter on a node. The map may have dropped it already.
func (v view) votesInRaft(group uint32, node string) bool {
	g := v.status.Group(group)
	return g != nil && slices.ContainsFunc(g.Replicas, func(r wire.ReplicaStatus) bool {
		return r.Node == node && (r.Role == wire.RoleLeader || r.Role == wire.RoleFollower && r.Match > 0)
	})
}

func printNodes(out io.Writer, nodes []listedNode) error {
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "NODE\tSTATE\t"+placeHeader+"\tMETA\tREPLICAS\tLEADERS\tSLOTS")
	roles := map[string]string{"leads": "leader", "votes": "voter", "copy": "learner", "none": "none"}
	for _, n := range nodes {
		state := cmp.Or(n.unavailable, n.State)
		if n.State == stateDead && n.Draining {
			state += ", draining"
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%d\t%d\t%d\n", n.ID, state, placeText(n.Redis, n.HTTP, n.Peer),
			roles[n.Group0], n.Replicas, n.Leads, n.Slots)
	}
	return t.Flush()
}

func newNodeHealth() *cobra.Command {
	var where askedNode
	var ready bool
	cmd := &cobra.Command{
		Use:   "health",
		Short: "Check whether nodes are healthy, for container supervisors",
		Long: `Check the health of each node in --addr, or in the local cluster. No password is needed. The exit
code is 1 if a node does not respond or should be restarted. With --ready it is also 1 if a node
cannot serve clients, for example while it is starting or has no quorum.`,
		Example: `  raftkv node health --addr 127.0.0.1:8001
  until raftkv node health --ready --addr 10.0.0.2:8001 --tls-ca ca.crt; do sleep 1; done`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := where.cluster(cmd)
			if err != nil {
				return err
			}
			addrs, err := c.Addrs()
			if err != nil {
				return err
			}
			var ill []error
			for _, addr := range addrs {
				if err := c.Healthy(cmd.Context(), addr, ready); err != nil {
					ill = append(ill, err)
				} else if ready {
					fmt.Fprintf(cmd.OutOrStdout(), "%s is ready\n", addr)
				} else {
					fmt.Fprintf(cmd.OutOrStdout(), "%s is alive (use --ready to check that it can serve clients)\n", addr)
				}
			}
			return errors.Join(ill...)
		},
	}
	where.add(cmd.Flags())
	cmd.Flags().BoolVar(&ready, "ready", false, "also check that the node can serve clients")
	return cmd
}

func newNodeAdd() *cobra.Command {
	var where admin
	cmd := &cobra.Command{
		Use:   "add",
		Short: "Add a node to a cluster started with 'raftkv up'",
		Long: `Add a node to a cluster started with 'raftkv up', and wait until it is ready. It gets free ports and
the settings of the first node. The balancer then gives it a share of the replicas and the load, and
may create a new group for it. On other machines use 'raftkv serve --join'.

To undo it, drain the node, stop it, and remove it.`,
		Example: `  raftkv node add
  raftkv node drain n4 --wait && raftkv node stop n4 && raftkv node remove n4`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := where.cluster(cmd)
			if err == nil {
				c.Local, err = where.local.open(c.Password) // it says what is missing if there is none
			}
			if err != nil {
				return err
			}
			n, err := c.AddNode(cmd.Context())
			if err != nil {
				return err
			}
			return where.say(cmd, n, "%s is ready: redis %s, http %s, peer %s (pid %d)\n"+
				"The balancer may now move data to it and create a new group.", n.ID, n.Redis, n.HTTP, n.Peer, n.PID)
		},
	}
	where.local.add(cmd.Flags())
	cmd.Flags().BoolVar(&where.json, "json", false, "print JSON")
	return cmd
}

func newNodeInvite() *cobra.Command {
	var where admin
	var order struct {
		Renew bool `json:"renew,omitempty"`
	}
	cmd := &cobra.Command{
		Use:   "invite",
		Short: "Print a join token for new nodes",
		Long: `Print a join token for new nodes. It contains the cluster's secret and node addresses, and does not
expire. Anyone with the token can join and read all data, so protect it like the password. If you
redirect the output to a file, the file is made readable only by you.

--renew first rotates the secret, without downtime. This invalidates earlier tokens and copies of
data directories. All nodes must be running.`,
		Example: `  raftkv node invite > join-token        # copy it to the new node's machine
  raftkv serve --id n4 --data n4 --join-token-file join-token \
      --redis 127.0.0.1:7004 --http 127.0.0.1:8004 --peer 127.0.0.1:9004
  raftkv node invite --json | jq -r .token
  raftkv node invite --renew > join-token     # if the old token has leaked`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := keepPrivate(rawWriter(cmd.OutOrStdout())); err != nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "raftkv: other users of this machine may read the token where it is written: %v\n", err)
			}
			var is wire.Invitation
			if err := where.order(cmd.Context(), http.MethodPost, "/v1/invitation", order, &is); err != nil {
				return err
			}
			return where.say(cmd, is, "%s", is.Token)
		},
	}
	where.add(cmd.Flags())
	cmd.Flags().BoolVar(&order.Renew, "renew", false, "rotate the secret and invalidate earlier tokens")
	return cmd
}

// keepPrivate keeps a file that is written to from the other users of the machine.
func keepPrivate(out io.Writer) error {
	f, ok := out.(*os.File)
	if !ok {
		return nil
	}
	if is, err := f.Stat(); err != nil || !is.Mode().IsRegular() || is.Mode().Perm()&0o077 == 0 {
		return err
	}
	return f.Chmod(0o600)
}
