package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/processfault"
)

// activeFault is a fault that a scenario has injected.
type activeFault struct {
	id, line     string // the nodes' name for it, which may be empty, and its text
	hold         string // its ID in the Cluster's record, if it is a fault of processes
	kind         faultinject.Kind
	nodes        []string // whose processes it may stop
	began, ended time.Duration
	failure      string // why it did not happen
}

func (a *activeFault) ofProcess() bool { return (&faultinject.Fault{Kind: a.kind}).OfProcess() }

// faultTable is the history of a run's faults. The Cluster records which of them hold a node. Processes are signalled under the
// lock, so that a node is not started while a fault strikes it.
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

// strike carries out a fault of processes. entries are its entries in the table, one for each node.
func (t *faultTable) strike(c Cluster, f faultinject.Fault, entries ...*activeFault) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.active, t.changes = append(t.active, entries...), t.changes+1
	hold := cmp.Or(entries[0].id, fmt.Sprint("scenario ", t.changes)) // with the nodes' ID, `fault heal ID` finds it
	for _, a := range entries {
		a.hold = hold
	}
	return processfault.Begin(c, hold, f)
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
			if a.ofProcess() {
				err = errors.Join(err, c.Release(func(id string) bool { return id == a.hold }, a.nodes))
			}
			if a.ofProcess() || (&faultinject.Fault{Kind: a.kind}).EndsProcess() {
				stopped = append(stopped, a.nodes...)
			}
		}
	})
	started, failed := t.revive(c, stopped)
	return ended, started, errors.Join(err, failed)
}

// revive brings back those of some nodes that are members, unless a fault holds them.
func (t *faultTable) revive(c Cluster, nodes []string) (started []string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	members := slices.DeleteFunc(nodeIDs(c.Nodes()), func(id string) bool { return !slices.Contains(nodes, id) })
	started, err = processfault.Revive(c, members)
	if t.starts == nil {
		t.starts = make(map[string]int)
	}
	for _, id := range started {
		t.starts[id]++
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
