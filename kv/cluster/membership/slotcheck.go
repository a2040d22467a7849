package membership

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"github.com/hashicorp/raft"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/cluster/view"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// A group's log decides which slots it serves. A data folder that was restored from a copy may have a log from before a
// migration, and then two groups serve a slot, or none. The SlotChecker finds that by comparing the log with the map.
//
// Invariant: a log is compared only with maps that are at least as new as the log's claim. An old map therefore suspends
// no slot of a correct leader. A follower that lags may be suspended, until it has caught up.

const (
	// confirmTimeout is how long after a start a group's only voter waits for the current map. Then it serves, because
	// data groups do not depend on the quorum of group 0.
	confirmTimeout = 5 * time.Second
	// reportAfter is how long a contradiction must last on a leader to be reported. A deposed leader has one for a moment.
	reportAfter = reports.AliveFor
)

// SlotChecker suspends the slots in which a local replica contradicts the map. Only one goroutine may call Hold and Check.
type SlotChecker struct {
	cluster *view.View
	log     *slog.Logger
	changed func() // called when the served slots have changed

	held        bool
	gateChanges atomic.Uint64
	checked     map[*group.Group]*verdict
	problems    atomic.Pointer[[]wire.Problem]
	superseded  sync.Map // weak.Pointer[group.Group] -> true; a closed replica must not stay in memory
}

// verdict is the result of comparing one replica with one map.
type verdict struct {
	m              *shard.Map
	gateChanges    uint64
	extra, missing []shard.Range
	since          time.Time // the replica has led with a contradiction since then; zero: it has not
}

// NewSlotChecker returns a SlotChecker that calls changed after it has suspended or released slots.
func NewSlotChecker(c *view.View, log *slog.Logger, changed func()) *SlotChecker {
	return &SlotChecker{cluster: c, log: log, changed: changed}
}

// GateChanged must be called when the slots in a replica's log have changed. It does not block.
func (sc *SlotChecker) GateChanged() { sc.gateChanges.Add(1) }

// Hold suspends a starting replica until the first Check, if it is its group's only voter. It is elected at once, and
// the map in its folder is as old as its log.
func (sc *SlotChecker) Hold(g *group.Group) {
	if len(view.Voters(g.Servers())) == 1 {
		g.Suspend([]shard.Range{shard.All})
		sc.held = true
	}
}

// Problems lists the contradictions in the groups that this node leads. The result must not be changed.
func (sc *SlotChecker) Problems() []wire.Problem {
	if p := sc.problems.Load(); p != nil {
		return *p
	}
	return nil
}

// Check compares the replicas with the map, if either has changed.
func (sc *SlotChecker) Check(ctx context.Context) {
	if sc.held {
		ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
		_, _ = sc.cluster.ReadMap(ctx) // see confirmTimeout
		cancel()
		sc.held = false
	}
	m, gateChanges := sc.cluster.Map(), sc.gateChanges.Load()
	checked := make(map[*group.Group]*verdict)
	var problems []wire.Problem
	for _, g := range sc.cluster.Groups() {
		if g.ID() == shard.Controller {
			continue
		}
		if sc.checkSuperseded(ctx, m, g) {
			continue
		}
		v, m := sc.checked[g], m
		if v != nil && v.m.Epoch > m.Epoch { // the replica of group 0 has been replaced, and starts empty
			m = v.m
		}
		if v == nil || v.m != m || v.gateChanges != gateChanges {
			v = sc.compare(g, v, m, gateChanges)
		}
		checked[g] = v
		switch {
		case !g.Serving() || len(v.extra)+len(v.missing) == 0:
			v.since = time.Time{}
		case v.since.IsZero():
			v.since = time.Now()
		case time.Since(v.since) >= reportAfter:
			problems = append(problems, v.problems(g.ID())...)
		}
	}
	sc.checked = checked
	if problem := wire.FirstProblem(problems); problem != "" && problem != wire.FirstProblem(sc.Problems()) {
		sc.log.Error("a replica contradicts the shard map", "topic", "membership", "error", problem)
	}
	sc.problems.Store(&problems)
}

// Superseded reports whether a replica takes itself for the only voter of a group that has other voters. Its node must close
// it. Any goroutine may call this.
func (sc *SlotChecker) Superseded(g *group.Group) bool {
	_, found := sc.superseded.Load(weak.Make(g))
	return found
}

// checkSuperseded suspends such a replica for good. m may be from before the group has shrunk, so the current map decides.
func (sc *SlotChecker) checkSuperseded(ctx context.Context, m *shard.Map, g *group.Group) bool {
	if !sc.Superseded(g) && lacksVoters(m, g) {
		ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
		defer cancel()
		if m, err := sc.cluster.ReadMap(ctx); err == nil && lacksVoters(m, g) {
			g.Suspend([]shard.Range{shard.All})
			sc.superseded.Store(weak.Make(g), true)
			sc.changed()
		}
	}
	return sc.Superseded(g)
}

// lacksVoters reports whether a data group's replica is the only voter in its log, while m has another one. With the current
// map that proves an old folder: the map records a vote after Raft has it, and drops it first.
func lacksVoters(m *shard.Map, g *group.Group) bool {
	placed := m.Group(g.ID())
	return g.ID() != shard.Controller && placed != nil && placed.Founded &&
		slices.Equal(view.Voters(g.Servers()), []raft.ServerID{g.Replica()}) &&
		slices.ContainsFunc(placed.Replicas, func(r shard.Replica) bool { return r.Voter && r.ID != string(g.Replica()) })
}

func (sc *SlotChecker) compare(g *group.Group, old *verdict, m *shard.Map, gateChanges uint64) *verdict {
	v := &verdict{m: m, gateChanges: gateChanges}
	served, epoch := g.State().ServedSlots()
	v.extra, v.missing = contradictions(m, g.ID(), served, epoch)
	if untouched := g.State().Untouched(v.missing); len(untouched) > 0 { // a new group may be about to take them
		first, err := firstSlots(sc.cluster, m, g.ID())
		if err != nil {
			first = untouched
		}
		v.missing = shard.Without(v.missing, shard.Common(untouched, first))
	}
	if old != nil {
		v.since = old.since
	}
	if old == nil || !slices.Equal(old.extra, v.extra) {
		g.Suspend(v.extra)
		sc.changed()
	}
	return v
}

// contradictions returns the slots that a group's log serves although they have moved on, and those that it lacks although
// they have arrived. epoch is that of the log's last change of slots.
func contradictions(m *shard.Map, id uint32, served []fsm.SlotRange, epoch uint64) (extra, missing []shard.Range) {
	owned := m.SlotsOf(id)
	var explained []shard.Range
	for _, r := range served {
		// The slots came with migration r.Epoch. Until the map has finished it, it shows the previous owner.
		arriving := r.Epoch > m.Epoch ||
			slices.ContainsFunc(m.Migrations, func(x shard.Migration) bool { return x.Epoch == r.Epoch && x.To == id })
		if slots := []shard.Range{r.Range}; !arriving && !slices.Equal(shard.Common(slots, owned), slots) {
			extra = append(extra, shard.Without(slots, owned)...)
		}
		explained = append(explained, r.Range)
	}
	for _, x := range m.Migrations {
		explained = append(explained, x.Slots...)
	}
	if epoch <= m.Epoch {
		missing = shard.Without(owned, explained)
	}
	return shard.Normalize(extra), missing
}

func (v *verdict) problems(id uint32) (out []wire.Problem) {
	add := func(kind wire.ProblemKind, slots []shard.Range, format string) {
		if len(slots) > 0 {
			text := fmt.Sprintf(format, wire.OldFolderProblem, id, shard.Noun(slots), shard.BriefRanges(slots))
			out = append(out, wire.Problem{Kind: kind, Text: text, Groups: []uint32{id}, Slots: slots})
		}
	}
	add(wire.ProblemMissingSlots, v.missing, "%s: group %d lacks %s %s, which no group serves. Put the newer folder back. If it is lost, "+
		"stop all nodes and use `raftkv recover --also`")
	add(wire.ProblemOutdatedSlots, v.extra, "%s: group %d has an outdated copy of %s %s, and does not serve it. "+
		"Put the newer folder back. If it is lost, move the group's slots to other groups and remove the group")
	return out
}
