package txn

import (
	"context"
	"slices"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// ReadInPlace is ReadAcross for cheap commands that each read one slot of a local replica. It needs no copies: it
// executes them on the states as they are, and validates the keys like confirm. groups has the group of each command.
//
// It returns nil if a key has changed or is locked, if a group is unavailable, and if the replies are large.
func ReadInPlace(ctx context.Context, groups []routing.Group, commands []command.Parsed) []kv.Reply {
	var parts []*inPlaceRead
	for i, g := range groups {
		if len(commands[i].Spec.Patterns(commands[i].Args)) > 0 { // it reads keys that it does not name
			return nil
		}
		at := slices.IndexFunc(parts, func(p *inPlaceRead) bool { return p.group == g })
		if at < 0 {
			at, parts = len(parts), append(parts, &inPlaceRead{group: g})
		}
		parts[at].commands = append(parts[at].commands, i)
	}
	replies, room := make([]kv.Reply, len(commands)), int64(maxPipelineBytes)
	for _, p := range parts {
		if room = p.execute(commands, replies, room); room <= 0 {
			return nil
		}
	}
	for _, p := range parts {
		if p.group.ReadIndex(ctx, group.Linearizable) != nil || !p.unchanged() {
			return nil
		}
	}
	return replies
}

// inPlaceRead is the share of one group.
type inPlaceRead struct {
	group    routing.Group
	commands []int // their indexes
	index    uint64
	checks   []keyCheck
}

// execute sets the replies of the group's commands, and returns the bytes that are left of room.
func (p *inPlaceRead) execute(commands []command.Parsed, replies []kv.Reply, room int64) int64 {
	now := p.group.Now().UnixMilli()
	p.checks = make([]keyCheck, 0, len(p.commands))
	p.group.View(func(st *store.Store) {
		p.index = st.Index()
		x := &execute.Ctx{Store: st, Now: now}
		for _, i := range p.commands {
			cmd := &commands[i]
			x.Limit.Reply = room
			replies[i] = execute.Run(x, cmd.Spec, cmd.Args)
			if room -= x.Used.Reply + int64(len(replies[i].Str)); room <= 0 || x.Refusal != "" || !p.group.Serves(cmd.Slot) {
				room = 0
				return
			}
			for _, key := range cmd.Keys {
				check := keyCheck{Watch: command.Watch{Key: key, Mark: st.ModRevision(key)}}
				if check.Missing = check.Mark == 0; check.Missing {
					check.DeleteMark = st.DeleteMark(key)
				}
				p.checks = append(p.checks, check)
			}
		}
	})
	return room
}

func (p *inPlaceRead) unchanged() (same bool) {
	p.group.View(func(st *store.Store) {
		locks := p.group.Locks()
		locked := locks != nil && slices.ContainsFunc(p.checks, func(c keyCheck) bool { return locks.Has(shard.Slot(c.Key)) })
		same = !locked && (st.Index() == p.index || (&readRequest{Checks: p.checks}).unchanged(p.group, st))
	})
	return same
}
