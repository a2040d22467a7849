package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/admin/operate"
	"raftkv/kv/frontend/httpapi"
	"raftkv/kv/node"
	"raftkv/kv/security/access"
	"raftkv/kv/security/certs"
	"raftkv/kv/ui/console"
	"raftkv/kv/ui/controls"
	"raftkv/kv/ui/page"
	"raftkv/shard"
)

const (
	// pagePort is the page's port, unless it is taken.
	pagePort = 8000
	// pagePorts is the number of ports to try. They are far apart, because the ports next to the first one belong to nodes,
	// which may be down at the moment.
	pagePorts, pagePortStep = 50, 100
)

var loopback = net.IPv4(127, 0, 0, 1)

// noPageUsage ends the help of --ui-port in commands that can run without the page.
const noPageUsage = "; 0: no web UI"

func addPagePort(f *pflag.FlagSet, port *int) {
	*port = pagePort
	f.Var((*portNumber)(port), "ui-port", "web UI port; if it is in use, the next free one in steps of 100"+noPageUsage)
}

// portNumber is a flag's port; 0: none.
type portNumber int

var _ pflag.Value = (*portNumber)(nil)

func (p *portNumber) Set(text string) error {
	n, err := strconv.ParseUint(text, 10, 16)
	if err == nil {
		*p = portNumber(n)
	}
	return err
}

func (p *portNumber) String() string { return strconv.Itoa(int(*p)) }

func (*portNumber) Type() string { return "int" }

func newUI() *cobra.Command {
	var where askedNode
	var port int
	cmd := &cobra.Command{
		Use:        "ui",
		SuggestFor: []string{"tour"},
		Short:      "Serve the web UI, to watch a cluster and inject faults",
		Long: `Serve a page that shows what a cluster does: who leads, what clients notice, what is
broken and why, in one sentence and on one time axis. Its buttons break nodes, links,
disks and clocks, and undo that. 'raftkv up' serves it, too, and so does each node at
its own HTTP address; this command serves it for any cluster that it can reach.`,
		Example: `  raftkv ui
  raftkv ui --addr 10.0.0.7:8001 --ui-port 9000`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := where.cluster(cmd)
			if err != nil {
				return err
			}
			if port == 0 {
				return misuse{errors.New("invalid --ui-port 0: give a port from 1 to 65535, or omit the flag to use the default port")}
			}
			if _, err := c.Fetch(cmd.Context(), "/v1/map", new(map[string]any)); err != nil {
				return err
			}
			p, err := openPage(c, loopback, port)
			if err != nil {
				return err
			}
			p.reportMove(cmd.ErrOrStderr(), port)
			fmt.Fprintf(cmd.OutOrStdout(), "Watch the cluster at %s\nCtrl-C ends the page, not the cluster.\n", p.url())
			<-cmd.Context().Done()
			return p.close()
		},
	}
	where.add(cmd.Flags())
	addPagePort(cmd.Flags(), &port)
	page := cmd.Flags().Lookup("ui-port")
	page.Usage = strings.TrimSuffix(page.Usage, noPageUsage)
	return cmd
}

// servePage serves the page of the cluster that up runs.
func (o *upOptions) servePage(c *localcluster.Cluster, out io.Writer) (*pageServer, error) {
	p, err := openPage(&operate.Target{Addrs: o.addrs, Web: o.web(), Local: c, Password: o.password, Command: o.command}, o.pageIP, o.page)
	if err == nil {
		p.reportMove(out, o.page)
		fmt.Fprintf(out, "Web UI:  %s\n", p.url())
	}
	return p, err
}

// pageServer serves the page beside a cluster.
type pageServer struct {
	panel    *controls.Panel
	console  *console.Console
	scenario *scenarioTabs
	server   *http.Server
	listener net.Listener
	served   chan error
	stopping chan struct{}
}

// openPage serves the page at port, or at the next one that is free. It must be closed.
func openPage(c *operate.Target, ip net.IP, port int) (*pageServer, error) {
	listener, err := listenFrom(ip, port)
	if err != nil {
		return nil, err
	}
	on := *c // a copy that does not report its waits
	on.Progress = func(string) {}
	p := &pageServer{listener: listener, served: make(chan error, 1), stopping: make(chan struct{})}
	p.console = console.New(console.Options{
		Local: c.Local, Addrs: addrsOf(c), Web: c.Web, Password: c.Password, ForwardAddressed: true,
	})
	p.panel = controls.New(controls.Options{Cluster: &on, Console: p.console})
	options := page.Options{Report: p.panel.WriteReport, Stopping: p.stopping}
	if c.Password != "" {
		options.Password = adminsOf(c)
	}
	p.scenario = &scenarioTabs{password: options.Password}
	options.Scenarios = controls.Scenarios(p.scenario.open)
	mux, own := http.NewServeMux(), page.New(p.panel, options)
	mux.Handle("/", own)
	mux.Handle(scenarioPath+"/", p.scenario)
	// The page of a scenario that has ended can still open another one, or leave.
	mux.Handle(scenarioPath+"/page/scenario", http.StripPrefix(scenarioPath, own))
	p.server = &http.Server{Handler: withTab(mux), ReadHeaderTimeout: 10 * time.Second}
	go func() { p.served <- p.server.Serve(listener) }()
	return p, nil
}

// reportMove says so if the page did not get the wanted port.
func (p *pageServer) reportMove(out io.Writer, wanted int) {
	if at, ok := p.listener.Addr().(*net.TCPAddr); ok && at.Port != wanted {
		fmt.Fprintf(out, "port %d is in use, so the web UI uses port %d\n", wanted, at.Port)
	}
}

func addrsOf(c *operate.Target) []string {
	addrs, _ := c.Addrs() // without any, the console says so when it is used
	return addrs
}

func listenFrom(ip net.IP, port int) (listener net.Listener, err error) {
	err = fmt.Errorf("invalid port %d", port) // it may have been saved by an earlier start
	for next := port; next < port+pagePorts*pagePortStep && next <= 65535; next += pagePortStep {
		addr := net.JoinHostPort(ip.String(), strconv.Itoa(next))
		if err = localcluster.CheckFree(addr); err == nil {
			listener, err = net.Listen("tcp", addr)
		}
		if !errors.Is(err, syscall.EADDRINUSE) {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("cannot open a port for the web page: %w; choose another one with --ui-port", err)
	}
	return listener, nil
}

func (p *pageServer) url() string {
	if addr, ok := p.listener.Addr().(*net.TCPAddr); ok && addr.IP.IsUnspecified() {
		return fmt.Sprintf("http://%v:%d", loopback, addr.Port)
	}
	return "http://" + p.listener.Addr().String()
}

// close stops the page, and ends the temporary faults that were injected from it.
func (p *pageServer) close() error {
	close(p.stopping)
	p.scenario.close()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	err := p.server.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		err = p.server.Close()
	}
	if served := <-p.served; !errors.Is(served, http.ErrServerClosed) {
		err = errors.Join(err, served)
	}
	p.panel.Close()
	p.console.Close()
	return err
}

// nodePage is the page that a node serves at its HTTP port.
type nodePage struct {
	config  *node.Config
	panel   *controls.Panel
	console *console.Console

	renew        func() http.Handler
	gate         *access.Authenticator // of the node
	mu           sync.Mutex            // guards all but renew, gate, and config.Password
	current      http.Handler          // nil until the first request
	trafficEnded bool                  // the node stops, so there are no test clients
}

// open returns the page, which is recreated when the cluster's password changes.
func (p *nodePage) open(id, addr string, names []string, gate *access.Authenticator, stopping <-chan struct{}) http.Handler {
	p.gate = gate
	p.renew = func() http.Handler { return p.make(id, addr, names, stopping) }
	return p
}

// ServeHTTP serves the page, using the current password.
func (p *nodePage) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	if newest := p.config.Passwords.Newest(); p.current == nil || newest != p.config.Password {
		p.closeOld()
		p.config.Password = newest
		p.current = p.renew()
	}
	current := p.current
	if _, failed := current.(errorHandler); failed {
		p.current = nil // the next request may succeed
	}
	p.mu.Unlock()
	current.ServeHTTP(w, r)
}

// make creates the page. Like a separately served page, it queries the node over HTTP.
func (p *nodePage) make(id, addr string, names []string, stopping <-chan struct{}) http.Handler {
	c := &operate.Target{
		Addrs: func() ([]string, error) { return []string{addr}, nil }, Password: p.config.Password,
		Web:     nodeclient.Web{Cluster: nodeclient.NewClusterID(""), Insecure: p.config.Insecure},
		Command: (&localCluster{data: defaultData}).command, Progress: func(string) {},
	}
	if p.config.TLS.Given() {
		config, err := certs.Client(p.config.TLS.CA)
		if err != nil {
			return errorHandler{err}
		}
		c.Web.TLS = config
	}
	if local := p.local(id); local != nil {
		c.Local, c.Command = local, (&localCluster{data: local.Dir()}).command
	}
	p.console = console.New(console.Options{
		Local: c.Local, Addrs: []string{addr}, Web: c.Web, Password: c.Password, ForwardAddressed: true,
	})
	on := controls.Options{Cluster: c, Node: id, Console: p.console}
	if c.Local != nil {
		on.DetachedCommand = func(words ...string) *exec.Cmd { return command(c.Password, append(words, "--data", c.Local.Dir())...) }
	}
	p.panel = controls.New(on)
	if p.trafficEnded {
		p.panel.EndTraffic()
	}
	options := page.Options{Node: id, Names: names, Report: p.panel.WriteReport, Stopping: stopping}
	options.Peers = func(ctx context.Context) (addrs []string) {
		var m shard.Map
		_, _ = c.Fetch(ctx, "/v1/map", &m) // without it the page works all the same, at this node
		for _, n := range m.Nodes {
			addrs = append(addrs, n.HTTP)
		}
		return addrs
	}
	if c.Password != "" {
		options.Password = httpapi.Authorized(p.gate)
	}
	return page.New(p.panel, options)
}

// command prepares to run this program without the environment variables that configure this node.
func command(secret string, words ...string) *exec.Cmd {
	self, err := os.Executable()
	if err != nil {
		self = os.Args[0]
	}
	c := exec.Command(self, words...)
	c.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "RAFTKV_") })
	if secret != "" {
		c.Env = append(c.Env, passwordVariable+"="+secret)
	}
	return c
}

// endTraffic stops the test clients before the node stops.
func (p *nodePage) endTraffic() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.trafficEnded = true
	if p.panel != nil {
		p.panel.EndTraffic()
	}
}

func (p *nodePage) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeOld()
}

// closeOld must be called with mu held.
func (p *nodePage) closeOld() {
	if p.panel != nil {
		p.panel.Close()
		p.console.Close()
		p.panel, p.console = nil, nil
	}
}

// local returns the local cluster that the node belongs to, or nil. The page uses it to kill and start the other nodes.
func (p *nodePage) local(id string) *localcluster.Cluster {
	of := localCluster{data: filepath.Dir(p.config.Dir)}
	c, err := of.open(p.config.Password)
	if err != nil {
		return nil
	}
	n, err := c.Node(id)
	if err != nil || filepath.Base(n.Dir) != filepath.Base(p.config.Dir) {
		return nil
	}
	return c
}

// errorHandler answers every request with the reason why there is no page.
type errorHandler struct{ err error }

func (b errorHandler) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	http.Error(w, fmt.Sprintf("the web page is unavailable: %v", b.err), http.StatusInternalServerError)
}
