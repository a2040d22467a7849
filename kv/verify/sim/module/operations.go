//go:build wasip1

package module

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/probe"
	"raftkv/kv/redis/database"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/kv/verify/sim/trial"
	"raftkv/shard"
	"raftkv/shard/migrate"
)

// These sequences make the cluster move slots, send snapshots and evict keys.

func moveSlot(a *activeFault) error {
	move, err := check.NewRemoteBreaker(a.addresses(httpPort), "", nodeclient.Web{}).Move(a.ctx, a.slot, a.rnd.IntN(1<<20))
	a.note("%s", move)
	return err
}

// beginMove begins a migration that waits before one of its steps until resume.
func (a *activeFault) beginMove() (resume func(), err error) {
	steps := []migrate.Step{
		migrate.StepInstall, migrate.StepFreeze, migrate.StepSeal, migrate.StepFinish,
		migrate.StepActivate, migrate.StepActivate, // it changes the owner
	}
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
		return a.request(http.MethodDelete, fmt.Sprint("/v1/migrations/", m.Migrations[0].Epoch), nil)
	}
	a.note("%s, the leader, reboots", leader)
	a.end(leader, protocol.PowerLoss)()
	return nil
}

// stalledMove lets a migration fail from one of its steps on, for longer than its retries and timeouts last: its answers are
// lost, or one of its three groups has no leader.
func stalledMove(a *activeFault) error {
	a.awaitRoles()
	resume, err := a.beginMove()
	defer resume()
	a.wait(100 * ms)
	m, leader := a.shardMap(a.ctx), a.leader(a.group)
	if err != nil || m == nil || len(m.Migrations) == 0 || leader == "" {
		return err
	}
	if a.rnd.IntN(2) == 0 {
		defer a.loseAnswers([]string{leader}, 100)()
		resume()
		a.wait(time.Second + a.For/2)
		return nil
	}
	group := []uint32{a.group, a.group, m.Migrations[0].To, shard.Controller}[a.rnd.IntN(4)]
	undo, err := a.injectLines(fmt.Sprint("discard all group ", group))
	defer undo()
	a.wait(a.between(0, 500*ms))
	resume()
	a.wait(4*time.Second + a.For/2)
	return err
}

// addGroup moves the slot of a numbered database to a new group before its leader has set it up.
func addGroup(a *activeFault) error {
	const lasts = 3 * time.Second
	db, ok := a.unusedDatabase()
	if !ok || a.count(a.taken, "new group", 1) > 1 {
		return nil
	}
	names := []string{"$db", fmt.Sprint(db)}
	if _, ok := a.sendWithin(time.Second, a.pick(a.names()), commandsOf("SELECT $db; HSET h field x", names...)...); ok {
		a.checkAtEnd(func(a *activeFault) {
			if reply, ok := a.answer(commandsOf("SELECT $db; HGET h field", names...)); ok && string(reply.Str) != "x" {
				violate(dataStays, "a hash of database %d has lost its field: %q", db, describeReply(reply, nil))
			}
		})
	}
	defer a.stall(probe.Tending, lasts, a.names()...)()
	if err := a.request(http.MethodPost, "/v1/groups", nil); err != nil {
		return err
	}
	a.wait(100 * ms)
	m := a.shardMap(a.ctx)
	if m == nil {
		return errNoMap
	}
	slot, to := database.Slot(db), m.Groups[len(m.Groups)-1].ID
	a.note("slot %d moves to the new group %d, whose leader sets it up %v late", slot, to, lasts)
	err := a.insist(http.MethodPost, "/v1/migrations", map[string]any{"slots": [][2]uint16{{slot, slot}}, "to": to})
	a.wait(lasts)
	return err
}

// laggingFollower makes a follower miss entries that are then compacted, so that it needs a snapshot. Often a slot is
// moving meanwhile.
func laggingFollower(a *activeFault) error {
	leader, followers := a.awaitRoles()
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

// awkwardInstall sends a follower a snapshot while it writes one of its own, or restarts it right afterwards. It then has
// to lead, or to complete the quorum.
func awkwardInstall(a *activeFault) error {
	leader, followers := a.awaitRoles()
	if leader == "" || len(followers) < 2 {
		return nil
	}
	followers = some(a.rnd, followers, 2)
	inject := func(format string, args ...any) (undo func()) {
		undo, _ = a.injectLines(fmt.Sprintf(format, args...)) // without one of them the sequence is only easier
		return sync.OnceFunc(undo)
	}
	a.For += 5 * time.Second // of the lines
	finishOwn, writesOwn := func() {}, a.rnd.IntN(2) == 0
	if writesOwn {
		finishOwn = inject("stop-at %s %s group %d", faultinject.StepSnapshotWritten, followers[0], a.group)
		storm := inject("snapshot-storm %d every 100ms", a.group)
		a.wait(300 * ms)
		storm()
	}
	install := inject("discard snapshots to %s group %d", followers[0], a.group)
	appendAgain := inject("discard entries to %s group %d", followers[0], a.group)
	a.write(leader, 80, 1) // more entries than a snapshot leaves
	defer inject("discard entries,snapshots to %s group %d", followers[1], a.group)()
	inject("%s", a.compact(leader))
	if install(); !writesOwn { // otherwise its log is to end with the snapshot
		appendAgain()
	}
	a.wait(1500 * ms)
	finishOwn()
	a.wait(200 * ms)
	appendAgain()
	if a.write(leader, 3, 1); !writesOwn {
		a.note("%s reboots", followers[0])
		a.end(followers[0], protocol.PowerLoss)()
		a.wait(500 * ms)
		a.elect(followers[0], a.group)
	}
	return nil
}

// evict writes more keys with an expiry than the nodes have room for.
func evict(a *activeFault) error {
	const room, size = 1 << 20, 64 << 10
	a.note("nodes have %d KiB of memory left, and a client writes twice as much", room>>10)
	a.count(a.taken, trial.Eviction, 1)
	a.askAll(nodeRequest{Room: new(int64(room))})
	defer a.askAll(nodeRequest{Room: new(int64)})
	a.write(a.pick(a.names()), 2*room/size, size, "EX", "3600")
	return nil
}

// request sends an operator's request to one node after the other, until one accepts it.
func (a *activeFault) request(method, path string, body any) error {
	var errs []error
	for _, addr := range a.addresses(httpPort) {
		ctx, cancel := context.WithTimeout(a.ctx, time.Second)
		_, err := nodeclient.Question{Addr: addr, Method: method, Path: path, Body: body}.Raw(ctx)
		if cancel(); err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
