//go:build wasip1

package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/verify/sim/guest"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/shard"
)

// Some sequences need a command at an exact moment, which the checker's clients would rarely hit. They use keys of their own.

// keys returns keys of the fault's group. There are none if no node knows the map.
func (a *activeFault) keys(prefix string, count int) (keys []string) {
	m := a.shardMap(a.ctx)
	for i := 0; m != nil && len(keys) < count && i < shard.Slots; i++ {
		if key := fmt.Sprint(prefix, ":", i); m.Owner[shard.Slot([]byte(key))] == a.group {
			keys = append(keys, key)
		}
	}
	return keys
}

// send executes commands at a node's standalone port, one after the other, until one fails or takes long. It returns the
// last reply if all succeed.
func (a *activeFault) send(node string, commands ...[]string) (reply kv.Reply, ok bool) {
	conn, err := nodeclient.Redis{}.Dial(address(standalonePort, 1+slices.Index(a.names(), node)))
	if err != nil {
		return reply, false
	}
	defer conn.Close()
	for _, words := range commands {
		if reply, err = conn.Do(200*ms, words); err != nil || reply.Err() != nil || a.ctx.Err() != nil {
			return reply, false
		}
	}
	return reply, true
}

// write sets so many keys, each in an entry of its own. options follow the value.
func (a *activeFault) write(node string, count, size int, options ...string) {
	var sets [][]string
	for _, key := range a.keys("filler", count) {
		sets = append(sets, append([]string{"SET", key, strings.Repeat("x", size)}, options...))
	}
	a.send(node, sets...)
}

// readAfterWrite writes a new key at one node, and claims that another node then returns the same value.
func (a *activeFault) readAfterWrite(writer, reader, key string) {
	if _, ok := a.send(writer, []string{"SET", key, "written"}); !ok {
		return
	}
	if reply, ok := a.send(reader, []string{"GET", key}); ok {
		subject := fmt.Sprintf("key %s, written at %s and then read at %s\n", key, writer, reader)
		guest.Report(protocol.Claim, subject+`"written"`)
		guest.Report(protocol.Claim, fmt.Sprintf("%s%q", subject, reply.Str))
	}
}

// readsAfterWrites repeats readAfterWrite for some time.
func (a *activeFault) readsAfterWrites(writer, reader string, keys []string, d time.Duration) {
	until := time.Now().Add(d)
	for _, key := range keys {
		if a.wait(d / time.Duration(len(keys))); time.Now().Before(until) {
			a.readAfterWrite(writer, reader, key)
		}
	}
}
