//go:build wasip1

package module

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/verify/sim/protocol"
)

const writesKeepOrder = "writes of a connection keep their order"

// contendedKeys runs scripts on the same keys at the leader and at a follower with slow links, which then needs key leases.
// Another follower's writes wait for those leases while its connections to the leader are reset.
func contendedKeys(a *activeFault) error {
	leader, followers := a.awaitRoles()
	if leader == "" || len(followers) < 2 {
		return nil
	}
	i := a.rnd.IntN(len(followers))
	distant, writer, delay := followers[i], followers[(i+1)%len(followers)], a.between(20*ms, 50*ms)
	before := a.mapOf(a.ctx, writer)
	if before == nil || len(before.Migrations) > 0 || before.Group(a.group) == nil || before.Group(a.group).On(writer) == nil {
		return nil
	}
	a.note("scripts at %s and %s contend over links of %v, and connections of %s are reset", leader, distant, delay, writer)
	defer impair(protocol.Links{From: []string{distant}, To: a.others(distant)}, delay)()
	defer impair(protocol.Links{From: a.others(distant), To: []string{distant}}, delay)()

	hot, until := a.keyIn(a.slot), time.Now().Add(2*time.Second+a.For/2)
	var scripts sync.WaitGroup
	for _, node := range []string{leader, distant} {
		scripts.Go(func() {
			for ; a.ctx.Err() == nil && time.Now().Before(until); a.wait(delay) {
				a.sendWithin(2*time.Second, node, []string{"EVAL", "return redis.call('INCR', KEYS[1])", "1", hot})
			}
		})
	}
	keys := a.overwriteInterrupted(writer, leader, hot, until)
	scripts.Wait()
	if len(keys) == 0 {
		return nil
	}
	values, _ := a.sendWithin(time.Second, leader, append([]string{"MGET"}, keys...))
	lost := slices.IndexFunc(values.Elems, func(r kv.Reply) bool { return bytes.HasSuffix(r.Str, []byte("first")) })
	// The order is promised only while the slot keeps its group, and the node its replica.
	if after := a.mapOf(a.ctx, writer); lost >= 0 && after != nil && after.Epoch == before.Epoch {
		violate(writesKeepOrder, "a write of %s at %s has taken effect after the next write of its connection", keys[lost], writer)
	}
	return nil
}

// overwriteInterrupted appends "first" to new keys, together with a write of the hot key, and resets the writer's connections to the
// leader if the reply is late. It returns the keys that the same client has then set to "second". The reply does not show whether
// the node has lost the leader's answer, so every key counts.
func (a *activeFault) overwriteInterrupted(writer, leader, hot string, until time.Time) (keys []string) {
	conn, err := a.dial(writer)
	if err != nil {
		return nil
	}
	defer conn.Close()
	links := protocol.Links{From: []string{writer}, To: []string{leader}, Dialer: writer}
	for ; a.ctx.Err() == nil && time.Now().Before(until); a.wait(50 * ms) {
		key := a.keyIn(a.slot)
		reset := time.AfterFunc(a.between(15*ms, 40*ms), func() { order(protocol.Order{Op: protocol.Break, Links: links}) })
		reply, err := conn.Do(time.Second, []string{"SET", hot, "0"}, []string{"APPEND", key, "first"})
		reset.Stop()
		if err != nil {
			break
		}
		if reply.Int > int64(len("first")) {
			violate(repliesAreTrue, "one APPEND to %s at %s has taken effect twice", key, writer)
		}
		reply, err = conn.Do(time.Second, []string{"SET", key, "second"})
		if err != nil {
			break
		}
		if !isError(reply) {
			keys = append(keys, key)
		}
	}
	return keys
}
