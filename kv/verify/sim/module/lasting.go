//go:build wasip1

package module

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/redis/resp"
	"raftkv/kv/verify/sim/trial"
	"raftkv/shard/agreed"
)

// These sequences leave data and clients in the cluster, which must outlast all later faults. Their keys are in a slot of the
// workloads, at which migrations aim.

// The checks of this file.
const (
	dataStays       = "data stays unchanged"
	blockedAreWoken = "blocked clients are served"
)

// samples have the kinds of state that no workload has, or keeps for long.
var samples = []struct{ write, read string }{
	{"SET $key x PX 86400000", "PEXPIRETIME $key"},
	{"HSET $key a 1 b 2; HPEXPIRE $key 86400000 FIELDS 1 a", "HPEXPIRETIME $key FIELDS 2 a b"},
	{"RAFTKV.ONCE $key $key 1 INCR $key", "RAFTKV.ONCE $key $key 1 INCR $key"},
	{"XADD $key 1-1 a 1; XGROUP CREATE $key g 0; XREADGROUP GROUP g c STREAMS $key >", "XPENDING $key g"},
	{"RPUSH $key" + largeList + "; RPUSH $key y; LPOP $key", "LRANGE $key -2 -1"}, // tree nodes
	{"ZADD $key 1 a 2 b; ZREM $key a", "ZRANGE $key 0 -1 WITHSCORES"},
	{"SET $key x; DEL $key", "EXISTS $key"},
	{"SCRIPT LOAD return(7)", "EVALSHA bc70ae583496ef68242126e5f723b4224435af02 1 $key"},
}

func sampleData(a *activeFault) error {
	node := a.pick(a.names())
	a.note("%s stores data of all kinds", node)
	if a.rnd.IntN(4) == 0 { // snapshots and migrations then need several blocks
		a.sendWithin(time.Second, node, commandsOf("SETRANGE $a 150000 x; SETRANGE $b 150000 x", "$a", a.keyIn(a.slot), "$b", a.keyIn(a.slot))...)
	}
	written := time.Now()
	for _, s := range samples {
		key := a.keyIn(a.slot)
		read := commandsOf(s.read, "$key", key)
		first, ok := a.sendWithin(time.Second, node, append(commandsOf(s.write, "$key", key), read...)...)
		if !ok {
			continue
		}
		a.checkAtEnd(func(a *activeFault) {
			evicted := strings.Contains(s.write, " PX ") && a.count(a.taken, trial.Eviction, 0) > 0
			if evicted || strings.Contains(s.write, "ONCE") && time.Since(written) > agreed.SessionIdle/2 {
				return
			}
			if last, ok := a.answer(read); ok && describeReply(last, nil) != describeReply(first, nil) {
				violate(dataStays, "%v has returned %q, and returns %q in the end", read, describeReply(first, nil), describeReply(last, nil))
			}
		})
	}
	return nil
}

func describeReply(reply kv.Reply, err error) string {
	if err != nil {
		return "no reply"
	}
	return strings.Join(strings.Fields(string(resp.AppendReply(nil, &reply, 2))), " ")
}

// blockingPops all wait for $list. Some may end without its element, and must then wake the next client.
var blockingPops = []string{
	"BLPOP $list 0", "BLMOVE $list $taken LEFT LEFT 0", "BLPOP $other $list 0", "BLMOVE $list $string LEFT LEFT 0",
}

// waiters are clients that block on one list.
type waiters struct {
	names   []string // for commandsOf
	conns   []*nodeclient.Conn
	clients sync.WaitGroup
	blocked atomic.Int64
}

// blockedClients blocks some clients now, and more in the end. Then no element may stay in their list while one of them waits.
func blockedClients(a *activeFault) error {
	list := a.keyIn(a.slot)
	w := &waiters{names: []string{"$list", list, "$other", a.keyIn(a.slot), "$taken", a.keyIn(a.slot), "$string", a.keyIn(a.slot)}}
	a.note("clients block on %s", list)
	w.block(a, some(a.rnd, a.names(), 3))
	a.checkAtEnd(func(end *activeFault) {
		defer w.close()
		end.rnd = a.rnd
		for range 4 {
			end.checkOrderOfPops(a.slot)
		}
		end.answer(commandsOf("SET $string x", w.names...))
		for range 6 {
			w.block(end, some(end.rnd, end.members(), 1+2*end.rnd.IntN(2)))
			push := commandsOf(end.pick([]string{"RPUSH $list x", "MULTI; RPUSH $list x; RPUSH $other y; EXEC"}), w.names...)
			// Pushes in quick succession meet the attempts of woken clients.
			if _, ok := end.answer(slices.Repeat(push, 1+end.rnd.IntN(int(w.blocked.Load())+1))); !ok || !end.awaitPop(list, &w.blocked) {
				return
			}
			end.answer(commandsOf("DEL $list $other", w.names...))
		}
	})
	return nil
}

// block adds clients, at one node after the other, until three are blocked.
func (w *waiters) block(a *activeFault, nodes []string) {
	for i := range 3 - w.blocked.Load() {
		conn, err := a.dial(nodes[int(i)%len(nodes)])
		if err != nil {
			continue
		}
		pop := commandsOf(a.pick(blockingPops), w.names...)
		w.conns = append(w.conns, conn)
		w.blocked.Add(1)
		w.clients.Go(func() {
			defer w.blocked.Add(-1)
			_, _ = conn.Do(2*trial.MaxLength, pop...) // any end is allowed
		})
		a.wait(10 * ms)
	}
}

func (w *waiters) close() {
	for _, conn := range w.conns {
		conn.Close()
	}
	w.clients.Wait()
}

// awaitPop fails the run unless a list becomes empty, or no client is blocked any more.
func (a *activeFault) awaitPop(list string, blocked *atomic.Int64) (popped bool) {
	err := await(a.ctx, 10*time.Second, nil, func() error {
		if length, _ := a.answer([][]string{{"LLEN", list}}); length.Int > 0 && blocked.Load() > 0 {
			return fmt.Errorf("blocking pop is stuck: list %s has elements, but %d clients are still waiting after 10 s", list, blocked.Load())
		}
		return nil
	})
	if err != nil && a.ctx.Err() == nil {
		violate(blockedAreWoken, "%v", err)
	}
	return err == nil
}
