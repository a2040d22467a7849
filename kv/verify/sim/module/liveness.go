//go:build wasip1

package module

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/verify/processfault"
	"raftkv/kv/verify/sim/guest"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/shard"
)

// Healing all faults hides most stuck groups: the node that comes back completes the quorum, or wins an election. So a check
// of liveness heals only a core of nodes that has a quorum of every group. The other nodes fail for as long as the check lasts.
// The idea is from TigerBeetle's article "Simulation Testing For Liveness".

// The checks of this file.
const (
	coreProgresses = "core makes progress"
	clusterSettles = "cluster settles"
)

const (
	progressTimeout = 30 * time.Second
	settleTimeout   = time.Minute
	// startTime is how long a core may need to open its replicas.
	startTime = 3 * time.Second
)

// failure makes a node fail until undo.
type failure func(a *activeFault, name string) (undo func())

// line returns a failure by a fault line, with %s for the node.
func line(format string) failure {
	return func(a *activeFault, name string) func() {
		undo, _ := a.injectLines(fmt.Sprintf(format, name)) // a node without the fault only helps the core
		return undo
	}
}

var completeFailures = []failure{
	line("kill %s"), line("kill %s"), line("pause %s"), line("full %s 1mb"),
	func(a *activeFault, name string) func() {
		a.note("%s is cut off", name)
		return split([]string{name}, a.others(name))
	},
	func(a *activeFault, name string) func() {
		a.note("%s receives nothing", name)
		return impair(protocol.Links{From: a.others(name), To: []string{name}}, 0)
	},
	func(a *activeFault, name string) func() {
		a.note("%s sends nothing", name)
		return impair(protocol.Links{From: []string{name}, To: a.others(name)}, 0)
	},
}

// partialFailures leave a node well enough to keep its leaderships.
var partialFailures = []failure{
	line("discard entries,snapshots from %s"), line("slow-fsync %s 3s"),
	func(a *activeFault, name string) func() {
		other := a.pick(a.others(name))
		a.note("%s and %s are cut from each other", name, other)
		return split([]string{name}, []string{other})
	},
}

// admit registers a fault, unless another must run alone.
func (c *cluster) admit(a *activeFault, cancel context.CancelFunc) (admitted bool) {
	c.locked(func() {
		if admitted = !c.alone; admitted {
			c.active[a] = cancel
		}
	})
	return admitted
}

// runAlone keeps other faults from beginning, and lets this one outlast the schedule. It fails if another one does so.
func (a *activeFault) runAlone() (end func(), err error) {
	a.locked(func() {
		if a.alone {
			err = errors.New("another liveness check is already running")
		}
		a.alone = true
	})
	a.ctx, a.For = guest.Terminated, 4*progressTimeout
	return func() { a.locked(func() { a.alone = false }) }, err
}

// alone makes a sequence begin in a healthy cluster, and run without other faults.
func alone(sequence func(*activeFault) error) func(*activeFault) error {
	return func(a *activeFault) error {
		end, err := a.runAlone()
		if err != nil {
			return err
		}
		defer end()
		a.endOtherFaults()
		if a.allProgress(progressTimeout) != nil {
			return nil
		}
		return sequence(a)
	}
}

// endOtherFaults returns when they are undone.
func (a *activeFault) endOtherFaults() {
	for others := 1; others > 0; a.wait(10 * ms) {
		a.locked(func() {
			others = len(a.active) - 1
			for other, cancel := range a.active {
				if other != a {
					cancel()
				}
			}
		})
		if a.ctx.Err() != nil {
			return
		}
	}
}

func (c *cluster) faultCount() (n int) {
	c.locked(func() { n = c.faults })
	return n
}

// revive starts the dead nodes that no fault keeps down, and heals the faults with the given numbers again: a node that was
// starting has missed their healing.
func (c *cluster) revive(healed []int) {
	_, _ = processfault.Revive(processes{cluster: c}, c.members()) // no method of processes fails
	for _, number := range healed {
		c.askAll(nodeRequest{Heal: fmt.Sprint("f", number)})
	}
}

func some(rnd *rand.Rand, names []string, count int) []string {
	rnd.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	return names[:min(count, len(names))]
}

// liveness lets a minority of the nodes fail, often a leader among them, and demands progress of the rest.
func liveness(failures []failure) func(*activeFault) error {
	return func(a *activeFault) error {
		end, err := a.runAlone()
		if err != nil {
			return err
		}
		defer end()
		var healed []int
		for i := range a.faultCount() {
			healed = append(healed, i+1)
		}
		failed, undo := []string(nil), make(map[string]func())
		for range 1 + a.rnd.IntN(2) {
			if name := a.victim(); undo[name] == nil && len(failed) < (len(a.members())-1)/2 && !a.isGone(name) {
				failed, undo[name] = append(failed, name), failures[a.rnd.IntN(len(failures))](a, name)
			}
		}
		defer func() {
			for _, name := range failed {
				undo[name]()
			}
		}()
		a.endOtherFaults() // only now, so that a dead node does not come back in between
		core := func() []string {
			return slices.DeleteFunc(a.members(), func(name string) bool { return slices.Contains(failed, name) })
		}
		// The configurations of dead nodes are known only when they run again, so the core grows until it has all quorums.
		for {
			err := a.demandProgress(core(), progressTimeout, func() error {
				if a.revive(healed); len(failed) > 0 && !a.hasQuorums(core()) {
					return errNoQuorum
				}
				return nil
			})
			if !errors.Is(err, errNoQuorum) {
				return nil
			}
			a.note("%s is needed for a quorum, and recovers", failed[0])
			undo[failed[0]]()
			failed = failed[1:]
		}
	}
}

var errNoQuorum = errors.New("too few healthy nodes remain to form a quorum")

// demandProgress fails the run unless each group commits, the migrations under way end, and the core's replicas catch up.
// See await for stalled.
func (a *activeFault) demandProgress(core []string, timeout time.Duration, stalled func() error) error {
	began := time.Now()
	err := await(a.ctx, timeout, stalled, func() error { return a.commitEverywhere(core) }, a.endMigrations(core), a.catchUp(core))
	switch {
	case err == nil:
		a.note("%v make progress within %v", core, time.Since(began).Round(ms))
	case a.ctx.Err() == nil && !errors.Is(err, errNoQuorum):
		violate(coreProgresses, "%v have had no fault for %v (%s), but %v", core, timeout, strings.Join(a.story, "; "), err)
	}
	return err
}

func violate(check, format string, args ...any) {
	guest.Report(protocol.Violated, check+"\n"+fmt.Sprintf(format, args...))
}

// await waits for one condition after the other. Every startTime it calls stalled, if that is set, whose error ends the wait.
func await(ctx context.Context, timeout time.Duration, stalled func() error, conditions ...func() error) error {
	began, called := time.Now(), time.Now()
	for _, condition := range conditions {
		for err := condition(); err != nil; err = condition() {
			late := time.Since(began) > timeout
			if stalled != nil && (late || time.Since(called) > startTime) {
				if err := stalled(); err != nil {
					return err
				}
				called = time.Now()
			}
			if timing.Pause(ctx, 250*ms); late || ctx.Err() != nil {
				return err
			}
		}
	}
	return nil
}

// hasQuorums reports whether some nodes have a quorum of every group, in each configuration that one of them uses.
// A group that shrinks to one copy needs each voter that the map still has: its leader may already use such a configuration.
func (a *activeFault) hasQuorums(core []string) bool {
	m, answers := a.newestMap(a.ctx, core), a.ask(core, nodeRequest{Replicas: true})
	return m != nil && !slices.ContainsFunc(m.Groups, func(g shard.Group) bool {
		var ids, placed []string
		var configurations [][]string
		for _, r := range g.Replicas {
			if r.Voter {
				placed = append(placed, r.ID)
			}
		}
		if len(placed) <= 2 && m.WantedCopies() == 1 {
			configurations = append(configurations, placed)
		}
		for _, name := range core {
			if r := answers[name].Replicas[g.ID]; len(r.Voters) > 0 {
				ids, configurations = append(ids, r.ID), append(configurations, r.Voters)
			}
		}
		return len(ids) == 0 || slices.ContainsFunc(configurations, func(voters []string) bool {
			present := slices.DeleteFunc(slices.Clone(voters), func(id string) bool { return !slices.Contains(ids, id) })
			return len(present) <= len(voters)/2
		})
	})
}

var errNoMap = errors.New("cannot get the shard map from any node")

// commitEverywhere writes to group 0, to each other group, and to all of them in a transaction, at each of some nodes.
func (a *activeFault) commitEverywhere(nodes []string) error {
	m := a.newestMap(a.ctx, nodes)
	if m == nil {
		return errNoMap
	}
	commands, across := groupWrites(m), []string{"MSET"}
	for _, set := range commands[1:] {
		across = append(across, set[1], "2")
	}
	for _, name := range nodes {
		for _, words := range append(commands, across) {
			if err := a.commitAt(name, 2*time.Second, words); err != nil {
				return err
			}
		}
	}
	return nil
}

// groupWrites returns a write to group 0, and then a SET for each group with slots.
func groupWrites(m *shard.Map) [][]string {
	commands := [][]string{{"SCRIPT", "LOAD", fmt.Sprint("return ", time.Now().UnixNano())}}
	for _, g := range m.DataGroups() {
		if slots := m.SlotsOf(g.ID); len(slots) > 0 {
			commands = append(commands, []string{"SET", fmt.Sprintf("group-%d{%s}", g.ID, shard.KeyOf(slots[0].From())), "1"})
		}
	}
	return commands
}

func (a *activeFault) commitAt(node string, timeout time.Duration, words []string) error {
	if reply, ok := a.sendWithin(timeout, node, words); !ok {
		return fmt.Errorf("command %s failed on node %s: %q", strings.Join(words, " "), node, reply.Str)
	}
	return nil
}

// endMigrations returns the condition that the migrations have ended which are under way at its first call.
func (a *activeFault) endMigrations(nodes []string) func() error {
	var epoch uint64
	return func() error {
		m := a.newestMap(a.ctx, nodes)
		if m == nil {
			return errNoMap
		}
		if epoch == 0 {
			epoch = m.Epoch
		}
		if len(m.Migrations) > 0 && m.Migrations[0].Epoch <= epoch {
			return fmt.Errorf("timed out waiting for a slot migration to finish: %+v", m.Migrations[0])
		}
		return nil
	}
}

// leaders returns the leader's replica of each group that has one.
func leaders(answers map[string]nodeAnswer) map[uint32]replicaState {
	found, terms := make(map[uint32]replicaState), make(map[uint32]uint64)
	for _, answer := range answers {
		for group, term := range answer.Leads {
			if term > terms[group] {
				found[group], terms[group] = answer.Replicas[group], term
			}
		}
	}
	return found
}

// catchUp returns the condition that the members on some nodes have applied as much as their leaders had when it first saw them.
func (c *cluster) catchUp(nodes []string) func() error {
	goals := make(map[uint32]uint64)
	return func() error {
		answers := c.askAll(nodeRequest{Replicas: true})
		led := leaders(answers)
		for _, group := range slices.Sorted(maps.Keys(led)) {
			if goals[group] == 0 {
				goals[group] = led[group].Applied
			}
			for _, name := range nodes {
				if r := answers[name].Replicas[group]; slices.Contains(led[group].Members, r.ID) && r.Applied < goals[group] {
					return fmt.Errorf("replica %s of group %d has not caught up: applied index is %d, want at least %d",
						r.ID, group, r.Applied, goals[group])
				}
			}
		}
		return nil
	}
}

// checkSettled fails the run unless, without faults and clients, drains and migrations end, and the groups' slots and
// members become those of the map and catch up. Then it runs the checks of checkAtEnd.
func (c *cluster) checkSettled(ctx context.Context) {
	revive := func() error {
		c.revive(nil)
		return nil
	}
	err := await(ctx, settleTimeout, revive, func() error { return c.followsMap(ctx) }, c.catchUp(c.members()))
	if err != nil && ctx.Err() == nil {
		violate(clusterSettles, "%v after the end of all faults %v", settleTimeout, err)
	}
	var checks []func(*activeFault)
	c.locked(func() {
		if checks = c.finalChecks; c.lastCheck != nil {
			checks = append(checks, c.lastCheck)
		}
	})
	for i := 0; i < len(checks) && err == nil; i++ {
		checks[i](&activeFault{cluster: c, ctx: ctx})
	}
}

// checkAtEnd adds a check that needs a cluster without faults. Its argument replaces the fault, whose context has ended.
func (c *cluster) checkAtEnd(check func(*activeFault)) {
	c.locked(func() { c.finalChecks = append(c.finalChecks, check) })
}

func (c *cluster) followsMap(ctx context.Context) error {
	m, led := c.newestMap(ctx, c.members()), leaders(c.askAll(nodeRequest{Replicas: true}))
	if m == nil {
		return errNoMap
	}
	if len(m.Migrations) > 0 {
		return fmt.Errorf("timed out waiting for a slot migration to finish: %+v", m.Migrations[0])
	}
	active := slices.DeleteFunc(slices.Clone(m.Nodes), func(n shard.Node) bool { return n.State != shard.Active })
	for _, g := range m.Groups {
		var members, voters []string
		for _, r := range g.Replicas {
			if g.ID != shard.Controller && m.Node(r.Node).State == shard.Draining && len(active) >= m.WantedCopies() {
				return fmt.Errorf("node %s has not finished draining: it still has a replica of group %d", r.Node, g.ID)
			}
			if members = append(members, r.ID); r.Voter {
				voters = append(voters, r.ID)
			}
		}
		slices.Sort(members)
		slices.Sort(voters)
		if raft := led[g.ID]; !slices.Equal(raft.Voters, voters) || !slices.Equal(raft.Members, members) {
			return fmt.Errorf("membership mismatch in group %d: the shard map has voters %v and members %v, "+
				"but leader %q has voters %v and members %v",
				g.ID, voters, members, raft.ID, raft.Voters, raft.Members)
		}
		owned, served := m.SlotsOf(g.ID), led[g.ID].Slots
		if g.ID != shard.Controller && !slices.Equal(slices.Collect(shard.Each(owned)), slices.Collect(shard.Each(served))) {
			return fmt.Errorf("group %d owns slots %v according to the shard map, but serves slots %v", g.ID, owned, served)
		}
	}
	return nil
}
