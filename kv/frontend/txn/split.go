package txn

import (
	"slices"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

// A group can execute only commands on its own keys. This file replaces a command on several groups by commands on
// single keys, and distributes the effects of a workspace over the prepare steps.

// needsSplit reports whether a write command may use keys of several groups, or one that must be rewritten.
func (p *Workspace) needsSplit(cmd command.Parsed) bool {
	if p.groups == nil || len(cmd.Keys) == 0 {
		return false
	}
	first := p.groups.groupOf(cmd.Keys[0])
	elsewhere := func(key []byte) bool { return p.groups.groupOf(key) != first }
	return len(cmd.Spec.Patterns(cmd.Args)) > 0 || slices.ContainsFunc(cmd.Keys, elsewhere) ||
		p.needsRewrite(cmd)
}

// versionsOf returns the current versions of keys; 0 for a missing one.
func (p *Workspace) versionsOf(keys [][]byte) map[string]uint64 {
	out := make(map[string]uint64, len(keys))
	for _, key := range keys {
		it, _ := p.ctx.Store.Get(key)
		out[string(key)] = it.Version
	}
	return out
}

// logSplit records one command for each key that cmd has just written. before is from versionsOf.
func (p *Workspace) logSplit(cmd command.Parsed, reply *kv.Reply, before map[string]uint64) error {
	for i, key := range cmd.Keys {
		is, _ := p.ctx.Store.Get(key)
		was, first := before[string(key)]
		if cmd.Spec.ReadsStreams() { // it may name a stream twice, with different IDs
			if was == is.Version {
				continue
			}
		} else if delete(before, string(key)); !first || was == is.Version {
			continue
		}
		args := partialEffect(cmd, i, reply)
		if args == nil || p.mustRewrite(key) {
			var err error
			if args, err = p.wholeEffect(key); err != nil {
				return err
			}
			p.noteRewritten(key)
		}
		p.noteEffectOn(key)
		if err := p.logCommand(cloneArgs(args)); err != nil {
			return err
		}
	}
	return nil
}

// partialEffect returns what a command that moves or pops elements has done to its key number i, or nil for other
// commands. The cost of these must not depend on the size of the collection.
func partialEffect(cmd command.Parsed, i int, reply *kv.Reply) [][]byte {
	args, key, one := cmd.Args, cmd.Keys[i], []byte("1")
	move := func(fromLeft, toLeft bool) [][]byte {
		end := map[bool]string{true: "L", false: "R"}
		if i == 0 {
			return [][]byte{[]byte(end[fromLeft] + "POP"), key}
		}
		return [][]byte{[]byte(end[toLeft] + "PUSH"), key, reply.Str}
	}
	switch cmd.Spec.Name {
	case "lmove", "blmove":
		return move(command.IsOption(args[3], "left"), command.IsOption(args[4], "left"))
	case "rpoplpush", "brpoplpush":
		return move(false, true)
	case "smove":
		return [][]byte{[]byte([...]string{"SREM", "SADD"}[i]), key, args[3]}
	case "blpop", "brpop", "bzpopmin", "bzpopmax":
		return [][]byte{args[0], key, []byte("0")}
	case "lmpop", "blmpop", "zmpop", "bzmpop":
		at := cmd.Spec.CountAt
		return slices.Concat(args[:at], [][]byte{one, key}, args[at+1+len(cmd.Keys):])
	case "xreadgroup":
		return command.OneStream(cmd, i)
	}
	return nil
}

// wholeEffect returns the command that gives a key its current value. Its expiry time is deferred: see deadlines.go.
func (p *Workspace) wholeEffect(key []byte) ([][]byte, error) {
	is, exists := p.ctx.Store.Get(key)
	if is.ExpiredAt(p.groups.clocks[p.groups.groupOf(key)].keys) { // the deadline is from a group whose time is behind
		p.ctx.Store.Delete(key)
		is, exists = store.Item{}, false
	}
	if is.ExpireAt != 0 {
		p.deferExpiry(is.ExpireAt)
	}
	switch {
	case !exists:
		return [][]byte{[]byte("DEL"), key}, nil
	case is.Kind == store.String:
		return [][]byte{[]byte("SET"), key, is.Value}, nil
	}
	dump, err := p.dump(key)
	return [][]byte{[]byte("RESTORE"), key, []byte("0"), dump, []byte("REPLACE")}, err
}

// dump returns the payload of a collection. A committed effect must not fail, so the job fails unless RESTORE accepts the payload.
func (p *Workspace) dump(key []byte) ([]byte, error) {
	p.ctx.Limit = p.limit.Without(p.usage)
	args := [][]byte{[]byte("DUMP"), key}
	reply := p.run(command.Lookup(args[0]), args)
	if p.fetchErr != nil {
		return nil, p.fetchErr
	}
	var refusal kv.ReplyError
	if reply.Kind == kv.Error {
		refusal = kv.ReplyError(reply.Str)
	} else {
		refusal = p.ctx.CheckDump(reply.Str)
	}
	if refusal != "" {
		p.Isolate()
		return nil, refusal
	}
	p.usage.Data += p.ctx.Used.Data
	return reply.Str, nil
}

// prepareSteps returns the prepare step of each group that the jobs have used, without IDs, and whether any has effects.
func (p *Workspace) prepareSteps() (steps map[uint32]*fsm.Step, writes bool, err error) {
	effects, err := p.effects(p.maxSize)
	if err != nil {
		return nil, false, err
	}
	steps = make(map[uint32]*fsm.Step)
	stepOf := func(id uint32) *fsm.Step {
		if steps[id] == nil {
			steps[id] = &fsm.Step{Prepare: true}
		}
		return steps[id]
	}
	firstKeys, validUntil := make(map[uint32][]byte), make(map[uint32]int64)
	for _, c := range p.readSet {
		step := stepOf(p.groups.groupOf(c.key))
		if firstKeys[c.group] == nil {
			firstKeys[c.group] = c.key
		}
		if !c.locked || c.validated { // see underlocks.go
			step.Watches = append(step.Watches, c.precondition())
		}
		if !c.locked || c.validated || c.rewritten {
			validUntil[c.group] = earlier(validUntil[c.group], c.validUntil)
		}
	}
	for _, args := range effects {
		if !fsm.IsFlush(args) {
			step := stepOf(p.groups.groupOf(command.Parse(args).Key()))
			step.Effects = append(step.Effects, args)
		} else if err := p.addFlush(stepOf, args); err != nil {
			return nil, false, err
		}
	}
	for id, key := range firstKeys { // blind writes have no conditions
		step := steps[id]
		step.Watches = p.appendPreconditions(step.Watches, key, validUntil[id], len(step.Effects) > 0)
	}
	return steps, len(effects) > 0, nil
}

// usedSlots adds the slots of all keys that the jobs have tried to use to those of their groups.
func (p *Workspace) usedSlots(slots map[uint32][]shard.Range) {
	for slot := range uint16(shard.Slots) {
		if p.groups.used[slot/64]&(1<<(slot%64)) == 0 {
			continue
		}
		id := p.groups.shardMap.Owner[slot]
		if failure, asked := p.groups.synced[id]; asked && failure == nil {
			slots[id] = append(slots[id], shard.Range{slot, slot})
		}
	}
	for id := range slots {
		slots[id] = shard.Normalize(slots[id])
	}
}
