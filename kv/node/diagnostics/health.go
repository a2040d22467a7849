package diagnostics

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"raftkv/kv/cluster/balancer"
	"raftkv/kv/cluster/view"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/timing"
	"raftkv/kv/wire"
)

const (
	// checkInterval is the interval of the health checks.
	checkInterval = time.Second
	// alertRepeatInterval is how often an active alert is logged again.
	alertRepeatInterval = time.Minute
	// alertResolveAfter is how long a condition must be absent before its alert is resolved.
	alertResolveAfter = 3 * time.Second
	// leaderlessLimit is how long a group may be without a leader. A normal election is shorter.
	leaderlessLimit = 2 * time.Second
	// idleProbeInterval is how often a peer without traffic is probed.
	idleProbeInterval = 10 * time.Second
	// activePeerChecks is how many consecutive checks must find traffic from a peer to conclude that it sends more than
	// probes.
	activePeerChecks = 4
	// A replica that installs snapshotLoopInstalls snapshots within snapshotLoopWindow is not catching up.
	snapshotLoopWindow   = 2 * time.Minute
	snapshotLoopInstalls = 3
)

// HealthOptions are the dependencies of a HealthMonitor.
type HealthOptions struct {
	Cluster *view.View
	Log     *slog.Logger
	Pulse   *timing.Pulse
	Now     func() time.Time // the node's clock
	// WriteRefusal returns why the node refuses writes, or "". Failed reports whether the node is stopping after a
	// failure.
	WriteRefusal func() string
	Failed       func() bool
	// RecentSteps returns the client statistics after since, in Unix ms. LastError returns the last error in them that
	// was not the client's fault.
	RecentSteps func(since int64) []wire.PastStep
	LastError   func() string
	// HotSlot returns the hot slot that this node's last plan found.
	HotSlot func() balancer.HotSlot
}

// HealthMonitor checks one node for problems that affect clients: errors, a slow or full disk, unreachable peers,
// leaderless groups and hot slots. It logs an alert when a problem starts, while it lasts, and when it ends.
// ObserveWrite, Stalls and Unreachable are safe for concurrent use.
type HealthMonitor struct {
	HealthOptions
	disk        diskLatency
	awake       awakeClock
	unreachable atomic.Pointer[[]string]
}

// NewHealthMonitor returns a HealthMonitor. The caller runs Run and WatchStalls.
func NewHealthMonitor(o HealthOptions) *HealthMonitor { return &HealthMonitor{HealthOptions: o} }

// ObserveWrite records the latency of a write to a Raft log.
func (hm *HealthMonitor) ObserveWrite(took time.Duration) {
	hm.disk.record(hm.awake.limit(took, time.Now()))
}

// alerts is the set of active alerts. It is not safe for concurrent use.
type alerts struct {
	log    *slog.Logger
	active map[alertKey]*alert
}

// alertKey identifies an alert by its log message and its subject, such as a peer.
type alertKey struct{ message, subject string }

type alert struct {
	resolvedMessage string
	began, last     time.Time
	lastLogged      time.Time
	attrs           []any // for both the alert and its resolution
}

// raise records that a condition holds, and has since began. common are log attributes that identify the subject;
// numbers are the current measurements.
func (t *alerts) raise(key alertKey, over string, began time.Time, common, numbers []any) {
	now := time.Now()
	is := t.active[key]
	if is == nil {
		is = &alert{resolvedMessage: over, began: began, attrs: common}
		t.active[key] = is
	}
	is.last = now
	if now.Sub(is.lastLogged) < alertRepeatInterval {
		return
	}
	attrs := slices.Concat(common, numbers)
	if lasted := now.Sub(is.began); lasted > checkInterval {
		attrs = append(attrs, "for", lasted.Round(time.Millisecond).String())
	}
	is.lastLogged = now
	t.log.Warn(key.message, attrs...)
}

// resolveStale resolves the alerts that were not raised for alertResolveAfter.
func (t *alerts) resolveStale() {
	now := time.Now()
	for _, key := range slices.SortedFunc(maps.Keys(t.active), func(a, b alertKey) int { return t.active[a].began.Compare(t.active[b].began) }) {
		if is := t.active[key]; now.Sub(is.last) >= alertResolveAfter {
			delete(t.active, key)
			t.log.Info(is.resolvedMessage, append(slices.Clone(is.attrs), "for", is.last.Sub(is.began).Round(time.Millisecond).String())...)
		}
	}
}

// Run runs the health checks until ctx ends.
func (hm *HealthMonitor) Run(ctx context.Context) {
	t := &alerts{log: hm.Log, active: make(map[alertKey]*alert)}
	clients := clientHealth{since: time.Now().UnixMilli()}
	peers := make(map[string]*peerHealth)
	groups := make(map[uint32]*groupHealth)
	looked := time.Now()
	for range hm.Pulse.Ticks(ctx, checkInterval) {
		if now := time.Now(); now.Sub(looked) > leaderlessLimit {
			clear(groups) // the process stalled, and cannot know whether there were leaders meanwhile
		}
		hm.checkClients(t, &clients)
		hm.checkDisk(t)
		silent := hm.checkPeers(ctx, t, peers)
		hm.checkGroups(t, groups, silent)
		hm.checkHotSlot(t)
		if ctx.Err() == nil { // otherwise the probes were cancelled
			t.resolveStale()
		}
		looked = time.Now()
	}
}

// clientHealth is the state of checkClients.
type clientHealth struct {
	since  int64 // Unix ms
	served bool  // a command has succeeded; earlier errors are part of startup
}

func (hm *HealthMonitor) checkClients(t *alerts, c *clientHealth) {
	var answers, errors uint32
	for _, step := range hm.RecentSteps(c.since) {
		c.since = max(c.since, step.AtMS)
		answers += step.Reads + step.Writes
		errors += step.Errors
	}
	c.served = c.served || answers > 0
	if errors > 0 && c.served {
		t.raise(alertKey{message: logline.ClientErrors}, logline.ClientErrorsOver, time.Now(), []any{"topic", eventlog.TopicServer},
			[]any{"errors", errors, "answers", answers, "last", hm.LastError()})
	}
}
