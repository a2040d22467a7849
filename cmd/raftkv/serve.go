package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftkv/kv"
	"raftkv/kv/admin/localcluster"
	"raftkv/kv/cluster/datadir"
	"raftkv/kv/node"
	"raftkv/kv/platform/descriptor"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/memory"
	"raftkv/kv/platform/sanitize"
	"raftkv/kv/platform/timing"
	"raftkv/shard"
)

func newServe() *cobra.Command {
	o := new(serveOptions)
	cmd := &cobra.Command{
		Use:   "serve --id ID --data DIR [--bootstrap] [--join ADDR[,ADDR] | --join-token-file FILE]",
		Short: "Run one node",
		Long: `Run one node until it is told to stop (Ctrl-C, SIGTERM).

With a new data folder, a node needs one of these:
  --bootstrap          begins a new cluster with this node
  --join-token-file    joins a cluster, with the token of 'raftkv node invite'
  --join               joins a cluster by the peer address of any of its nodes, with its
                       password if it has one
The folder remembers the node's name, addresses and cluster. A restart needs --data, and the
TLS files and the password if the cluster has them.

With both --bootstrap and --join, all nodes can keep the same settings. The first node of the
list begins a cluster only when all the others have answered that they have none. In every
other case a new node joins or waits. List the peer addresses as the nodes announce them.

A new cluster makes its groups once it has --initial-nodes nodes.

The log is log/node.jsonl in the data folder. Its warnings and errors, the ends of alerts, starts,
stops and elections also go to standard error, as JSON lines that 'logfilter -' reads.

--config names a YAML file with any of these flags, such as 'log-level: debug'. Variables and
the command line win. The node reads the file again when it changes, or at SIGHUP.`,
		Example: `  raftkv serve --id n1 --data /var/lib/raftkv --bootstrap
  raftkv serve --id n2 --data /srv/n2 --join 127.0.0.1:9001 \
      --redis 127.0.0.1:7002 --http 127.0.0.1:8002 --peer 127.0.0.1:9002
  raftkv serve --data /var/lib/raftkv     # again
  RAFTKV_PASSWORD=... raftkv serve --id n1 --data /var/lib/raftkv \
      --bootstrap --join 10.0.0.1:9001,10.0.0.2:9001,10.0.0.3:9001 \
      --redis 10.0.0.1:7001 --http 10.0.0.1:8001 --peer 10.0.0.1:9001 \
      --tls-cert certs/10.0.0.1.crt --tls-key certs/10.0.0.1.key --tls-ca certs/ca.crt`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := o.complete(cmd.Flags(), cmd.ErrOrStderr())
			if err == nil {
				err = o.serve(cmd)
			}
			return o.withExample(err)
		},
	}
	o.add(cmd.Flags())
	showFirst(cmd, "id", "data", "redis", "http", "peer", "bootstrap", "join", "join-token-file", configFlag)
	return cmd
}

// withExample adds arguments that work to the error of a new node that was told nothing about itself, as by the image's default command.
// The errors alone would name one missing flag after the other.
func (o *serveOptions) withExample(err error) error {
	c := &o.config
	if err == nil || c.Dir == "" || c.ID != "" || c.Bootstrap || len(c.Join) > 0 || datadir.Begun(c.Dir) {
		return err
	}
	example := "serve --data=" + localcluster.ShellQuote(c.Dir) + " --id=n1 --bootstrap"
	if c.Listen != "" {
		example += " --listen=" + localcluster.ShellQuote(c.Listen) + " --insecure"
	}
	return fmt.Errorf("%w\nTo try a single node in a network that you trust, use these arguments:\n  %s", err, example)
}

// serve runs the node until it fails or is to stop.
func (o *serveOptions) serve(cmd *cobra.Command) error {
	c := &o.config
	if o.scheduling.value == "batch" {
		if err := localcluster.ScheduleAsBatch(); err != nil {
			fmt.Fprintf(cmd.ErrOrStderr(), "raftkv: the kernel refuses --scheduling=batch, so it stays as it is: %v\n", err)
		}
	}
	switch err := o.first.prepare(c.Dir, datadir.Begun(c.Dir)); {
	case errors.Is(err, errAlreadyBootstrapped): // by a service, which is started with the same flags each time
		fmt.Fprintf(cmd.ErrOrStderr(), "raftkv: --restore is left out: %v\n", err)
	case err != nil:
		return err
	}
	warnUnsafe(cmd.ErrOrStderr(), c.Unsafe)
	c.Version = versionText()
	own := nodePage{config: c}
	defer own.close()
	c.Page = own.open
	local := own.local(c.ID)
	share := memoryShare{total: memory.Total, local: local}
	c.Memory = share.read()
	memory.SetSoftLimit(c.Memory)
	if local != nil && !c.TLS.Given() { // the commands for local clusters speak no TLS
		c.Processes = &siblings{localCluster{data: local.Dir()}, c}
	}
	c.Poisoned = func(p node.Poison) { reportPoison(cmd.ErrOrStderr(), c.Dir, p) }
	console := findConsoleLog(c.Dir)
	if console == nil {
		c.Console = cmd.ErrOrStderr()
	}

	handleSignals(cmd.Context()) // a node that is stopped while it opens its data still shuts down in order
	opened := askForTime()
	n, err := node.Open(*c)
	opened()
	if err != nil {
		return err
	}
	if warning := n.OpenWarning(); warning != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), "raftkv: "+warning)
	}
	serves := make(chan struct{})
	defer timing.Background(context.Background(), func(ctx context.Context) { paceGarbage(ctx, serves, n.Hurry, n.RedisClients) })()
	greeting := fmt.Sprintf("node %s%s%s/log/node.jsonl\n", n.ID(), logline.ConsoleRuns, c.Dir)
	fmt.Fprint(cmd.OutOrStdout(), greeting)
	if console != nil {
		defer timing.Background(context.Background(), func(ctx context.Context) { console.follow(ctx, greeting) })()
	}
	ending, end := context.WithCancel(cmd.Context())
	var background sync.WaitGroup
	background.Go(func() {
		select {
		case <-serves:
			o.first.intoNode(ending, cmd, n, c)
		case <-ending.Done():
		}
	})
	background.Go(func() { o.keepReloading(ending, cmd.Flags(), n, cmd.ErrOrStderr()) })
	background.Go(func() { share.follow(ending, n, c.Memory) })
	failed := attend(cmd, n, serves)
	tellSystemd("STOPPING=1")
	end()
	background.Wait()
	if failed != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "raftkv: node %s stops: %v\n", n.ID(), failed)
	}
	own.endTraffic()
	if err := n.Close(); err != nil && failed == nil {
		return err
	}
	return failed
}

const (
	// readyPause is how often a node is asked whether it serves, until it does.
	readyPause = 100 * time.Millisecond
	// readyPatience is how long it may take until a person is told what it waits for.
	readyPatience = 3 * time.Second
	// unitPatience is how long a service manager waits for a node that waits for others: they
	// may be started only when it goes on.
	unitPatience = 20 * time.Second
)

// attend tells when the node serves, by closing serves, too, or what it waits for, and
// returns when the node has failed or is to stop.
func attend(cmd *cobra.Command, n *node.Node, serves chan<- struct{}) error {
	began, told, toldUnit := time.Now(), false, false
	for {
		ctx, cancel := context.WithTimeout(cmd.Context(), readyPause)
		failed := n.Wait(ctx)
		cancel()
		if failed != nil || cmd.Context().Err() != nil {
			return failed
		}
		ctx, cancel = context.WithTimeout(cmd.Context(), time.Second)
		err := n.Ready(ctx)
		cancel()
		if err == nil {
			close(serves)
			tellSystemd("READY=1\nSTATUS=serves")
			fmt.Fprintf(cmd.OutOrStdout(), "node %s serves\n", n.ID())
			return n.Wait(cmd.Context())
		}
		if !told && time.Since(began) > readyPatience {
			told = true
			fmt.Fprintf(cmd.ErrOrStderr(), "raftkv: node %s %s: %v\n", n.ID(), logline.ServesLater, waitsFor(err))
		}
		if !toldUnit && time.Since(began) > unitPatience {
			toldUnit = true
			tellSystemd("READY=1\nSTATUS=does not serve yet: " + sanitize.Line(err.Error()))
		}
	}
}

// waitsFor adds to why a node does not serve yet what it waits for.
func waitsFor(err error) error {
	switch {
	case errors.Is(err, kv.ErrNoLeader):
		return fmt.Errorf("%w. It waits for the other nodes: most of them must run", err)
	case errors.Is(err, kv.ErrUnserved), errors.Is(err, kv.ErrNotBegun):
		return fmt.Errorf("%w. A new cluster serves when it has --initial-nodes nodes: start the others with --join", err)
	}
	return err
}

// serveOptions are the flags of serve.
type serveOptions struct {
	settings
	config    node.Config // once they are complete
	tokenFile string
	first     bootstrapRestore
	file      configFile
}

func (o *serveOptions) add(f *pflag.FlagSet) {
	c := &o.config
	f.StringVar(&o.file.path, configFlag, "", "YAML file with any of these flags by their names; 'raftkv config check' tries one")
	f.StringVar(&c.ID, "id", "", "the node's permanent name in the cluster")
	f.StringVar(&c.Dir, "data", "", "data folder of this node")
	f.StringVar(&c.Redis, "redis", "", "address for Redis clients (default "+node.DefaultRedis+", or as before)")
	f.StringVar(&c.HTTP, "http", "", "address for HTTP (default "+node.DefaultHTTP+", or as before)")
	f.StringVar(&c.Peer, "peer", "", "address for other nodes (default "+node.DefaultPeer+", or as before)")
	f.StringVar(&c.Standalone, "standalone-addr", "", "address for clients without cluster support: there the node acts as one server with all keys")
	f.StringVar(&c.Sentinel, "sentinel-addr", "", "separate address for Redis Sentinel; by default --standalone-addr also acts as one")
	f.StringVar(&c.Replica, "replica", "", "with --advertise-replicas: address for clients that read from replicas (default: the Redis port + 10000, or a free one)")
	f.StringVar(&c.Listen, "listen", "", "host to listen on, such as 0.0.0.0 in a container or behind NAT; default: the hosts of the node's addresses")
	f.StringVar(&c.AnnounceRedis, "announce-redis", "", "address that nodes give to clients instead of --redis, behind NAT or mapped ports")
	f.StringVar(&c.AnnounceHTTP, "announce-http", "", "address that nodes give to clients instead of --http")
	f.StringVar(&c.AnnounceStandalone, "announce-standalone", "",
		"address that nodes give to Sentinel clients instead of --standalone-addr")
	f.StringVar(&c.AnnounceSentinel, "announce-sentinel", "", "address that nodes give to Sentinel clients instead of --sentinel-addr")
	f.StringVar(&c.AnnouncePeer, "announce-peer", "", "address that other nodes connect to instead of --peer")
	f.BoolVar(&c.Bootstrap, "bootstrap", false,
		"begin a new cluster with this node; with --join: only if it is the first of that list, and all others say that they have none")
	f.StringVar(&o.first.path, "restore", "", "with --bootstrap: begin with the keys of this backup, or another file that 'raftkv restore' takes")
	f.IntVar(&c.Groups, "groups", 0,
		"with --bootstrap: how many groups the cluster begins with; 0: as many as --initial-nodes; "+
			"1: undivided, so that every port takes any keys together")
	f.IntVar(&c.InitialNodes, "initial-nodes", 1,
		"with --bootstrap: the cluster makes its groups once it has this many nodes; with --join the default is the length of that list")
	f.IntVar(&c.Copies, "copies", shard.DefaultCopies, "with --bootstrap: how many nodes have a copy of each group, if there are that many: 1, 3, 5 or 7; 'raftkv copies' changes it")
	f.StringSliceVar(&c.Join, "join", nil, "join the cluster of the nodes at these peer addresses")
	f.StringVar(&c.JoinToken, "join-token", "", "join the cluster with this token, which 'raftkv node invite' prints; prefer a file or RAFTKV_JOIN_TOKEN")
	f.StringVar(&o.tokenFile, "join-token-file", "", "file with the join token")
	f.StringVar(&c.TLS.Cert, "tls-cert", "", "file with the node's certificate, for TLS on all ports; read again when it changes")
	f.StringVar(&c.TLS.Key, "tls-key", "", "file with the private key of --tls-cert")
	f.StringVar(&c.TLS.CA, "tls-ca", "", "file with the CA certificate that signed all nodes' certificates")
	f.BoolVar(&c.Insecure, "insecure", false, "permit other machines to connect without TLS and a password")
	o.settings.add(f)
}

// complete adds to the flags what the configuration file says, and refuses what no node can
// work with.
func (o *serveOptions) complete(f *pflag.FlagSet, warn io.Writer) error {
	c := &o.config
	if err := o.file.fill(f); err != nil {
		return err
	}
	if err := expandHome(f); err != nil { // of what the file says, too
		return err
	}
	if c.Dir == "" {
		return misuse{errors.New("a data folder is needed: --data DIR")}
	}
	if err := checkUnexpanded(c.Dir, warn); err != nil {
		return err
	}
	for i := range c.Join { // as in "a:1, b:1"
		c.Join[i] = strings.TrimSpace(c.Join[i])
	}
	c.Join = slices.DeleteFunc(c.Join, func(addr string) bool { return addr == "" })
	if _, filed := o.file.settings["join-token"]; c.JoinToken != "" && !filed && c.JoinToken != os.Getenv("RAFTKV_JOIN_TOKEN") {
		fmt.Fprintln(warn, "raftkv: every user of this machine can see --join-token, in ps: use --join-token-file or RAFTKV_JOIN_TOKEN")
	}
	if c.TLS.Key != "" {
		warnOfPermissions(warn, c.TLS.Key, "a private key", otherPermissions)
	}
	if err := readToken(&c.JoinToken, o.tokenFile); err != nil {
		return err
	}
	if c.Bootstrap && c.JoinToken != "" {
		return misuse{errors.New("--bootstrap begins a new cluster, and a join token enters one that exists: give one of them")}
	}
	if _, filed := o.file.settings["join"]; filed && c.Bootstrap && len(c.Join) == 0 {
		fmt.Fprintf(warn, "raftkv: --bootstrap overrides join in %s, so an empty folder begins a cluster without asking: "+
			"write 'bootstrap: true' into that file instead\n", o.file.path)
	}
	if !f.Changed("initial-nodes") {
		c.InitialNodes = 0 // the default depends on --join
	}
	if o.first.path != "" && c.Bootstrap && len(c.Join) > 0 {
		return misuse{errors.New("--restore is for new clusters, and with --join the node may enter one that exists: " +
			"start without --restore, then run 'raftkv restore'")}
	}
	if o.first.path != "" && !c.Bootstrap {
		return misuse{errors.New("--restore is for new clusters, and needs --bootstrap; 'raftkv restore' brings keys into one that runs")}
	}
	if err := o.check(); err != nil {
		return err
	}
	o.file.warnIfReadable(warn)
	_, o.passwords.filed = o.file.settings["password"]
	valid, err := o.settle(f, warn)
	if err != nil {
		return err
	}
	o.apply(c)
	c.Passwords = valid
	return nil
}

// readToken takes the join token from its file, if there is one.
func readToken(token *string, file string) error {
	if file == "" {
		return nil
	}
	if *token != "" {
		return misuse{errors.New("--join-token and --join-token-file say the same: give one of them")}
	}
	b, err := descriptor.ReadFile(file)
	if err != nil {
		return fmt.Errorf("--join-token-file: %w", err)
	}
	*token = strings.TrimSpace(strings.TrimPrefix(string(b), "\ufeff"))
	if *token == "" {
		return fmt.Errorf("--join-token-file: %s is empty; `raftkv node invite` prints a token", file)
	}
	return nil
}

// A service manager ends a service that does not say in time that it has started, and a node with
// much data may open it for longer. So it asks for extension anew, each extendEvery.
const (
	extension   = 60 * time.Second
	extendEvery = 10 * time.Second
)

// askForTime asks the service manager for patience until what it returns is called.
func askForTime() (opened func()) {
	return timing.Background(context.Background(), func(ctx context.Context) {
		for ctx.Err() == nil {
			tellSystemd(fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d\nSTATUS=opens its data", extension.Microseconds()))
			timing.Pause(ctx, extendEvery)
		}
	})
}

// tellSystemd tells the service manager how far the node is, such as "READY=1", if it was
// started by one that wants to know: see sd_notify(3).
func tellSystemd(state string) {
	path := os.Getenv("NOTIFY_SOCKET") // @ begins an abstract one, in Go's words, too
	if path == "" {
		return
	}
	conn, err := net.Dial("unixgram", path)
	if err != nil {
		return // it asks again, by its time limit
	}
	defer conn.Close()
	_, _ = conn.Write([]byte(state))
}
