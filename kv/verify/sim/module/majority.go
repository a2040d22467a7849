//go:build wasip1

package module

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/replication/faultinject"
)

// These sequences aim at the promise that a healthy majority serves.

const promisedTime = 15 * time.Second

// demand fails the run unless the conditions come to hold within promisedTime, or stalled excuses them (see await).
func (a *activeFault) demand(stalled func() error, conditions ...func() error) {
	err := await(a.ctx, promisedTime, stalled, conditions...)
	switch {
	case err == nil:
		a.note("the majority serves")
	case errors.Is(err, errNoQuorum):
		a.note("nothing is demanded: %v", err)
	case a.ctx.Err() == nil:
		violate(coreProgresses, "after %v (%s), %v", promisedTime, strings.Join(a.story, "; "), err)
	}
}

// fullMajority leaves room on one disk. Writes must be refused while deletes and reads still work.
func fullMajority(a *activeFault) error {
	roomy, keys := a.pick(a.members()), a.newKeys(1)
	if len(keys) == 0 {
		return nil
	}
	for _, name := range a.members() {
		if name != roomy {
			defer line("full %s 100mb")(a, name)()
		}
	}
	refuses := func() error {
		reply, _ := a.sendWithin(2*time.Second, roomy, []string{"SET", keys[0], "1"})
		if kv.ReplyError(reply.Str) != kv.ErrDiskFull {
			return fmt.Errorf("SET on node %s returned %q, want a disk-full error", roomy, reply.Str)
		}
		return nil
	}
	works := func(command string) func() error {
		return func() error { return a.commitAt(roomy, 2*time.Second, []string{command, keys[0]}) }
	}
	a.demand(a.needQuorums(roomy), refuses, works("DEL"), works("GET"))
	return nil
}

// needQuorums returns a function that fails if the members lack a quorum without one of them.
func (a *activeFault) needQuorums(without string) func() error {
	return func() error {
		if !a.hasQuorums(slices.DeleteFunc(a.members(), func(name string) bool { return name == without })) {
			return errNoQuorum
		}
		return nil
	}
}

// senderHangs pauses a leader in the middle of sending a snapshot to a voter.
func senderHangs(a *activeFault) error {
	leader, followers := a.awaitRoles()
	keys := a.newKeys(1)
	if leader == "" || len(followers) < 2 || len(keys) == 0 {
		return nil
	}
	behind := a.pick(followers)
	reconnect := line("discard entries,snapshots to %s group "+fmt.Sprint(a.group))(a, behind)
	incompressible := make([]byte, 8*narrowRate)
	_, _ = rand.NewChaCha8([32]byte{}).Read(incompressible) // it never fails
	a.sendWithin(2*time.Second, leader, []string{"SET", keys[0], string(incompressible)})
	a.write(leader, 80, 1) // more entries than a snapshot leaves
	_, err := a.injectLines(a.compact(leader))
	defer a.narrow([]string{leader})()
	reconnect()
	a.wait(a.between(2*time.Second, 6*time.Second))
	defer line("pause %s")(a, leader)()
	a.demand(a.needQuorums(leader), func() error { return a.commitAt(behind, 2*time.Second, []string{"SET", keys[0], "1"}) })
	return err
}

// slowLearner changes the leader while a new replica loads a snapshot for longer than a learner may be silent.
func slowLearner(a *activeFault) error {
	leader, followers := a.awaitRoles()
	if leader == "" || len(followers) == 0 {
		return nil
	}
	a.write(leader, 80, 1)
	a.For = 12 * time.Second
	undo, err := a.injectLines(a.compact(leader), fmt.Sprintf("stop-at %s group %d", faultinject.StepSnapshotReceived, a.group))
	defer undo()
	leaving := a.pick(followers)
	if err != nil || len(a.members()) <= len(followers)+1 && a.join() == "" {
		return err
	}
	if a.insist(http.MethodPost, "/v1/nodes/"+leaving+"/drain", nil) == nil {
		a.note("%s is drained", leaving)
		a.wait(3 * time.Second)
		a.elect(a.pick(followers), a.group)
		a.wait(a.For)
	}
	return nil
}

// thinLeader leaves a node's links just enough bandwidth for its idle traffic.
func thinLeader(a *activeFault) error {
	defer line("bandwidth %s 2kb/s")(a, a.victim())()
	a.wait(a.For)
	return nil
}
