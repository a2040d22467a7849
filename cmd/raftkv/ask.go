package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/admin/operate"
	"raftkv/kv/cluster/datadir"
	"raftkv/kv/node"
	"raftkv/kv/security/certs"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/controller"
)

// askedNode is the flags of commands that ask any node of a cluster over HTTP.
type askedNode struct {
	local     localCluster
	addr      string
	user      string
	authority string
	insecure  bool

	once     sync.Once // for what follows: web's
	spoken   nodeclient.Web
	unspoken error
}

func (a *askedNode) add(f *pflag.FlagSet) {
	a.local.add(f)
	f.StringVar(&a.addr, "addr", "", "HTTP addresses of one or more nodes, separated by commas; default: those of the local cluster")
	f.StringVar(&a.user, "user", "", userHelp)
	f.StringVar(&a.authority, "tls-ca", "", "connect with TLS, and trust the CA certificate in this file")
	f.BoolVar(&a.insecure, "insecure", false, "allow sending the password to other machines without TLS")
}

// web tells how nodes are spoken to. The cluster that has answered first stays the one that
// is meant. May be called from any goroutine.
func (a *askedNode) web() (nodeclient.Web, error) {
	a.once.Do(func() { a.spoken, a.unspoken = a.speak() })
	return a.spoken, a.unspoken
}

// speak is web for the first time. Nodes of a local cluster speak no TLS: the authority is
// another cluster's then, by a variable that is set for good.
func (a *askedNode) speak() (nodeclient.Web, error) {
	web := nodeclient.Web{Cluster: nodeclient.NewClusterID("")}
	if a.addr == "" {
		web = a.local.web()
	}
	web.User, web.Insecure, web.Passwords = a.user, a.insecure, clusterPasswords()
	if a.authority == "" || a.addr == "" && a.local.begun() {
		return web, nil
	}
	config, err := certs.Client(a.authority)
	if err != nil {
		return web, misuse{fmt.Errorf("--tls-ca: %w", err)}
	}
	web.TLS = config
	return web, nil
}

// addrs lists the HTTP addresses of the cluster's nodes, those first that answer
// soonest.
func (l *localCluster) addrs() ([]string, error) {
	c, err := l.open("")
	if err != nil {
		return nil, err
	}
	_, err = c.Nodes()
	if _, addr := datadir.Whose(l.data); errors.Is(err, localcluster.ErrNoCluster) && addr != "" {
		return []string{addr}, nil // of the node that was started by serve
	}
	if errors.Is(err, localcluster.ErrNoCluster) && l.data == defaultData {
		return []string{node.DefaultHTTP}, nil // of a node that was started by serve, perhaps
	}
	if err != nil {
		return nil, err
	}
	id, _ := c.ID()
	if running, err := c.Running(); id == "" && running == 0 && err == nil {
		// Nobody could tell these nodes from others that have their addresses now.
		return nil, fmt.Errorf("%w: the cluster in %s has not run yet: start it with `%s`", operate.ErrNoAnswer, c.Dir(), l.command("up"))
	}
	return operate.LocalAddrs(c)
}

// addrs lists the HTTP addresses to ask, in this order.
func (a *askedNode) addrs() ([]string, error) {
	if a.addr == "" {
		return a.local.addrs()
	}
	var addrs []string
	for given := range strings.SplitSeq(a.addr, ",") {
		addr := strings.TrimSpace(given)
		if strings.HasPrefix(addr, "https://") && a.authority == "" {
			return nil, misuse{errors.New("an https address needs --tls-ca FILE, the CA certificate that signed the node's certificate")}
		}
		addr = strings.TrimRight(strings.TrimPrefix(strings.TrimPrefix(addr, "https://"), "http://"), "/")
		if addr != "" && !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	if len(addrs) == 0 {
		return nil, misuse{fmt.Errorf("--addr %q is empty: expected an address such as 127.0.0.1:8001", a.addr)}
	}
	return addrs, nil
}

// cluster is the cluster as those commands reach it that only ask and order: its
// processes are at hand if it is a local one.
func (a *askedNode) cluster(cmd *cobra.Command) (*operate.Target, error) {
	web, err := a.web()
	if err != nil {
		return nil, err
	}
	c := &operate.Target{
		Addrs: a.addrs, Web: web, Password: web.Passwords.Newest(), Command: a.command,
		Progress: func(line string) { fmt.Fprintln(cmd.ErrOrStderr(), line) },
	}
	if a.addr != "" || !a.local.begun() {
		return c, nil
	}
	c.Local, err = a.local.open(c.Password)
	return c, err
}

// command is a command line that asks the same cluster: it can be copied as it is.
func (a *askedNode) command(words ...string) string {
	if a.addr == "" {
		return a.local.command(words...)
	}
	text := program() + " " + strings.Join(words, " ") + " --addr " + localcluster.ShellQuote(a.addr)
	if a.authority != "" {
		text += " --tls-ca " + localcluster.ShellQuote(a.authority)
	}
	return text
}

// fetch asks one address after the other for a path, and decodes the first answer
// into out.
func (a *askedNode) fetch(ctx context.Context, path string, out any) (raw []byte, err error) {
	c, err := a.cluster(nil)
	if err != nil {
		return nil, err
	}
	return c.Fetch(ctx, path, out)
}

// web tells how the nodes of the local cluster are spoken to. A folder without a cluster
// means any.
func (l *localCluster) web() nodeclient.Web {
	if c, err := l.open(""); err == nil {
		return operate.LocalWeb(c)
	}
	return nodeclient.Web{Cluster: nodeclient.NewClusterID("")}
}

// view is what the cluster shall be and what it is, as one node sees it.
type view struct {
	m      *shard.Map
	status wire.Status
}

func (a *admin) shardMap(ctx context.Context) (*shard.Map, error) {
	m := new(shard.Map)
	_, err := a.fetch(ctx, "/v1/map", m)
	return m, err
}

func (a *admin) look(ctx context.Context) (v view, err error) {
	if v.m, err = a.shardMap(ctx); err != nil {
		return v, err
	}
	_, err = a.fetch(ctx, "/v1/status", &v.status)
	return v, err
}

// leads returns how many groups with slots a node leads.
func (v view) leads(node string) (n int) {
	for _, g := range v.status.Groups {
		if g.ID != shard.Controller && g.Leader == node {
			n++
		}
	}
	return n
}

// answers tells whether a node answered the one that was asked.
func (v view) answers(node string) bool {
	n := v.status.Node(node)
	return n != nil && n.State == wire.NodeUp
}

// admin is the flags of commands that look at a cluster or change it: any node is
// asked. The password comes from the environment alone: on a command line it would
// be seen by every user of the machine.
type admin struct {
	askedNode
	json     bool
	database int // of keys
}

func (a *admin) add(f *pflag.FlagSet) {
	a.askedNode.add(f)
	f.BoolVar(&a.json, "json", false, "print JSON")
}

// addDatabase adds the flag of commands about keys.
func (a *admin) addDatabase(f *pflag.FlagSet) {
	f.IntVar(&a.database, "database", 0, "the keys' database, 0 to 15")
}

// cluster is askedNode's; what it tells goes to standard error if standard output is
// for JSON.
func (a *admin) cluster(cmd *cobra.Command) (*operate.Target, error) {
	c, err := a.askedNode.cluster(cmd)
	if err == nil {
		c.Progress = func(line string) { a.progress(cmd, "%s", line) }
	}
	return c, err
}

// order is operate.Target.Order.
func (a *admin) order(ctx context.Context, method, path string, body, out any) error {
	c, err := a.askedNode.cluster(nil)
	if err != nil {
		return err
	}
	return c.Update(ctx, method, path, body, out)
}

// changeMap orders a change of the shard map and says that it is done, or what is so already.
func (a *admin) changeMap(cmd *cobra.Command, method, path string, body any, done, already string) error {
	var reply controller.Reply
	if err := a.order(cmd.Context(), method, path, body, &reply); err != nil {
		return err
	}
	if !reply.Changed {
		done = already
	}
	return a.say(cmd, reply, "%s", done)
}

// print shows what a command found or did: as JSON if that was asked for, else as
// text does.
func (a *admin) print(cmd *cobra.Command, result any, text func(io.Writer) error) error {
	out := cmd.OutOrStdout()
	if !a.json {
		return text(out)
	}
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	return encoder.Encode(result)
}

// say prints a result whose text is one line.
func (a *admin) say(cmd *cobra.Command, result any, format string, args ...any) error {
	return a.print(cmd, result, func(out io.Writer) error {
		_, err := fmt.Fprintf(out, format+"\n", args...)
		return err
	})
}

// progress prints a line while a command waits, on standard error if standard
// output is for JSON.
func (a *admin) progress(cmd *cobra.Command, format string, args ...any) {
	out := cmd.OutOrStdout()
	if a.json {
		out = cmd.ErrOrStderr()
	}
	fmt.Fprintf(out, format+"\n", args...)
}

// placeHeader is that of placeText.
const placeHeader = "REDIS,HTTP,PEER"

// placeText shows a node's three addresses in a column: its host once, if that is the same.
func placeText(redis, http, peer string) string {
	host, _, err := net.SplitHostPort(redis)
	text := redis
	for _, addr := range []string{http, peer} {
		if h, port, wrong := net.SplitHostPort(addr); err == nil && wrong == nil && h == host {
			addr = port
		}
		text += "," + addr
	}
	return strings.TrimRight(text, ",")
}

// completePatience is how long a shell may wait for names.
const completePatience = time.Second

// nodeNames tells shells which nodes there are, for commands that take one. Those of a local
// cluster are known while it is stopped, too.
func (a *askedNode) nodeNames(cmd *cobra.Command, args []string, _ string) (names []string, _ cobra.ShellCompDirective) {
	if len(args) > 0 || fromEnvironment(cmd.Flags()) != nil || expandHome(cmd.Flags()) != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), completePatience)
	defer cancel()
	var status wire.Status
	if _, err := a.fetch(ctx, "/v1/status", &status); err == nil {
		for _, n := range status.Nodes {
			names = append(names, n.ID)
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	}
	if c, err := a.local.open(""); err == nil && a.addr == "" {
		nodes, _ := c.Nodes() // without a cluster there are no names
		for _, n := range nodes {
			names = append(names, n.ID)
		}
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
