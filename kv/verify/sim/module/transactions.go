//go:build wasip1

package module

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/shard"
)

// These sequences aim at the steps of two-phase commit. Each runs its own transactions on two new keys, and claims only
// properties that hold under any other faults too.

// twoGroups is the setting of such a sequence. Three different nodes lead group 0 and the groups of the two keys.
type twoGroups struct {
	*activeFault
	coordinator   string
	key, leader   string // of the fault's group
	key2, leader2 string
	clients       sync.WaitGroup
	lastClient    int
}

// acrossGroups turns a function into a sequence, which does nothing if the setting cannot be arranged.
func acrossGroups(sequence func(*twoGroups) error) func(*activeFault) error {
	return func(a *activeFault) error {
		a.awaitRoles()
		m := a.shardMap(a.ctx)
		if m == nil {
			return nil
		}
		other := slices.IndexFunc(m.Owner[:], func(id uint32) bool { return id != a.group })
		if other < 0 {
			return nil
		}
		keys, keys2 := a.newKeys(1), a.keys(m.Owner[other], fmt.Sprint("other", time.Now().UnixNano()), 1)
		leaders := a.separateLeaders(a.group, m.Owner[other], shard.Controller)
		if len(keys) == 0 || len(keys2) == 0 || leaders == nil {
			return nil
		}
		t := &twoGroups{activeFault: a, key: keys[0], key2: keys2[0], leader: leaders[0], leader2: leaders[1], coordinator: leaders[2]}
		defer t.clients.Wait()
		return sequence(t)
	}
}

// separateLeaders gives each group a leader of its own, and returns them, or nil.
func (a *activeFault) separateLeaders(groups ...uint32) (leaders []string) {
	for _, group := range groups {
		leader, followers := a.roles(group)
		if slices.Contains(leaders, leader) {
			followers = slices.DeleteFunc(followers, func(name string) bool { return slices.Contains(leaders, name) })
			if len(followers) == 0 {
				return nil
			}
			leader = a.pick(followers)
			a.elect(leader, group)
		}
		if leader == "" {
			return nil
		}
		leaders = append(leaders, leader)
	}
	return leaders
}

func (a *activeFault) elect(node string, group uint32) {
	_, _ = a.injectLines(fmt.Sprint("campaign ", node, " ", group)) // it may lead already, or have no vote
	a.wait(150 * ms)
}

// transactionTimeout outlasts the stalls of these sequences.
const transactionTimeout = 3 * time.Second

// increase starts a client that adds 100 to both keys in a transaction, or else 1 to the first key. It claims that no
// other client has increased a key from the same value, and that both keys have met the same transactions.
func (t *twoGroups) increase(node string, both bool) {
	t.lastClient++
	client := fmt.Sprint("client ", t.lastClient, " at ", node)
	increased := func(key string, from int64) {
		claim(fmt.Sprint("the client that has increased ", key, " from ", from), client)
	}
	t.clients.Go(func() {
		if !both {
			if reply, ok := t.sendWithin(transactionTimeout, node, []string{"INCR", t.key}); ok {
				increased(t.key, reply.Int-1)
			}
			return
		}
		reply, ok := t.sendWithin(transactionTimeout, node, multi([]string{"INCRBY", t.key, "100"}, []string{"INCRBY", t.key2, "100"})...)
		if !ok || len(reply.Elems) != 2 {
			return
		}
		for i, key := range []string{t.key, t.key2} {
			increased(key, reply.Elems[i].Int-100)
			claim(fmt.Sprint("the number of transactions on ", t.key, " and ", t.key2, " up to ", client), fmt.Sprint(reply.Elems[i].Int/100))
		}
	})
	t.wait(50 * ms)
}

// checkKeys runs one more transaction, whose claims show a lost or partial one.
func (t *twoGroups) checkKeys() {
	t.clients.Wait()
	t.increase(t.leader, true)
}

func multi(commands ...[]string) [][]string {
	return slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
}

func (t *twoGroups) stopAt(step, node string) (resume func(), err error) {
	resume, err = t.injectLines("stop-at " + step + " " + node)
	return sync.OnceFunc(resume), err
}

// holdSteps holds back the coordinator's requests to the leader of the first key.
func (t *twoGroups) holdSteps() (release func()) {
	t.note("requests from %s, the coordinator, to %s are held back", t.coordinator, t.leader)
	return impair(protocol.Links{From: []string{t.coordinator}, To: []string{t.leader}, Dialer: t.coordinator}, 0)
}

// stalledTransaction stops a prepared transaction. Meanwhile a client writes its key, and its slot moves or its coordinator
// is deposed and elected again.
func stalledTransaction(t *twoGroups) error {
	resume, err := t.stopAt(faultinject.StepTransactionPrepared, t.coordinator)
	defer resume()
	t.increase(t.coordinator, true)
	switch t.rnd.IntN(3) {
	case 0:
		t.increase(t.leader, false)
	case 1:
		t.slot = shard.Slot([]byte(t.key))
		_ = moveSlot(t.activeFault) // another move may be under way
		t.wait(time.Second)
	case 2:
		t.elect(t.leader, shard.Controller)
		t.wait(400 * ms) // the groups ask the new coordinator
		t.elect(t.coordinator, shard.Controller)
	}
	resume()
	t.checkKeys()
	return err
}

// expiryInTransaction lets a list expire between prepare and commit. A transaction that has found it must not revive it.
func expiryInTransaction(t *twoGroups) error {
	if _, ok := t.send(t.leader, []string{"RPUSH", t.key, "a"}, []string{"PEXPIRE", t.key, "200"}); !ok {
		return nil
	}
	resume, err := t.stopAt(faultinject.StepTransactionPrepared, t.coordinator)
	defer resume()
	t.clients.Go(func() {
		reply, ok := t.sendWithin(transactionTimeout, t.coordinator, multi([]string{"RPUSH", t.key, "b"}, []string{"INCR", t.key2})...)
		if !ok || len(reply.Elems) != 2 || reply.Elems[0].Int != 2 {
			return
		}
		if ttl, ok := t.send(t.leader, []string{"PTTL", t.key}); ok {
			expect(fmt.Sprint("whether ", t.key, " has lost its expiry in a transaction"), false, ttl.Int == -1)
		}
	})
	t.wait(time.Second)
	return err
}

// latePrepare delays a prepare step until its key has changed, until its coordinator has given up, or until the next one
// has prepared a transaction.
func latePrepare(t *twoGroups) error {
	t.increase(t.coordinator, true) // opens the connections
	// The transaction reads before it prepares. So the answer to its read waits until later requests are held back.
	answer := impair(protocol.Links{From: []string{t.leader}, To: []string{t.coordinator}, Dialer: t.coordinator}, 0)
	t.increase(t.coordinator, true)
	release := t.holdSteps()
	defer release()
	answer()
	t.wait(10 * ms)
	switch t.rnd.IntN(3) {
	case 0:
		t.increase(t.leader, false)
		release()
		return nil
	case 1:
		t.wait(1500 * ms)
		order(protocol.Order{Op: protocol.Break, Links: protocol.Links{From: []string{t.coordinator}, To: []string{t.leader}}})
		release()
		t.wait(500 * ms)
		t.checkKeys()
		return nil
	}
	t.elect(t.leader, shard.Controller)
	resume, err := t.stopAt(faultinject.StepTransactionPrepared, t.leader)
	defer resume()
	t.increase(t.leader, true)
	release()
	t.wait(50 * ms)
	resume()
	t.checkKeys()
	return err
}

// uncertainDecision lets a decision commit without its coordinator's knowledge, whose requests then reach only one group.
func uncertainDecision(t *twoGroups) error {
	resume, err := t.stopAt(faultinject.StepTransactionPrepared, t.coordinator)
	defer resume()
	t.increase(t.coordinator, true)
	t.note("answers to %s are held back", t.coordinator)
	release := all(t.holdSteps(), impair(protocol.Links{To: []string{t.coordinator}, Dialer: t.coordinator}, 0))
	defer release()
	resume()
	t.wait(2 * time.Second)
	release()
	t.checkKeys()
	return err
}

// halfResolved aims at readers. A RENAME has deleted the old key, and its resolve step for the new key is late. The
// reader's replica then learns of that step together with a RENAME back.
func halfResolved(t *twoGroups) error {
	if _, ok := t.send(t.leader2, []string{"SET", t.key2, "token"}); !ok {
		return nil
	}
	resume, err := t.stopAt(faultinject.StepTransactionDecided, t.coordinator)
	defer resume()
	if err != nil {
		return err
	}
	t.clients.Go(func() { t.sendWithin(transactionTimeout, t.coordinator, []string{"RENAME", t.key2, t.key}) })
	t.wait(50 * ms)
	release := t.holdSteps()
	defer release()
	resume()
	t.wait(50 * ms)
	t.clients.Go(func() {
		if reply, ok := t.sendWithin(transactionTimeout, t.leader2, []string{"EXISTS", t.key, t.key2}); ok {
			expect("how many exist of "+t.key+" and "+t.key2+", the names of one key", 1, reply.Int)
		}
	})
	if old, ok := t.send(t.leader2, []string{"GET", t.key2}); ok && old.Kind == kv.Nil {
		if reply, ok := t.send(t.leader, []string{"GET", t.key}); ok {
			expect("the value of "+t.key+" after a RENAME has deleted "+t.key2, "token", string(reply.Str))
		}
	}
	catchUp, err := t.injectLines(fmt.Sprintf("discard entries to %s group %d", t.leader2, t.group))
	defer catchUp()
	release()
	t.sendWithin(time.Second, t.coordinator, []string{"RENAME", t.key, t.key2})
	return err
}
