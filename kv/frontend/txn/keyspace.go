package txn

import (
	"context"
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/keyspace"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

// KEYS, SCAN and DBSIZE see the state of the groups overlaid with the workspace. Only the
// read set is validated, because validating the set of all keys would conflict with every writer of the group. So
// phantoms are possible: a key that another client adds or removes meanwhile may or may not be seen, as in a plain
// SCAN.

// IsKeyspaceCommand reports whether a command names no key and is executed by ExecuteOnKeyspace.
func IsKeyspaceCommand(spec *command.Spec) bool {
	switch spec.Name {
	case "dbsize", "flushall", "flushdb", "keys", "scan":
		return true
	}
	return false
}

// ExecuteOnKeyspace runs a keyspace command in database db.
func (p *Workspace) ExecuteOnKeyspace(db int, spec *command.Spec, args [][]byte) (kv.Reply, error) {
	if p.slot < shard.Slots {
		p.Isolate()
		return kv.Reply{}, errOtherGroup
	}
	if p.readIndex != nil && !p.readIndex.taken {
		return kv.Reply{}, errNeedsReadIndex
	}
	if len(p.blind.keys) > 0 {
		p.Isolate()
	}
	switch spec.Name {
	case "dbsize":
		return p.dbSize(db)
	case "keys", "scan":
		return p.answerSearch(spec, args)
	}
	return p.flushAmongCommands(db, args)
}

// dbSize answers DBSIZE.
func (p *Workspace) dbSize(db int) (_ kv.Reply, err error) {
	n := 0
	switch {
	case p.flushed[db] && p.ctx.Store == nil:
		return kv.IntReply(0), nil
	case p.flushed[db]:
		n, _ = p.ctx.Store.Database(db)
		return kv.IntReply(int64(n)), nil
	case p.groups == nil:
		err = p.view(nil, allValues, func(st *store.Store) { n, _ = st.Database(db) })
	default:
		var sizes []kv.Reply
		sizes, err = p.queryGroups(keyspaceQuery{Database: db})
		for _, size := range sizes {
			n += int(size.Int)
		}
	}
	if err != nil {
		return kv.Reply{}, err
	}
	for _, c := range p.readSet {
		if its, _ := database.Of(c.key); its == db && c.exists {
			n--
		}
	}
	here, _ := p.ctx.Store.Database(db)
	return kv.IntReply(int64(n + here)), nil
}

// answerSearch answers KEYS and SCAN.
func (p *Workspace) answerSearch(spec *command.Spec, args [][]byte) (reply kv.Reply, err error) {
	if spec.Name == "keys" {
		reply = p.search(args)
	} else {
		reply = keyspace.Scan(args, p.search)
	}
	return reply, searchFailure(&reply)
}

// searchFailure returns the error with which the job must start over after a search, or nil.
func searchFailure(r *kv.Reply) error {
	switch {
	case routing.IsUndelivered(r):
		return errUnavailable
	case routing.Retryable(r):
		return kv.ErrUnserved
	}
	return nil
}

// searchState executes KEYS or SCAN on the state of the group, or of all groups.
func (p *Workspace) searchState(args [][]byte) kv.Reply {
	if p.groups == nil {
		if err := p.group.Locks().Wait(context.Background(), time.Now().Add(fsm.LockTimeout)); err != "" {
			return err.Reply()
		}
		return keyspace.SearchPart(p.group, []shard.Range{shard.All}, args)
	}
	pages, err := p.queryGroups(keyspaceQuery{Search: args})
	if err != nil {
		return errorOf(err).Reply()
	}
	return keyspace.MergePages(args, pages)
}

// search executes KEYS, or a SCAN whose cursors are store positions.
func (p *Workspace) search(args [][]byte) kv.Reply {
	s, bad := execute.NewSearch(args)
	if bad != "" {
		return bad.Reply()
	}
	prefix, spec := database.Prefix(s.Database()), command.Lookup(args[0])
	reply := p.searchState(args)
	if reply.Kind == kv.Error {
		return reply
	}
	found := &reply.Elems
	if spec.Name == "scan" {
		found = &reply.Elems[1].Elems
	}
	*found = slices.DeleteFunc(*found, func(name kv.Reply) bool { return p.flushed[s.Database()] || p.byKey[prefix+string(name.Str)] != nil })
	if p.ctx.Store == nil {
		return reply
	}
	if spec.Name == "keys" {
		*found = append(*found, p.run(spec, args).Elems...)
		return reply
	}
	// Add the workspace's keys between this cursor and the next.
	next, again := keyspace.NextCursor(&reply), slices.Clone(args)
	for more := true; more; {
		page := p.run(spec, again)
		if page.Kind == kv.Error {
			return page
		}
		for _, name := range page.Elems[1].Elems {
			if next == 0 || store.Cursor([]byte(prefix+string(name.Str))) < next {
				*found = append(*found, name)
			}
		}
		at := keyspace.NextCursor(&page)
		again[1], more = page.Elems[0].Str, at != 0 && (next == 0 || at < next)
	}
	return reply
}
