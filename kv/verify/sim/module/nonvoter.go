//go:build wasip1

package module

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"raftkv/kv/platform/probe"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/shard"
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
		a.waitUntil(4*time.Second, func() bool { return a.nonVoter(leader) != "" }) // without one the sequence is only easier
	}
	a.locked(func() { a.pace.quiet = time.Now().Add(time.Second) }) // the candidate must not fall behind
	a.wait(300 * ms)
	undo, err := a.injectLines(fmt.Sprint("slow-fsync ", followers[0], " ", a.between(20*ms, 120*ms)),
		fmt.Sprintf("discard entries from %s to %s group %d", followers[0], followers[1], a.group), a.campaign(followers[0]))
	defer undo()
	a.wait(500 * ms)
	return err
}

func (a *activeFault) describe(node string) nodeAnswer {
	return a.ask([]string{node}, nodeRequest{Replicas: true})[node]
}

func (a *activeFault) replicaAt(node string) replicaState { return a.describe(node).Replicas[a.group] }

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
//
// A promotion that the non-voter has answered before its death is correct, however late it reaches the log. So the leader's tender
// waits meanwhile. If it still waits after the death, and the replica has no vote, any promotion in that term begins later.
func (a *activeFault) killNonVoter(catchUp func()) {
	leader, id := a.leader(a.group), ""
	if leader != "" {
		id = a.nonVoter(leader)
	}
	if id == "" {
		catchUp()
		return
	}
	resume := sync.OnceFunc(a.stall(probe.Tending, 4*time.Second, a.names()...)) // the balancer may choose another leader
	defer resume()
	a.waitUntil(time.Second, func() bool { return a.describe(leader).Stalled[probe.Tending] })
	catchUp()
	node, applied := shard.NodeOf(id), a.replicaAt(leader).Applied
	a.waitUntil(2*time.Second, func() bool { return a.replicaAt(node).Applied >= applied })
	a.wait(200 * ms) // for its answer to arrive

	a.note("%s, a non-voter, loses power", node)
	defer a.end(node, protocol.PowerLoss)()
	leader = cmp.Or(a.leader(a.group), leader)
	before := a.describe(leader)
	resume()
	a.wait(500 * ms)
	after := a.describe(leader)
	sameTerm := before.Leads[a.group] != 0 && after.Leads[a.group] == before.Leads[a.group]
	votes := func(n nodeAnswer) bool { return slices.Contains(n.Replicas[a.group].Voters, id) }
	if sameTerm && before.Stalled[probe.Tending] && !votes(before) && votes(after) {
		violate(liveVoters, "%s has made %s a voter of group %d, although it was dead", leader, id, a.group)
	}
}
