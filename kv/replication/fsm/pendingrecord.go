package fsm

import (
	"fmt"
	"strings"

	"raftkv/kv"
	"raftkv/kv/redis/store"
	"raftkv/shard/agreed"
)

// This file holds the replicated state of a pending restore (pending.go), and encodes and decodes its
// records. A restore has one decision record in DecisionSlot, and one part record for each chunk or staged collection in
// the slot of its keys:
//
//	restoreUndecided --decide---> restoreCommitting --end--> restoreCommitted
//	                 --abandon--> restoreAborting   --end--> restoreAborted
//	                 --end---------------------------------> restoreAborted
//
//	partChunk, partCollection --skip, replace or drop--> partApplied
//
// A record is stored as a session with sequence number 0, which no client session has. So records are in snapshots and
// digests, migrate with their slot, and expire by themselves. The session's id and reply are a stored format:
//
//	id                                       reply     state
//	"decided <restore>"                      integer   restoreUndecided: the number of heartbeats
//	                                         bulk      restoreCommitting, restoreAborting: the Decision, in RESP
//	                                         nil       restoreCommitted
//	                                         simple    restoreAborted: "dropped"
//	"restore <restore> [~<number> ]<hash>"   bulk      partChunk: the snapshot chunk
//	"restore <restore> +<hash of the key>"   array     partCollection: the fields of stagedCollection
//	either of these two                      simple    partApplied: the four restoreCounts, in decimal

const (
	decisionPrefix = "decided "
	pendingPrefix  = "restore "
)

// pendingState is the state of a pendingRecord.
type pendingState uint8

const (
	restoreUndecided  pendingState = iota // data is being staged; also the state of a restore without a record
	restoreCommitting                     // decided; some slots may not have applied the decision yet
	restoreAborting                       // likewise
	restoreCommitted
	restoreAborted

	partChunk      // a snapshot chunk waits for the decision
	partCollection // a large collection is being built, or waits for the decision (staged.go)
	partApplied    // committed or dropped; the record remains to answer retries and to reject late copies of the data
)

// pendingRecord is a decision record or a part record. It is a decoded copy: savePending makes a change take effect.
type pendingRecord struct {
	slot  uint16
	id    string
	state pendingState

	heartbeats int64            // restoreUndecided
	data       []byte           // restoreCommitting, restoreAborting: the encoded Decision; partChunk: the chunk
	collection stagedCollection // partCollection
	counts     restoreCounts    // partApplied
}

// restoreCounts is the result of applying a decision.
type restoreCounts struct {
	restored int64 // keys that now have the value from the backup
	skipped  int64 // keys that kept a different value
	expired  int64 // keys of the backup that had expired
	sessions int64 // client sessions that were restored
}

// isClient reports whether a session belongs to a client, and is not a pendingRecord.
func (x *session) isClient() bool { return x.seq > 0 }

// loadPending returns the record with an id. If there is none, it returns false and a record in state restoreUndecided.
func (s *state) loadPending(slot uint16, id string) (r pendingRecord, found bool) {
	if x := s.sessions.find(slot, []byte(id)); x != nil {
		return decodePending(x), true
	}
	return pendingRecord{slot: slot, id: id}, false
}

// listPending returns the records of a slot whose ids have a prefix, in the order of their ids.
func (s *state) listPending(slot uint16, prefix string) (out []pendingRecord) {
	s.sessions.byKey.Ascend(&session{slot: slot, id: prefix}, func(x *session) bool {
		matches := x.slot == slot && strings.HasPrefix(x.id, prefix)
		if matches && !x.isClient() {
			out = append(out, decodePending(x))
		}
		return matches
	})
	return out
}

// savePending stores a record. It expires after agreed.SessionIdle in a final state, and otherwise after
// agreed.SessionIdle + agreed.PendingFor.
func (s *state) savePending(r *pendingRecord) {
	x := &session{slot: r.slot, id: r.id, active: s.store.Clock(), reply: r.encode(), changed: s.store.Index()}
	if r.state != restoreCommitted && r.state != restoreAborted && r.state != partApplied {
		x.active = s.exec.LeaseStart() + agreed.PendingFor.Milliseconds()
	}
	s.sessions.remember(x)
}

// pendingUntil returns the time at which a record expires that is saved now and is not in a final state.
func (s *state) pendingUntil() int64 {
	return s.exec.LeaseStart() + (agreed.PendingFor + agreed.SessionIdle).Milliseconds()
}

func (r *pendingRecord) encode() kv.Reply {
	switch c, n := &r.collection, &r.counts; r.state {
	case restoreUndecided:
		return kv.IntReply(r.heartbeats)
	case restoreCommitted:
		return kv.Reply{Kind: kv.Nil}
	case restoreAborted:
		return kv.SimpleReply("dropped")
	case partCollection:
		return kv.ArrayReply(kv.BulkReply(c.Key), kv.BulkReply(c.Record), kv.IntReply(int64(c.Kind)), kv.IntReply(c.ExpireAt),
			kv.IntReply(int64(c.Matches)), kv.IntReply(int64(c.steps)), kv.BoolInt(c.complete)) //nolint:gosec // below 2^63
	case partApplied:
		return kv.SimpleReply(fmt.Sprintf("%d %d %d %d", n.restored, n.skipped, n.expired, n.sessions))
	}
	return kv.BulkReply(r.data)
}

// decodePending is the inverse of encode. It must accept any reply, because below feature level 8 a client can use the id
// of a record for its own session.
func decodePending(x *session) pendingRecord {
	r := pendingRecord{slot: x.slot, id: x.id, data: x.reply.Str}
	switch kind, e, isPart := x.reply.Kind, x.reply.Elems, strings.HasPrefix(x.id, pendingPrefix); {
	case isPart && kind == kv.Bulk:
		r.state = partChunk
	case isPart && kind == kv.Array && len(e) == 7:
		c := &r.collection
		r.state, c.Key, c.Record, c.ExpireAt, c.complete = partCollection, e[0].Str, e[1].Str, e[3].Int, e[6].Int != 0
		c.Kind, c.Matches, c.steps = store.Kind(e[2].Int), uint64(e[4].Int), uint64(e[5].Int) //nolint:gosec // as encoded
	case isPart:
		r.state = partApplied
		_, _ = fmt.Sscan(string(r.data), &r.counts.restored, &r.counts.skipped, &r.counts.expired, &r.counts.sessions) // else 0
	case kind == kv.Int:
		r.state, r.heartbeats = restoreUndecided, x.reply.Int
	case kind == kv.Bulk:
		r.state = restoreCommitting
		if d, _ := readDecision(r.data); d.Drops() {
			r.state = restoreAborting
		}
	case kind == kv.Simple:
		r.state = restoreAborted
	default:
		r.state = restoreCommitted
	}
	return r
}
