package fsm

import (
	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/platform/probe"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/shard/migrate"
)

// This file has the planted bugs on the path of a command, so that the other files show only the correct algorithm. While no
// rule is broken, each function that they call here does only what its comment's first sentence says.

// Rules are rules that Options.Broken takes away: a checker that does not find the
// violations that follow proves nothing. They are part of the state machine's
// definition: every replica must lack the same ones.
type Rules uint16

// The rules.
const (
	// Sessions: what a client repeats in a session is executed once.
	Sessions Rules = 1 << iota
	// Freeze: a slot is not served any more when its last keys are handed over.
	Freeze
	// NamedVersion: a write that names a version of its key takes place in that one alone.
	NamedVersion
	// Marks: what a script or a transaction has read has not changed when its writes take place.
	Marks
	// Telling: those who watch hear of every change.
	Telling
	// Pushes: what is pushed to a list is in it.
	Pushes
	// PrepareValidation: a participant votes yes only if the keys that the transaction has read are unchanged.
	PrepareValidation
	// WriteLocks: no command in the log uses a locked slot.
	WriteLocks
	// ReadLocks: readers wait for locked slots.
	ReadLocks
	// LockedMoves: a locked slot does not move to another group.
	LockedMoves
	// LockedExpiry: nothing expires in a locked slot.
	LockedExpiry
	// StepOrder: a participant ignores late steps.
	StepOrder
	// DecisionTerm: a decision counts only in its coordinator's term.
	DecisionTerm
)

// plantedRules returns the rules that the simulator has switched off.
func plantedRules() (broken Rules) {
	for bug, rule := range map[probe.Bug]Rules{
		probe.BlindPrepare: PrepareValidation, probe.WritePastLock: WriteLocks, probe.ReadPastLock: ReadLocks,
		probe.MoveLockedSlot: LockedMoves, probe.ExpireLockedKey: LockedExpiry, probe.LateStep: StepOrder,
		probe.OldCoordinator: DecisionTerm,
	} {
		if probe.Planted(bug) {
			broken |= rule
		}
	}
	return broken
}

// decode decodes an entry. With Options.LocalClock it replaces the entry's time.
func (f *FSM) decode(log *raft.Log) (Entry, error) {
	entry, err := DecodeLog(log)
	if err == nil && f.opts.LocalClock != nil {
		entry.Clock = f.opts.LocalClock()
	}
	return entry, err
}

// lastSession is sessionFor. Without Sessions it finds none.
func (s *state) lastSession(slot uint16, id, owner []byte) (name string, last *session) {
	if s.broken&Sessions != 0 {
		return "", nil
	}
	return s.sessionFor(slot, id, owner)
}

// remember stores a session. Without Sessions it does nothing.
func (s *state) remember(x *session) {
	if s.broken&Sessions == 0 {
		s.sessions.remember(x)
	}
}

// stopServing freezes a migration and its slots. Without Freeze the slots are still served.
func (s *state) stopServing(m *migration) {
	to := Frozen
	if s.broken&Freeze != 0 {
		to = Exporting
	}
	s.enter(m, migrate.Frozen, to)
}

// execute runs a command on the store, within the entry's budget. Without Pushes it is runLossy.
func (s *state) execute(spec *command.Spec, args [][]byte) kv.Reply {
	if s.broken&Pushes != 0 {
		return s.runLossy(spec, args)
	}
	return s.budget.run(&s.exec, spec, args)
}

// runLossy breaks the rule Pushes: one element in ten thousand is gone when its push is answered. Its
// bytes decide, so all replicas lose the same ones.
func (s *state) runLossy(spec *command.Spec, args [][]byte) kv.Reply {
	reply := execute.Run(&s.exec, spec, args)
	if !isCommand(args[0], []byte("LPUSH")) && !isCommand(args[0], []byte("RPUSH")) {
		return reply
	}
	oneIn := uint64(10_000)
	if probe.Enabled {
		oneIn = 100 // simulated clients push a hundredth as much
	}
	for _, element := range args[2:] {
		if xxhash.Sum64(element)%oneIn == 0 {
			remove := [][]byte{[]byte("LREM"), args[1], []byte("1"), element}
			execute.Run(&s.exec, command.Lookup(remove[0]), remove)
		}
	}
	return reply
}
