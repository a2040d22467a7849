package main

import (
	"fmt"
	"io"
	"net/http"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"raftkv/kv/platform/release"
	"raftkv/kv/wire"
)

// upgradeStatus is the JSON of `raftkv upgrade`.
type upgradeStatus struct {
	Level int           `json:"feature_level"` // the cluster's
	Next  int           `json:"next"`          // the highest level that all nodes support; may equal Level
	Nodes []upgradeNode `json:"nodes"`
}

type upgradeNode struct {
	ID      string `json:"id"`
	State   string `json:"state"`
	Version string `json:"version"`
	Level   int    `json:"feature_level"` // the highest level that the node supports
}

func newUpgrade() *cobra.Command {
	var where admin
	var finish bool
	cmd := &cobra.Command{
		Use:   "upgrade",
		Short: "Show the progress of an upgrade, or finish it",
		Long: `Show which program each node runs, and the cluster's feature level.

To upgrade a running cluster of the previous release, stop one node after the other and start it
with the new program. For an earlier release, stop all nodes first.

The cluster keeps its feature level, and refuses commands that older programs do not know. So you
can still go back. --finish raises the level; then older programs cannot join any more.

A new cluster begins at the highest level.`,
		Example: `  raftkv upgrade
  raftkv upgrade --finish
  raftkv upgrade --json | jq .feature_level`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if finish {
				var raised struct{} // the status shows the result
				if err := where.order(cmd.Context(), http.MethodPost, "/v1/upgrade", struct{}{}, &raised); err != nil {
					return err
				}
			}
			var is wire.Status
			if _, err := where.fetch(cmd.Context(), "/v1/status", &is); err != nil {
				return err
			}
			u := upgradeOf(&is)
			return where.print(cmd, u, u.print)
		},
	}
	where.add(cmd.Flags())
	cmd.Flags().BoolVar(&finish, "finish", false, "raise the feature level; there is no way back to an older program")
	return cmd
}

func upgradeOf(is *wire.Status) upgradeStatus {
	u := upgradeStatus{Level: is.FeatureLevel, Nodes: []upgradeNode{}}
	for i, n := range is.Nodes {
		u.Nodes = append(u.Nodes, upgradeNode{n.ID, n.State, n.Version, n.Level})
		if i == 0 || n.Level < u.Next {
			u.Next = n.Level // the level of an unreachable node is unknown
		}
	}
	u.Next = max(u.Next, u.Level)
	return u
}

func (u *upgradeStatus) print(out io.Writer) error {
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "NODE\tVERSION\tKNOWS LEVEL")
	newest, older := u.Level, false
	for _, n := range u.Nodes {
		version, level := n.Version, fmt.Sprint(n.Level)
		if n.State != wire.NodeUp && n.Version == "" {
			version, level = "does not answer", "?"
		}
		older = older || n.Version != "" && release.IsBeforeOldestPeer(n.Version)
		newest = max(newest, n.Level)
		fmt.Fprintf(t, "%s\t%s\t%s\n", n.ID, version, level)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	next := ""
	switch {
	case older:
		next = fmt.Sprintf(".\nThis program does not work with nodes before %s: %s", release.OldestPeer, release.OlderPeerAdvice)
	case u.Next > u.Level:
		next = fmt.Sprintf("; all nodes know %d: `raftkv upgrade --finish` raises it, if you will not go back", u.Next)
	case newest > u.Level:
		next = fmt.Sprintf("; some nodes know %d: upgrade the others", newest)
	}
	_, err := fmt.Fprintf(out, "The cluster has feature level %d%s.\n", u.Level, next)
	return err
}
