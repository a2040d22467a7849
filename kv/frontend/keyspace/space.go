package keyspace

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/shard"
)

// Node is what the package needs of the node. Its methods may be called from any goroutine.
type Node interface {
	routing.Table
	// Led returns the groups that this node leads and can serve now.
	Led() []routing.Group
	// Covered returns what commands over the whole key space cover here: the slots that this
	// node leads, or those of its master. With lately, those too that it led within that time,
	// up to ScanTime.
	Covered(lately time.Duration) []routing.Part
}

// Space is the key space as a node covers it. Its methods may be called from any goroutine.
type Space struct {
	ctx   context.Context
	node  Node
	hurry timing.Hurry
}

// New returns the key space of a node. The end of ctx ends all waits. For hurry see package timing.
func New(ctx context.Context, node Node, hurry timing.Hurry) *Space {
	return &Space{ctx: ctx, node: node, hurry: hurry}
}

// partQuery has parts answer something, or fails.
type partQuery func([]routing.Part) (replies []kv.Reply, failed *kv.Reply)

// askEach asks all parts; replies are in their order.
func askEach(ask func(routing.Part) kv.Reply) partQuery {
	return func(parts []routing.Part) ([]kv.Reply, *kv.Reply) { return askAll(parts, ask, execute.MaxResultBytes) }
}

// sweep asks each part of what a node covers now.
func (s *Space) sweep(ask func(routing.Part) kv.Reply) (parts []routing.Part, replies []kv.Reply, failed *kv.Reply) {
	return s.sweepBy(0, askEach(ask))
}

// sweepBy queries the parts that the node covers, or covered within lately. While slots or leaders are moving it starts
// over, for a bounded time, because a client could not detect a missing part.
func (s *Space) sweepBy(lately time.Duration, ask partQuery) (parts []routing.Part, replies []kv.Reply, failed *kv.Reply) {
	for until := time.Now().Add(routing.HandoverTimeout); ; {
		changed := s.node.Changed()
		parts = s.node.Covered(lately)
		if replies, failed = ask(parts); failed == nil {
			return parts, replies, nil
		}
		if !routing.Retryable(failed) || time.Now().After(until) {
			return nil, nil, failed
		}
		select {
		case <-changed:
		case <-time.After(routing.PollInterval):
		case <-s.ctx.Done():
			return nil, nil, failed
		}
	}
}

// askAll fails once the parts have found more keys together than there is room for, in bytes.
func askAll(parts []routing.Part, ask func(routing.Part) kv.Reply, room int) (replies []kv.Reply, failed *kv.Reply) {
	for _, p := range parts {
		r := ask(p)
		if room -= execute.ResultSize(&r); room < 0 {
			r = execute.ErrTooManyResults.Reply()
		}
		if r.Kind == kv.Error {
			return nil, &r
		}
		replies = append(replies, r)
	}
	return replies, nil
}

// emptyReply answers a command for a node that covers no slots.
func emptyReply(args [][]byte) kv.Reply {
	return execute.Run(&execute.Ctx{Store: store.New()}, command.Lookup(args[0]), args)
}

// ofDatabase asks a part that is a whole group for something about a database: its size, or a key by chance. The
// databases 1 to 15 have one slot each, so all other parts have no keys of them.
func (s *Space) ofDatabase(db int, name string) func(routing.Part) kv.Reply {
	ask := [][]byte{[]byte(name)}
	if db > 0 {
		ask = append(ask, []byte(database.Prefix(db)))
	}
	return func(p routing.Part) kv.Reply {
		if !hasDatabase(p, db) {
			return kv.IntReply(0)
		}
		return s.onPart(p, ask)
	}
}

func hasDatabase(p routing.Part, db int) bool {
	return db == 0 || slices.ContainsFunc(p.Slots, func(r shard.Range) bool { return r.Contains(database.Slot(db)) })
}

// Size answers DBSIZE.
func (s *Space) Size(db int) kv.Reply {
	_, sizes, failed := s.sweep(s.ofDatabase(db, "dbsize"))
	if failed != nil {
		return *failed
	}
	n := int64(0)
	for _, size := range sizes {
		n += size.Int
	}
	return kv.IntReply(n)
}

// Random answers RANDOMKEY: it chooses a group by its number of keys, then one of them.
func (s *Space) Random(db int) kv.Reply {
	_, keys, failed := s.sweepBy(0, func(parts []routing.Part) ([]kv.Reply, *kv.Reply) {
		sizes, failed := askEach(s.ofDatabase(db, "dbsize"))(parts)
		if failed != nil {
			return nil, failed
		}
		key := s.randomOf(db, parts, sizes)
		if key.Kind == kv.Error {
			return nil, &key
		}
		return []kv.Reply{key}, nil
	})
	if failed != nil {
		return *failed
	}
	return keys[0]
}

func (s *Space) randomOf(db int, parts []routing.Part, sizes []kv.Reply) kv.Reply {
	total := int64(0)
	for _, size := range sizes {
		total += size.Int
	}
	out := kv.Reply{}
	for total > 0 && out.Kind == kv.Nil {
		n, at := rand.Int64N(total), 0
		for ; n >= sizes[at].Int; at++ {
			n -= sizes[at].Int
		}
		out = s.ofDatabase(db, "randomkey")(parts[at])
		total -= sizes[at].Int // if it has given none, all its keys are due
		sizes[at].Int = 0
	}
	return out
}

// Wait answers WAIT: how many other replicas have every acknowledged write: those of
// a quorum, by construction.
func (s *Space) Wait(args [][]byte) kv.Reply {
	if _, err := strconv.ParseInt(string(args[1]), 10, 64); err != nil {
		return command.ErrNotInteger.Reply()
	}
	switch timeout, err := strconv.ParseInt(string(args[2]), 10, 64); {
	case err != nil:
		return kv.ErrorReply("ERR timeout is not an integer or out of range")
	case timeout < 0:
		return kv.ErrorReply("ERR timeout is negative")
	}
	n := -1
	for _, g := range s.node.Led() {
		if others := g.Quorum() - 1; n < 0 || others < n {
			n = others
		}
	}
	return kv.IntReply(int64(max(n, 0)))
}

// WaitAOF answers WAITAOF. The leader's disk, which always has an acknowledged write, counts as the local one.
func (s *Space) WaitAOF(args [][]byte) kv.Reply {
	switch local, ok := command.ParseInt(args[1]); {
	case !ok:
		return command.ErrNotInteger.Reply()
	case local < 0 || local > 1:
		return kv.ErrorReply("ERR value is out of range, value must between 0 and 1")
	}
	replicas := s.Wait(args[1:])
	if replicas.Kind == kv.Error {
		return replicas
	}
	return kv.ArrayReply(kv.IntReply(1), replicas)
}
