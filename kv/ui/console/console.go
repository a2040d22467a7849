// Package console executes the lines that a user types to a cluster: Redis commands, with replies formatted as in
// redis-cli, and built-in commands such as "kill n1". It does no terminal handling; `raftkv up` and the page each
// provide their own.
package console

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/admin/operate"
	"raftkv/kv/client"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

// A command on keys of several slots goes to a standalone port, if there is one, so MSET works across groups. If a write's outcome is
// unknown, the prompt repeats it and says so. A session keeps it from counting twice.

// Options say which cluster the console is for.
type Options struct {
	// Local is the cluster if it is one of this machine, so that its processes can be
	// killed and started. nil: only Addrs are known.
	Local *localcluster.Cluster
	// Addrs are HTTP addresses of some nodes. With Local they are not needed.
	Addrs    []string
	Web      nodeclient.Web // how nodes at Addrs are spoken to; TLS is for their Redis ports, too
	Password string         // of the cluster; empty: none
	// Progress receives a command's progress messages, one line at a time. It may be called from any goroutine, but not
	// after Run has returned. If it is nil, Run includes these lines in its result.
	Progress func(line string)
	// DeliverFault is that of operate.Target.
	DeliverFault func(faultinject.Fault) (wire.FaultStatus, bool)
	// ForwardAddressed sends a command that names a node to its standalone port, as a scenario does. The node then forwards the command
	// to the leader instead of redirecting the client.
	ForwardAddressed bool
}

// ErrExit is returned by Run for "exit". The caller decides what to end.
var ErrExit = errors.New("console closed by the exit command")

// Console executes lines. It is safe for concurrent use.
type Console struct {
	opts Options

	mu      sync.Mutex
	clients map[bool]*client.Client // by the argument wantStandalone of connect, which makes them
	names   []string                // of the nodes known so far
}

// New returns a console. It contacts no node before the first line.
func New(opts Options) *Console { return &Console{opts: opts, clients: make(map[bool]*client.Client)} }

// Close ends what is connected to the cluster. Lines that are being executed fail.
func (c *Console) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, opened := range c.clients {
		opened.Close()
	}
}

// Run executes a line and returns its output as plain text, without a final newline. Stored data is escaped as in
// redis-cli. An error reply from the store is output, not an error; an error says why there was no reply and what to do
// instead.
func (c *Console) Run(ctx context.Context, line string) (string, error) {
	words, err := Split(line)
	if err != nil || len(words) == 0 {
		return "", err
	}
	t := &task{Console: c, progress: c.opts.Progress}
	if t.progress == nil {
		t.progress = func(line string) { t.buffered = append(t.buffered, line) }
	}
	text, err := t.run(ctx, words)
	if err != nil && ctx.Err() != nil {
		err = interrupted{ctx.Err()}
	}
	if text != "" {
		t.buffered = append(t.buffered, text)
	}
	return strings.Join(t.buffered, "\n"), err
}

// interrupted is the error of a line that the user has ended.
type interrupted struct{ cause error }

func (interrupted) Error() string   { return "interrupted; the command may still take effect" }
func (e interrupted) Unwrap() error { return e.cause }

// task is a line that is being executed.
type task struct {
	*Console

	mu       sync.Mutex // guards what follows
	progress func(line string)
	reported bool
	buffered []string // progress lines to return with the answer, if there is no callback
}

// report emits a progress line.
func (t *task) report(line string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.reported = true
	t.progress(line)
}

// progressDelay is how long a command may run before it reports what it is waiting for.
const progressDelay = time.Second

// withProgress calls do, and reports what it is waiting for if it stays silent for too long.
func (t *task) withProgress(ctx context.Context, waits func(context.Context) string, do func(context.Context) (string, error)) (string, error) {
	stop := timing.Background(ctx, func(ctx context.Context) {
		if timing.Pause(ctx, progressDelay); ctx.Err() != nil {
			return
		}
		t.mu.Lock()
		told := t.reported
		t.mu.Unlock()
		if told {
			return
		}
		if what := waits(ctx); ctx.Err() == nil {
			t.report("waits " + strings.TrimSuffix(what, ".") + "; Ctrl-C ends the wait")
		}
	})
	defer stop()
	return do(ctx)
}

// cluster returns the cluster as a target for admin operations.
func (t *task) cluster() *operate.Target {
	web := t.opts.Web
	if t.opts.Local != nil {
		web = operate.LocalWeb(t.opts.Local)
	}
	return &operate.Target{
		Addrs: t.addrs, Web: web, Password: t.opts.Password, Local: t.opts.Local,
		Command: FromShell, Progress: t.report, DeliverFault: t.opts.DeliverFault,
	}
}

func (c *Console) addrs() ([]string, error) {
	if c.opts.Local == nil {
		return c.opts.Addrs, nil
	}
	return operate.LocalAddrs(c.opts.Local)
}

// rememberNodes notes the names of nodes, for Complete.
func (c *Console) rememberNodes(names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.names = names
}
