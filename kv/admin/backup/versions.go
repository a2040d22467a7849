package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// Version is the state of a key from some moment on.
type Version struct {
	AtMS       int64  `json:"at_ms,omitempty"` // Unix time; 0: before the history began
	Group      uint32 `json:"group"`
	Index      uint64 `json:"index"`  // of the entry that made it
	Exists     bool   `json:"exists"` // else the key was gone
	Value      string `json:"value"`
	ExpireAtMS int64  `json:"expire_at_ms,omitempty"`
	By         string `json:"by,omitempty"` // the cause, for display
}

// MarshalJSON writes a value that is no text as value_base64, as `raftkv get --json` does.
func (v Version) MarshalJSON() ([]byte, error) {
	type fields Version
	out := struct {
		fields
		Base64 []byte `json:"value_base64,omitempty"`
	}{fields: fields(v)}
	if !utf8.ValidString(v.Value) {
		out.Value, out.Base64 = "", []byte(v.Value)
	}
	return json.Marshal(out)
}

func (v *Version) same(w *Version) bool {
	return v.Exists == w.Exists && v.Value == w.Value && v.ExpireAtMS == w.ExpireAtMS
}

// Versions lists the last versions of a key, count at most, the newest first, and says which histories it has searched.
func Versions(ctx context.Context, from Source, key string, count int) (_ []Version, searched []Coverage, _ error) {
	var is wire.Status
	if _, err := from.Fetch(ctx, "/v1/status", &is); err != nil {
		return nil, nil, err
	}
	slot := shard.Slot([]byte(key))
	out := []Version{}
	for _, g := range is.Groups {
		if g.ID == shard.Controller {
			continue
		}
		serves, wait := slices.ContainsFunc(g.Slots, func(r shard.Range) bool { return r.Contains(slot) }), unavailableTimeout
		if !serves {
			wait = otherGroupTimeout
		}
		list, coverage, err := groupVersions(ctx, historyQuery{from, &is, g.ID, slot, wait}, serves, []byte(key), count+1)
		if err != nil && (serves || ctx.Err() != nil) {
			return nil, nil, err
		}
		out, searched = append(out, list...), append(searched, coverage)
	}
	return newest(out, count), searched, nil
}

// groupVersions returns the last versions of a key in one group, the oldest first.
//
// Reading a collection costs as much as its size, and the last versions are known only at the end of the log. So the first replay
// finds them, and a second one reads the collections among them.
func groupVersions(ctx context.Context, q historyQuery, serves bool, key []byte, limit int) ([]Version, Coverage, error) {
	wanted := &versionQuery{key, q.slot, limit}
	if !serves {
		if had, coverage, err := readLongest(ctx, q, wanted.mayHaveHadSlot); !had || err != nil {
			return nil, coverage, err
		}
	}
	found, coverage, err := readLongest(ctx, q, wanted.find)
	if err != nil {
		return nil, coverage, err
	}
	if slices.ContainsFunc(found, foundVersion.isCollection) {
		found, _, err = readLongest(ctx, q, func(past *archive.Replayer) ([]foundVersion, error) { return readCollections(past, key, found) })
	}
	var list []Version
	for _, v := range found {
		if !v.isCollection() {
			v.Value = string(v.item.Value)
		}
		list = append(list, v.Version)
	}
	return list, coverage, err
}

// newest merges the versions from all groups, newest first, and omits migrations that did not change the key.
func newest(all []Version, count int) []Version {
	slices.SortStableFunc(all, func(a, b Version) int { return cmp.Compare(a.AtMS, b.AtMS) })
	all = slices.CompactFunc(all, func(v, before Version) bool { return v.By == byMigration && v.same(&before) })
	slices.Reverse(all)
	return all[:min(count, len(all))]
}

// otherGroupTimeout is for groups that do not own the key's slot now, and probably never did.
const otherGroupTimeout = 5 * time.Second

// byMigration is the cause of a version that arrived with its slot.
const byMigration = "moved here with its slot"

// foundVersion is a version whose Value is not read yet.
type foundVersion struct {
	Version
	item  store.Item
	after uint64 // the entry after which the replay has seen it
}

func (v foundVersion) isCollection() bool { return v.Exists && v.item.Kind != store.String }

// versionQuery asks for the last versions of a key.
type versionQuery struct {
	key   []byte
	slot  uint16
	limit int
}

// mayHaveHadSlot reports whether a history is worth a replay. A slot comes to a group only by an admin command that has it in a list of
// slots. Any other argument that reads as such a list merely costs the replay.
func (q *versionQuery) mayHaveHadSlot(past *archive.Replayer) (bool, error) {
	namesSlot := func(arg []byte) bool {
		slots, _ := shard.ParseRanges(string(arg))
		return slices.ContainsFunc(slots, func(r shard.Range) bool { return r.Contains(q.slot) })
	}
	had := len(past.State.Untouched([]shard.Range{{q.slot, q.slot}})) == 0
	for !had {
		log, err := past.Skip()
		if log == nil {
			return false, err
		}
		if e, err := fsm.DecodeLog(log); log.Type == raft.LogCommand && err == nil && e.Kind == fsm.Admin {
			// The state machine skips a malformed rest too.
			_ = fsm.EachCommand(e.Payload, func(args [][]byte) { had = had || slices.ContainsFunc(args, namesSlot) })
		}
	}
	return true, nil
}

// find replays a history to its end.
func (q *versionQuery) find(past *archive.Replayer) (list []foundVersion, err error) {
	last, served := q.current(past)
	if last.Exists {
		last.Index = last.item.Changed
		list = append(list, last)
	}
	writers := &keyWriters{key: string(q.key)}
	past.Listen(writers)
	for {
		writers.reset(last.Exists)
		log, err := past.Step()
		if log == nil || err != nil {
			return list, err
		}
		before, wasServed := last, served
		last, served = q.current(past)
		changed := last.Exists != before.Exists || last.item.Changed != before.item.Changed || last.ExpireAtMS != before.ExpireAtMS
		if !served || !changed {
			continue
		}
		last.Index, last.AtMS, last.By = log.Index, archive.Clock(log), byMigration
		if wasServed {
			last.By = writers.describe(log, past.State)
		}
		list = append(list[max(0, len(list)+1-q.limit):], last)
	}
}

// current returns the key as it is now. It does not exist unless the group serves its slot.
func (q *versionQuery) current(past *archive.Replayer) (v foundVersion, served bool) {
	v.Group, v.after, served = past.Group, past.Index, past.State.Serves(q.slot)
	if served {
		past.State.View(func(s *store.Store) { v.item, v.Exists = s.Get(q.key) })
		v.ExpireAtMS = v.item.ExpireAt
	}
	return v, served
}

// readCollections returns the versions with the values of their collections. It omits those that have left the history since they
// were found.
func readCollections(past *archive.Replayer, key []byte, found []foundVersion) (list []foundVersion, _ error) {
	for _, v := range found {
		if !v.isCollection() {
			list = append(list, v)
			continue
		}
		for past.Index < v.after {
			if log, err := past.Step(); log == nil || err != nil { // a replica that lags is asked again
				return nil, cmp.Or(err, fmt.Errorf("%w: it ends before entry %d", archive.ErrBroken, v.after))
			}
		}
		past.State.View(func(s *store.Store) {
			if it, ok := s.Get(key); ok && it.Changed == v.item.Changed {
				v.Value = (&execute.Ctx{Store: s}).Text(key)
				list = append(list, v)
			}
		})
	}
	return list, nil
}
