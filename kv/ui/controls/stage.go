// Package controls lets people watch a cluster and break it: what the page and the demo show, and
// what their orders do.
package controls

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/summary"
	"raftkv/kv/ui/page"
	"raftkv/kv/verify/livecheck"
	"raftkv/kv/wire"
)

// Options say which cluster is on the stage.
type Options struct {
	Cluster *operate.Target
	// Console executes the lines that people type. Nil: there is no console.
	Console interface {
		Run(ctx context.Context, line string) (string, error)
		Complete(line string, pos int) (completed string, at int, choices []string)
	}
	// Apart, if set, returns the command that carries out a fault of processes: this process may
	// be the one that it kills, and could not undo that. Nil: this process does.
	Apart func(words ...string) *exec.Cmd
}

// Stage is a cluster that people watch and break. Its methods may be called from any goroutine.
type Stage struct {
	opts    Options
	watcher *summary.Watcher
	lasting context.Context // ends with the stage
	cancel  context.CancelFunc
	orders  sync.WaitGroup // what goes on after a call has returned

	recorder Recorder
	audience audience

	mu      sync.Mutex // guards what follows
	films   []filmed   // the newest ones
	shot    int        // how many there were
	order   string     // the command line of the last order
	lesson  *summary.Lesson
	last    summary.Scene
	tried   bool               // somebody has pressed a button
	doing   map[string]*order  // what a button does, by its id
	heats   []summary.Broken   // when there was a hot spot, and is one
	hot     int64              // until when half of the traffic goes to one key, Unix time in ms; 0: not
	traffic *livecheck.Traffic // made once it is known whom to ask
	quiet   bool               // there is to be none any more
}

var _ page.Stage = (*Stage)(nil)

// New returns a stage. It rests until somebody follows it.
func New(opts Options) *Stage {
	s := &Stage{opts: opts, doing: make(map[string]*order)}
	s.lasting, s.cancel = context.WithCancel(context.Background())
	s.watcher = summary.NewWatcher(summary.Options{
		Source: opts.Cluster, Web: opts.Cluster.Web, Password: opts.Cluster.Password,
		Ended: opts.Cluster.Ended, Traffic: s.state, Finish: s.finish,
	})
	return s
}

// Close ends the traffic and undoes what would have been undone later.
func (s *Stage) Close() {
	s.cancel()
	s.EndTraffic()
	s.orders.Wait()
}

// EndTraffic stops the traffic for good. A node that stops waits for its clients to leave, so it
// comes first.
func (s *Stage) EndTraffic() {
	s.mu.Lock()
	s.quiet = true
	load := s.traffic
	s.mu.Unlock()
	if load != nil {
		load.Close()
	}
}

// WriteReport writes what was recorded while somebody followed, as a page that needs no server.
func (s *Stage) WriteReport(w io.Writer) error { return s.recorder.Write(w) }

// Teach shows a chapter of the demo on the page: an audience sees that, not the terminal.
func (s *Stage) Teach(lesson summary.Lesson) {
	lesson.Seen = append([]string{}, lesson.Seen...)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lesson = &lesson
}

// finish adds to a scene what the watcher cannot know.
func (s *Stage) finish(now *summary.Scene) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now.Order, now.Lesson = s.order, s.lesson
	s.opts.Cluster.Advise(now)
	if s.hot > 0 && now.AtMS >= s.hot {
		s.heat(now.AtMS, false)
	}
	s.tellHeat(now)
	now.Buttons = s.buttons(now)
	s.last = *now
}

func (s *Stage) now() summary.Scene {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last
}

func (s *Stage) nameOf(redis string) string {
	for _, n := range s.now().Nodes {
		if n.Redis == redis {
			return n.ID
		}
	}
	return ""
}

// load returns the traffic. It is made once it is known whom to ask.
func (s *Stage) load() (*livecheck.Traffic, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.quiet {
		return nil, errors.New("the cluster is stopping")
	}
	if s.traffic != nil {
		return s.traffic, nil
	}
	c := s.opts.Cluster
	o := livecheck.Options{Password: c.Password, Web: c.Web, Name: s.nameOf}
	for _, n := range s.last.Nodes {
		o.Redis = append(o.Redis, n.Redis)
	}
	if len(o.Redis) == 0 {
		return nil, errors.New("no node has answered yet; try again")
	}
	s.traffic = livecheck.New(o)
	return s.traffic, nil
}

func (s *Stage) loaded() *livecheck.Traffic {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.traffic
}

func (s *Stage) state() summary.Traffic {
	if load := s.loaded(); load != nil {
		return load.State()
	}
	return summary.Traffic{}
}

// Traffic switches the load whose answers are checked.
func (s *Stage) Traffic(_ context.Context, on bool) error {
	load, err := s.load()
	switch {
	case err != nil:
		return err
	case on:
		load.Start()
	default:
		load.Stop()
	}
	return nil
}

// Command executes a line of the console.
func (s *Stage) Command(ctx context.Context, line string) (string, error) {
	if s.opts.Console == nil {
		return "", errors.New("there is no console here: use redis-cli and raftkv")
	}
	return s.opts.Console.Run(ctx, line)
}

// Complete completes the last word of a line of the console, and lists what it could be.
func (s *Stage) Complete(line string) (string, []string) {
	if s.opts.Console == nil {
		return line, nil
	}
	completed, _, choices := s.opts.Console.Complete(line, len(line))
	return completed, choices
}

// Entries returns entries of a node's log.
func (s *Stage) Entries(ctx context.Context, node string, group uint32, from uint64, count int) (out wire.Entries, err error) {
	now := s.now()
	n := now.Node(node)
	if n == nil {
		return out, fmt.Errorf("there is no node %q", node)
	}
	c := s.opts.Cluster
	path := fmt.Sprintf("/v1/entries/%d?from=%d&count=%d", group, from, count)
	err = nodeclient.Question{Addr: n.HTTP, Path: path, Password: c.Password, Web: c.Web}.Into(ctx, &out)
	if no := (*nodeclient.Refusal)(nil); err != nil && !errors.As(err, &no) {
		err = fmt.Errorf("%s does not answer, so its log cannot be read: %w", node, err)
	}
	return out, err
}

// Load tells where the load is, and where it was.
func (s *Stage) Load(context.Context) (summary.Load, error) { return s.watcher.Load(), nil }

// commandLine is what a person types for the same effect.
func (s *Stage) commandLine(words string) string {
	return s.opts.Cluster.Command(strings.Fields(words)...)
}
