package fsm

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// The commands of two-phase commit. Each stands alone in an entry of kind TwoPhase, which clients cannot propose.
//
//	RAFTKV.PREPARE id committed-id committed-time slots watches {key mark}... {argc arg...}...
//	RAFTKV.RESOLVE id committed-id committed-time
//	RAFTKV.DECIDE  id time group...
const (
	nameResolve = "RAFTKV.RESOLVE"
	nameDecide  = "RAFTKV.DECIDE"
)

// TxID identifies and orders the steps of coordinators. The ID of a transaction is that of its prepare step.
type TxID struct {
	Term uint64 `json:"term"` // of group 0, whose leader is the coordinator
	Seq  uint64 `json:"seq"`
}

// After reports whether id belongs to a later step than other.
func (id TxID) After(other TxID) bool {
	return id.Term > other.Term || id.Term == other.Term && id.Seq > other.Seq
}

func (id TxID) String() string {
	return strconv.FormatUint(id.Term, 10) + "." + strconv.FormatUint(id.Seq, 10)
}

func parseTxID(text []byte) (id TxID, err error) {
	term, seq, _ := strings.Cut(string(text), ".")
	if id.Term, err = strconv.ParseUint(term, 10, 64); err == nil {
		id.Seq, err = strconv.ParseUint(seq, 10, 64)
	}
	if err != nil {
		return id, fmt.Errorf("invalid transaction ID %.40q: expected <term>.<sequence>", text)
	}
	return id, nil
}

// Commit names a committed transaction.
type Commit struct {
	ID TxID `json:"id"`
	// Time is the commit timestamp in µs since the Unix epoch: the highest vote of the participants. It is no earlier
	// than any prepare entry, and increases strictly within a group. Only point-in-time backups use it.
	Time int64 `json:"time_us"`
}

func parseCommit(id, time []byte) (c Commit, err error) {
	if c.ID, err = parseTxID(id); err != nil {
		return c, err
	}
	if c.Time, err = strconv.ParseInt(string(time), 10, 64); err != nil {
		return c, fmt.Errorf("invalid commit timestamp %.40q: expected an integer", time)
	}
	return c, nil
}

// Step is a message from the coordinator to a participant. Every step resolves the transaction that is prepared there:
// it commits if it is Committed, and aborts otherwise.
type Step struct {
	ID        TxID
	Committed Commit // the participant's last committed transaction, according to group 0

	// Prepare makes the step also lock Slots and the slots of all keys, validate Watches and keep Effects.
	Prepare bool
	Slots   []shard.Range
	Watches []command.Watch
	Effects [][][]byte
}

// Encode returns the step as a RESP array.
func (s *Step) Encode() []byte {
	args := [][]byte{[]byte(nameResolve), []byte(s.ID.String()), []byte(s.Committed.ID.String())}
	args = append(args, strconv.AppendInt(nil, s.Committed.Time, 10))
	if s.Prepare {
		args[0] = []byte(command.PrepareName)
		slots := []byte{}
		if len(s.Slots) > 0 {
			slots = []byte(shard.FormatRanges(s.Slots))
		}
		args = command.AppendExecArgs(append(args, slots), s.Watches, s.Effects)
	}
	return resp.AppendCommand(nil, args...)
}

var errNoStep = errors.New("malformed two-phase commit command: expected a valid " + command.PrepareName + " or " + nameResolve)

// DecodeStep is the reverse of Encode. The result points into raw.
func DecodeStep(raw []byte) (Step, error) {
	args, rest, err := nextCommand(raw, nil, agreed.MaxLoggedArgs)
	if err != nil || len(rest) > 0 {
		return Step{}, errors.Join(errNoStep, err)
	}
	return parseStep(args)
}

func parseStep(args [][]byte) (s Step, err error) {
	s.Prepare = len(args) > command.PrepareArgs && string(args[0]) == command.PrepareName
	if !s.Prepare && (len(args) != 4 || string(args[0]) != nameResolve) {
		return s, errNoStep
	}
	if s.ID, err = parseTxID(args[1]); err != nil {
		return s, err
	}
	if s.Committed, err = parseCommit(args[2], args[3]); err != nil || !s.Prepare {
		return s, err
	}
	if slots := args[command.PrepareArgs]; len(slots) > 0 {
		if s.Slots, err = shard.ParseRanges(string(slots)); err != nil {
			return s, err
		}
	}
	s.Watches, s.Effects, err = command.DecodeExec(args[command.PrepareArgs:])
	return s, err
}

// DecideCommand returns the command by which group 0 commits a transaction that all its groups have prepared.
func DecideCommand(c Commit, groups []uint32) []byte {
	args := []string{nameDecide, c.ID.String(), strconv.FormatInt(c.Time, 10)}
	for _, g := range groups {
		args = append(args, strconv.FormatUint(uint64(g), 10))
	}
	return resp.AppendCommand(nil, args...)
}
