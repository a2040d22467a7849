//go:build wasip1

package module

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/kv/verify/sim/trial"
	"raftkv/shard/migrate"
)

// These sequences do the work of an operator, or make the cluster reorganize itself.

func moveSlot(a *activeFault) error {
	move, err := check.NewRemoteBreaker(a.addresses(httpPort), "", nodeclient.Web{}).Move(a.ctx, a.slot, a.rnd.IntN(1<<20))
	a.note("%s", move)
	return err
}

// beginMove begins a migration that waits before one of its steps until resume.
func (a *activeFault) beginMove() (resume func(), err error) {
	steps := []migrate.Step{migrate.StepInstall, migrate.StepFreeze, migrate.StepSeal, migrate.StepActivate, migrate.StepFinish}
	resume, err = a.injectLines("stop-at " + faultinject.MigrationStep(steps[a.rnd.IntN(len(steps))]))
	if err == nil {
		err = moveSlot(a)
	}
	return resume, err
}

// interruptedMove cancels a migration halfway, or cuts the power of the node that drives it.
func interruptedMove(a *activeFault) error {
	resume, err := a.beginMove()
	defer resume()
	a.wait(a.between(50*ms, 500*ms))
	m, leader := a.shardMap(a.ctx), a.leader(a.group)
	switch {
	case err != nil || m == nil || len(m.Migrations) == 0 || leader == "":
		return err
	case a.rnd.IntN(2) == 0:
		a.note("it is canceled")
		return a.request(http.MethodDelete, fmt.Sprint("/v1/migrations/", m.Migrations[0].Epoch))
	}
	a.note("%s, the leader, reboots", leader)
	a.end(leader, protocol.PowerLoss)()
	return nil
}

// laggingFollower makes a follower miss entries that are then compacted, so that it needs a snapshot. Often a slot is
// moving meanwhile.
func laggingFollower(a *activeFault) error {
	leader, followers := a.roles(a.group)
	if leader == "" || len(followers) < 2 {
		return nil
	}
	catchUp, err := a.injectLines(fmt.Sprintf("discard all to %s group %d", a.pick(followers), a.group))
	defer catchUp()
	if err != nil {
		return err
	}
	a.write(leader, 80, 1) // more entries than a snapshot leaves
	a.wait(time.Second + a.For/2)
	if a.shape.Groups > 1 && a.rnd.IntN(3) > 0 {
		resume, _ := a.beginMove() // another move of the slot may be under way
		defer resume()
		a.wait(50 * ms)
	}
	_, err = a.injectLines(a.compact(leader))
	a.wait(200 * ms)
	catchUp()
	a.wait(time.Second)
	return err
}

// addNode lets a node join, to which the balancer then moves replicas. One is enough, and nodes are expensive. It is
// drained and removed again, if the time allows.
func addNode(a *activeFault) error {
	if n := len(a.names()); n > a.shape.Nodes || n >= trial.MaxNodes {
		return nil
	}
	name := a.cluster.addNode()
	a.note("%s joins", name)
	if a.wait(2*time.Second + 2*a.For); a.request(http.MethodPost, "/v1/nodes/"+name+"/drain") != nil {
		return nil
	}
	a.note("it is drained")
	for ; a.ctx.Err() == nil; a.wait(500 * ms) {
		// It keeps a replica of group 0 to the end. While that one votes, one more failure could destroy the quorum.
		answer := a.askAll(nodeRequest{})[name]
		if answer.Leads == nil || len(answer.Has) > 1 || answer.Votes {
			continue
		}
		a.end(name, protocol.Stop)
		a.forget(name)
		for a.ctx.Err() == nil {
			if a.wait(time.Second); a.request(http.MethodDelete, "/v1/nodes/"+name) == nil {
				a.note("and removed")
				return nil
			}
		}
	}
	return nil
}

// wipe replaces a node's disk. A second one could destroy a quorum.
func wipe(a *activeFault) error {
	if a.count(a.wiped, "", 1) > 1 || a.shape.Nodes < 3 {
		return nil
	}
	undo, err := a.injectLines("wipe " + a.victim())
	defer undo()
	a.wait(a.For)
	return err
}

// evict writes more keys with an expiry than the nodes have room for.
func evict(a *activeFault) error {
	const room, size = 1 << 20, 64 << 10
	a.note("nodes have %d KiB of memory left, and a client writes twice as much", room>>10)
	a.askAll(nodeRequest{Room: new(int64(room))})
	defer a.askAll(nodeRequest{Room: new(int64)})
	a.write(a.pick(a.names()), 2*room/size, size, "EX", "3600")
	return nil
}

// request sends an operator's request to one node after the other, until one accepts it.
func (a *activeFault) request(method, path string) error {
	var errs []error
	for _, addr := range a.addresses(httpPort) {
		ctx, cancel := context.WithTimeout(a.ctx, time.Second)
		_, err := nodeclient.Question{Addr: addr, Method: method, Path: path}.Raw(ctx)
		if cancel(); err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
