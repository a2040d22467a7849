package fsm

import (
	"slices"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// This file is the validation phase of optimistic concurrency control (OCC), for MULTI/EXEC with WATCH and for Lua
// scripts. The read phase and the retries are in kv/frontend/txn.
//
// A transaction reaches the log as one RAFTKV.EXEC command. It carries the read set (command.Watch: usually a key and
// the mod revision that was read) and the commands to execute; for a script these are its writes. For example, "k is at
// revision 7; SET k 5" commits only if no earlier entry has written k since revision 7.
//
// Invariants:
//   - Validation and execution are one step of applying one entry, so no write can come between them. The position in
//     the log is the transaction's serialization point.
//   - Validation reads only replicated state, including the log's clock, so all replicas reach the same result.
//   - A conflict, an unserved slot or an unknown command rejects the transaction before its first command runs. Once
//     commands run there is no rollback: as in Redis, the error of one command does not undo the others.

// transaction validates and executes RAFTKV.EXEC. On a conflict it executes nothing and returns a nil array, as EXEC
// does in Redis.
func (s *state) transaction(args [][]byte, wanted bool) kv.Reply {
	watches, commands, err := command.DecodeExec(args)
	if err != nil {
		return kv.ErrorReply("ERR " + err.Error())
	}
	if refusal, ok := s.validate(watches, commands); !ok {
		return refusal
	}
	s.keysChecked = s.level >= agreed.TransactionsLevel
	defer func() { s.keysChecked = false }()
	out := make([]kv.Reply, len(commands))
	refused := false
	for i, c := range commands {
		if s.exec.Refusal = ""; refused {
			out[i] = errAfterRefusal.Reply()
			continue
		}
		out[i] = s.command(c, wanted)
		refused = s.exec.Refusal != "" && s.lookup(c[0]).Write()
	}
	return kv.Reply{Kind: kv.Array, Elems: out}
}

// validate checks that all keys are served, that the read set is unchanged and that the entry has room.
func (s *state) validate(watches []command.Watch, commands [][][]byte) (refusal kv.Reply, ok bool) {
	// kv.ErrUnserved concerns the rest of the entry. So it must not depend on keys, which the history of one slot lacks.
	conflict := false
	for _, w := range watches {
		if slot := shard.Slot(w.Key); !s.slots.state[slot].Serves() {
			return kv.ErrUnserved.Reply(), false
		}
		conflict = conflict || !s.isMet(w) && s.broken&Marks == 0
		if conflict && s.level < agreed.PipelineOrderLevel {
			return kv.Reply{Kind: kv.NilArray}, false
		}
	}
	// A slot that is not served must fail the whole transaction, not one
	// command of it.
	for _, c := range commands {
		spec := s.lookup(c[0])
		if spec == nil {
			return command.UnknownCommand(c).Reply(), false
		}
		slot, hasKeys, err := spec.SlotAt(s.level, c)
		if err != "" && s.level >= agreed.TransactionsLevel && s.servesKeys(spec, c) {
			continue
		}
		if err != "" && s.level >= agreed.UndividedLevel && !s.undivided() { // earlier it was the reply of that command
			return err.Reply(), false
		}
		if hasKeys && !s.slots.state[slot].Serves() || !hasKeys && s.missesSlotsOfFlush(c) {
			return kv.ErrUnserved.Reply(), false
		}
	}
	if conflict {
		return kv.Reply{Kind: kv.NilArray}, false
	}
	if err := s.budget.admitTransaction(watches); err != "" && s.level >= agreed.BoundsLevel {
		return err.Reply(), false
	}
	return refusal, true
}

// servesKeys reports whether all keys that a command may use are served. The patterns of SORT may match any key.
func (s *state) servesKeys(spec *command.Spec, args [][]byte) bool {
	unserved := func(key []byte) bool { return !s.slots.state[shard.Slot(key)].Serves() }
	return s.undivided() || len(spec.Patterns(args)) == 0 && !slices.ContainsFunc(spec.Parse(args).Keys, unserved)
}

// isMet validates one element of a read set against the current state.
func (s *state) isMet(w command.Watch) bool {
	switch w.Of {
	case command.OfVersion:
		it, _ := s.store.Get(w.Key)
		return it.Version == w.Mark
	case command.OfBudget, command.OfReplies: // see admitTransaction
		return true
	case command.OfClock:
		return uint64(s.store.Clock()) < w.Mark //nolint:gosec // not negative
	}
	return s.store.ModRevision(w.Key) == w.Mark
}
