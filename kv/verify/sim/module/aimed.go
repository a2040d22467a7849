//go:build wasip1

package module

import (
	"fmt"
	"strings"
	"time"

	"raftkv/kv/platform/probe"
	"raftkv/kv/verify/sim/protocol"
)

// These sequences each bring about one course of events that chance would rarely produce.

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
	old, voters := a.awaitRoles()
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
	leader, followers := a.awaitRoles()
	if leader == "" || len(followers) < 2 {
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
	a.write(leader, 1, 1)
	a.wait(a.between(500*ms, 2500*ms)) // an idle leader announces a commit after one or two seconds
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

// fullAtConflict fills the disk of a leader whose last entry its successor will replace.
func fullAtConflict(a *activeFault) error {
	leader, followers := a.awaitRoles()
	if leader == "" || len(followers) < 2 {
		return nil
	}
	a.locked(func() { a.pace.quiet = time.Now().Add(time.Second) }) // so the successor's log is not longer than the leader's
	discard, err := a.injectLines(fmt.Sprintf("discard entries from %s group %d", leader, a.group))
	defer discard()
	if err != nil {
		return err
	}
	a.write(leader, 1, 1)
	full, err := a.injectLines(a.full(leader))
	defer full()
	a.wait(300 * ms)
	a.elect(a.pick(followers), a.group)
	a.wait(a.For / 2)
	return err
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

// lateVotes aims at a candidate: its votes arrive after another node has won a later term, and has sent it only heartbeats.
func lateVotes(a *activeFault) error {
	leader, followers := a.awaitRoles()
	if leader == "" || len(followers) < 2 {
		return nil
	}
	candidate := a.pick(followers)
	a.note("answers to %s are late", candidate)
	release := impair(protocol.Links{From: a.others(candidate), To: []string{candidate}, Dialer: candidate}, 0)
	defer release()
	undo, err := a.injectLines(fmt.Sprintf("hold entries,pre-votes,votes to %s group %d", candidate, a.group), a.campaign(candidate))
	defer undo()
	if a.wait(a.between(20*ms, 50*ms)); err == nil {
		_, err = a.injectLines(a.campaign(leader))
	}
	a.wait(a.between(50*ms, 150*ms))
	release()
	a.wait(200 * ms)
	return err
}

func (a *activeFault) campaign(node string) string {
	return fmt.Sprint("campaign ", node, " ", a.group)
}

// slowStepDown aims at reads of a leader that has voted for its successor and has not noticed yet, while the third replica
// knows of neither.
func slowStepDown(a *activeFault) error {
	leader, followers := a.awaitRoles()
	if leader == "" || len(followers) < 2 {
		return nil
	}
	next, lasts := a.pick(followers), time.Second+a.For
	a.note("%s, the leader, notices the end of its term %v late", leader, lasts)
	defer a.stall(probe.SteppingDown, lasts, leader)()
	defer impair(protocol.Links{From: []string{next}, To: []string{leader}, Dialer: leader}, 0)()   // so it asks the third for reads
	defer impair(protocol.Links{From: []string{next}, To: []string{leader}, Dialer: next}, 30*ms)() // and learns of commits late
	a.wait(100 * ms)
	rest := strings.Join(a.others(leader, next), ",")
	undo, err := a.injectLines(fmt.Sprintf("discard all from %s to %s group %d", next, rest, a.group),
		fmt.Sprintf("discard all from %s group %d", rest, a.group), a.campaign(next))
	defer undo()
	for _, key := range a.newKeys(5) {
		a.wait(lasts / 10)
		a.readAfterWrite(next, leader, key, func() {})
	}
	return err
}

// earlyRead aims at reads of a new leader that cannot commit an entry yet, and does not know of its predecessor's last commit.
func earlyRead(a *activeFault) error {
	leader, followers := a.awaitRoles()
	if leader == "" || len(followers) == 0 {
		return nil
	}
	next := a.pick(followers)
	// The entry reaches the successor while the leader's disk is busy, and the news of its commit after the election.
	defer impair(protocol.Links{From: []string{leader}, To: []string{next}}, 30*ms)()
	undo, err := a.injectLines("slow-fsync "+leader+" 60ms", fmt.Sprintf("hold new-entries from %s group %d", next, a.group))
	defer undo()
	for _, key := range a.newKeys(1) {
		a.readAfterWrite(leader, next, key, func() {
			_, _ = a.injectLines(a.campaign(next)) // it may lead already
			a.wait(50 * ms)
		})
	}
	return err
}

// failingDisk aims at snapshots of a leader whose disk has refused an entry that its followers have.
func failingDisk(a *activeFault) error {
	leader := a.leader(a.group)
	if leader == "" {
		return nil
	}
	a.note("%s, the leader, is slow to exit", leader)
	defer a.stall(probe.Failing, 500*ms, leader)()
	undo, err := a.injectLines("fail-fsync " + leader)
	defer undo()
	if err != nil {
		return err
	}
	a.write(leader, 1, 1)
	a.wait(a.between(10*ms, 100*ms))
	_, _ = a.injectLines(a.compact(leader)) // it must fail if the disk has refused an entry
	a.wait(time.Second)
	return nil
}

func (a *activeFault) compact(node string) string { return fmt.Sprint("compact ", node, " ", a.group) }

// lateRequests aims at commands that a node forwards. Its connections to the leader stall until it gives up on them. New
// connections work before the old ones deliver their data.
func lateRequests(a *activeFault) error {
	leader, followers := a.awaitRoles()
	senders := a.others(append(followers, leader)...) // without a replica, if there are any
	if len(senders) == 0 {
		senders = followers
	}
	if leader == "" || len(followers) == 0 {
		return nil
	}
	sender := a.pick(senders)
	a.note("requests from %s to %s, the leader, are held back", sender, leader)
	links := protocol.Links{From: []string{sender}, To: []string{leader}, Dialer: sender}
	release := impair(links, 0)
	defer release()
	links.Existing = true
	defer impair(links, 0)()
	if a.wait(a.between(100*ms, time.Second)); a.rnd.IntN(4) == 0 {
		return nil
	}
	_, _ = a.injectLines(a.campaign(a.pick(followers))) // it may lead already
	a.wait(5500 * ms)
	release()
	a.wait(time.Second)
	return nil
}
