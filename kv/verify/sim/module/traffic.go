//go:build wasip1

package module

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/verify/sim/guest"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/shard"
)

// Some sequences need a command at an exact moment, which the checker's clients would rarely hit. They use keys of their own.

// claim states a fact. The run fails if a subject gets two different values.
func claim(subject, value string) { guest.Report(protocol.Claim, subject+"\n"+value) }

// expect fails the run unless both values print alike.
func expect(subject string, want, got any) {
	claim(subject, fmt.Sprint(want))
	claim(subject, fmt.Sprint(got))
}

// keys returns keys of a group. There are none if no node knows the map.
func (a *activeFault) keys(group uint32, prefix string, count int) (keys []string) {
	m := a.shardMap(a.ctx)
	for i := 0; m != nil && len(keys) < count && i < shard.Slots; i++ {
		if key := fmt.Sprint(prefix, ":", i); m.Owner[shard.Slot([]byte(key))] == group {
			keys = append(keys, key)
		}
	}
	return keys
}

func (a *activeFault) dial(node string) (*nodeclient.Conn, error) {
	return nodeclient.Redis{}.Dial(address(standalonePort, a.number(node)))
}

// send executes commands at a node's standalone port, one after the other, until one fails or takes long. It returns the
// last reply if all succeed.
func (a *activeFault) send(node string, commands ...[]string) (reply kv.Reply, ok bool) {
	return a.sendWithin(200*ms, node, commands...)
}

func (a *activeFault) sendWithin(timeout time.Duration, node string, commands ...[]string) (reply kv.Reply, ok bool) {
	conn, err := a.dial(node)
	if err != nil {
		return reply, false
	}
	defer conn.Close()
	for _, words := range commands {
		if reply, err = conn.Do(timeout, words); err != nil || reply.Err() != nil || a.ctx.Err() != nil {
			return reply, false
		}
	}
	return reply, true
}

// write sets so many keys, each in an entry of its own. options follow the value.
func (a *activeFault) write(node string, count, size int, options ...string) {
	var sets [][]string
	for _, key := range a.keys(a.group, "filler", count) {
		sets = append(sets, append([]string{"SET", key, strings.Repeat("x", size)}, options...))
	}
	a.send(node, sets...)
}

// readAfterWrite writes a new key at one node, calls between, and claims that another node then returns the same value.
func (a *activeFault) readAfterWrite(writer, reader, key string, between func()) {
	if _, ok := a.send(writer, []string{"SET", key, "written"}); !ok {
		return
	}
	between()
	var clients sync.WaitGroup
	defer clients.Wait()
	for _, read := range commandsOf("GET $key; EVAL return(redis.call('GET',KEYS[1])) 1 $key", "$key", key) {
		clients.Go(func() {
			if reply, ok := a.send(reader, read); ok {
				subject := fmt.Sprintf("key %s, written at %s and then read at %s by %s", key, writer, reader, read[0])
				expect(subject, `"written"`, fmt.Sprintf("%q", reply.Str))
			}
		})
	}
}

// newKeys returns keys that no other fault uses.
func (a *activeFault) newKeys(count int) []string {
	return a.keys(a.group, fmt.Sprint("fault", time.Now().UnixNano()), count)
}

// keyIn returns a key of a slot that no other fault uses.
func (a *activeFault) keyIn(slot uint16) string {
	return fmt.Sprintf("fault:{%s}:%x", shard.KeyOf(slot), a.rnd.Uint64())
}

// commandsOf splits a text into commands at semicolons, and these into words. Each pair of names is a placeholder and its key.
func commandsOf(text string, names ...string) (commands [][]string) {
	for command := range strings.SplitSeq(strings.NewReplacer(names...).Replace(text), "; ") {
		commands = append(commands, strings.Fields(command))
	}
	return commands
}

// answer repeats some commands until a member executes them. It is for the checks at the end.
func (a *activeFault) answer(commands [][]string) (reply kv.Reply, ok bool) {
	err := await(a.ctx, progressTimeout, nil, func() error {
		if reply, ok = a.sendWithin(2*time.Second, a.members()[0], commands...); !ok {
			return fmt.Errorf("commands %v failed: %q", commands, reply.Str)
		}
		return nil
	})
	if err != nil && a.ctx.Err() == nil {
		violate(clusterSettles, "after the end of all faults %v", err)
	}
	return reply, ok
}

// racingTransactions aims at transactions that share a batch. Several watch the same version of a large hash, and queue
// behind a script that only reads it. At most one of them may succeed.
func racingTransactions(a *activeFault) error {
	node, keys := a.pick(a.names()), a.newKeys(1)
	if len(keys) == 0 {
		return nil
	}
	key := keys[0]
	a.note("transactions on %s race at %s", key, node)
	fill := []string{"HSET", key, "n", "0"}
	for i := range 64 {
		fill = append(fill, fmt.Sprintf("%0128d", i), "1")
	}
	if _, ok := a.send(node, fill); !ok {
		return nil
	}
	defer impair(protocol.Links{From: a.names(), To: a.names()}, 10*ms)() // the script holds the key for a read index
	var racing sync.WaitGroup
	defer racing.Wait()
	start := time.Now().Add(200 * ms) // all have sent WATCH by then
	for i := range 3 {
		conn, err := a.dial(node)
		if err != nil {
			return nil
		}
		racing.Go(func() {
			defer conn.Close()
			if reply, err := conn.Do(150*ms, []string{"WATCH", key}); err != nil || reply.Err() != nil || time.Now().After(start) {
				return
			}
			time.Sleep(time.Until(start))
			var reply kv.Reply
			for _, words := range multi([]string{"HSET", key, "n", fmt.Sprint(i + 1)}, []string{"EVAL", "return 1", "0"}) {
				if reply, err = conn.Do(time.Second, words); err != nil {
					return
				}
			}
			if reply.Kind == kv.Array {
				claim("the transaction that succeeds after WATCH "+key, fmt.Sprint("that of client ", i+1))
			}
		})
	}
	time.Sleep(time.Until(start))
	a.send(node, []string{"EVAL", "return redis.call('HLEN', KEYS[1])", "1", key})
	return nil
}
