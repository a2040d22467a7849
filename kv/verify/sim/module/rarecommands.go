//go:build wasip1

package module

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/database"
	"raftkv/kv/verify/sim/trial"
	"raftkv/shard"
)

// The workloads use few commands. The sequences of this file send those that take other paths through the nodes. They need
// no checker: each client has keys of its own, so its replies are known in advance.

// repliesAreKnown is the check of this file.
const repliesAreKnown = "a client on its own keys gets the known replies"

var largeList = strings.Repeat(" "+strings.Repeat("x", 100), 100)

// dialogues are pipelines, separated by " | ", with the reply to the last command. $a and $c are in one slot, $b and $d in
// another group if there is one, and $db is an unused database.
var dialogues = []struct{ pipelines, want string }{
	{"SET $a 1; SET $b 1; SET $c 2; SET $d 2; SET $a 3; SET $b 3 | MGET $a $b $c $d", "*4 $1 3 $1 3 $1 2 $1 2"},
	{"INCR $a; INCR $b; GET $a; SET $d 1; INCR $a; GET $b; INCRBY $c 5; INCR $b | MGET $a $b $c $d", "*4 $1 2 $1 2 $1 5 $1 1"},
	{"SET $a ohmytext; SET $c mynewtext | LCS $a $c", "$6 mytext"},
	{"RPUSH $a" + largeList + " y | RENAME $a $b | LMOVE $b $c RIGHT LEFT | MULTI; LLEN $b; LLEN $a; LPOP $c; EXEC", "*3 :100 :0 $1 y"},
	{"RPUSH $b" + largeList + " y | SET $a 1 | EVAL_RO return({redis.call('LINDEX',KEYS[2],-1),redis.call('GET',KEYS[1])}) 2 $a $b",
		"*2 $1 y $1 1"},
	{"HSET $a n 0 gone 1 stays 1; HPEXPIRE $a 1 FIELDS 1 gone; HPEXPIRE $a 86400000 FIELDS 1 stays | " +
		"EVAL return(redis.call('HINCRBY',KEYS[1],'n',1)) 1 $a | EVAL return(redis.call('HMGET',KEYS[1],'n','stays')) 1 $a", "*2 $1 1 $1 1"},
	{"SET $b 1 | EVAL redis.call('SET',KEYS[1],#redis.call('KEYS',ARGV[1])) 1 $a $b | GET $a", "$1 1"},
	{"SET $a 1 | EVAL return(#redis.call('KEYS',ARGV[1])) 1 $c $a", ":1"},
	{"SELECT $db; SET x 1; RPUSH y 1 | FLUSHDB | SET z 1 | KEYS *", "*1 $1 z"},
	{"SELECT $db; SET x 1; RPUSH y 1 | MULTI; FLUSHDB; SET z 1; DBSIZE; EXEC", "*3 +OK +OK :1"},
}

// rareCommands goes through the dialogues at random nodes, while other faults run.
func rareCommands(a *activeFault) error {
	m := a.shardMap(a.ctx)
	if m == nil {
		return nil
	}
	a.note("a client sends rare commands")
	far := a.farSlot(m)
	a.blockOnStream()
	a.locked(func() {
		a.lastCheck = func(end *activeFault) { end.Fault, end.rnd, end.slot = a.Fault, a.rnd, a.slot; checkFlush(end) }
	})
	for _, i := range a.rnd.Perm(len(dialogues)) {
		d, db := dialogues[i], 0
		if strings.Contains(d.pipelines, "$db") {
			var ok bool
			if db, ok = a.unusedDatabase(); !ok { // a late write must not meet a later dialogue
				continue
			}
		}
		names := []string{"$db", fmt.Sprint(db), "$a", a.keyIn(a.slot), "$c", a.keyIn(a.slot), "$b", a.keyIn(far), "$d", a.keyIn(far)}
		node := a.pick(a.names())
		if got, ok := a.converse(node, strings.Split(d.pipelines, " | "), names); ok && got != d.want {
			violate(repliesAreKnown, "at %s %.200q ends with %q instead of %q", node, d.pipelines, got, d.want)
		}
		a.wait(a.For / 8)
	}
	return nil
}

// unusedDatabase returns the number of a database that no other fault uses, while there is one.
func (c *cluster) unusedDatabase() (db int, ok bool) {
	c.locked(func() { c.databases++; db = c.databases })
	return db, db < database.Count
}

// farSlot returns a slot of another group than the fault's, if there is one.
func (a *activeFault) farSlot(m *shard.Map) uint16 {
	if other := slices.IndexFunc(m.Owner[:], func(id uint32) bool { return id != a.group }); other >= 0 {
		return uint16(other) //nolint:gosec // a slot
	}
	return a.slot
}

// converse sends pipelines on one connection, and returns the last reply if all commands succeed.
func (a *activeFault) converse(node string, pipelines, names []string) (last string, ok bool) {
	conn, err := a.dial(node)
	if err != nil {
		return "", false
	}
	defer conn.Close()
	for _, pipeline := range pipelines {
		reply, err := conn.Do(time.Second, commandsOf(pipeline, names...)...)
		if err != nil || a.ctx.Err() != nil || reply.Kind == kv.Error || slices.ContainsFunc(reply.Elems, isError) {
			return "", false
		}
		last = describeReply(reply, nil)
	}
	return last, true
}

func isError(r kv.Reply) bool { return r.Kind == kv.Error }

// blockOnStream blocks a reader behind the last entry of a stream. In the end it must get the next entry, and only that.
func (a *activeFault) blockOnStream() {
	key, node := a.keyIn(a.slot), a.pick(a.names())
	conn, err := a.dial(node)
	if err != nil {
		return
	}
	if reply, err := conn.Do(time.Second, []string{"XADD", key, "1-1", "f", "old"}); err != nil || isError(reply) {
		conn.Close()
		return
	}
	replies := make(chan kv.Reply, 1)
	go func() {
		defer close(replies)
		if reply, err := conn.Do(2*trial.MaxLength, []string{"XREAD", "BLOCK", "0", "STREAMS", key, "$"}); err == nil && !isError(reply) {
			replies <- reply
		}
	}()
	a.checkAtEnd(func(end *activeFault) {
		defer func() {
			conn.Close()
			<-replies
		}()
		for range 10 { // the reader may learn its position only after the first of these entries
			if _, ok := end.answer([][]string{{"XADD", key, "*", "f", "new"}}); !ok {
				return
			}
			select {
			case reply, answered := <-replies:
				if got := describeReply(reply, nil); answered && (!strings.HasSuffix(got, " new") || strings.Contains(got, " old")) {
					violate(repliesAreKnown, "XREAD of the next entry of %s at %s returns %q", key, node, got)
				}
				return
			case <-time.After(time.Second):
			}
		}
		violate(blockedAreWoken, "a client of %s waits in XREAD for 10 s, although %s gets entries", node, key)
	})
}

// checkFlush is the last check of a run with the sequence rare-commands. FLUSHALL meets a migration and a change of leader.
// Once it has succeeded, no key of before may remain or come back.
func checkFlush(a *activeFault) {
	m := a.shardMap(a.ctx)
	if m == nil {
		return
	}
	a.group = m.Owner[a.slot]
	keys := []string{a.keyIn(a.slot), a.keyIn(a.farSlot(m))}
	if _, ok := a.answer([][]string{{"MSET", keys[0], "x", keys[1], "x"}}); !ok {
		return
	}
	resume := a.stopAtSomeStep()
	defer resume()
	a.wait(100 * ms)
	flushed := make(chan bool)
	go func() {
		_, ok := a.sendWithin(5*time.Second, a.members()[0], []string{"FLUSHALL"})
		flushed <- ok
	}()
	if a.wait(a.between(0, 10*ms)); a.rnd.IntN(2) == 0 {
		depose(a, a.victim())
	}
	a.wait(a.between(0, 300*ms))
	resume()
	if !<-flushed {
		return
	}
	for range 3 {
		if left, ok := a.answer([][]string{{"EXISTS", keys[0], keys[1]}}); ok && left.Int != 0 {
			violate(repliesAreKnown, "FLUSHALL has succeeded, but %d of %v exist", left.Int, keys)
		}
		a.wait(300 * ms)
	}
}
