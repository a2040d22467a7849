//go:build wasip1

package module

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"raftkv/kv/verify/sim/protocol"
)

// A new replica is a non-voter only for milliseconds. The sequence of this file prolongs that, if there is a spare node.

// liveVoters is the check of this file.
const liveVoters = "only live replicas are promoted"

// slowWinner aims at the first entry of a term: the winner's disk is slow, and the entry reaches only one other voter.
// Afterwards the non-voter dies just before its promotion.
func slowWinner(a *activeFault) error {
	leader, followers := a.awaitRoles()
	if leader == "" || len(followers) < 2 {
		return nil
	}
	followers = some(a.rnd, followers, len(followers))
	spares, drained := a.others(append(followers, leader)...), "/v1/nodes/"+followers[len(followers)-1]
	if len(spares) > 0 && a.request(http.MethodPost, drained+"/drain", nil) == nil {
		defer func() { _ = a.insist(http.MethodPost, drained+"/undrain", nil) }() // a drain may also stay
		a.For += 5 * time.Second                                                  // of the lines
		catchUp, _ := a.injectLines(fmt.Sprintf("discard entries,snapshots to %s group %d", strings.Join(spares, ","), a.group))
		defer a.killNonVoter(catchUp)
		_ = await(a.ctx, 4*time.Second, nil, func() error { // without one the sequence is only easier
			if a.nonVoter(leader) == "" {
				return errors.New("no non-voting member has joined the Raft group yet")
			}
			return nil
		})
	}
	a.locked(func() { a.pace.quiet = time.Now().Add(time.Second) }) // the candidate must not fall behind
	a.wait(300 * ms)
	undo, err := a.injectLines(fmt.Sprint("slow-fsync ", followers[0], " ", a.between(20*ms, 120*ms)),
		fmt.Sprintf("discard entries from %s to %s group %d", followers[0], followers[1], a.group), a.campaign(followers[0]))
	defer undo()
	a.wait(500 * ms)
	return err
}

func (a *activeFault) replicaAt(node string) replicaState {
	return a.ask([]string{node}, nodeRequest{Replicas: true})[node].Replicas[a.group]
}

// nonVoter returns a replica of the fault's group that has no vote in a node's configuration, or "".
func (a *activeFault) nonVoter(node string) string {
	r := a.replicaAt(node)
	if i := slices.IndexFunc(r.Members, func(id string) bool { return !slices.Contains(r.Voters, id) }); i >= 0 {
		return r.Members[i]
	}
	return ""
}

// killNonVoter lets a non-voter die as soon as it has caught up. It must not be promoted then: the group would tolerate one
// failure less.
func (a *activeFault) killNonVoter(catchUp func()) {
	leader, id := a.leader(a.group), ""
	if leader != "" {
		id = a.nonVoter(leader)
	}
	if catchUp(); id == "" {
		return
	}
	node, _, _ := strings.Cut(id, ".")
	for began := time.Now(); a.replicaAt(node).Applied == 0 && time.Since(began) < time.Second && a.ctx.Err() == nil; {
		a.wait(5 * ms)
	}
	a.note("%s, a non-voter, loses power", node)
	defer a.end(node, protocol.PowerLoss)()
	a.wait(30 * ms) // a promotion that it has answered is in the log by then, unless other faults delay that
	judged := a.nonVoter(leader) == id
	a.locked(func() { judged = judged && len(a.active) == 1 })
	if a.wait(500 * ms); judged && slices.Contains(a.replicaAt(leader).Voters, id) {
		violate(liveVoters, "%s has made %s a voter of group %d, although it was dead", leader, id, a.group)
	}
}
