package client

import (
	"fmt"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/resp"
	"raftkv/shard"
)

// effect tells when a command may be sent again.
type effect int

const (
	reads  effect = iota // at any time
	once                 // at any time: its session keeps it from being executed twice, or that changes nothing
	writes               // only if it is known that nothing was done: no session covers it
)

// request is one command on its way.
type request struct {
	name   string // for errors
	effect effect
	keyed  bool
	slot   uint16 // of the first key; 0 if there is none
	key    string // the first one
	bare   bool   // a write that is still to be wrapped in RAFTKV.ONCE
	wire   []byte // what is sent

	longest int // bytes of the longest argument

	patience time.Duration // how long one attempt may take; 0: Options.AttemptTimeout
	asked    time.Time     // when the last attempt began
	fresh    bool          // a connection was logged out, so the next ones are new
}

// parse looks a command up. Its errors are those that a node would give, and
// nothing needs to be sent for them.
func parse(args []string) (*request, error) {
	if len(args) == 0 {
		return nil, kv.ReplyError("ERR no command was given")
	}
	raw := rawOf(args)
	spec := command.Lookup(raw[0])
	if spec == nil {
		return nil, command.UnknownCommand(raw)
	}
	if err := spec.CheckArity(len(raw)); err != nil {
		return nil, err
	}
	if waits(spec.Name) {
		return nil, kv.ReplyError(fmt.Sprintf("ERR '%s' keeps a connection busy, and the client's connections are shared: take the command that does not wait, or a Redis client", spec.Name))
	}
	if changesConnection(spec.Name) {
		return nil, kv.ReplyError(fmt.Sprintf("ERR '%s' changes a connection, and the client's connections are shared: use a Redis client for it", spec.Name))
	}
	slot, keyed := spec.Home(raw) // whether several slots are allowed, the node knows
	r := &request{name: spec.Name, keyed: keyed, slot: shard.First(slot), wire: resp.AppendCommand(nil, raw...)}
	for _, arg := range args {
		r.longest = max(r.longest, len(arg))
	}
	if keyed {
		r.key = string(spec.AppendKeys(nil, raw)[0])
	}
	switch {
	case spec.Name == "raftkv.once": // the caller has a session of its own
		r.effect = once
	case spec.Write() && keyed:
		r.effect, r.bare = once, true
	case spec.Write(), spec.Scripts() && !spec.Reads(), spec.Name == "raftkv.fault":
		r.effect = writes
	}
	return r, nil
}

// parse is the function parse for a command in the client's database, whose keys all lie in one slot.
func (c *Client) parse(args []string) (*request, error) {
	r, err := parse(args)
	if err == nil && r.keyed && c.database > 0 {
		r.slot = database.Slot(c.database)
	}
	return r, err
}

func rawOf(args []string) [][]byte {
	raw := make([][]byte, len(args))
	for i, a := range args {
		raw[i] = []byte(a)
	}
	return raw
}

// waits names the commands that wait for an element.
func waits(name string) bool {
	switch name {
	case "blmove", "blmpop", "blpop", "brpop", "brpoplpush", "bzmpop", "bzpopmax", "bzpopmin":
		return true
	}
	return false
}

// changesConnection names the commands whose effect stays with a connection:
// the next call would get another one, and a stranger this one.
func changesConnection(name string) bool {
	switch name {
	case "asking", "auth", "client", "discard", "exec", "hello", "monitor", "multi", "psubscribe",
		"punsubscribe", "quit", "readonly", "readwrite", "reset", "select", "ssubscribe", "subscribe",
		"sunsubscribe", "unsubscribe", "unwatch", "watch":
		return true
	}
	return false
}
