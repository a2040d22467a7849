package redisserver

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/keyspace"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/shard"
)

// scanned is what SCAN has covered last for a client, some slots that others lead included. The
// client may read there for a while: redis-cli --bigkeys asks the node for the type and the size
// of what it has found, and ends if it is redirected.
type scanned struct {
	parts []routing.Part
	until time.Time
}

// hasScanned tells whether the client may read a slot for that reason. From a replica nobody
// expects it.
func (c *conn) hasScanned(slot uint16) bool {
	covers := func(p routing.Part) bool {
		return slices.ContainsFunc(p.Slots, func(r shard.Range) bool { return r.Contains(slot) })
	}
	if !c.turn.start.Before(c.scanned.until) || !slices.ContainsFunc(c.scanned.parts, covers) {
		return false
	}
	return !c.node.Topology().SelfIsReplica()
}

// search serves KEYS and SCAN.
func search(c *conn, args [][]byte) kv.Reply {
	var parts []routing.Part
	r := c.readWithCredit(c.expectedKeys(args)*bytesPerKey/2, func() (r kv.Reply) {
		parts, r = c.keys.Search(args)
		return r
	})
	if command.Lookup(args[0]).Name == "scan" {
		c.scanned = scanned{parts, c.turn.start.Add(keyspace.ScanTime)}
	}
	return r
}

// expectedKeys returns how many keys KEYS or SCAN may find in this node's replicas, if they are many.
func (c *conn) expectedKeys(args [][]byte) (keys int64) {
	most := int64(execute.MaxResultBytes / bytesPerKey)
	if command.Is(args[0], "scan") {
		most = 0
		for i := 2; i+1 < len(args); i += 2 {
			if command.Is(args[i], "count") {
				most, _ = strconv.ParseInt(string(args[i+1]), 10, 64) // the search refuses a wrong one
			}
		}
	}
	if most <= budget.Free/bytesPerKey {
		return 0
	}
	for _, part := range c.node.Covered(0) {
		if part.Group != nil {
			part.Group.ViewIgnoringLocks(func(st *store.Store) { keys += int64(st.Len()) })
		}
	}
	return min(keys, most)
}

// onlyUndivided is why scripts and transactions refuse commands on all keys.
const onlyUndivided = ": several groups share the keys of this cluster. " +
	"Use the standalone port (feature level 8 or later), or a cluster created with 'raftkv up --groups 1'"

// onAllKeys executes a command on all keys for a script or a transaction, which may have no workspace yet.
func onAllKeys(on *txn.Workspace, db int, spec *command.Spec, args [][]byte) (kv.Reply, error) {
	if on == nil {
		return kv.Reply{}, undeclaredKeysError{slot: shard.Several}
	}
	return on.ExecuteOnKeyspace(db, spec, args)
}

// onKey answers OBJECT or MEMORY by fn, on the state that holds their key.
func (c *conn) onKey(args [][]byte, fn func(x *execute.Ctx, it store.Item, found bool) kv.Reply) kv.Reply {
	slot := shard.Slot(args[2])
	look := func(g routing.Group) (out kv.Reply) {
		if err := routing.ViewSlot(c.server.ctx, g, slot, func(x *execute.Ctx) {
			it, found := peek(x.Store, args[2])
			out = fn(x, it, found)
		}); err != "" {
			return err.Reply()
		}
		return out
	}
	return c.localOrProxied(slot, args, func() kv.Reply { return c.lookFrom(slot, look) })
}

// peek is Get that does not count as a use of the key.
func peek(st *store.Store, key []byte) (it store.Item, found bool) {
	st.At(store.Cursor(key), func(other []byte, its store.Item) {
		if bytes.Equal(other, key) {
			it, found = its, true
		}
	})
	return it, found
}

func object(c *conn, a [][]byte) kv.Reply { return c.onKey(a, c.describeObject(a)) }

// checkFrequency refuses OBJECT FREQ unless this node counts the uses of keys. `redis-cli --hotkeys` shows the error.
func (c *conn) checkFrequency(a [][]byte) kv.ReplyError {
	const advice = " To find hot keys, run `raftkv hot`."
	if !command.Is(a[1], "freq") {
		return ""
	}
	switch info := c.node.Info(); {
	case !strings.HasSuffix(info.MemoryPolicy, "-lfu"):
		return "ERR An LFU maxmemory policy is not selected, access frequency not tracked." + advice
	case info.MaxMemory == 0:
		return "ERR The node has no --max-memory, access frequency not tracked." + advice
	}
	return ""
}

// describeObject returns the function that answers OBJECT.
func (c *conn) describeObject(a [][]byte) func(x *execute.Ctx, it store.Item, found bool) kv.Reply {
	sub, untracked := strings.ToLower(string(a[1])), c.checkFrequency(a)
	return func(x *execute.Ctx, it store.Item, found bool) kv.Reply {
		if !found {
			return kv.Reply{}
		}
		switch sub {
		case "encoding":
			return kv.BulkString(x.Encoding(a[2], it))
		case "refcount":
			return kv.IntReply(1)
		case "idletime":
			return kv.IntReply(0)
		case "freq":
			if untracked != "" {
				return untracked.Reply()
			}
			return kv.IntReply(int64(x.Store.AccessAt(store.Cursor(a[2])).Frequency(x.Store.Clock())))
		}
		return unknownSub(a)
	}
}

// describeUsage returns the function that answers MEMORY USAGE.
func describeUsage(key []byte) func(x *execute.Ctx, it store.Item, found bool) kv.Reply {
	return func(x *execute.Ctx, it store.Item, found bool) kv.Reply {
		if !found {
			return kv.Reply{}
		}
		return kv.IntReply(x.MemoryUsage(key, it))
	}
}

// inspectsKey reports whether a command is OBJECT or MEMORY USAGE with a key and valid options.
func inspectsKey(cmd command.Parsed) bool {
	a := cmd.Args
	return len(a) > 2 && (cmd.Spec.Name == "object" || cmd.Spec.Name == "memory" && command.Is(a[1], "usage") && checkSamples(a[3:]) == "")
}

// inspectInWorkspace answers such a command of a script across groups, which may hold the lock of the key.
func (c *conn) inspectInWorkspace(on *txn.Workspace, cmd command.Parsed) (kv.Reply, error) {
	a := cmd.Args
	if cmd.Spec.Name == "memory" {
		return on.Inspect(a[2], describeUsage(a[2]))
	}
	r, err := on.Inspect(a[2], c.describeObject(a))
	if err == nil && r.Kind == kv.Int && command.Is(a[1], "freq") { // a workspace has no access statistics
		r.Int, err = on.Frequency(a[2])
	}
	return r, err
}

// checkSamples checks the options of MEMORY USAGE. They are for values of many elements.
func checkSamples(a [][]byte) kv.ReplyError {
	for ; len(a) > 0; a = a[2:] {
		if len(a) == 1 || !command.Is(a[0], "samples") {
			return command.ErrSyntax
		}
		n, err := strconv.ParseInt(string(a[1]), 10, 64)
		if err != nil {
			return command.ErrNotInteger
		}
		if n < 0 {
			return command.ErrSyntax
		}
	}
	return ""
}

func memory(c *conn, a [][]byte) kv.Reply {
	switch strings.ToLower(string(a[1])) {
	case "usage":
		if err := checkSamples(a[3:]); err != "" {
			return err.Reply()
		}
		return c.onKey(a, describeUsage(a[2]))
	case "purge":
		return kv.OK
	case "doctor":
		return kv.BulkString("Sam, I have no memory problems")
	case "stats":
		i := c.node.Info()
		return kv.Reply{Kind: kv.Map, Elems: []kv.Reply{
			kv.BulkString("total.allocated"), kv.IntReply(i.Memory),
			kv.BulkString("dataset.bytes"), kv.IntReply(i.StateMemory),
			kv.BulkString("keys.count"), kv.IntReply(i.Keys),
		}}
	case "malloc-stats":
		return kv.BulkString("not available")
	}
	return unknownSub(a)
}
