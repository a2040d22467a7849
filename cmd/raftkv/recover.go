package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/recovery"
	"raftkv/kv/cluster/datadir"
	"raftkv/kv/platform/humanize"
	"raftkv/shard"
)

// recoverFlags are those of `raftkv recover`.
type recoverFlags struct {
	data       string
	also       []string
	skipEntry  string
	yes        bool
	acceptLoss bool
	force      bool
	json       bool
}

// recoverStatus is the JSON of `raftkv recover`.
type recoverStatus struct {
	Node    string                    `json:"node"`
	Cluster string                    `json:"cluster"`
	Nodes   []string                  `json:"nodes"`
	Groups  []recovery.RemainingGroup `json:"groups"`
	Gone    []shard.Range             `json:"gone"`
	Older   []shard.Range             `json:"older"`
	// Losses need --accept-loss.
	Losses []string `json:"losses"`
	// Answering lists the other nodes that may still be running.
	Answering []string `json:"answering"`
	// OldFiles is the folder to which recovery moved the old files. It is empty if nothing was changed.
	OldFiles string `json:"old_files,omitempty"`
}

func newRecover() *cobra.Command {
	var o recoverFlags
	cmd := &cobra.Command{
		Use:   "recover --data DIR [--skip-entry ENTRY] [--yes]",
		Short: "Make a new cluster when most nodes are lost for good, or skip a poison entry",
		Long: `Make a new cluster from one node's folder, when most nodes are lost for good.

Without --yes the command changes nothing: it shows which data the folder has, how old
that is and what is missing. With --yes this node becomes the only node of a new cluster.
Start it as before, and let other nodes join with empty folders. The new cluster refuses
the old nodes' folders.

If a majority of the nodes can still be started, start them instead: the cluster then
continues by itself and loses nothing. A recovery loses all writes that the other nodes
confirmed and this one had not received. If the folders show that more is lost, the
command describes that, and also needs --accept-loss. Run it as the node's user.

With --skip-entry the command does something else: it leaves one entry out of a group's log.
That is for an entry that kills every node which applies it; a node that has died twice in
the same entry prints the whole command. Stop all nodes, and run it on every host. The
cluster stays the same, and the original files are kept.`,
		Example: `  raftkv recover --data /var/lib/raftkv
  raftkv recover --data /var/lib/raftkv --yes
  raftkv recover --data raftkv-data/n1 --yes                  # of 'raftkv up'
  raftkv recover --data /srv/n1 --also /srv/copy-of-n4 --yes  # groups lay on different nodes
  raftkv recover --data /srv/n1 --skip-entry 1:4711:0a1b2c3d  # a poison entry`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.data == "" {
				return misuse{errors.New("missing --data DIR: give the data folder of a node")}
			}
			// A crash at any moment leaves the old or the new files, so signals may end the process at once.
			signal.Reset(os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
			if cmd.Context().Err() != nil {
				return errInterrupted
			}
			if o.skipEntry != "" {
				return o.skip(cmd.OutOrStdout())
			}
			return o.run(cmd.OutOrStdout())
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.data, "data", "", "data folder of the node that begins the new cluster; stop the node first")
	f.StringSliceVar(&o.also, "also", nil, "data folders of other nodes of the old cluster, or copies of them: the newest copy of each group counts")
	f.StringVar(&o.skipEntry, "skip-entry", "", "make no new cluster, but leave this entry out of the logs in --data and --also: GROUP:INDEX:CHECKSUM, as the node prints it")
	f.BoolVar(&o.yes, "yes", false, "do it")
	f.BoolVar(&o.acceptLoss, "accept-loss", false, "with --yes: go on without the data that the command lists as lost")
	f.BoolVar(&o.acceptLoss, "begin-empty", false, "the same as --accept-loss")
	f.BoolVar(&o.force, "force", false, "with --yes: even if most of the other nodes' addresses answer; with --skip-entry: even if any do")
	f.BoolVar(&o.json, "json", false, "print JSON")
	return cmd
}

func (o *recoverFlags) run(out io.Writer) error {
	if err := o.checkOwner(o.data); err != nil {
		return err
	}
	r, err := recovery.OpenLostCluster(o.data, o.also...)
	if err != nil {
		return err
	}
	defer r.Close()
	is := recoverStatus{
		Node: r.Node(), Cluster: r.Cluster(), Nodes: r.Nodes(), Groups: r.Groups(),
		Gone: append([]shard.Range{}, r.LostSlots()...), Older: append([]shard.Range{}, r.StaleSlots()...),
		Answering: append([]string{}, r.ReachableNodes()...), Losses: r.Losses(),
	}
	if !o.json {
		if err := is.print(out, time.Now()); err != nil {
			return err
		}
	}
	if o.yes && !o.force && 2*len(is.Answering) > len(is.Nodes) {
		return fmt.Errorf("recovery refused because most nodes are still reachable: %s; nothing was changed. "+
			"Start this node normally to rejoin, or add --force if those addresses no longer belong to this cluster", is.reachableText())
	}
	if o.yes && len(is.Losses) > 0 && !o.acceptLoss {
		listed := ""
		if o.json {
			listed = " (" + strings.Join(is.Losses, "; ") + ")"
		}
		return fmt.Errorf("recovery refused because data would be lost%s; nothing was changed. "+
			"Add other nodes' data folders with --also DIR, or accept the loss:\n  %s",
			listed, o.command(true, true))
	}
	if o.yes {
		if is.OldFiles, err = r.ForceNewCluster(); err != nil {
			return err
		}
	}
	if o.json {
		return json.NewEncoder(out).Encode(is)
	}
	return o.printNextSteps(out, &is)
}

// printNextSteps prints the result and the operator's next steps.
func (o *recoverFlags) printNextSteps(out io.Writer, is *recoverStatus) error {
	if !o.yes {
		_, err := fmt.Fprintf(out, `
Nothing was changed. Start the other nodes if any of them can be started: a majority goes on
by itself and loses nothing. If they are lost for good, this makes a new cluster:
  %s
`, o.command(true, len(is.Losses) > 0))
		return err
	}
	fmt.Fprintf(out, "\nNode %s is now a cluster of its own.\n", is.Node)
	if dir, others := o.siblingFolders(); dir != "" {
		if len(others) > 0 {
			fmt.Fprintf(out, "Move the folders of the old cluster away, or delete them: %s.\n", strings.Join(others, ", "))
		}
		fmt.Fprintf(out, "Then start all nodes:  %s up --data %s\n", program(), localcluster.ShellQuote(dir))
	} else {
		fmt.Fprintln(out, "Start it as before. Other nodes join it with empty folders.")
	}
	_, err := fmt.Fprintf(out, "The old files are in %s: delete them once you are sure that no data is missing.\n", is.OldFiles)
	return err
}

// siblingFolders returns the cluster's folder and the folders of the other nodes that have data, if the node belongs to a
// cluster created by `raftkv up`.
func (o *recoverFlags) siblingFolders() (dir string, others []string) {
	own, err := filepath.Abs(o.data)
	if err != nil {
		return "", nil
	}
	c, err := localcluster.Open(filepath.Dir(own), "")
	if err != nil {
		return "", nil
	}
	nodes, err := c.Nodes()
	if err != nil || !slices.ContainsFunc(nodes, func(n localcluster.Node) bool { return n.ID == filepath.Base(own) }) {
		return "", nil
	}
	dir = filepath.Join(o.data, "..") // keeps the path relative; filepath.Dir would return n1 for n1/
	for _, n := range nodes {
		if _, err := os.Stat(filepath.Join(n.Dir, "node.json")); err == nil && n.ID != filepath.Base(own) {
			others = append(others, filepath.Join(dir, n.ID))
		}
	}
	return dir, others
}

// command returns the command line with the same folders.
func (o *recoverFlags) command(yes, acceptLoss bool) string {
	text := program() + " recover --data " + localcluster.ShellQuote(o.data)
	add := func(wanted bool, words string) {
		if wanted {
			text += " " + words
		}
	}
	add(len(o.also) > 0, "--also "+localcluster.ShellQuote(strings.Join(o.also, ",")))
	add(o.skipEntry != "", "--skip-entry "+localcluster.ShellQuote(o.skipEntry))
	add(yes, "--yes")
	add(o.force, "--force")
	add(acceptLoss, "--accept-loss")
	return text
}

// checkOwner refuses the folders of another user, whose node could not open the new files. Even a dry run may repair files.
func (o *recoverFlags) checkOwner(dirs ...string) error {
	for _, dir := range dirs {
		var file syscall.Stat_t
		err := syscall.Stat(datadir.IdentityPath(dir), &file)             // opening the folder explains an error
		if err != nil || int(file.Uid) == os.Geteuid() || file.Uid == 0 { // root opens all files
			continue
		}
		owner := fmt.Sprint("#", file.Uid)
		if u, err := user.LookupId(owner[1:]); err == nil {
			owner = u.Username
		}
		return fmt.Errorf("cannot start the recovery: %s is owned by another user, %s. "+
			"Change its owner if the node runs under your account, or else run:\n  sudo -u %s %s",
			dir, owner, localcluster.ShellQuote(owner), o.command(o.yes, o.acceptLoss))
	}
	return nil
}

// reachableText names the other nodes that may still be running.
func (is *recoverStatus) reachableText() string {
	if len(is.Answering) == 1 {
		return is.Answering[0] + " answers at its address"
	}
	return strings.Join(is.Answering, " and ") + " answer at their addresses"
}

func (is *recoverStatus) print(out io.Writer, now time.Time) error {
	fmt.Fprintf(out, "Node %s of a cluster of %s (%s):\n\n", is.Node, humanize.Count(len(is.Nodes), "node"), strings.Join(is.Nodes, ", "))
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "GROUP\tSLOTS\tKEYS\tLAST WRITE")
	for _, g := range is.Groups {
		slots, keys, newest := shard.BriefRanges(g.Slots), fmt.Sprint(g.Keys), "never"
		if g.ID == shard.Controller {
			slots, keys = "(shard map)", "-"
		}
		if !g.Newest.IsZero() {
			newest = fmt.Sprintf("%s (%s ago)", g.Newest.Format(time.DateTime), now.Sub(g.Newest).Round(time.Second))
		}
		switch {
		case g.Dir == "" && len(g.Damaged) > 0:
			keys, newest = "-", "damaged"
		case g.Dir == "":
			keys, newest = "-", "no copy here; it was on "+strings.Join(g.Nodes, ", ")
		case g.Behind:
			newest += ", and was still being filled"
		}
		fmt.Fprintf(t, "%d\t%s\t%s\t%s\n", g.ID, slots, keys, newest)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, g := range is.Groups {
		for _, why := range g.Damaged {
			fmt.Fprintf(out, "group %d: %s\n", g.ID, why)
		}
		if g.Missing != "" {
			fmt.Fprintf(out, "group %d: %s\n", g.ID, g.Missing)
		}
	}
	if len(is.Answering) > 0 {
		fmt.Fprintf(out, "\nNOT LOST? %s.\n", is.reachableText())
	}
	fmt.Fprintln(out, "\nThis copy lacks the writes that the other nodes confirmed after these times.")
	for _, loss := range is.Losses {
		fmt.Fprintln(out, "LOST:", loss)
	}
	if len(is.Losses) > 0 {
		fmt.Fprintln(out, "Other nodes' folders may have this data, even if they are damaged, too: add them with --also DIR.")
	}
	return nil
}
