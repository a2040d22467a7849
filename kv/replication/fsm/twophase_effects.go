package fsm

import (
	"slices"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// The effects of a transaction across groups are data commands on the keys that they name, with two exceptions:
//
//	FLUSHALL, or a database.Flush              needs the locks of all slots of the group
//	RAFTKV.ONCE key client-id seq ECHO reply   makes a session remember a reply, given in RESP3. Clients cannot send it
//
// A RAFTKV.ONCE across groups first asks the group of its session, which answers a repetition. Otherwise the command becomes a
// transaction whose last effect remembers the reply. That group votes no if another try was faster (ErrSessionUsed).

// ErrSessionUsed is the vote on a RAFTKV.ONCE whose session has that sequence number already, or a later one.
const ErrSessionUsed kv.ReplyError = "BUSY another try of the command was faster; nothing was done now, try again"

const nameEcho = "ECHO"

// SessionEffect returns the effect that remembers a reply. session is a RAFTKV.ONCE up to its sequence number.
func SessionEffect(session [][]byte, reply []byte) [][]byte {
	return append(slices.Clip(session), []byte(nameEcho), reply)
}

// sessionOfEffect decodes a SessionEffect. It returns the new session, or nil if the effect is malformed, and the one that
// it follows, or nil.
func (s *state) sessionOfEffect(args [][]byte) (next, last *session) {
	if len(args) != 6 || string(args[4]) != nameEcho {
		return nil, nil
	}
	seq, bad := command.ParseSession(args)
	reply, err := keptReply(args[5])
	if bad != "" || err != nil {
		return nil, nil
	}
	slot := shard.Slot(args[1])
	name, last := s.sessionFor(slot, args[2], command.OwnerOf(args))
	return &session{slot: slot, id: name, seq: seq, active: s.exec.LeaseStart(), reply: reply, changed: s.store.Index()}, last
}

// isEffect reports whether a command may be an effect. spec may be nil.
func (s *state) isEffect(spec *command.Spec, args [][]byte) bool {
	switch {
	case spec == nil:
		return false
	case spec.Name == command.Once:
		next, _ := s.sessionOfEffect(args)
		return next != nil
	case IsFlush(args):
		_, atomic := database.ParseFlush(args)
		return atomic || spec.Name == "flushall" && len(args) == 1
	}
	return spec.OnStore && spec.IsData(args) && spec.Check(args) == nil && len(spec.Patterns(args)) == 0
}

// refuseEffects returns the vote against the two exceptions in a step that has locked the given slots, or "".
//
// If each group serves exactly the slots that the coordinator's map gives it, then all slots are locked.
func (s *state) refuseEffects(step *Step, locked []shard.Range) kv.ReplyError {
	for _, args := range step.Effects {
		if IsSessionEffect(args) {
			if next, last := s.sessionOfEffect(args); last != nil && last.seq >= next.seq && s.broken&Sessions == 0 {
				return ErrSessionUsed
			}
		}
		_, atomic := database.ParseFlush(args) // validate has checked the slots that it names
		switch {
		case atomic && s.level < agreed.AtomicFlushLevel:
			return kv.ErrNotReady
		case IsFlush(args) && (!atomic && !slices.Equal(locked, step.Slots) || shard.SlotCount(locked) != s.slots.served):
			return kv.ErrUnserved
		}
	}
	return ""
}

// IsFlush reports whether a command is FLUSHALL or FLUSHDB.
func IsFlush(args [][]byte) bool {
	return command.Is(args[0], "flushall") || command.Is(args[0], "flushdb")
}

// flushIsPrepared reports whether the group must not begin to serve more slots. Their source may have applied the same
// flush already, so their keys may be newer than it.
func (s *state) flushIsPrepared() (found bool) {
	if p := s.tx.Prepared; p != nil {
		_ = EachCommand(p.Effects, func(args [][]byte) { found = found || IsFlush(args) }) // prepare has encoded them
	}
	return found
}

// IsSessionEffect reports whether an effect is a SessionEffect.
func IsSessionEffect(effect [][]byte) bool { return isCommand(effect[0], nameOnce) }

func (s *state) applyEffect(args [][]byte) {
	if !IsSessionEffect(args) {
		s.command(args, false)
	} else if next, _ := s.sessionOfEffect(args); next != nil {
		s.sessions.remember(next)
	}
}
