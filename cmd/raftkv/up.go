package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/admin/operate"
	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/timing"
	"raftkv/kv/security/password"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// upOptions are the flags of up.
type upOptions struct {
	localCluster
	settings
	portsFlag
	spec   localcluster.Spec
	fixed  []string // flags of nodes that nobody has set, and that serve has others for
	copies int      // that --copies names for an existing cluster, or 0
	detach bool
	served time.Time // when the cluster did for the first time
	page   int       // port
	pageIP net.IP
	plain  int // port for clients that know nothing of clusters; 0: a free one
	first  bootstrapRestore
	valid  *password.Source

	json   bool
	stdout io.Writer // for the JSON

	prompted bool // commands can be typed here
}

func newUp() *cobra.Command {
	var o upOptions
	cmd := &cobra.Command{
		Use:        "up",
		SuggestFor: []string{"start"},
		Short:      "Start a local cluster, one process per node",
		Long: `Start a local cluster with a process for each node. Ctrl-C, or 'raftkv down' in another terminal,
stops it. The command reports nodes that die, hang or come back, and the cluster's decisions with
their reasons; 'raftkv events' shows the same.

With --detach the cluster runs in the background, and the command returns once it is ready.
An existing cluster restarts with its data and settings; flags override the saved settings.
If a node does not become ready within a minute while the others serve, all keep running; --detach
then exits with 1.`,
		Example: `  raftkv up
  raftkv up --groups 1                    # unsharded: for queues and caches
  raftkv up --nodes 5 --groups 8 --data demo --detach
  raftkv up --data second --ports auto    # alongside another cluster
  raftkv up --detach --json | jq -r .redis_url
  raftkv up --log-store boltdb --replay-budget 500ms`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.check(); err != nil {
				return err
			}
			var err error
			if o.valid, err = o.handOn(cmd.Flags(), cmd.ErrOrStderr()); err != nil {
				return err
			}
			var environ []string
			given := cmd.Flags().Changed("password")
			replaced := o.newProtection || o.password == "" && given // --password= takes it away
			if replaced {
				environ = append(environ, "RAFTKV_NEW_PROTECTION=true") // for this start alone
			}
			c, err := o.open(o.password, environ...)
			if err != nil {
				return err
			}
			o.spec.Flags = o.args(cmd.Flags())
			if replaced && given && o.passwordFile == "" {
				o.spec.Flags = append(o.spec.Flags, "--password-file=") // that of an earlier start would win
			}
			if !cmd.Flags().Changed(faultsFlag) {
				o.fixed = []string{fmt.Sprintf("--%s=%v", faultsFlag, o.breakable)}
			}
			if o.unsafe != "" && faultcontrol.UnsafeWarning(o.unsafe) == "" {
				return misuse{fmt.Errorf("unknown --unsafe mode %q (modes: %s)", o.unsafe, faultcontrol.UnsafeNames())}
			}
			if o.unsafe != "" && !o.breakable {
				return misuse{fmt.Errorf("--unsafe needs --%s", faultsFlag)}
			}
			if err := o.prepare(cmd, c); err != nil {
				return err
			}
			if o.page, err = c.Page(o.page, cmd.Flags().Changed("ui-port")); err != nil {
				return err
			}
			if err := c.Standalone(o.plain); err != nil {
				return err
			}
			if nodes, err := c.Nodes(); err == nil {
				warnUnsafe(cmd.ErrOrStderr(), unsafeOf(nodes)) // now, or at an earlier start
			}
			out := o.textOutput(cmd.OutOrStdout(), cmd.ErrOrStderr())
			if o.detach && o.page != 0 && cmd.Flags().Changed("ui-port") {
				fmt.Fprintln(out, "--ui-port has no effect with --detach: each node serves the web UI on its HTTP port.")
			}
			return o.up(cmd.Context(), c, out)
		},
	}
	f := cmd.Flags()
	o.localCluster.add(f)
	f.IntVar(&o.spec.Nodes, "nodes", 3, "number of nodes")
	f.IntVar(&o.spec.Groups, "groups", 0,
		"number of Raft groups (shards); 0: one per node; 1: unsharded, so no CROSSSLOT errors")
	f.IntVar(&o.spec.Copies, "copies", 0, "replicas per group: 1, 3, 5 or 7; 0: automatic (3; 5 for 5-6 nodes; 7 for more)")
	o.portsFlag.add(f)
	f.IntVar(&o.spec.RedisPort, "redis-port", 7001, "Redis port of the first node; the others use consecutive ports")
	f.IntVar(&o.spec.HTTPPort, "http-port", 8001, "HTTP port of the first node")
	f.IntVar(&o.spec.PeerPort, "peer-port", 9001, "peer port of the first node")
	f.IntVar(&o.plain, "standalone-port", 0,
		"first node's port for non-cluster Redis clients; the others use consecutive ports, and none moves later; "+
			"0: free ports starting at 6001")
	addPagePort(f, &o.page)
	f.IPVar(&o.pageIP, "ui-ip", loopback, "web UI bind address, e.g. 0.0.0.0 in a container; remote control requires --password")
	f.StringVar(&o.first.path, "restore", "", "initialize a new cluster from this backup, or any file that 'raftkv restore' accepts")
	f.BoolVar(&o.detach, "detach", false, "run in the background; return once the cluster is ready")
	f.BoolVar(&o.json, "json", false, "print the addresses as one line of JSON when ready; other output goes to standard error")
	o.breakable, o.history, o.logSize = true, past{Age: time.Hour, Bytes: localHistory}, localLogFileSize
	o.settings.add(f)
	showFirst(cmd, "nodes", "groups", "data", "detach")
	return cmd
}

// up starts what does not run yet and waits until all of it serves.
func (o *upOptions) up(ctx context.Context, c *localcluster.Cluster, out io.Writer) error {
	processes, err := o.startAll(ctx, c, out)
	if errors.Is(err, errInterrupted) && !o.detach {
		return nil // as asked for
	}
	state := "ready"
	switch partly := errors.Is(err, operate.ErrOthersServe); {
	case partly && o.detach:
		return fmt.Errorf("%w; see `%s`, or stop them with `%s`", err, o.command("status"), o.command("down"))
	case partly:
		fmt.Fprintln(out, err)
		state = "running"
	case err != nil:
		return err
	}
	if err := o.restoreFirst(ctx, c, out); err != nil {
		return errors.Join(err, c.StopThose(processes, operate.StopGrace))
	}
	if err := o.printAddresses(c); err != nil {
		return errors.Join(err, c.StopThose(processes, operate.StopGrace))
	}
	o.warnOfOtherCopies(ctx, out)
	if len(processes) == 0 {
		fmt.Fprintf(out, "The cluster in %s is already running. Check it with `%s`, or stop it with `%s`.\n",
			c.Dir(), o.command("status"), o.command("down"))
		if len(o.spec.Flags) > 0 {
			fmt.Fprintln(out, "The new settings take effect when the nodes restart.")
		}
		if o.detach {
			return o.restoredWhole()
		}
		return errors.New("no node was started")
	}
	if err := o.greet(ctx, out, c, state); err != nil {
		return err
	}
	if o.detach {
		return o.restoredWhole()
	}
	endTraffic := func() {}
	if o.page != 0 {
		p, err := o.servePage(c, out)
		if err != nil {
			return errors.Join(err, c.StopThose(processes, operate.StopGrace))
		}
		endTraffic = p.panel.EndTraffic
		defer func() {
			_ = p.close() // the nodes are stopped by then, which is what counts
			// An order of the page may have started one once more. What others have is theirs.
			down, err := c.Down()
			if own, err2 := c.Own(); errors.Join(err, err2) == nil && own && !down {
				_, _ = c.Stop(operate.StopGrace)
			}
		}()
	}
	err = o.watchWithPrompt(ctx, c, processes, out)
	endTraffic()
	if errors.Is(err, localcluster.ErrDown) {
		fmt.Fprintf(out, "stopped by another command; the data is kept, restart with `%s`\n", o.command("up"))
		// They still run if the order to stop came with the files of a saved copy.
		return cmp.Or(c.StopThose(processes, operate.StopGrace), o.first.incomplete)
	}
	if err != nil {
		// As when somebody removed the folder: what was started here must not stay.
		return errors.Join(err, c.StopThose(processes, operate.StopGrace))
	}
	n, err := c.Stop(operate.StopGrace)
	fmt.Fprintf(out, "stopped %s\n", humanize.Count(n, "node"))
	return cmp.Or(err, o.first.incomplete)
}

// restoreFirst brings back what the cluster is to begin with.
func (o *upOptions) restoreFirst(ctx context.Context, c *localcluster.Cluster, out io.Writer) error {
	to := &operate.Target{Addrs: o.addrs, Web: o.web(), Local: c, Password: o.password, Command: o.command}
	err := o.first.run(ctx, redisPorts{to}, out, out)
	if err != nil {
		return fmt.Errorf("%w; run `%s` to continue", err, o.command("up"))
	}
	return nil
}

// restoredWhole fails if restoreFirst has left something out: a script sees only the exit code.
func (o *upOptions) restoredWhole() error {
	if o.first.incomplete != nil {
		return fmt.Errorf("the cluster is running, but the restore is incomplete: %w", o.first.incomplete)
	}
	return nil
}

// web tells how the nodes are spoken to, whose password may change.
func (o *upOptions) web() nodeclient.Web {
	web := o.localCluster.web()
	web.Passwords = o.valid
	return web
}

// greet tells how to talk to the cluster.
func (o *upOptions) greet(ctx context.Context, out io.Writer, c *localcluster.Cluster, state string) error {
	nodes, err := c.Nodes()
	if err != nil {
		return err
	}
	groups, err := o.groups(ctx)
	if err != nil { // as without the right to look: then it is told what the cluster began with
		first, err := c.Initial()
		if err != nil {
			return err
		}
		groups = first.InitialGroups()
	}
	if groups == 0 {
		groups = len(nodes)
	}
	fmt.Fprintf(out, "Cluster %s: %s, %s; data in %s\n", state, humanize.Count(len(nodes), "node"), humanize.Count(groups, "group"), o.data)
	for _, n := range nodes {
		fmt.Fprintf(out, "  %s  redis %s  http %s  peer %s  pid %d\n", n.ID, n.Redis, n.HTTP, n.Peer, n.PID)
	}
	if err := o.printHints(ctx, out, nodes, groups); err != nil {
		return err
	}
	if o.detach {
		fmt.Fprintf(out, "Stop it with:  %s\n", o.command("down"))
		fmt.Fprintf(out, "Web UI:  http://%s\n", o.pageNode(ctx, nodes).HTTP)
		fmt.Fprintf(out, "Web UI with a guided tour of Raft:  %s\n", o.command("ui"))
	} else {
		fmt.Fprintln(out, "Ctrl-C stops it and keeps the data.")
	}
	return nil
}

// pageNode returns the node whose page to recommend. That is the last one, because the examples kill the first, unless
// it leads every group: "Kill the leader" could then not spare it.
func (o *upOptions) pageNode(ctx context.Context, nodes []localcluster.Node) localcluster.Node {
	var status wire.Status
	to := &operate.Target{Addrs: o.addrs, Web: o.web(), Password: o.password, Command: o.command}
	_, _ = to.Fetch(ctx, "/v1/status", &status) // without it, any node will do
	last := nodes[len(nodes)-1]
	if slices.ContainsFunc(status.Groups, func(g wire.GroupStatus) bool { return g.ID != shard.Controller && g.Leader != last.ID }) {
		return last
	}
	return nodes[max(0, len(nodes)-2)]
}

// groups counts those that share the slots now: some may have come or gone since the cluster began.
func (o *upOptions) groups(ctx context.Context) (n int, err error) {
	var m shard.Map
	to := &operate.Target{Addrs: o.addrs, Web: o.web(), Password: o.password, Command: o.command}
	_, err = to.Fetch(ctx, "/v1/map", &m)
	return len(m.DataGroups()), err
}

// watch tells what happens to the nodes and what the cluster decides, until ctx ends.
func (o *upOptions) watch(ctx context.Context, c *localcluster.Cluster, processes []*localcluster.Process, out io.Writer) error {
	var mu sync.Mutex // guards out and clock: both tell at any time
	clock := humanize.NewClock(time.Now())
	end := timing.Background(ctx, func(ctx context.Context) {
		events := operate.Target{Addrs: o.addrs, Web: o.web(), Password: o.password}
		// It fails if the cluster's file is gone, which Watch reports, too, or without the right to look.
		_ = events.Follow(ctx, "", func(e wire.Event) error {
			if e.Time.Before(o.served) {
				return nil // nobody has seen the cluster yet
			}
			mu.Lock()
			defer mu.Unlock()
			line := operate.BriefEvent(clock, e)
			if line == "" {
				return nil
			}
			_, err := fmt.Fprintln(out, line)
			return err
		})
	})
	err := c.Watch(ctx, processes, func(e localcluster.Event) {
		mu.Lock()
		defer mu.Unlock()
		o.report(out, clock, e)
	})
	end()
	return err
}

// report tells what happened to a node.
func (o *upOptions) report(out io.Writer, clock *humanize.Clock, e localcluster.Event) {
	n := e.Node
	text := fmt.Sprintf("%s %s (pid %d)", n.ID, e.Change, n.PID)
	switch e.Change {
	case localcluster.Ended:
		text = fmt.Sprintf("%s exited: %s (pid %d); restart it with `%s`", n.ID, e.Reason, n.PID, o.advice("node", "start", n.ID))
		if e.Reason == localcluster.CleanExitReason {
			text = fmt.Sprintf("%s stopped (pid %d)", n.ID, n.PID)
		}
	case localcluster.Stopped:
		text += fmt.Sprintf("; resume it with `%s`", o.advice("node", "resume", n.ID))
	}
	fmt.Fprintln(out, clock.Format(time.Now()), text)
}
