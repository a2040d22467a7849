//go:build wasip1

package module

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/probe"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/shard"
)

// The workloads rarely have a given kind of write in flight when a fault begins. The sequences of this file start all kinds
// at that moment. disruptedWrites combines a step of a protocol, an obstacle and a change at random.

// repliesAreTrue is the check of this file.
const repliesAreTrue = "replies tell the outcome"

// writeKinds each move an element from the list $from to the list $to. Each takes a different path through the nodes.
var writeKinds = []struct {
	commands string
	clients  int
}{
	{"LMOVE $from $to LEFT LEFT", 1},
	{"BLMOVE $from $to LEFT LEFT 1", 1},
	{"MULTI; LPOP $from; RPUSH $to x; EXEC", 1},
	{"WATCH $from; MULTI; LPOP $from; RPUSH $to x; EXEC", 1},
	{"EVAL return(redis.call('LMOVE',KEYS[1],KEYS[2],'LEFT','LEFT')) 2 $from $to", 1},
	{"RAFTKV.ONCE $to $to 1 LMOVE $from $to LEFT LEFT", 2},
}

// obstacles keep requests under way for a long time.
var obstacles = []failure{
	holdAnswersOf, holdAnswersOf, holdAnswersOf, holdAnswersOf, line("pause %s"), line("slow-fsync %s 700ms"), line("isolate %s"),
	func(a *activeFault, name string) func() {
		a.note("answers to %s are held back", name)
		return impair(protocol.Links{From: a.others(name), To: []string{name}, Dialer: name}, 0)
	},
	func(a *activeFault, name string) func() {
		a.note("requests of %s are held back", name)
		return impair(protocol.Links{From: []string{name}, To: a.others(name), Dialer: name}, 0)
	},
	func(a *activeFault, _ string) func() { return a.loseAnswers(a.names(), 50) },
}

func holdAnswersOf(a *activeFault, name string) (release func()) {
	a.note("answers of %s to other nodes are held back", name)
	var undo []func()
	for _, other := range a.others(name) {
		undo = append(undo, impair(protocol.Links{From: []string{name}, To: []string{other}, Dialer: other}, 0))
	}
	return all(undo...)
}

// changes decide the fate of these requests.
var changes = []failure{
	depose, depose, line("kill %s"),
	func(*activeFault, string) func() { return func() {} },
	func(a *activeFault, name string) func() {
		a.note("connections between %s and other nodes are reset", name)
		order(protocol.Order{Op: protocol.Break, Links: protocol.Links{From: []string{name}, To: a.others(name)}})
		return func() {}
	},
	func(a *activeFault, name string) func() {
		a.note("%s shuts down", name)
		return a.end(name, protocol.Stop)
	},
	func(a *activeFault, name string) func() {
		_, _ = a.injectLines(a.compact(name)) // it may have no replica
		a.wait(20 * ms)
		undo, _ := a.injectLines(a.pick([]string{"kill " + name, "kill-all"}))
		undo()
		return func() {}
	},
}

// depose lets other nodes take over the groups that a node leads.
func depose(a *activeFault, name string) func() {
	for group := range uint32(a.shape.Groups + 1) { //nolint:gosec // a trial has few groups
		if leader, followers := a.roles(group); leader == name && len(followers) > 0 {
			_, _ = a.injectLines(fmt.Sprint("campaign ", a.pick(followers), " ", group)) // it may have no vote
		}
	}
	return func() {}
}

func disruptedWrites(a *activeFault) error {
	leader, followers := a.awaitRoles()
	m := a.shardMap(a.ctx)
	if leader == "" || m == nil {
		return nil
	}
	farSlot := a.farSlot(m)
	writes := a.prepareWrites(farSlot, append(followers, leader))
	resume := a.stopAtSomeStep()
	defer resume()
	latency := a.between(2*ms, 10*ms) // stretches the steps of a write
	defer impair(protocol.Links{From: a.names(), To: a.names()}, latency)()

	var clients sync.WaitGroup
	defer clients.Wait()
	for _, w := range writes {
		w.start(a, &clients, 16*latency)
	}
	a.wait(10 * latency)
	name := cmp.Or(a.pick([]string{leader, leader, leader, a.leader(m.Owner[farSlot]), a.leader(shard.Controller), a.victim()}), leader)
	removeObstacle := obstacles[a.rnd.IntN(len(obstacles))](a, name)
	if a.rnd.IntN(2) == 0 {
		resume()
	}
	a.wait(a.between(100*ms, 900*ms))
	defer changes[a.rnd.IntN(len(changes))](a, name)()
	resume()
	a.wait(a.between(50*ms, 50*ms+a.For/2+ms))
	removeObstacle()
	a.wait(a.between(0, 500*ms))
	return nil
}

// stalledLeader stalls a leader between the check of its term and Raft. It is deposed, its followers repeat their writes at its
// successor, and it wins again. Raft then takes the old entry in the new term.
func stalledLeader(a *activeFault) error {
	leader, followers := a.awaitRoles()
	m := a.shardMap(a.ctx)
	if leader == "" || len(followers) == 0 || m == nil {
		return nil
	}
	a.locked(func() { a.pace.quiet = time.Now().Add(500 * ms) }) // only the first entry stalls
	writes, led := a.prepareWrites(a.farSlot(m), followers), a.describe(leader).Leads
	a.wait(100 * ms)
	a.note("%s, the leader, stalls before it appends an entry", leader)
	resume := a.stall(probe.Proposing, 2*time.Second, leader)

	var clients sync.WaitGroup
	defer clients.Wait()
	defer resume()
	for i, w := range writes {
		w.start(a, &clients, 50*ms)
		if i == 0 { // a session or a WATCH in the stalled entry would hide a second execution
			a.wait(50 * ms)
		}
	}
	a.wait(100 * ms)
	depose(a, leader)
	a.wait(a.between(100*ms, 400*ms))
	for _, group := range slices.Sorted(maps.Keys(led)) {
		a.elect(leader, group)
	}
	return nil
}

// stopAtSomeStep may stop a migration of the fault's slot, or the transactions, before a step.
func (a *activeFault) stopAtSomeStep() (resume func()) {
	resume = func() {}
	switch choice := a.rnd.IntN(5); {
	case a.shape.Groups == 1:
	case choice < 2:
		resume, _ = a.beginMove() // another move of the slot may be under way
	case choice == 2:
		resume, _ = a.injectLines("stop-at " + a.pick([]string{faultinject.StepTransactionPrepared, faultinject.StepTransactionDecided}))
	}
	return sync.OnceFunc(resume)
}

// disruptedWrite is one of writeKinds with lists of its own. The list from has two elements at first.
type disruptedWrite struct {
	from, to string
	commands [][]string
	nodes    []string // of its clients

	mu          sync.Mutex
	least, most int64    // elements that the replies allow in the list to
	replies     []string // for people
}

// prepareWrites returns writes of each kind: within a group, from farSlot, and through a node without a replica.
func (a *activeFault) prepareWrites(farSlot uint16, withReplica []string) (writes []*disruptedWrite) {
	var fill [][]string
	addAll := func(fromSlot uint16, nodes []string) {
		for _, kind := range writeKinds {
			w := &disruptedWrite{from: a.keyIn(fromSlot), to: a.keyIn(a.slot)}
			w.commands = commandsOf(kind.commands, "$from", w.from, "$to", w.to)
			for range kind.clients {
				w.nodes = append(w.nodes, a.pick(nodes))
			}
			writes, fill = append(writes, w), append(fill, []string{"RPUSH", w.from, "a", "b"})
		}
	}
	addAll(a.slot, withReplica)
	if farSlot != a.slot {
		addAll(farSlot, a.names())
	}
	if proxies := a.others(withReplica...); len(proxies) > 0 {
		addAll(a.slot, proxies)
	}
	if _, ok := a.sendWithin(time.Second, withReplica[len(withReplica)-1], fill...); !ok {
		return nil
	}
	a.note("%d writes begin", len(writes))
	return writes
}

// start starts the clients at random times within a window.
func (w *disruptedWrite) start(a *activeFault, clients *sync.WaitGroup, window time.Duration) {
	for _, node := range w.nodes {
		delay, reader := a.between(0, window), a.pick(a.names())
		clients.Go(func() {
			if a.wait(delay); !w.send(a, node) {
				return
			}
			if reply, ok := a.sendWithin(time.Second, reader, []string{"LLEN", w.to}); ok && reply.Int != 1 {
				violate(repliesAreTrue, "%v has succeeded at %s, but then %s reads the length %d", w.commands, node, reader, reply.Int)
			}
		})
	}
	a.checkAtEnd(w.check)
}

// send records the outcome of one client, and reports whether it is a success.
func (w *disruptedWrite) send(a *activeFault, node string) (done bool) {
	conn, err := a.dial(node)
	if err != nil {
		return false
	}
	defer conn.Close()
	var reply kv.Reply
	for i, words := range w.commands {
		if reply, err = conn.Do(6*time.Second, words); i < len(w.commands)-1 && (err != nil || reply.Kind == kv.Error) {
			return false
		}
	}
	outcome, _ := nodeclient.OutcomeOf(reply, err)
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case outcome == nodeclient.Unknown || slices.ContainsFunc(reply.Elems, isError):
		w.most = 1
	case reply.Kind == kv.Bulk || reply.Kind == kv.Array:
		w.least, w.most, done = 1, 1, true
	}
	w.replies = append(w.replies, fmt.Sprintf("%s from %s", describeReply(reply, err), node))
	return done
}

// check demands that the write has happened entirely or not at all, at most once, and as its replies say.
func (w *disruptedWrite) check(a *activeFault) {
	reply, ok := a.answer(multi([]string{"LLEN", w.from}, []string{"LLEN", w.to}))
	if !ok || len(reply.Elems) != 2 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if left, moved := reply.Elems[0].Int, reply.Elems[1].Int; left+moved != 2 || moved < w.least || moved > w.most {
		violate(repliesAreTrue, "%v got %q, but of 2 elements %d have left and %d have arrived", w.commands, w.replies, 2-left, moved)
	}
}
