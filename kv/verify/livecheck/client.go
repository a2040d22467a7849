package livecheck

import (
	"fmt"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/timing"
	"raftkv/kv/verify/history"
)

// client sends commands to the leader, and fails over to another node if it does not answer.
type client struct {
	worker
	conns   map[string]nodeConn // by address
	session string
	seq     int
	resend  *resend // a write that is to be sent again
}

// resend is an acknowledged write that is sent again, as after a lost reply. Its session must deduplicate it.
type resend struct {
	key   *key
	write history.Operation
	words []string
	due   int64
}

// requestTimeout is how long a client waits for an answer. An election takes longer.
var requestTimeout = 700 * time.Millisecond

const (
	// resendAfter is how much later a write is sent again: others have written meanwhile.
	resendAfter = 60 * time.Millisecond
	// Shares of a hundred operations.
	writePercent, resendPercent = 45, 10
)

func newClient(p worker) *client {
	return &client{worker: p, conns: make(map[string]nodeConn), session: fmt.Sprintf("traffic-%x-%d", p.rnd.Uint64(), p.id)}
}

func (c *client) close() {
	for _, l := range c.conns {
		l.close()
	}
}

// work works until the load stops.
func (c *client) work() {
	defer c.close()
	for c.ctx.Err() == nil {
		begin := c.load.now()
		if r := c.resend; r != nil && begin > r.due {
			c.resend = nil
			r.key.withChecker(func(j *history.Register) { j.Resent(&r.write, begin) })
			c.send(r.key, r.words...)
		} else if k := c.load.chooseKey(c.rnd); c.rnd.IntN(100) < writePercent {
			// Check read-your-writes at once.
			if c.set(k) && c.rnd.IntN(2) == 0 {
				c.get(k)
			}
		} else {
			c.get(k)
		}
		c.pace(begin, c.load.traffic.options.Clients, 7)
	}
}

// set writes, and reports whether the write was acknowledged.
func (c *client) set(k *key) bool {
	o, ok := k.write(c.id)
	if !ok {
		return false
	}
	words := []string{"SET", k.redisKey, o.Steps[0].Value}
	again := c.resend == nil && c.rnd.IntN(100) < resendPercent
	if again {
		c.seq++
		words = append([]string{"RAFTKV.ONCE", k.redisKey, c.session, strconv.Itoa(c.seq)}, words...)
	}
	reply, end, where := c.sendTimed(k, true, words...)
	switch {
	case end == nodeclient.Refused:
		k.withChecker(func(j *history.Register) { j.Refused(&o) })
		return false
	case end == nodeclient.Unknown || reply.Kind == kv.Error:
		k.withChecker(func(j *history.Register) { j.Uncertain(&o) })
		return false
	}
	o.Unknown, o.Return, o.Node = false, c.load.now(), c.load.nameOf(where)
	k.check(o, true)
	if again {
		c.resend = &resend{k, o, words, o.Return + int64(resendAfter)}
	}
	return true
}

func (c *client) get(k *key) {
	o := k.read(c.id)
	reply, end, where := c.sendTimed(k, false, "GET", k.redisKey)
	if end != nodeclient.Done || reply.Kind == kv.Error {
		return
	}
	o.Answered(&reply)
	o.Unknown, o.Return, o.Node = false, c.load.now(), c.load.nameOf(where)
	k.check(o, true)
	k.readAt.Store(o.Call)
}

// sendTimed is send, and records the duration. A timeout counts too: without it the slowest commands would be missing.
func (c *client) sendTimed(k *key, write bool, words ...string) (reply kv.Reply, end nodeclient.Outcome, where string) {
	began := time.Now()
	reply, end, where = c.send(k, words...)
	if took := time.Since(began); end == nodeclient.Done && reply.Kind != kv.Error || took >= requestTimeout {
		c.load.traffic.latencies.add(k.slot, write, took)
	}
	return reply, end, where
}

// send sends a command to the presumed leader, and follows redirects. Only definite failures are retried. where is the
// node that answered.
func (c *client) send(k *key, words ...string) (reply kv.Reply, end nodeclient.Outcome, where string) {
	for range 4 {
		home := k.leaderAddr.Load()
		where = *home
		if (words[0] == "SET" || words[0] == "RAFTKV.ONCE") && k.checker != nil && k.readFrom.Load() != home {
			break
		}
		var moved string
		reply, end, moved = c.try(where, words)
		switch {
		case end == nodeclient.Done:
			if words[0] == "GET" && reply.Kind != kv.Error {
				k.readFrom.Store(home)
			}
			return reply, end, where
		case moved != "":
			c.load.addNode(moved)
			k.leaderAddr.Store(&moved)
			continue
		}
		next := c.load.nodes.after(where)
		k.leaderAddr.CompareAndSwap(home, &next)
		if end == nodeclient.Unknown {
			return reply, end, where
		}
		timing.Pause(c.ctx, time.Duration(5+c.rnd.IntN(20))*time.Millisecond)
	}
	return reply, nodeclient.Refused, where
}

// try asks one node once.
func (c *client) try(address string, words []string) (kv.Reply, nodeclient.Outcome, string) {
	l, ok := c.conns[address]
	if !ok {
		var err error
		if l, err = c.dial(address); err != nil {
			return kv.Reply{}, nodeclient.Refused, ""
		}
		c.conns[address] = l
	}
	reply, err := l.Do(requestTimeout, words)
	if err != nil {
		l.close()
		delete(c.conns, address)
	}
	end, moved := nodeclient.OutcomeOf(reply, err)
	return reply, end, moved
}
