package command

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"raftkv/kv"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// Once is the name of RAFTKV.ONCE.
const Once = "raftkv.once"

// ErrOnceSeq refuses the sequence number of a RAFTKV.ONCE.
const ErrOnceSeq kv.ReplyError = "ERR RAFTKV.ONCE seq must be a whole number of at least 1"

// Between nodes and in the log, the user who sent a RAFTKV.ONCE may follow its sequence number: "7@shop".
const (
	ownerMark = "@"
	maxOwner  = 64 // bytes of a user's name
)

// WithOwner returns a copy of a RAFTKV.ONCE that names the user who sent it. The group needs agreed.SessionOwnersLevel.
func WithOwner(args [][]byte, user string) [][]byte {
	out := slices.Clone(args)
	out[3] = slices.Concat(args[3], []byte(ownerMark), []byte(user))
	return out
}

// OwnerOf returns the user that a RAFTKV.ONCE names, or nil. Servers refuse such a command from a client.
func OwnerOf(args [][]byte) []byte {
	if len(args) < 5 {
		return nil
	}
	_, owner, _ := bytes.Cut(args[3], []byte(ownerMark))
	return owner
}

// ParseOnce checks RAFTKV.ONCE key client-id seq COMMAND args... and returns
// the inner command and the sequence number. The server calls it before it
// proposes, the state machine again when it applies: a log may hold anything.
func ParseOnce(args [][]byte) (inner [][]byte, seq uint64, err kv.ReplyError) {
	if len(args) < 5 {
		return nil, 0, "ERR wrong number of arguments for 'raftkv.once' command; it takes: key client-id seq COMMAND [arg ...]"
	}
	if seq, err = ParseSession(args); err != "" {
		return nil, 0, err
	}
	inner = args[4:]
	spec := Lookup(inner[0])
	if spec == nil {
		return nil, 0, UnknownCommand(inner)
	}
	if !spec.OnStore || !spec.Write() {
		return nil, 0, kv.ReplyError(fmt.Sprintf("ERR RAFTKV.ONCE takes a command that writes; '%s' does not", spec.Name))
	}
	if arity := spec.CheckArity(len(inner)); arity != nil {
		return nil, 0, kv.ReplyError(arity.Error())
	}
	if spec.KeyCount(len(inner)) == 0 {
		return nil, 0, kv.ReplyError(fmt.Sprintf("ERR RAFTKV.ONCE needs a command with keys; '%s' has none", spec.Name))
	}
	return inner, seq, ""
}

// ParseSession checks the client id and the sequence number of a RAFTKV.ONCE that has them, and returns the number.
func ParseSession(args [][]byte) (seq uint64, err kv.ReplyError) {
	if id := args[2]; len(id) == 0 || len(id) > agreed.MaxClientID {
		return 0, kv.ReplyError(fmt.Sprintf("ERR RAFTKV.ONCE client-id must have 1 to %d bytes", agreed.MaxClientID))
	}
	number, owner, _ := bytes.Cut(args[3], []byte(ownerMark))
	seq, parseErr := strconv.ParseUint(string(number), 10, 64)
	if parseErr != nil || seq == 0 || len(owner) > maxOwner || len(owner) == 0 && len(number) < len(args[3]) {
		return 0, ErrOnceSeq
	}
	return seq, ""
}

// OnceSlots returns CROSSSLOT if the session of RAFTKV.ONCE, which is in its key's slot, and the keys of its
// command are not all in one slot. level is that of the group.
func OnceSlots(level int, args [][]byte) kv.ReplyError {
	switch slot, _, err := Lookup(args[4]).SlotAt(level, args[4:]); {
	case err != "":
		return err
	case slot != shard.Slot(args[1]):
		return "CROSSSLOT the key of RAFTKV.ONCE and the keys of its command don't hash to the same slot"
	}
	return ""
}

// Touched appends the keys of a command to dst, those of a command within RAFTKV.ONCE, too.
func Touched(dst [][]byte, spec *Spec, args [][]byte) [][]byte {
	return append(dst, spec.Parse(args).TouchedKeys()...)
}
