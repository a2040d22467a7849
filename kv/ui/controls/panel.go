// Package controls is the back end of the page and the demo. It streams the cluster's state, injects and heals faults
// for the buttons, runs the test load, and records runs.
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
	"raftkv/kv/verify/scenario"
	"raftkv/kv/wire"
)

// Options configure a Panel.
type Options struct {
	Cluster *operate.Target
	// Node is the node whose process runs the panel, or empty. Buttons spare it if they can, because the page and the test
	// clients would die with it.
	Node string
	// Console executes the lines that people type. Nil: there is no console.
	Console interface {
		Run(ctx context.Context, line string) (string, error)
		Complete(line string, pos int) (completed string, at int, choices []string)
	}
	// DetachedCommand returns a command that performs a process fault in a separate process, because this process may
	// be the victim and could then not undo it. If it is nil, this process performs the fault.
	DetachedCommand func(words ...string) *exec.Cmd
	// Simulated makes all loads lighter, so that the simulator keeps up with real time, and leaves out durations of computing.
	Simulated bool
	// Scenario plays on the cluster, which must be local and new. The panel then has neither test clients nor other buttons.
	Scenario *scenario.Scenario
}

// simulatedRate is the operations a second of the test clients in the simulator.
const simulatedRate = 60

// Panel is the control panel of one cluster. It is safe for concurrent use.
type Panel struct {
	opts       Options
	watcher    *summary.Watcher
	lifetime   context.Context // ends on Close
	cancel     context.CancelFunc
	background sync.WaitGroup // work that outlives the call that started it

	recorder Recorder
	viewers  viewers

	scenarioPressed chan struct{} // a button has changed scenarioRun; it buffers one signal

	mu           sync.Mutex   // guards what follows
	films        []storedFilm // the newest ones
	filmCount    int          // including dropped ones
	lastCommand  string       // the command line of the last action
	lesson       *summary.Lesson
	last         summary.Scene
	pressed      bool                  // a button has been pressed
	pending      map[string]*action    // by button id
	injected     map[string]string     // ids of buttons, by the faultKey of their active faults
	experiment   *experimentRun        // the newest one; nil: there was none
	snapshotRun  *summary.SnapshotRun  // replaced, never changed: scenes share it
	balanceRun   *summary.BalanceRun   // likewise
	scenarioRun  *summary.ScenarioRun  // likewise
	hotSpots     []summary.FaultRecord // past and current
	traffic      *livecheck.Traffic    // made once it is known whom to ask
	spreading    spreading             // of its keys
	trafficEnded bool                  // the test load must not start again
}

var _ page.Backend = (*Panel)(nil)

// New returns a panel, which is idle until Follow is called, unless it has a scenario.
func New(opts Options) *Panel {
	s := &Panel{opts: opts, pending: make(map[string]*action), injected: make(map[string]string)}
	s.lifetime, s.cancel = context.WithCancel(context.Background())
	s.watcher = summary.NewWatcher(summary.Options{
		Source: opts.Cluster, ExitReason: opts.Cluster.ExitReason, Traffic: s.trafficState, Decorate: s.decorate, TraceIdle: true,
	})
	if file := opts.Scenario; file != nil {
		s.scenarioRun = newScenarioRun(file)
		s.scenarioPressed = make(chan struct{}, 1)
		s.background.Go(func() { s.playScenario(s.lifetime) })
	}
	return s
}

// Close stops the test load and undoes timed faults early.
func (s *Panel) Close() {
	s.cancel()
	s.EndTraffic()
	s.background.Wait()
}

// EndTraffic stops the test load and experiments for good. Call it before stopping a node, which waits for its
// clients to leave.
func (s *Panel) EndTraffic() {
	s.mu.Lock()
	s.trafficEnded = true
	load := s.traffic
	s.mu.Unlock()
	s.StopExperiment()
	if load != nil {
		load.Close()
	}
}

// WriteReport writes the recorded run as a self-contained page.
func (s *Panel) WriteReport(w io.Writer) error { return s.recorder.Write(w) }

// ShowLesson shows a chapter of the demo on the page, which is what an audience sees.
func (s *Panel) ShowLesson(lesson summary.Lesson) {
	lesson.Observations = append([]string{}, lesson.Observations...)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lesson = &lesson
}

// decorate adds to a scene what the watcher cannot know.
func (s *Panel) decorate(now *summary.Scene) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now.LastCommand, now.Lesson = s.lastCommand, s.lesson
	s.opts.Cluster.Advise(now)
	s.addExperiments(now)
	s.spreadTraffic(now)
	if file := s.opts.Scenario; file != nil {
		now.AddPlantedBug(file.Unsafe) // nodes do not report the bugs that only the simulator has
	}
	if now.Scenario = s.scenarioRun; now.Scenario == nil {
		now.Buttons = s.buttons(now)
	}
	s.last = *now
}

func (s *Panel) currentScene() summary.Scene {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last
}

func (s *Panel) nameOf(redis string) string {
	for _, n := range s.currentScene().Nodes {
		if n.Redis == redis {
			return n.ID
		}
	}
	return ""
}

// ensureTraffic returns the test load, and creates it once the nodes' addresses are known.
func (s *Panel) ensureTraffic() (*livecheck.Traffic, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.trafficEnded {
		return nil, errors.New("the cluster is stopping")
	}
	if s.opts.Scenario != nil {
		return nil, errors.New("cannot start test traffic while a scenario is running")
	}
	if s.traffic != nil {
		return s.traffic, nil
	}
	c := s.opts.Cluster
	o := livecheck.Options{Password: c.Password, Web: c.Web, Name: s.nameOf}
	if s.opts.Simulated {
		o.Rate = simulatedRate
	}
	for _, n := range s.last.Nodes {
		o.Redis = append(o.Redis, n.Redis)
	}
	if len(o.Redis) == 0 {
		return nil, errors.New("cannot start test traffic: no node has reported its address yet; try again")
	}
	s.traffic = livecheck.New(o)
	return s.traffic, nil
}

func (s *Panel) currentTraffic() *livecheck.Traffic {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.traffic
}

func (s *Panel) trafficState() summary.Traffic {
	if load := s.currentTraffic(); load != nil {
		return load.State()
	}
	return summary.Traffic{}
}

// Traffic turns the test load on or off.
func (s *Panel) Traffic(_ context.Context, on bool) error {
	load, err := s.ensureTraffic()
	switch {
	case err != nil:
		return err
	case on:
		hadKeys := len(load.Availability()) > 0
		load.Start()
		if !hadKeys {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.spreading.due = true
		}
	default:
		load.Stop()
	}
	return nil
}

// Command executes a line of the console.
func (s *Panel) Command(ctx context.Context, line string) (string, error) {
	if s.opts.Console == nil {
		return "", errors.New("cannot run the command: the web console is disabled; use redis-cli instead")
	}
	return s.opts.Console.Run(ctx, line)
}

// Complete completes the last word of a line of the console, and lists what it could be.
func (s *Panel) Complete(line string) (string, []string) {
	if s.opts.Console == nil {
		return line, nil
	}
	completed, _, choices := s.opts.Console.Complete(line, len(line))
	return completed, choices
}

// Entries returns entries of a node's log.
func (s *Panel) Entries(ctx context.Context, node string, group uint32, from uint64, count int) (out wire.Entries, err error) {
	now := s.currentScene()
	n := now.Node(node)
	if n == nil {
		return out, fmt.Errorf("unknown node %q", node)
	}
	path := fmt.Sprintf("/v1/entries/%d?from=%d&count=%d", group, from, count)
	err = s.question(n.HTTP, path).Into(ctx, &out)
	if no := (*nodeclient.Refusal)(nil); err != nil && !errors.As(err, &no) {
		err = fmt.Errorf("cannot read the Raft log: node %s is not responding: %w", node, err)
	}
	return out, err
}

// Load returns the current and recent load distribution.
func (s *Panel) Load(context.Context) (summary.Load, error) { return s.watcher.Load(), nil }

// commandLine is what a person types for the same effect.
func (s *Panel) commandLine(words string) string {
	return s.opts.Cluster.Command(strings.Fields(words)...)
}
