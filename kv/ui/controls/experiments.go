package controls

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/client"
)

// experiment is a button that runs several steps and measures their result. One runs at a time, so that they do not
// distort each other's measurements.
type experiment struct {
	id, tab, text, hint string
	stopText            string // on the button while it runs
	command             string // that does the same in a terminal
	// unavailable returns why it cannot begin now, or "".
	unavailable func(*Panel, *summary.Scene) string
	// run publishes its steps and its result. When it returns, it has undone its faults and stopped its load.
	run func(*Panel, context.Context, *summary.Scene)
}

// The ids of the experiments with snapshots. The others are the values of summary.BalanceKind.
const (
	RaceButton = "race"
	AwayButton = "away"
)

var experiments = []experiment{
	{
		id: RaceButton, tab: "snapshots", text: "Race two restarts", hint: "without and with a snapshot", stopText: "Stop the race",
		command: "demo --chapter 5", unavailable: (*Panel).cannotRestart, run: (*Panel).raceRestarts,
	},
	{
		id: AwayButton, tab: "snapshots", text: "Keep a node away", hint: "until the log has moved on", stopText: "Bring it back now",
		unavailable: (*Panel).cannotRestart, run: (*Panel).keepAway,
	},
	{
		id: string(summary.HotSpot), tab: "load", text: "Make a hot spot", hint: "many hot keys on one node", stopText: "End the hot spot",
		command: "demo --chapter 6", unavailable: (*Panel).cannotSpread, run: (*Panel).makeHotSpot,
	},
	{
		id: string(summary.HotKey), tab: "load", text: "Make one key hot", hint: "can moving slots help?", stopText: "End the hot key",
		command: "bench --keys 1", unavailable: (*Panel).cannotSpread, run: (*Panel).makeHotKey,
	},
	{
		id: string(summary.NewNode), tab: "load", text: "Add a node", hint: "and see it take its share", stopText: "End the extra load",
		command: "node add", unavailable: (*Panel).cannotGrow, run: (*Panel).addNode,
	},
}

// experimentRun is the life cycle of one run.
type experimentRun struct {
	id      string
	stop    context.CancelFunc
	stopped bool          // by a press; guarded by Panel.mu
	endedMS int64         // 0: it runs; guarded by Panel.mu
	done    chan struct{} // closed when it has ended
}

// experimentButton returns a button's current appearance. The caller must hold mu.
func (s *Panel) experimentButton(e *experiment, now *summary.Scene) summary.Button {
	b := summary.Button{ID: e.id, Tab: e.tab, Text: e.text, Hint: e.hint, PendingText: "Starting …"}
	if b.Command = "raftkv " + e.command; e.command == "" {
		b.Command = ""
	} else if !strings.HasPrefix(e.command, "demo ") { // the demo has a cluster of its own
		b.Command = s.commandLine(e.command)
	}
	switch run := s.experiment; {
	case run == nil || run.endedMS > 0:
		b.DisabledReason = e.unavailable(s, now)
	case run.id != e.id:
		b.DisabledReason = "another experiment is running"
	case run.stopped:
		b.On, b.Text, b.Hint, b.DisabledReason = true, "Ending …", "a moment", "it is ending"
	default:
		b.On, b.Text, b.Hint, b.PendingText = true, e.stopText, "or it ends by itself", "Ending …"
	}
	return b
}

// pressExperiment starts an experiment, or stops it if it runs.
func (s *Panel) pressExperiment(e *experiment) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.last
	b := s.experimentButton(e, &now)
	switch {
	case b.On:
		s.experiment.stopped = true
		s.experiment.stop()
		return nil
	case b.DisabledReason != "":
		return fmt.Errorf("cannot start the experiment: %s", b.DisabledReason)
	case s.trafficEnded:
		return errors.New("the cluster is stopping")
	}
	ctx, stop := context.WithCancel(s.lifetime)
	run := &experimentRun{id: e.id, stop: stop, done: make(chan struct{})}
	s.experiment, s.pressed, s.lastCommand = run, true, b.Command
	s.background.Go(func() {
		defer close(run.done)
		defer stop()
		e.run(s, ctx, &now)
		s.mu.Lock()
		defer s.mu.Unlock()
		run.endedMS = time.Now().UnixMilli()
		s.spreading = spreading{due: true, untilMS: run.endedMS + balancerQuietTime}
		s.spreadTraffic(&s.last)
	})
	return nil
}

// StopExperiment stops the experiment that runs, if any, and waits for its end.
func (s *Panel) StopExperiment() {
	s.mu.Lock()
	run := s.experiment
	s.mu.Unlock()
	if run != nil {
		run.stop()
		<-run.done
	}
}

// resultTime is how long the result of an experiment stays in the headline.
const resultTime = 20_000 // ms

// addExperiments adds to a scene the experiments, which the watcher does not know about. The caller must hold mu.
func (s *Panel) addExperiments(now *summary.Scene) {
	const memory = 10 * time.Minute
	s.hotSpots = slices.DeleteFunc(s.hotSpots, func(b summary.FaultRecord) bool {
		return b.ToMS > 0 && b.ToMS < now.AtMS-memory.Milliseconds()
	})
	now.Faults = append(slices.Clone(now.Faults), s.hotSpots...)
	if s.balanceRun != nil && s.balanceRun.Running {
		next := *s.balanceRun
		next.Update(now)
		s.balanceRun = &next
	}
	now.SnapshotRun, now.BalanceRun = s.snapshotRun, s.balanceRun

	// Trouble comes first, and a later fault has newer news.
	run := s.experiment
	if run == nil || now.Headline.Severity != summary.Healthy {
		return
	}
	later := func(b summary.FaultRecord) bool { return b.FromMS > run.endedMS }
	if run.endedMS > 0 && (now.AtMS > run.endedMS+resultTime || slices.ContainsFunc(now.Faults, later)) {
		return
	}
	if x := s.snapshotRun; x != nil && x.Button == run.id && !x.Failed {
		now.Headline.Text, now.Headline.Detail = x.Text, x.Detail
	}
	if x := s.balanceRun; x != nil && string(x.Kind) == run.id && !x.Failed {
		now.Headline.Text, now.Headline.Detail = x.Text, x.Detail
	}
}

// notSettled returns why a measurement would be distorted now, or "".
func notSettled(now *summary.Scene) string {
	for _, n := range now.Nodes {
		if n.State != summary.Up {
			return n.ID + " has to be back first"
		}
	}
	if slices.ContainsFunc(now.Links, func(l summary.Link) bool { return l.Cut }) {
		return "a link is cut"
	}
	if len(now.Groups) == 0 || slices.ContainsFunc(now.Groups, func(g summary.Group) bool { return g.Leader == "" }) {
		return "a group has no leader"
	}
	return ""
}

// experimentPrefix begins the keys that experiments write. None of them stays.
const experimentPrefix = "raftkv:test:"

// newClient returns a client for an experiment's load. It must be closed.
func (s *Panel) newClient(now *summary.Scene) (*client.Client, error) {
	c := s.opts.Cluster
	o := client.Options{
		User: c.Web.User, PasswordFunc: func() string { return c.Web.Secret(c.Password) },
		TLS: c.Web.TLS, Insecure: c.Web.Insecure, Dial: c.Web.Dial,
	}
	for _, n := range now.Nodes {
		o.Addrs = append(o.Addrs, n.Redis)
	}
	return client.New(o)
}
