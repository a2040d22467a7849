package fsm

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/cespare/xxhash/v2"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/lockrecord"
	"raftkv/kv/redis/store"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/snapshot"
)

// A restore into a running cluster is a two-phase commit over slots:
//
//  1. Stage. The client sends its data in snapshot chunks (RAFTKV.BRING). Staged data is pending: no reader sees it.
//  2. Decide. The decision to commit or abort is recorded in one slot (decision.go). This is the commit point.
//  3. Apply. Each slot commits or drops its pending data in one log entry (RAFTKV.SHOW).
//
// Invariants:
//   - Every step is idempotent, so any node that finds a decision can apply it (kv/node/restore.go).
//   - Until the decision the client sends heartbeats. If they stop, the cluster decides to abort.
//   - All state of a restore is replicated (pendingrecord.go). It survives failovers and migrations, and expires if the
//     restore is never finished.
//
// From feature level 8 on, large collections are built while they arrive: see staged.go.

// The commands of a restore. Their first argument is a key that only selects the slot.
var (
	nameBring = []byte("RAFTKV.BRING") // key restore chunk
	nameShow  = []byte("RAFTKV.SHOW")  // key restore how [argument ...]
)

// bring executes RAFTKV.BRING key restore chunk, which stages a chunk. A repeated chunk changes nothing.
func (s *state) bring(args [][]byte) kv.Reply {
	if len(args) != 4 {
		return command.WrongArity("raftkv.bring").Reply()
	}
	if n := len(args[2]); n == 0 || n > agreed.MaxClientID/2 || bytes.ContainsRune(args[2], ' ') {
		return kv.ErrorReply("ERR a restore is named by a word")
	}
	slot := shard.Slot(args[1])
	if !s.slots.state[slot].Serves() {
		return kv.ErrUnserved.Reply()
	}
	in := &chunkRecords{slot: slot, maxValue: s.exec.MaxValue}
	in.beforeStreams, in.bounded = s.level < agreed.StreamsLevel, s.level >= agreed.BoundsLevel
	if err := snapshot.ReadChunk(args[3], in); err != nil {
		return kv.ErrorReply("ERR " + err.Error())
	}
	if in.flags != 0 {
		return s.buildStep(slot, args[2], in)
	}
	id := fmt.Sprintf("%s%s%016x", partPrefix(args[2]), in.orderKey(), xxhash.Sum64(args[3]))
	if part, found := s.loadPending(slot, id); !found {
		part.state, part.data = partChunk, bytes.Clone(args[3])
		s.savePending(&part)
	}
	return kv.OK
}

// partPrefix returns the common prefix of the ids of a restore's part records.
func partPrefix(restore []byte) string { return pendingPrefix + string(restore) + " " }

// show executes RAFTKV.SHOW key restore how [argument ...], where how is one of:
//
//	check                count the conflicts with existing keys in the slot
//	skip, replace        commit the slot's parts, and keep or replace existing keys
//	drop                 drop the slot's parts
//	alive                count a heartbeat of the client
//	decide mode slots    decide to commit, with mode skip or replace
//	abandon heartbeats   decide to abort
//	end                  record that all slots have applied the decision
//
// The last four need a key in DecisionSlot. Each may be retried for as long as the records live.
func (s *state) show(args [][]byte) kv.Reply {
	if len(args) < 4 {
		return command.WrongArity("raftkv.show").Reply()
	}
	slot, restore := shard.Slot(args[1]), args[2]
	if !s.slots.state[slot].Serves() {
		return kv.ErrUnserved.Reply()
	}
	switch how := strings.ToLower(string(args[3])); {
	case how == "check" && len(args) == 4:
		return s.checkPending(slot, restore)
	case (how == "skip" || how == "replace" || how == howDrop) && len(args) == 4:
		return s.applyDecision(slot, restore, how)
	case how == "decide" && len(args) == 6 && slot == DecisionSlot:
		return s.decide(restore, args[4], args[5])
	case how == "alive" && len(args) == 4 && slot == DecisionSlot:
		return s.updateUndecided(restore, func(r *pendingRecord) { r.heartbeats++ })
	case how == "abandon" && len(args) == 5 && slot == DecisionSlot:
		return s.abandon(restore, args[4])
	case how == "end" && len(args) == 4 && slot == DecisionSlot:
		return s.endRestore(restore)
	}
	return kv.ErrorReply("ERR syntax error")
}

// checkPending replies with the number of staged keys that exist with a different value, followed by the first few of
// them. It renews the lifetime of the parts that it checks.
func (s *state) checkPending(slot uint16, restore []byte) kv.Reply {
	exist, names := int64(0), []kv.Reply{}
	conflict := func(key []byte) {
		if exist++; len(names) < 3 {
			names = append(names, kv.BulkReply(bytes.Clone(key)))
		}
	}
	parts := s.listPending(slot, partPrefix(restore))
	more := continuations(parts)
	for _, part := range parts {
		switch c := &part.collection; {
		case part.state == partChunk:
			for _, r := range part.contents() {
				if r.kind != receivedKey || r.more {
					continue
				}
				if exists, same := s.compare(&r, more[string(r.key)]); exists && !same {
					conflict(r.key)
				}
			}
			s.savePending(&part)
		case part.state == partCollection && c.complete:
			if !s.exec.RenewPins(&c.Staged, s.pendingUntil()) {
				return errFlushed.Reply()
			}
			if exists, same := s.exec.Compare(&c.Staged); exists && !same {
				conflict(c.Key)
			}
			s.savePending(&part)
		}
	}
	return kv.ArrayReply(append([]kv.Reply{kv.IntReply(exist)}, names...)...)
}

// contents returns the records of a part in state partChunk, and none in any other state.
func (r *pendingRecord) contents() []receivedRecord {
	in := &chunkRecords{slot: r.slot}
	if r.state == partChunk {
		_ = snapshot.ReadChunk(r.data, in) // bring has validated it
	}
	return in.records
}

// continuations returns, by key, the collection chunks that follow the first record of each collection, in order.
func continuations(parts []pendingRecord) map[string][][]byte {
	out := make(map[string][][]byte)
	for _, part := range parts {
		for _, r := range part.contents() {
			if r.more {
				out[string(r.key)] = append(out[string(r.key)], r.value)
			}
		}
	}
	return out
}

// compare reports whether a staged key exists, and whether it has the staged value and expiry. more holds the
// continuations of a collection. All states of a lock count as the same, so that it is never replaced.
func (s *state) compare(r *receivedRecord, more [][]byte) (exists, same bool) {
	is, exists := s.store.Get(r.key)
	if exists && s.level >= agreed.KeptLocksLevel && r.of == store.String && is.Kind == store.String &&
		lockrecord.Is(r.key, r.value) && lockrecord.Is(r.key, is.Value) {
		return true, true
	}
	if exists && r.of != store.String {
		return true, is.ExpireAt == r.expireAt && is.Kind == r.of && s.exec.Equals(r.of, r.key, append([][]byte{r.value}, more...))
	}
	return exists, exists && is.ExpireAt == r.expireAt && is.Kind == store.String && bytes.Equal(is.Value, r.value)
}

// applyDecision commits or drops all parts of a restore in a slot, and replies with the sum of their restoreCounts.
func (s *state) applyDecision(slot uint16, restore []byte, how string) kv.Reply {
	var sum restoreCounts
	parts := s.listPending(slot, partPrefix(restore))
	more := continuations(parts)
	for _, part := range parts {
		if part.state != partApplied {
			if part.state == partCollection {
				part.counts = s.applyStaged(&part.collection, how)
			} else if how != howDrop {
				part.counts = s.commitChunk(part.contents(), more, how == "replace")
			}
			part.state = partApplied // not deleted: the slot may be migrating, and a copy of the chunk may arrive late
			s.savePending(&part)
		}
		n := part.counts
		sum = restoreCounts{sum.restored + n.restored, sum.skipped + n.skipped, sum.expired + n.expired, sum.sessions + n.sessions}
	}
	return sum.reply()
}

func (n restoreCounts) reply() kv.Reply {
	return kv.ArrayReply(kv.IntReply(n.restored), kv.IntReply(n.skipped), kv.IntReply(n.expired), kv.IntReply(n.sessions))
}

// commitChunk writes the keys and sessions of a staged chunk.
func (s *state) commitChunk(records []receivedRecord, more map[string][][]byte, replace bool) (n restoreCounts) {
	for i := range records {
		r := &records[i]
		if r.kind == receivedSession {
			n.sessions += s.commitSession(r.session)
			continue
		}
		if r.more { // written together with the first record of its key
			continue
		}
		exists, same := s.compare(r, more[string(r.key)])
		switch {
		case r.expireAt != 0 && r.expireAt <= s.store.Clock():
			n.expired++
		case exists && !same && !replace:
			n.skipped++
		default:
			switch {
			case same && (r.of == store.String || !replace || s.level < agreed.BoundsLevel):
				// Nothing to write. But replace rebuilds an equal collection: an earlier level may have built its tree
				// out of order.
			case r.of == store.String:
				s.store.Set(r.key, r.value, r.expireAt)
			default:
				s.exec.Rebuild(r.of, r.key, append([][]byte{r.value}, more[string(r.key)]...), r.expireAt)
			}
			n.restored++
		}
	}
	return n
}

// commitSession restores a client session and returns 1, or returns 0 if the existing session is at least as recent.
func (s *state) commitSession(x *session) int64 {
	if old := s.sessions.find(x.slot, []byte(x.id)); old != nil && old.seq >= x.seq {
		return 0
	}
	x.active, x.changed = s.exec.LeaseStart(), s.store.Index()
	s.sessions.remember(x)
	return 1
}

// BringCommand returns the command that stages a snapshot chunk in the slot of a key.
func BringCommand(key, restore string, chunk []byte) [][]byte {
	return [][]byte{nameBring, []byte(key), []byte(restore), chunk}
}

// ShowCommand returns a RAFTKV.SHOW command for the slot of a key. See state.show for the values of how.
func ShowCommand(key, restore string, how ...string) [][]byte {
	out := [][]byte{nameShow, []byte(key), []byte(restore)}
	for _, h := range how {
		out = append(out, []byte(h))
	}
	return out
}

// CommitsRestore reports whether a command makes the staged data of a restore visible.
func CommitsRestore(args [][]byte) bool {
	return len(args) == 4 && bytes.EqualFold(args[0], nameShow) &&
		(bytes.EqualFold(args[3], []byte("skip")) || bytes.EqualFold(args[3], []byte("replace")))
}
