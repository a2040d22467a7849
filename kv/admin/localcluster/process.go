package localcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"raftkv/kv/platform/diskfile"
	"raftkv/shard"
)

// flagVariables is the prefix of variables that stand for flags of the program.
const flagVariables = "RAFTKV_"

// Process is a node's process that this one has started.
type Process struct {
	Node   Node
	folder os.FileInfo // of the cluster, when the process was started
	done   chan struct{}
	err    error
	how    syscall.WaitStatus // what err tells of in words

	formerStandalone string // the node's standalone address before this start
}

// Done is closed when the process has ended; then Err tells how.
func (p *Process) Done() <-chan struct{} { return p.done }

// Err returns how the process ended, nil for exit code 0. It waits for that.
func (p *Process) Err() error {
	<-p.done
	return p.err
}

// await waits for the end of the process, or of ctx.
func (p *Process) await(ctx context.Context) error {
	select {
	case <-p.done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Start starts a node's process, if it does not run. Its output goes to
// console.log in the node's folder. It is in a session of its own: a Ctrl-C at
// the terminal does not reach it, and it may outlive this process.
func (c *Cluster) Start(id string) (*Process, error) { return c.start(id, false) }

// errAlready: a node was not started since it runs.
var errAlready = errors.New("already")

// start is Start. With unlessDown it fails with ErrDown if the cluster was stopped on
// purpose and nothing was started since.
func (c *Cluster) start(id string, unlessDown bool) (*Process, error) {
	var started *Process
	var previous Node
	err := c.update(func(f *file) error {
		n, err := f.node(id)
		if err != nil {
			return err
		}
		if f.Down && unlessDown {
			return ErrDown
		}
		if s := n.State(); s != Dead {
			return fmt.Errorf("%s is %s %w (pid %d)", id, s, errAlready, n.PID)
		}
		previous = *n
		started, err = c.spawn(f, n)
		return err
	})
	if err != nil && started != nil {
		// Its pid could not be written down: nobody would find it again.
		_ = started.Node.send(syscall.SIGKILL) // it is a child
		<-started.Done()
		return nil, err
	}
	if err == nil && previous.PID != started.Node.PID {
		previous.removeProcessLock() // only now: it has shown that the recorded pid is dead
	}
	return started, err
}

func (c *Cluster) spawn(f *file, n *Node) (*Process, error) {
	if err := checkOwner(c.dir, n.Dir); err != nil { // the node might fail only later, when it needs such a file
		return nil, err
	}
	env, err := c.env(f)
	if err != nil {
		return nil, err
	}
	args, err := f.args(n)
	if err != nil {
		return nil, err
	}
	if err := diskfile.MkdirAll(n.Dir); err != nil {
		return nil, err
	}
	folder, err := os.Stat(c.dir)
	if err != nil {
		return nil, err
	}
	f.recordDeath(n)
	console, from, err := n.openConsole()
	if err != nil {
		return nil, err
	}
	defer console.Close()
	cmd := exec.Command(c.binary, args...)
	formerStandalone := n.Standalone
	cmd.Env = append(env, f.standaloneEnv(n)...)
	cmd.Stdout, cmd.Stderr = console, console
	pid, wait, err := system.Start(n, cmd)
	if err != nil {
		return nil, err
	}
	n.removeMarkers()
	f.Down = false
	n.PID, n.ConsoleFrom, n.Faults = pid, from, nil
	p := &Process{Node: *n, folder: folder, done: make(chan struct{}), formerStandalone: formerStandalone}
	go func() {
		if p.err = wait(); cmd.ProcessState != nil {
			p.how, _ = cmd.ProcessState.Sys().(syscall.WaitStatus)
		}
		close(p.done)
	}()
	return p, nil
}

// CheckRequired fails if this process could start no node, because it lacks a variable of Require. Call it before stopping a node
// that is to be started again.
func (c *Cluster) CheckRequired() error {
	f, err := c.read()
	if err != nil {
		return err
	}
	return c.checkRequired(&f)
}

func (c *Cluster) checkRequired(f *file) error {
	for _, name := range f.Require {
		if !slices.ContainsFunc(c.environ, func(v string) bool { return strings.HasPrefix(v, name+"=") }) {
			return fmt.Errorf("the nodes of this cluster need %s, whose value is not stored: set it and try again", name)
		}
	}
	return nil
}

// env is the environment of nodes. They share this machine's processors, unless
// the user has said how many a node gets and how they are scheduled.
func (c *Cluster) env(f *file) ([]string, error) {
	if err := c.checkRequired(f); err != nil {
		return nil, err
	}
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, flagVariables) })
	env = append(env, c.environ...)
	if !slices.ContainsFunc(env, func(v string) bool { return strings.HasPrefix(v, processors) }) {
		env = append(env, processors+strconv.Itoa(fairShare(runtime.NumCPU(), len(f.Nodes))), hurry+strconv.Itoa(runtime.NumCPU()))
	}
	if len(f.Nodes) > 1 && !slices.ContainsFunc(env, func(v string) bool { return strings.HasPrefix(v, scheduling) }) {
		env = append(env, scheduling+"batch")
	}
	return env, nil
}

// processors is Go's variable for how many threads run Go code at a time.
const processors = "GOMAXPROCS="

// hurry is a variable of `raftkv serve`: a node may use all processors while clients wait
// for its replay, since the others rest then.
const hurry = flagVariables + "HURRY_PROCESSORS="

// scheduling is a variable of `raftkv serve`: its flag says why nodes that share a
// machine should not interrupt each other.
const scheduling = flagVariables + "SCHEDULING="

// fairShare is how many processors one of several nodes on a machine should use.
// If each used all of them, as Go does by default, the nodes' threads would spin
// and wake each other for work that another node has taken meanwhile: three
// nodes on two cores served half as many reads.
func fairShare(processors, nodes int) int {
	return (processors + nodes - 1) / nodes
}

// args is the command line of a node's process. A folder that knows its cluster
// needs to be told nothing.
func (f *file) args(n *Node) ([]string, error) {
	args := []string{"serve", "--id=" + n.ID, n.dataFlag()}
	if !n.hasData() {
		entry, err := f.entry(n)
		if err != nil {
			return nil, err
		}
		args = append(args, "--redis="+n.Redis, "--http="+n.HTTP, "--peer="+n.Peer)
		args = append(args, entry...)
	}
	return append(args, n.Flags...), nil
}

// entry is how a new folder gets into the cluster. The first node begins it, but
// only if there is none yet: if its folder was lost, beginning anew would make a
// second, empty cluster that answers in place of the first.
func (f *file) entry(n *Node) ([]string, error) {
	var members []string
	for _, other := range f.Nodes {
		if other.ID == n.ID {
			continue
		}
		cluster, err := other.clusterID()
		if err != nil {
			return nil, err
		}
		if cluster != "" {
			members = append(members, other.Peer)
		}
	}
	first := f.Nodes[0]
	switch {
	case len(members) > 0:
		return []string{"--join=" + strings.Join(members, ",")}, nil
	case n.ID == first.ID:
		begin := []string{"--bootstrap", fmt.Sprint("--groups=", f.Groups), fmt.Sprint("--initial-nodes=", len(f.Nodes))}
		if f.Copies != 0 && f.Copies != shard.DefaultCopies { // older programs do not know the flag
			begin = append(begin, fmt.Sprint("--copies=", f.Copies))
		}
		return begin, nil
	}
	return []string{"--join=" + first.Peer}, nil
}

func (n *Node) lockPath() string     { return filepath.Join(n.Dir, "lock") }
func (n *Node) logPath() string      { return filepath.Join(n.Dir, "log", "node.jsonl") }
func (n *Node) identityPath() string { return filepath.Join(n.Dir, "node.json") }

// hasData tells whether the node has run before.
func (n *Node) hasData() bool {
	_, err := os.Stat(n.identityPath())
	return err == nil
}
