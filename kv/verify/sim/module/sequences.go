//go:build wasip1

package module

import (
	"fmt"
	"time"

	"raftkv/kv/node"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/kv/verify/sim/trial"
)

const ms = time.Millisecond

// sequences implements trial.Sequences. Each undoes its faults before it returns.
var sequences = map[string]func(*activeFault) error{
	"held-packets": heldPackets, "slow-links": slowLinks, "resets": resets, "crash-in-write": crashInWrite, "restart": restart,
	"move-slot": moveSlot, "add-node": asOperator(addNode), "crashes-in-election": crashesInElection, "winner-cut-off": winnerCutOff,
	"unsynced-leader": unsyncedLeader, "late-answers": lateAnswers, "late-votes": lateVotes, "slow-step-down": slowStepDown,
	"failing-disk": failingDisk, "lagging-follower": laggingFollower, "interrupted-move": interruptedMove, "wipe": wipe,
	"late-requests": lateRequests, "early-read": earlyRead, "racing-transactions": racingTransactions, trial.Eviction: evict,
	"stalled-transaction": acrossGroups(stalledTransaction), "expiry-in-transaction": acrossGroups(expiryInTransaction),
	"late-prepare": acrossGroups(latePrepare), "uncertain-decision": acrossGroups(uncertainDecision),
	"half-resolved": acrossGroups(halfResolved), "lost-answers": lostAnswers, "full-disks": fullDisks, "narrow-links": narrowLinks,
	"small-limits": smallLimits, "burst": burst, "quiet": quiet, "drain": asOperator(drain), "remove-node": asOperator(removeNode),
	"change-copies": asOperator(changeCopies), "failed-join": asOperator(failedJoin), "empty-folder": emptyFolders(1),
	"empty-folders": emptyFolders(2), "old-folder": oldFolder, "liveness": liveness(completeFailures),
	"liveness-partial": liveness(partialFailures), "liveness-narrow": alone(livenessOnNarrowLinks), "awkward-install": awkwardInstall,
	"slow-winner": asOperator(slowWinner), "full-at-conflict": fullAtConflict, "disrupted-writes": disruptedWrites, "sample-data": sampleData,
	"blocked-clients": blockedClients, "stalled-move": stalledMove, "rare-commands": rareCommands, "add-group": addGroup,
	"liveness-slow": alone(livenessOnSlowDisks), "liveness-full": alone(fullMajority), "liveness-snapshot": alone(senderHangs),
	"slow-learner": asOperator(slowLearner), "thin-leader": thinLeader, "contended-keys": contendedKeys, "stalled-leader": stalledLeader,
}

// heldPackets is a cut as TCP meets it: data that was sent meanwhile arrives afterwards, however stale it is.
func heldPackets(a *activeFault) error {
	name := a.victim()
	rest := a.others(name)
	if len(rest) > 0 && a.rnd.IntN(2) == 0 {
		rest = []string{a.pick(rest)}
	}
	a.note("packets between %s and %v are held back", name, rest)
	defer split([]string{name}, rest)()
	a.wait(2 * a.For)
	return nil
}

func slowLinks(a *activeFault) error {
	node, delay := []string{a.victim()}, a.between(20*ms, 600*ms)
	a.note("all links of %s take %v", node[0], delay)
	defer impair(protocol.Links{From: node, To: a.names()}, delay)()
	defer impair(protocol.Links{From: a.names(), To: node}, delay)()
	a.wait(a.For)
	return nil
}

func resets(a *activeFault) error {
	name := a.victim()
	a.note("connections of %s are reset, again and again", name)
	for range 1 + a.rnd.IntN(8) {
		peer := a.pick(append(a.names(), trial.Driver))
		order(protocol.Order{Op: protocol.Break, Links: protocol.Links{From: []string{name}, To: []string{peer}}})
		a.wait(a.between(0, 400*ms))
	}
	return nil
}

// crashInWrite cuts the power between two system calls, in the middle of a snapshot or of any other write.
func crashInWrite(a *activeFault) error {
	crash := protocol.Order{Op: protocol.CrashAfter, Machine: a.victim(), Count: 1 + a.rnd.IntN(20)}
	switch a.rnd.IntN(5) {
	case 0, 1:
		crash.Path, crash.Count = ".journal", crash.Count|1 // writes and fsyncs alternate, so a write is under way
	case 2, 3:
		crash.Path = "/snapshots"
		undo, err := a.injectLines("snapshot-storm every 200ms")
		defer undo()
		if err != nil {
			return err
		}
	}
	a.note("%s loses power after %d more writes to files%s", crash.Machine, crash.Count, crash.Path)
	order(crash)
	a.wait(a.For)
	order(protocol.Order{Op: protocol.CrashAfter, Machine: crash.Machine})
	return nil
}

func restart(a *activeFault) error {
	name := a.victim()
	a.note("%s shuts down", name)
	defer a.end(name, protocol.Stop)()
	a.wait(a.For)
	return nil
}

// lostAnswers lets calls between nodes, and commands to groups, succeed and report a failure. A migration has most kinds.
func lostAnswers(a *activeFault) error {
	defer a.loseAnswers(a.names(), 10+a.rnd.IntN(25))()
	for range 3 {
		if a.shape.Groups > 1 && a.ctx.Err() == nil {
			_ = moveSlot(a) // the last move may be under way
		}
		a.wait(a.For / 2)
	}
	return nil
}

func (a *activeFault) loseAnswers(callers []string, percent int) (undo func()) {
	a.note("%d%% of the answers to calls of %v are lost", percent, callers)
	a.ask(callers, nodeRequest{Losing: &percent})
	return func() { a.ask(callers, nodeRequest{Losing: new(int)}) }
}

// full returns the line that leaves a node a random amount of space, below any of the marks that derive from --min-free.
func (a *activeFault) full(name string) string {
	return fmt.Sprintf("full %s %dkb", name, 1+a.rnd.IntN(node.DefaultMinFree>>10>>(4*a.rnd.IntN(3))))
}

func fullDisks(a *activeFault) error {
	var lines []string
	for range 1 + a.rnd.IntN(3) {
		lines = append(lines, a.full(a.victim()))
	}
	undo, err := a.injectLines(lines...)
	defer undo()
	a.wait(a.For)
	return err
}

// narrowLinks lets a value need the whole time of the fault to reach the followers.
func narrowLinks(a *activeFault) error {
	name := a.victim()
	defer a.narrow([]string{name})()
	a.write(name, 1, int(narrowRate*a.For/time.Second))
	a.wait(a.For)
	return nil
}

// narrowRate in bytes a second is enough for the workloads.
const narrowRate = 32 << 10

func (a *activeFault) narrow(senders []string) (repair func()) {
	a.note("connections from %v carry %d KiB/s", senders, narrowRate>>10)
	id := order(protocol.Order{Op: protocol.Impair, Links: protocol.Links{From: senders, To: a.names()}, Rate: narrowRate}).ID
	return func() { order(protocol.Order{Op: protocol.Repair, ID: id}) }
}
