package restore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/redis/collection"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/lockrecord"
	"raftkv/kv/redis/store"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/snapshot"
)

// Mode selects the treatment of keys that already exist.
type Mode uint8

// The modes.
const (
	// Refuse changes nothing if a key exists with another value or expiry.
	Refuse Mode = iota
	// Skip leaves such keys as they are.
	Skip
	// Replace overwrites them.
	Replace
)

// Record is a key to restore, or a session.
type Record struct {
	Key, Value []byte
	Kind       uint8 // of a collection, of which Value is one chunk, as in backup.Records
	ExpireAt   int64 // ms since 1970; 0: never
	Partial    bool  // another chunk of the collection follows
	// Session is set if this is a client's session: Key is the client's id, Value the reply.
	Session *Session

	weight   int    // cost in a batch, in addition to its bytes
	sequence uint64 // orders the chunks of a collection
}

// Session holds the remaining fields of a Record that is a session.
type Session struct {
	Slot uint16
	Seq  uint64
}

func (r *Record) slot() uint16 {
	if r.Session != nil {
		return r.Session.Slot
	}
	return shard.Slot(r.Key)
}

// Source calls fn with each record, possibly from several goroutines, until the end or until fn fails. Keys are
// distinct, and slices are valid only during the call. A Source must be repeatable.
type Source func(fn func(Record) error) error

// Result counts the outcomes of a restore.
type Result struct {
	Restored int64 `json:"restored"` // keys that are now as in the file
	Skipped  int64 `json:"skipped"`  // that exist with another value, and were left so
	Expired  int64 `json:"expired"`  // that had expired by the time of the restore
	Sessions int64 `json:"sessions"` // restored
	// Databases are the keys of the databases 1 to 15 that were left out: see onlyFirstDatabase.
	Databases int64 `json:"databases_left_out,omitempty"`
	// KeyByKey is the reason why the restore was not atomic and left out sessions; empty: it was atomic.
	KeyByKey string `json:"key_by_key,omitempty"`
}

// ConflictError reports keys that exist with another value. Nothing was changed.
type ConflictError struct {
	Count int64
	Some  []string
}

func (e *ConflictError) Error() string {
	exist := "exist"
	if e.Count == 1 {
		exist = "exists"
	}
	return fmt.Sprintf("%s %s already with another value, such as %s: nothing was changed", humanize.Count(e.Count, "key"), exist,
		strings.Join(e.Some, ", "))
}

// RejectedError reports keys and sessions that the cluster rejected. Those keys are unchanged.
type RejectedError struct{ keys, sessions keySample } // with the reasons

func (e *RejectedError) Error() string {
	var parts []string
	if e.keys.count > 0 {
		parts = append(parts, fmt.Sprintf("%s, such as %s", humanize.Count(e.keys.count, "key"), strings.Join(e.keys.names, ", ")))
	}
	if e.sessions.count > 0 {
		parts = append(parts, fmt.Sprintf("%d of the sessions of exactly-once writes, such as that of client %s", e.sessions.count, strings.Join(e.sessions.names, ", ")))
	}
	return "the cluster rejected " + strings.Join(parts, " and ") + "; all others are restored"
}

// add notes a refused record with the cluster's reply.
func (e *RejectedError) add(x *Record, reply kv.Reply) {
	if strings.HasSuffix(string(reply.Str), "invalid bulk length") { // a node does not even read a far too large argument
		reply = kv.ErrorReply("ERR the key has a value that is larger than --max-value")
	}
	if x.Session != nil {
		e.sessions.add(fmt.Sprintf("%.40q (its reply has %d bytes: %s)", x.Key, len(x.Value), reply.Str))
		return
	}
	e.keys.add(fmt.Sprintf("%.40q (%s)", database.DisplayName(string(x.Key)), reply.Str))
}

// keySample is a count of keys with the names of the first few.
type keySample struct {
	count int64
	names []string
}

func (s *keySample) add(name string) {
	if s.count++; len(s.names) < 3 {
		s.names = append(s.names, name)
	}
}

// Destination is the cluster to restore into.
type Destination interface {
	// Status returns the slots and the leader of each group.
	Status(ctx context.Context) (wire.Status, error)
	// Dial connects to the Redis address of a node.
	Dial(addr string) (Conn, error)
}

// Run is a restore whose progress can be read while it runs.
type Run struct {
	mu       sync.Mutex
	result   Result
	prepared int64 // keys
	staged   int64 // bytes that the groups have accepted
	refused  RejectedError
}

// Progress describes how far the restore of so many keys is; 0: their number is unknown. It may be called from any goroutine.
func (r *Run) Progress(keys uint64) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	of := ""
	if keys > 0 {
		of = fmt.Sprintf(" of %d", keys)
	}
	if written := r.result.Restored + r.result.Skipped; written > 0 {
		return fmt.Sprintf("restored %d%s keys", written+r.result.Expired, of)
	}
	text := fmt.Sprintf("prepared %d%s keys", r.prepared, of)
	if r.staged > 0 { // a large collection counts as a key only with its last chunk
		text += ", " + humanize.Bytes(r.staged) + " sent"
	}
	return text
}

// Restore writes the records of a source. After an error, the same restore may be run again.
func (r *Run) Restore(ctx context.Context, to Destination, mode Mode, from Source) (Result, error) {
	routes := &routedPool{cluster: to}
	if err := routes.refresh(ctx); err != nil {
		return r.result, err
	}
	defer routes.close()
	from = withLocksRevoked(from)
	if !routes.databases {
		from = r.onlyFirstDatabase(from)
	}
	if routes.level < agreed.CollectionsLevel {
		from = requireKindUpTo(store.String, from)
	} else if routes.level < agreed.StreamsLevel {
		from = requireKindUpTo(store.SortedSet, from)
	}
	if routes.level < agreed.PendingLevel {
		r.result.KeyByKey = fmt.Sprintf("the cluster has feature level %d: see `raftkv upgrade`", routes.level)
	} else {
		err := r.restoreAtomically(ctx, routes, mode, r.withoutExpired(from))
		refused := kv.ReplyError("")
		if !errors.As(err, &refused) || refused.Code() != "NOPERM" {
			return r.finish(err)
		}
		r.result.KeyByKey = "an atomic restore needs the role admin"
	}
	return r.finish(r.restoreKeyByKey(ctx, routes, mode, r.withoutExpired(requireKindUpTo(store.String, onlyKeys(r.onlyFirstDatabase(from))))))
}

// withLocksRevoked makes the fencing tokens in a source invalid.
func withLocksRevoked(from Source) Source {
	return func(fn func(Record) error) error {
		return from(func(x Record) error {
			if x.Session == nil && store.Kind(x.Kind) == store.String {
				x.Value = lockrecord.Revoke(x.Key, x.Value)
			}
			return fn(x)
		})
	}
}

// onlyFirstDatabase filters out and counts the keys of other databases. Below feature level 8 only an undivided
// cluster has those, and only administrators may restore them.
func (r *Run) onlyFirstDatabase(from Source) Source {
	return func(fn func(Record) error) error {
		r.mu.Lock()
		r.result.Databases = 0
		r.mu.Unlock()
		return from(func(x Record) error {
			if x.Session != nil || !database.IsReserved(x.Key) {
				return fn(x)
			}
			r.mu.Lock()
			defer r.mu.Unlock()
			if x.Kind&snapshot.More == 0 {
				r.result.Databases++
			}
			return nil
		})
	}
}

// requireKindUpTo fails at a key of a newer type than last, or with field expiry.
func requireKindUpTo(last store.Kind, from Source) Source {
	return func(fn func(Record) error) error {
		return from(func(x Record) error {
			if kind, level := store.Kind(x.Kind&^snapshot.More), agreed.CollectionsLevel; kind > last {
				if kind > store.SortedSet {
					level = agreed.StreamsLevel
				}
				return fmt.Errorf("cannot restore key %.40q: type %s can only be restored by an admin, "+
					"into a cluster upgraded to feature level %d (see `raftkv upgrade`)",
					x.Key, kind, level)
			}
			if x.Kind != 0 && collection.IsTimedChunk(x.Value) {
				return fmt.Errorf("cannot restore hash %.40q: field TTLs require feature level %d or later; see `raftkv upgrade`",
					x.Key, agreed.StreamsLevel)
			}
			return fn(x)
		})
	}
}

func (r *Run) finish(err error) (Result, error) {
	if err == nil && r.refused.keys.count+r.refused.sessions.count > 0 {
		err = &r.refused
	}
	return r.result, err
}

// withoutExpired filters out and counts expired records. All are compared with the same time, so that no collection is
// truncated.
func (r *Run) withoutExpired(from Source) Source {
	now := time.Now().UnixMilli()
	return func(fn func(Record) error) error {
		r.mu.Lock()
		r.result.Expired = 0
		r.mu.Unlock()
		return from(func(x Record) error {
			if x.ExpireAt == 0 || x.ExpireAt > now {
				return fn(x)
			}
			r.mu.Lock()
			defer r.mu.Unlock()
			if !x.Partial {
				r.result.Expired++
			}
			return nil
		})
	}
}
