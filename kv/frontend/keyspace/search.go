package keyspace

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/memory"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// How long a node keeps answering for slots that it no longer leads. Clients query the masters one by one, from a list
// that they fetched earlier. During this time they may get a key twice, which SCAN allows but KEYS does not.
const (
	ScanTime = 10 * time.Minute // SCAN: a client may take its time between pages
	keysTime = time.Minute      // KEYS: one question for each master
)

// Search answers KEYS and SCAN, and returns what it has covered.
func (s *Space) Search(args [][]byte) (covered []routing.Part, reply kv.Reply) {
	if command.Is(args[0], "keys") {
		return s.search(args)
	}
	reply = Scan(args, func(args [][]byte) (page kv.Reply) {
		covered, page = s.search(args)
		return page
	})
	return covered, reply
}

// search is Search with positions for cursors. Groups own different slots and cursors are
// positions in the order of slots, so the groups are scanned side by side and
// what lies behind the nearest next cursor is left for the next call.
func (s *Space) search(args [][]byte) (covered []routing.Part, reply kv.Reply) {
	keys := command.Lookup(args[0]).Name == "keys"
	ask := func(p routing.Part) kv.Reply { return s.onPart(p, args) }
	lately, askParts := keysTime, askEach(ask)
	if !keys {
		from, _ := strconv.ParseUint(string(args[1]), 10, 64) // Scan has written it
		lately, askParts = ScanTime, askNearest(store.SlotAt(from), ask)
	}
	parts, pages, failed := s.sweepBy(lately, askParts)
	if failed != nil {
		return nil, *failed
	}
	return parts, MergePages(args, pages)
}

// MergePages combines the successful results of SearchPart for different slots.
func MergePages(args [][]byte, pages []kv.Reply) kv.Reply {
	switch {
	case len(pages) == 0:
		return emptyReply(args)
	case len(pages) == 1:
		return pages[0]
	case command.Is(args[0], "keys"):
		found := make([][]kv.Reply, len(pages))
		for i := range pages {
			found[i] = pages[i].Elems
		}
		return kv.Reply{Kind: kv.Array, Elems: memory.Concat(found...)}
	}
	search, err := execute.NewSearch(args)
	if err != "" {
		return err.Reply()
	}
	return mergeScans(pages, search.Database())
}

// askNearest asks for pages of a SCAN from a slot on. It leaves out the parts that have nothing between there and the
// nearest next cursor: mostly all but one.
func askNearest(from uint16, ask func(routing.Part) kv.Reply) partQuery {
	first := func(p routing.Part) uint16 {
		if i := slices.IndexFunc(p.Slots, func(r shard.Range) bool { return r.To() >= from }); i >= 0 {
			return max(p.Slots[i].From(), from)
		}
		return shard.Slots
	}
	return func(parts []routing.Part) ([]kv.Reply, *kv.Reply) {
		parts = slices.SortedFunc(slices.Values(parts), func(a, b routing.Part) int { return cmp.Compare(first(a), first(b)) })
		last := uint16(shard.Slots - 1) // that the page may reach
		return askAll(parts, func(p routing.Part) kv.Reply {
			if first(p) > last {
				return kv.ArrayReply(kv.BulkString("0"), kv.ArrayReply())
			}
			page := ask(p)
			if page.Kind != kv.Error && NextCursor(&page) != 0 {
				last = min(last, store.SlotAt(NextCursor(&page)))
			}
			return page
		}, execute.MaxResultBytes)
	}
}

// onPart is OnPart, if need be at another node.
func (s *Space) onPart(p routing.Part, args [][]byte) kv.Reply {
	if p.Group == nil {
		return p.Forward(s.ctx, args)
	}
	return OnPart(s.ctx, s.hurry, p.Group, p.Slots, args)
}

// OnPart executes SCAN or KEYS on some slots of a group that has a replica here, or DBSIZE, INFO, RANDOMKEY, FLUSHALL or
// FLUSHDB on all of them. hurry is redisserver.Options.Hurry. It fails if the group does not serve all
// slots that the reply stands for.
func OnPart(ctx context.Context, hurry timing.Hurry, g routing.Group, slots []shard.Range, args [][]byte) (out kv.Reply) {
	if command.Is(args[0], "flushall") || command.Is(args[0], "flushdb") {
		return routing.Propose(g, nil, 0, resp.AppendCommand(nil, args...))
	}
	mode, info := group.Resolved, command.Is(args[0], "info")
	if info { // it also answers while locks stay
		mode = group.Linearizable
	}
	if err := g.ReadIndex(ctx, mode); err != nil {
		return routing.ErrorOf(err).Reply()
	}
	if info {
		g.Locks().WaitBriefly(ctx)
		return countsOf(g)
	}
	spec := command.Lookup(args[0])
	if len(args) == 2 && spec != nil && aboutDatabase[spec.Name] != nil {
		db, _ := database.Of(args[1])
		return aboutDatabase[spec.Name](g, db)
	}
	if spec == nil || !onParts[spec.Name] || spec.Check(args) != nil { // it may come from another node
		return command.UnknownCommand(args).Reply()
	}
	if spec.Name == "scan" || spec.Name == "keys" {
		timing.RunLong(hurry, func() { out = SearchPart(g, slots, args) })
		return out
	}
	out = kv.ErrUnserved.Reply()
	g.ViewIgnoringLocks(func(st *store.Store) {
		if g.ServesExactly(slots) { // else the keys of a moving slot would count in no group, or in two
			out = execute.Run(&execute.Ctx{Store: st, Slots: slots}, spec, args)
		}
	})
	if spec.Name == "randomkey" && out.Kind == kv.Nil { // it has given up among expired keys, so search in steps
		return randomKeyIn(g, slots, 0)
	}
	return out
}

var onParts = map[string]bool{"scan": true, "keys": true, "dbsize": true, "randomkey": true}

// SearchPart executes SCAN or KEYS, and leaves the state to others again and again.
func SearchPart(g routing.Group, slots []shard.Range, args [][]byte) kv.Reply {
	search, err := execute.NewSearch(args)
	for err == "" && !search.Done() {
		served := false
		g.ViewIgnoringLocks(func(st *store.Store) {
			seen := search.Collect(&execute.Ctx{Store: st, Slots: slots})
			served = servesAll(g, shard.Common(slots, []shard.Range{seen}))
		})
		if !served {
			return kv.ErrUnserved.Reply()
		}
		err = search.Filter()
	}
	if err != "" {
		return err.Reply()
	}
	return search.Reply()
}

// NextCursor returns the cursor in a reply to SCAN.
func NextCursor(page *kv.Reply) uint64 {
	n, _ := strconv.ParseUint(string(page.Elems[0].Str), 10, 64)
	return n
}

func servesAll(g routing.Group, slots []shard.Range) bool {
	for slot := range shard.Each(slots) {
		if !g.Serves(slot) {
			return false
		}
	}
	return true
}

// mergeScans keeps the keys before the nearest next cursor. Their positions depend on the prefix, which pages omit.
func mergeScans(pages []kv.Reply, db int) kv.Reply {
	next := uint64(0)
	for i := range pages {
		if n := NextCursor(&pages[i]); n != 0 && (next == 0 || n < next) {
			next = n
		}
	}
	found, prefix := []kv.Reply{}, []byte(database.Prefix(db))
	for _, p := range pages {
		for _, key := range p.Elems[1].Elems {
			if next == 0 || store.Cursor(append(prefix, key.Str...)) < next {
				found = append(found, key)
			}
		}
	}
	return kv.ArrayReply(kv.BulkReply(strconv.AppendUint(nil, next, 10)), kv.Reply{Kind: kv.Array, Elems: found})
}
