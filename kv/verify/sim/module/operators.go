//go:build wasip1

package module

import (
	"context"
	"net/http"
	"slices"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/probe"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/kv/verify/sim/trial"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// These sequences are the actions and the mistakes of an operator. None of them excuses a loss of data.

// asOperator makes a sequence wait for the other ones of an operator, so that no node is undrained during its removal.
func asOperator(sequence func(*activeFault) error) func(*activeFault) error {
	return func(a *activeFault) error {
		const key = "operator"
		for a.count(a.taken, key, 1) > 1 {
			a.count(a.taken, key, -1)
			if a.wait(500 * ms); a.ctx.Err() != nil {
				return nil
			}
		}
		defer a.count(a.taken, key, -1)
		return sequence(a)
	}
}

// mayLoseData reports whether a fault may destroy a node's data, or reduce groups to one copy. A run has one such fault,
// because two could destroy a quorum.
func (a *activeFault) mayLoseData() bool {
	for _, answer := range a.askAll(nodeRequest{Replicas: true}) {
		for _, r := range answer.Replicas {
			if n := len(r.Voters); n == 1 || n == 2 {
				return false
			}
		}
	}
	return a.shape.Nodes >= 3 && a.count(a.taken, "data", 1) == 1
}

// insist repeats a request until a node accepts it, for some seconds.
func (a *activeFault) insist(method, path string, body any) (err error) {
	for range 10 {
		if err = a.request(method, path, body); err == nil || a.ctx.Err() != nil {
			break
		}
		a.wait(500 * ms)
	}
	return err
}

// join starts another node, or returns "". One more than at the start is enough, and nodes are expensive.
func (a *activeFault) join() string {
	if len(a.members()) > a.shape.Nodes || len(a.names()) >= trial.MaxNodes {
		return ""
	}
	name := a.addNode()
	a.note("%s joins", name)
	return name
}

// addNode lets a node join, to which the balancer then moves replicas. It is removed again, if the time allows.
func addNode(a *activeFault) error {
	if name := a.join(); name != "" {
		a.wait(2*time.Second + 2*a.For)
		a.retire(name, a.hasNoVote)
	}
	return nil
}

// removeNode removes one of the first nodes, for which a small cluster first gets another.
func removeNode(a *activeFault) error {
	name := a.victim()
	if len(a.members()) < len(a.names()) {
		return nil // clients know only the first nodes
	}
	if len(a.members()) <= shard.DefaultCopies {
		a.join()
	}
	a.retire(name, a.hasNoVote)
	return nil
}

// failedJoin adds a node that no other can dial, as with a wrong --announce-peer. The operator does not notice, and removes
// an old node as soon as the cluster calls it empty.
func failedJoin(a *activeFault) error {
	old, name := a.victim(), a.join()
	if name == "" {
		return nil
	}
	a.note("no node can dial it")
	for _, other := range a.others(name) {
		defer impair(protocol.Links{From: []string{other}, To: []string{name}, Dialer: other}, 0)()
	}
	a.wait(a.For)
	a.retire(old, func(string) bool { return true })
	a.wait(2 * a.For)
	return nil
}

// retire drains a node, stops it when the cluster calls it empty and mayStop agrees, and removes it.
func (a *activeFault) retire(name string, mayStop func(name string) bool) {
	if a.isGone(name) || a.insist(http.MethodPost, "/v1/nodes/"+name+"/drain", nil) != nil {
		return
	}
	a.note("%s is drained", name)
	for !a.isEmpty(name) || !mayStop(name) {
		if a.wait(500 * ms); a.ctx.Err() != nil {
			return
		}
	}
	a.end(name, protocol.Stop)
	a.forget(name)
	for a.ctx.Err() == nil {
		if a.wait(time.Second); a.request(http.MethodDelete, "/v1/nodes/"+name, nil) == nil {
			a.note("and removed")
			return
		}
	}
}

// isEmpty asks as `raftkv node drain --wait` does.
func (a *activeFault) isEmpty(name string) bool {
	for _, addr := range a.addresses(httpPort) {
		var status wire.DrainStatus
		ctx, cancel := context.WithTimeout(a.ctx, time.Second)
		err := nodeclient.Question{Addr: addr, Path: "/v1/nodes/" + name + "/drain"}.Into(ctx, &status)
		if cancel(); err == nil {
			if status.Empty {
				probes.Observe(probe.Event{Kind: probe.CalledEmpty, Text: name})
			}
			return status.Empty
		}
	}
	return false
}

// hasNoVote asks the node itself. While its replica of group 0 votes, one more failure could destroy the quorum.
func (a *activeFault) hasNoVote(name string) bool {
	answer := a.ask([]string{name}, nodeRequest{})[name]
	return answer.Leads != nil && len(answer.Has) <= 1 && !answer.Votes
}

// drain drains a node, and takes that back at any point of the work.
func drain(a *activeFault) error {
	name := a.victim()
	if a.isGone(name) {
		return nil
	}
	if err := a.request(http.MethodPost, "/v1/nodes/"+name+"/drain", nil); err != nil {
		return err
	}
	a.note("%s is drained", name)
	if a.wait(2 * a.For); a.insist(http.MethodPost, "/v1/nodes/"+name+"/undrain", nil) == nil {
		a.note("and undrained")
	}
	return nil
}

// changeCopies changes the number of copies, and changes it back at any point of the work.
func changeCopies(a *activeFault) error {
	copies := 5
	if (len(a.members()) < copies || a.rnd.IntN(2) == 0) && a.mayLoseData() {
		copies = 1
	}
	for _, n := range []int{copies, shard.DefaultCopies} {
		if a.insist(http.MethodPut, "/v1/copies", map[string]int{"copies": n}) == nil {
			a.note("copies are set to %d", n)
		}
		a.wait(time.Second + a.For)
	}
	return nil
}

// wipe replaces a node's disk.
func wipe(a *activeFault) error {
	if !a.mayLoseData() {
		return nil
	}
	undo, err := a.injectLines("wipe " + a.victim())
	defer undo()
	a.wait(a.For)
	return err
}

// emptyFolders starts nodes of one group without their volumes, and later with them. The cluster may refuse these: see launch.
func emptyFolders(count int) func(*activeFault) error {
	return func(a *activeFault) error {
		leader, followers := a.roles(a.group)
		if leader == "" || !a.mayLoseData() {
			return nil
		}
		names := some(a.rnd, append(followers, leader), count)
		a.note("%v start with empty folders, and later with their own", names)
		for _, name := range names {
			restart := a.end(name, protocol.Kill)
			order(protocol.Order{Op: protocol.Backup, Machine: name})
			a.end(name, protocol.Wipe)()
			restart()
		}
		a.wait(a.For)
		for _, name := range names {
			a.end(name, protocol.Restore)()
		}
		return nil
	}
}

// oldFolder restores a node's folder from before a migration. The node forgets entries that it has acknowledged, so the
// operator first waits until all other nodes have them.
func oldFolder(a *activeFault) error {
	name := a.victim()
	if a.isGone(name) || !a.mayLoseData() {
		return nil
	}
	order(protocol.Order{Op: protocol.Backup, Machine: name})
	if a.shape.Groups > 1 {
		_ = moveSlot(a) // another move may be under way
	}
	a.wait(time.Second + a.For)
	defer a.end(name, protocol.Kill)()
	rest := slices.DeleteFunc(a.members(), func(other string) bool { return other == name })
	if await(a.ctx, 10*time.Second, nil, func() error { return a.commitEverywhere(rest) }, a.catchUp(rest)) == nil {
		a.note("%s gets a folder that is some seconds old", name)
		a.end(name, protocol.Restore)()
	}
	return nil
}
