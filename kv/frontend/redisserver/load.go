package redisserver

import (
	"bytes"
	"slices"

	"raftkv/kv"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/redis/command"
	"raftkv/shard"
	"raftkv/shard/heat"
)

// This file counts the load that the balancer and `raftkv hot` see. Invariants:
//
//   - A command counts with its final reply, at the client's node. So forwarding, batching and retries do not affect the count,
//     and a redirect or a refusal is no load.
//   - A script counts at the node that ran it last, because no other knows its keys and whether it wrote.
//   - A command or script counts once for each of its keys, and once for each of their slots.
//   - The leaders' work for a batch of writes to several slots also counts as heat.Meter.Together (together.go).

// countLoad counts one command. slot is that of its keys, as from command.HomeOf. keys is called only if they are needed.
func (s *Server) countLoad(slot uint16, kind heat.Kind, together bool, keys func() [][]byte) {
	weight, keyWeight := s.Load.Sample()
	if weight == 0 {
		return
	}
	if keyWeight > 0 {
		s.Load.Keys.Add(keys(), keyWeight)
	}
	if slot < shard.Slots {
		s.countSlot(slot, kind, together, weight)
		return
	}
	s.countSlots(keys(), kind, together, weight)
}

func (s *Server) countSlots(keys [][]byte, kind heat.Kind, together bool, weight uint32) {
	var seen [shard.Slots / 64]uint64
	for _, key := range keys {
		if slot := shard.Slot(key); seen[slot/64]&(1<<(slot%64)) == 0 {
			seen[slot/64] |= 1 << (slot % 64)
			s.countSlot(slot, kind, together, weight)
		}
	}
}

func (s *Server) countSlot(slot uint16, kind heat.Kind, together bool, weight uint32) {
	if kind == heat.LocalRead && !s.stores(slot) {
		kind = heat.LeaderRead
	}
	s.Load.Count(slot, kind, weight)
	if together && kind != heat.LocalRead {
		s.Load.CountTogether(slot, weight)
	}
}

// countParsed counts a command that has got the reply r. read is its kind unless it writes.
func (s *Server) countParsed(cmd command.Parsed, read heat.Kind, together bool, r *kv.Reply) {
	cmd = cmd.Unwrap()
	if len(cmd.Keys) > 0 && cmd.Spec.Group != "pubsub" && stats.Served(r) {
		s.countLoad(cmd.Slot, kindOf(cmd.Spec.Write(), read), together, func() [][]byte { return cmd.Keys })
	}
}

func kindOf(write bool, read heat.Kind) heat.Kind {
	if write {
		return heat.Write
	}
	return read
}

// readKind returns the kind of the client's reads of slots that this node stores.
func (c *conn) readKind() heat.Kind {
	if c.proxy == nil && (c.standalone || c.readonly) {
		return heat.LocalRead
	}
	return heat.LeaderRead
}

// countCommand counts a command that is neither a step of a turn nor part of a transaction.
func (c *conn) countCommand(cmd command.Parsed, r *kv.Reply) {
	if c.proxy == nil && !cmd.Spec.Scripts() {
		c.server.countParsed(cmd, c.readKind(), c.turn.batch.together, r)
	}
}

// kindOf returns the kind of a step. A read that is part of a proposal is the leader's work.
func (t *turn) kindOf(s *step) heat.Kind {
	if s.read {
		return t.conn.readKind()
	}
	return kindOf(s.spec.Write(), heat.LeaderRead)
}

func (t *turn) countStep(s *step, r *kv.Reply) {
	if t.conn.proxy != nil || !stats.Served(r) {
		return
	}
	slot := s.slot
	if s.spec.Name == command.Once && t.conn.node.Undivided() { // the keys need not be in the slot of the session
		slot |= shard.Several
	}
	t.conn.server.countLoad(slot, t.kindOf(s), t.batch.together, func() [][]byte { return s.spec.Parse(s.args(t.space())).Unwrap().Keys })
}

// countTransaction counts the data commands of a transaction, or a single script. all is as from executeTransaction.
func (c *conn) countTransaction(t *transaction, all *kv.Reply) {
	if t.parts != nil {
		for i := range min(len(t.parts), len(all.Elems)) {
			c.countTransaction(t.parts[i], &all.Elems[i])
		}
		return
	}
	queue, read := t.dataCommands(), c.readKind()
	if c.proxy != nil && isForCoordinator(c.proxy.fence) { // the coordinator reads its own replicas
		read = heat.LocalRead
	}
	if slices.ContainsFunc(queue, func(q *queued) bool { return q.Spec.Write() || q.use.wrote }) {
		read = heat.LeaderRead
		c.noteTransaction(t)
	}
	together := c.turn.batch.together
	for i, q := range queue[:min(len(queue), len(all.Elems))] {
		if slot, ran := command.HomeOf(q.use.keys); ran && stats.Served(&all.Elems[i]) {
			c.server.countLoad(slot, kindOf(q.use.wrote, read), together, func() [][]byte { return q.use.keys })
		} else if c.proxy == nil && !q.Spec.Scripts() {
			c.server.countParsed(q.Parsed, read, together, &all.Elems[i])
		}
	}
}

// scriptUse describes the last run of a script. It is zero unless that was on this node.
type scriptUse struct {
	keys  [][]byte // the declared ones, and then others that it has used
	wrote bool
}

// maxScriptKeys is the number of keys from which a script's further undeclared keys are not counted.
const maxScriptKeys = 32

func (u *scriptUse) add(cmd command.Parsed) {
	u.wrote = u.wrote || cmd.Spec.Write()
	for _, key := range cmd.Keys {
		if len(u.keys) < maxScriptKeys && !slices.ContainsFunc(u.keys, func(known []byte) bool { return bytes.Equal(known, key) }) {
			u.keys = append(u.keys, bytes.Clone(key))
		}
	}
}
