package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
	"raftkv/kv/cluster/datadir"
	"raftkv/kv/platform/humanize"
)

// defaultData is where a local cluster lies unless --data says otherwise.
const defaultData = "raftkv-data"

// localCluster is the --data flag of commands for a cluster on this machine.
type localCluster struct{ data string }

func (l *localCluster) add(f *pflag.FlagSet) {
	f.StringVar(&l.data, "data", defaultData, "data directory of the local cluster")
}

// open returns the cluster; its nodes run this very program, with these variables, too.
func (l *localCluster) open(password string, environ ...string) (*localcluster.Cluster, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	if password != "" {
		environ = append(environ, passwordVariable+"="+password)
	}
	return localcluster.Open(l.data, self, environ...)
}

// begun tells whether there is a cluster.
func (l *localCluster) begun() bool {
	c, err := l.open("")
	if err != nil {
		return false
	}
	_, err = c.Nodes()
	return err == nil
}

// command is a command line for this cluster that the user can type as it is, in
// any folder unless the cluster's is the default one.
func (l *localCluster) command(words ...string) string {
	text := program() + " " + strings.Join(words, " ")
	if l.data == defaultData && os.Getenv("RAFTKV_ADDR") == "" && os.Getenv("RAFTKV_DATA") == "" {
		return text
	}
	if abs, err := filepath.Abs(l.data); err == nil {
		return text + " --data " + localcluster.ShellQuote(abs)
	}
	return text + " --data " + localcluster.ShellQuote(l.data)
}

// why is a command line that says by the nodes' logs what has gone wrong since a time.
func (l *localCluster) why(since time.Time) string {
	return logfilterProgram() + " --why --since " + since.Format(time.TimeOnly) + " " + l.quotedDir()
}

// quotedDir is the cluster's folder as a word of a command line.
func (l *localCluster) quotedDir() string {
	dir := l.data
	if abs, err := filepath.Abs(dir); err == nil && dir != defaultData {
		dir = abs
	}
	return localcluster.ShellQuote(dir)
}

// logfilterProgram is how the user would call logfilter.
func logfilterProgram() string {
	if strings.ContainsRune(program(), filepath.Separator) {
		return filepath.Join(filepath.Dir(program()), "logfilter")
	}
	return "logfilter"
}

// program is how the user called this program.
func program() string {
	if strings.ContainsRune(os.Args[0], filepath.Separator) {
		return os.Args[0] // not found by name alone, such as .build/raftkv
	}
	return "raftkv"
}

// errInterrupted: Ctrl-C came first.
var errInterrupted = errors.New("interrupted before the cluster was ready; the nodes that had started were stopped")

// startAll brings up the whole cluster, or stops what it has started. With operate.ErrOthersServe the nodes keep running, because the
// cure for the others may need them, as deleting keys does on a full disk.
func (o *upOptions) startAll(ctx context.Context, c *localcluster.Cluster, out io.Writer) ([]*localcluster.Process, error) {
	defer o.listens()
	nodes := operate.Target{Local: c, Password: o.password, Command: o.command, Progress: func(line string) { fmt.Fprintln(out, line) }}
	nodes.Addrs, nodes.Web = o.addrs, o.web()
	processes, err := nodes.BringUp(ctx, nil, (*localcluster.Node).Ready)
	o.served = time.Now()
	if err == nil || errors.Is(err, operate.ErrOthersServe) {
		return processes, err
	}
	if ctx.Err() != nil {
		err = errInterrupted
	}
	return nil, errors.Join(err, c.StopThose(processes, operate.StopGrace))
}

// portsFlag is how up gets its ports.
type portsFlag struct {
	ports   choice
	release func() // lets others look for ports; nil: nothing is held
}

const autoPorts = "auto"

func (p *portsFlag) add(f *pflag.FlagSet) {
	p.ports = choice{"fixed", []string{"fixed", autoPorts}}
	f.Var(&p.ports, "ports", "ports of a new cluster: fixed (use the port flags) or auto (use the next free ports)")
}

// findPorts makes the ports of a new cluster free ones, if that is asked for.
func (o *upOptions) findPorts(ctx context.Context) error {
	if o.ports.value != autoPorts {
		return nil
	}
	found, release, err := o.spec.WithFreePorts(ctx)
	if err == nil {
		o.spec, o.release = found, release
	}
	return err
}

// listens ends the search for ports: the nodes have them, or never will.
func (p *portsFlag) listens() {
	if p.release != nil {
		p.release()
	}
}

func newDown() *cobra.Command {
	var local localCluster
	cmd := &cobra.Command{
		Use:        "down",
		SuggestFor: []string{"stop"},
		Short:      "Stop a local cluster and keep its data",
		Long: `Stop a local cluster and keep its data. Nodes that do not shut down within
15 seconds are killed.`,
		Example: "  raftkv down\n  raftkv down --data demo",
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := local.open("")
			if err != nil {
				return err
			}
			n, err := c.StopUntil(cmd.Context(), operate.StopGrace)
			if _, addr := datadir.Whose(local.data); errors.Is(err, localcluster.ErrNoCluster) && addr == "" {
				return fmt.Errorf("%w in %s; pass the cluster's directory with --data", localcluster.ErrNoCluster, c.Dir())
			}
			if err != nil {
				return err
			}
			if n == 0 {
				fmt.Fprintf(cmd.OutOrStdout(), "no cluster is running in %s\n", c.Dir())
				return nil
			}
			if again, err := c.Running(); err != nil || again > 0 {
				return cmp.Or(err, fmt.Errorf("stopped %s, but another command has started %d again", humanize.Count(n, "node"), again))
			}
			fmt.Fprintf(cmd.OutOrStdout(), "stopped %s; the data is kept, restart with `%s`\n", humanize.Count(n, "node"), local.command("up"))
			return nil
		},
	}
	local.add(cmd.Flags())
	return cmd
}
