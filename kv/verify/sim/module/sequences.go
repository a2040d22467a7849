//go:build wasip1

package main

import (
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/kv/verify/sim/trial"
)

const ms = time.Millisecond

// sequences implements trial.Sequences. Each undoes its faults before it returns.
var sequences = map[string]func(*activeFault) error{
	"partition": partition, "slow-links": slowLinks, "resets": resets, "crash-in-write": crashInWrite, "restart": restart,
	"move-slot": moveSlot, "add-node": addNode, "crashes-in-election": crashesInElection, "winner-cut-off": winnerCutOff,
	"unsynced-leader": unsyncedLeader, "late-answers": lateAnswers,
}

// partition is a cut as TCP meets it: data that was sent meanwhile arrives afterwards, however stale it is.
func partition(a *activeFault) error {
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
	if a.rnd.IntN(3) > 0 {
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

func moveSlot(a *activeFault) error {
	move, err := check.NewRemoteBreaker(a.addresses(httpPort), "", nodeclient.Web{}).Move(a.ctx, a.slot, a.rnd.IntN(1<<20))
	a.note("%s", move)
	return err
}

// addNode lets a node join, to which the balancer then moves replicas. One is enough, and nodes are expensive.
func addNode(a *activeFault) error {
	if n := len(a.names()); n == a.shape.Nodes && n < trial.MaxNodes {
		a.note("%s joins", a.cluster.addNode())
	}
	return nil
}

// crashesInElection crashes the leader, and other nodes while they vote.
func crashesInElection(a *activeFault) error {
	leader := a.leader(a.group)
	if leader == "" {
		return nil
	}
	a.note("%s, the leader, loses power", leader)
	defer a.end(leader, protocol.PowerLoss)()
	for range 1 + a.rnd.IntN(3) {
		a.wait(a.between(0, 700*ms))
		name := a.pick(a.names())
		a.note("%s reboots", name)
		a.end(name, protocol.PowerLoss)()
	}
	return nil
}

// winnerCutOff aims at votes: the winner of an election is cut off with its first entries, and its voters reboot and vote
// again.
func winnerCutOff(a *activeFault) error {
	old, voters := a.roles(a.group)
	if old == "" {
		return nil
	}
	a.note("%s, the leader, loses power", old)
	restart, winner := a.end(old, protocol.PowerLoss), ""
	for try := 0; try < 200 && winner == "" && a.ctx.Err() == nil; try++ {
		a.wait(10 * ms)
		winner = a.leader(a.group)
	}
	if winner != "" {
		a.note("%s wins and is cut off, and its voters reboot", winner)
		defer split([]string{winner}, a.others(winner))()
		for _, name := range voters {
			if name != winner {
				a.end(name, protocol.PowerLoss)()
			}
		}
	}
	restart()
	a.wait(time.Second + a.For)
	return nil
}

// unsyncedLeader aims at the leader's early append. Its disk hangs while entries reach one follower. It then loses power,
// and comes back with only the follower that lacks the entries.
func unsyncedLeader(a *activeFault) error {
	leader, followers := a.roles(a.group)
	if leader == "" || len(followers) == 0 {
		return nil
	}
	behind := a.pick(followers)
	a.note("%s falls behind", behind)
	catchUp := split([]string{leader}, []string{behind})
	defer catchUp()
	a.wait(a.between(50*ms, 250*ms))
	heal, err := a.injectLines("hang-fsync " + leader)
	if err != nil {
		return err
	}
	a.wait(a.between(200*ms, 1500*ms))
	a.note("%s reboots, and reaches only %s", leader, behind)
	defer split([]string{leader, behind}, a.others(leader, behind))()
	restart := a.end(leader, protocol.PowerLoss)
	order(protocol.Order{Op: protocol.Break, Links: protocol.Links{From: []string{leader}}})
	heal()
	catchUp()
	restart()
	a.wait(2*time.Second + a.For)
	return nil
}

// lateAnswers aims at reads of a deposed leader: its followers' answers still arrive after they have elected another.
// The delay grows in steps, because a leader steps down when answers stop.
func lateAnswers(a *activeFault) error {
	leader := a.leader(a.group)
	if leader == "" || len(a.names()) == 1 {
		return nil
	}
	step := a.between(100*ms, 250*ms)
	a.note("messages to %s, the leader, are late by %v, and then its own are held back", leader, 3*step)
	for range 3 {
		defer impair(protocol.Links{From: a.others(leader), To: []string{leader}}, step)()
		a.wait(a.between(200*ms, 700*ms))
	}
	defer impair(protocol.Links{From: []string{leader}, To: a.others(leader)}, 0)()
	a.wait(time.Second + a.For)
	return nil
}
