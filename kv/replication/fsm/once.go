package fsm

import (
	"fmt"

	"raftkv/kv"
	"raftkv/kv/platform/probe"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// This file detects duplicate writes (Raft dissertation, section 6.3). A client numbers its writes, sends one at a time in
// each session, and keeps the number when it retries. Writes without RAFTKV.ONCE have no such protection.
//
// Invariants:
//
//   - A duplicate is detected when its entry is applied, not when it is proposed: both copies may be in the log.
//   - A command's effect and its session change in the same entry. Sessions are replicated state, so every later leader
//     has them, and so has every snapshot.
//   - A session belongs to the slot of its key, and moves with that slot.
//   - A session ends after agreed.SessionIdle without a command. A retry after that would run again, so clients give up earlier.

// once executes RAFTKV.ONCE key client-id seq COMMAND args..., unless it is a duplicate. A duplicate gets the first reply,
// even if the command's keys are in several groups by now.
func (s *state) once(args [][]byte) kv.Reply {
	owner := command.OwnerOf(args)
	if len(owner) > 0 && s.level < agreed.SessionOwnersLevel {
		return command.ErrOnceSeq.Reply()
	}
	inner, seq, err := command.ParseOnce(args)
	if err != "" {
		return err.Reply()
	}
	slot := shard.Slot(args[1])
	if !s.slots.state[slot].Serves() {
		return kv.ErrUnserved.Reply()
	}
	name, last := s.lastSession(slot, args[2], owner)
	if last != nil {
		if seq == last.seq {
			probe.Reached(probe.SessionRepeated)
			s.events.add(sayRepeated, last, args[1], seq)
			return s.repeated(last, inner)
		}
		if seq < last.seq {
			s.events.add(sayOutdated, last, args[1], seq)
			return errSeqOutdated(seq, last.seq).Reply()
		}
	}
	if err := command.OnceSlots(s.level, args); err != "" && !s.undivided() {
		return err.Reply()
	}
	bounded := s.level >= agreed.BoundsLevel
	if bounded && s.budget.dataLeft() < 0 { // the size of a single value is known only afterwards
		return execute.ErrBudget(0).Reply()
	}
	s.exec.KeepsReply, s.exec.Refusal = true, ""
	reply := s.run(command.Lookup(inner[0]), inner)
	s.exec.KeepsReply = false
	if s.exec.Refusal != "" { // it had no effect, and a later try may have room
		return reply
	}
	if size := execute.ReplySize(&reply); size > agreed.FreeData {
		s.budget.created += int64(size)
	}
	s.remember(&session{slot: slot, id: name, seq: seq, active: s.exec.LeaseStart(), reply: reply.Clone(), changed: s.store.Index()})
	return reply
}

// errSeqOutdated refuses a sequence number below the remembered one: its
// command was answered before, and its reply is no longer known.
func errSeqOutdated(seq, last uint64) kv.ReplyError {
	return kv.ReplyError(fmt.Sprintf(
		"SEQOUTDATED sequence number %d is older than %d, the last one of this client in this slot; nothing was done now", seq, last))
}

// repeated returns the stored reply to a session's last command. Snapshots and migrations keep replies in RESP3, in which pairs
// look like arrays of arrays, and the streams of XREADGROUP like a map. So the original kind is derived from the command.
func (s *state) repeated(last *session, args [][]byte) kv.Reply {
	if last.reply.Kind == kv.Map && isCommand(args[0], []byte("xreadgroup")) {
		return kv.Reply{Kind: kv.Keyed, Elems: last.reply.Elems}
	}
	pops := isCommand(args[0], []byte("zpopmin")) || isCommand(args[0], []byte("zpopmax"))
	if !pops || len(args) != 3 || last.reply.Kind != kv.Array || s.level < agreed.StreamsLevel {
		return last.reply
	}
	out := kv.Reply{Kind: kv.Pairs, Elems: make([]kv.Reply, 0, 2*len(last.reply.Elems))}
	for _, pair := range last.reply.Elems {
		if len(pair.Elems) != 2 { // the client has used the number for another command
			return last.reply
		}
		out.Elems = append(out.Elems, pair.Elems...)
	}
	return out
}
