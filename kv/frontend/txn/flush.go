package txn

import (
	"cmp"

	"raftkv/kv"
	"raftkv/kv/frontend/keyspace"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// FLUSHALL and FLUSHDB in a workspace. A flush that is the whole job locks all slots of its groups instead of reading the keys, so it
// costs the same for any number of them. Among other commands it deletes the keys that it finds, which keeps the workspace true, and is
// logged too, which removes the keys that other clients have added since. Invariant: after that, the job uses no such key.

// IsValidFlush reports whether FLUSHALL or FLUSHDB has valid arguments.
func IsValidFlush(args [][]byte) bool {
	return len(args) == 1 || len(args) == 2 && (command.Is(args[1], "sync") || command.Is(args[1], "async"))
}

// FlushAll executes FLUSHALL as the only command of a job across groups.
func (p *Workspace) FlushAll(args [][]byte) (kv.Reply, error) {
	if !IsValidFlush(args) {
		return command.ErrSyntax.Reply(), nil
	}
	return kv.OK, p.logFlush(cloneArgs(args[:1]))
}

// Flush executes a flush of several groups as the only command of a job. name is that of the client's command.
func (p *Workspace) Flush(name []byte, f database.Flush) (kv.Reply, error) {
	f.Name = string(name)
	return kv.OK, p.logFlush(f.Command())
}

func (p *Workspace) logFlush(args [][]byte) error {
	p.Isolate()
	if p.completed > 0 {
		return errNotFirst
	}
	p.logsCommands = true
	return p.logCommand(args)
}

// flushAmongCommands executes a flush of a MULTI or a script.
func (p *Workspace) flushAmongCommands(db int, args [][]byte) (kv.Reply, error) {
	if !IsValidFlush(args) {
		return command.ErrSyntax.Reply(), nil
	}
	f := database.Flush{Name: string(args[0]), Slots: []shard.Range{shard.All}}
	if !f.All() {
		f.Database = db
	}
	atomic := p.ctx.Level >= agreed.AtomicFlushLevel
	for each := range database.Count {
		if each != db && !f.All() {
			continue
		}
		if err := p.deleteKeysOf(each); err != nil {
			return kv.Reply{}, err
		}
		p.flushed[each] = atomic
	}
	if !atomic {
		return kv.OK, nil
	}
	if f.Database > 0 && p.groups != nil {
		f.Slots = p.groups.shardMap.SlotsOf(p.groups.shardMap.Owner[database.Slot(db)])
	}
	return kv.OK, p.logFlush(f.Command())
}

// deleteKeysOf deletes the keys of a database page by page, so that one with too many keys fails early.
func (p *Workspace) deleteKeysOf(db int) error {
	prefix := database.Prefix(db)
	scan := [][]byte{[]byte("scan"), []byte("0"), []byte("match"), []byte(prefix + "*"), []byte("count"), []byte("4096")}
	for more := true; more; {
		page := p.search(scan)
		if page.Kind == kv.Error {
			return cmp.Or[error](searchFailure(&page), kv.ReplyError(page.Str))
		}
		del := [][]byte{[]byte("DEL")}
		for _, name := range page.Elems[1].Elems {
			del = append(del, []byte(prefix+string(name.Str)))
		}
		if len(del) > 1 {
			if _, err := p.Execute(command.Parse(del)); err != nil {
				return err
			}
		}
		scan[1], more = page.Elems[0].Str, keyspace.NextCursor(&page) != 0
	}
	return nil
}

// isFlushed reports whether a logged flush removes the copy of a key that has just been fetched.
func (p *Workspace) isFlushed(c *readEntry) bool {
	db, _ := database.Of(c.key)
	return c.exists && p.flushed[db]
}

// addFlush adds a flush to the steps of the groups that it covers. Each votes yes only if it serves exactly its slots of the map.
func (p *Workspace) addFlush(stepOf func(group uint32) *fsm.Step, args [][]byte) error {
	m := p.groups.shardMap
	f, hasSlots := database.ParseFlush(args)
	covered := []shard.Range{shard.All}
	if hasSlots {
		covered = f.Slots
	}
	for _, g := range m.DataGroups() {
		f.Slots = m.SlotsOf(g.ID)
		switch spared := shard.SlotCount(shard.Without(f.Slots, covered)); {
		case spared == shard.SlotCount(f.Slots):
			continue
		case spared > 0: // slots have moved since the sender looked at its map
			return errUnavailable
		case hasSlots:
			args = f.Command()
		}
		step := stepOf(g.ID)
		step.Slots, step.Effects = f.Slots, append(step.Effects, args)
	}
	return nil
}
