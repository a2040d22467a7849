package scenario

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/check"
)

// activeFault is a fault that a scenario has injected.
type activeFault struct {
	id, line     string // the nodes' name for it, which may be empty, and its text
	kind         faultinject.Kind
	nodes        []string // whose processes it may stop
	began, ended time.Duration
	failure      string // why it did not happen
}

func (a *activeFault) ofProcess() bool { return (&faultinject.Fault{Kind: a.kind}).OfProcess() }

// faultTable has the faults of a run. They overlap: a node stays dead or paused while any active fault says so. Signals are
// sent under the lock, so that the processes always agree with the table.
type faultTable struct {
	mu           sync.Mutex
	active, past []*activeFault
	simulated    []*check.FaultSpan
	starts       map[string]int // by node
	changes      int            // of active
	missed       int            // faults that could not be injected
}

func (t *faultTable) locked(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f()
}

func (t *faultTable) add(a *activeFault) {
	t.locked(func() { t.active, t.changes = append(t.active, a), t.changes+1 })
}

func (t *faultTable) addEnded(a *activeFault, now time.Duration) {
	t.locked(func() { a.ended, t.past, t.changes = now, append(t.past, a), t.changes+1 })
}

func (t *faultTable) count(err error) {
	if err != nil {
		t.locked(func() { t.missed++ })
	}
}

func (t *faultTable) changeCount() (n int) {
	t.locked(func() { n = t.changes })
	return n
}

func (t *faultTable) startCount(node string) (n int) {
	t.locked(func() { n = t.starts[node] })
	return n
}

func (t *faultTable) anyPaused() bool {
	return len(t.lines(func(a *activeFault) bool { return a.kind == faultinject.Pause })) > 0
}

func (r *Runner) paused(node string) (paused bool) {
	if simulator, ok := r.cluster.(Simulator); ok && simulator.Paused(node) {
		return true
	}
	r.faults.locked(func() { paused = r.faults.stops(node, true) })
	return paused
}

// stops reports whether an active fault pauses a node, or else whether one keeps it dead. The lock is held.
func (t *faultTable) stops(node string, pauses bool) bool {
	return slices.ContainsFunc(t.active, func(a *activeFault) bool {
		return a.ofProcess() && (a.kind == faultinject.Pause) == pauses && a.nodes[0] == node
	})
}

// lines lists the active faults that which selects. nil selects all.
func (t *faultTable) lines(which func(*activeFault) bool) (lines []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, a := range t.active {
		if which == nil || which(a) {
			lines = append(lines, a.line)
		}
	}
	return slices.Compact(lines)
}

// processActions has the effect of each fault of processes on one of its nodes.
var processActions = map[faultinject.Kind]func(c Cluster, node string) error{
	faultinject.Kill:    Cluster.Kill,
	faultinject.KillAll: Cluster.Kill,
	faultinject.Pause:   Cluster.Pause,
	faultinject.Restart: Cluster.Kill, // Runner.inject ends the fault at once
	faultinject.Wipe:    Cluster.Wipe,
}

// strike carries out faults of one process each, at the same moment.
func (t *faultTable) strike(c Cluster, faults ...*activeFault) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.active, t.changes = append(t.active, faults...), t.changes+1
	return errors.Join(calls.FanOut(faults, func(a *activeFault) error {
		action := processActions[a.kind]
		if action == nil {
			return fmt.Errorf("fault type %s is not supported in a scenario", a.kind)
		}
		return action(c, a.nodes[0])
	})...)
}

// end removes some faults, and brings back the nodes that they have stopped.
func (t *faultTable) end(c Cluster, now time.Duration, which func(*activeFault) bool) (ended []*activeFault, started []string, err error) {
	var stopped []string
	t.locked(func() {
		t.active = slices.DeleteFunc(t.active, func(a *activeFault) bool {
			if !which(a) {
				return false
			}
			a.ended, ended = now, append(ended, a)
			return true
		})
		t.past, t.changes = append(t.past, ended...), t.changes+len(ended)
		for _, a := range ended {
			if a.kind == faultinject.Pause && !t.stops(a.nodes[0], true) {
				err = errors.Join(err, c.Resume(a.nodes[0]))
			}
			if a.ofProcess() || (&faultinject.Fault{Kind: a.kind}).EndsProcess() {
				stopped = append(stopped, a.nodes...)
			}
		}
	})
	started, failed := t.revive(c, stopped)
	return ended, started, errors.Join(err, failed)
}

// revive starts those of some nodes that are dead, unless a fault stops them.
func (t *faultTable) revive(c Cluster, nodes []string) (started []string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, n := range c.Nodes() {
		if !slices.Contains(nodes, n.ID) || t.stops(n.ID, false) || t.stops(n.ID, true) || c.Running(n.ID) {
			continue
		}
		if t.starts == nil {
			t.starts = make(map[string]int)
		}
		t.starts[n.ID]++
		started, err = append(started, n.ID), errors.Join(err, c.Start(n.ID))
	}
	return started, err
}

// injected lists all faults of the run in order of their start.
func (t *faultTable) injected(now time.Duration) []check.Injected {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, a := range t.active {
		a.ended = now
	}
	all, list := slices.Concat(t.past, t.active), []check.Injected{}
	slices.SortStableFunc(all, func(a, b *activeFault) int { return int(a.began - b.began) })
	for i, a := range all {
		if i == 0 || a.line != all[i-1].line || a.began != all[i-1].began {
			list = append(list, check.Injected{Fault: a.line, At: seconds(a.began), For: seconds(a.ended - a.began), Error: a.failure})
		}
	}
	return list
}
