package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/database"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/dump"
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
		list, coverage, err := readLongest(ctx, historyQuery{from, &is, g.ID, slot, wait}, func(past *archive.Replayer) ([]Version, error) {
			return (&versionTracker{key: []byte(key), slot: slot, limit: count + 1}).replay(past)
		})
		if err != nil && (serves || ctx.Err() != nil) {
			return nil, nil, err
		}
		out, searched = append(out, list...), append(searched, coverage)
	}
	return newest(out, count), searched, nil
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

// versionTracker observes a key while a group's history is replayed.
type versionTracker struct {
	key   []byte
	slot  uint16
	limit int

	list   []Version
	served bool // the slot, after the last entry
	last   store.Item
	exists bool
	text   string // of last
	flush  string // the command of the prepared transaction, if that is a flush
}

func (v *versionTracker) replay(past *archive.Replayer) ([]Version, error) {
	v.observe(past, nil)
	for {
		log, err := past.Step()
		if log == nil || err != nil {
			return v.list, err
		}
		v.observe(past, log)
	}
}

// observe records a version if the entry changed the key. A nil entry stands for the initial state.
func (v *versionTracker) observe(past *archive.Replayer, log *raft.Log) {
	var is store.Item
	var exists bool
	served := past.State.Serves(v.slot)
	if served {
		past.State.View(func(s *store.Store) {
			if is, exists = s.Get(v.key); exists && (is.Changed != v.last.Changed || !v.served) {
				v.text = (&execute.Ctx{Store: s}).Text(v.key)
			}
		})
	}
	if log != nil {
		defer v.notePrepared(log)
	}
	came := served && !v.served
	changed := served && (exists != v.exists || is.Changed != v.last.Changed || is.ExpireAt != v.last.ExpireAt)
	before := v.last
	v.served, v.exists, v.last = served, exists, is
	if !changed || came && !exists {
		return
	}
	if !exists {
		v.text = ""
	}
	next := Version{Group: past.Group, Index: is.Changed, Exists: exists, Value: v.text, ExpireAtMS: is.ExpireAt}
	if log != nil {
		next.Index, next.AtMS, next.By = log.Index, archive.Clock(log), byMigration
		if !came {
			next.By = v.changedBy(log, exists, before)
		}
	}
	v.list = append(v.list, next)
	if len(v.list) > v.limit {
		v.list = v.list[1:]
	}
}

// notePrepared sets v.flush after a step of a transaction. A later step applies the effects without naming them.
func (v *versionTracker) notePrepared(log *raft.Log) {
	if step, ok := archive.StepOf(log); ok {
		if v.flush = ""; len(step.Effects) == 1 && fsm.IsFlush(step.Effects[0]) {
			v.flush = string(step.Effects[0][0])
		}
	}
}

// changedBy describes the command in an entry that changed the key.
func (v *versionTracker) changedBy(log *raft.Log, exists bool, before store.Item) (by string) {
	e, err := fsm.DecodeEntry(log.Data)
	if err != nil {
		return ""
	}
	if first := before.FirstFieldExpiry(); !exists && before.ExpiredAt(e.Clock) || first != 0 && first <= e.Clock {
		by = "expired"
	}
	_ = fsm.EachCommand(e.Payload, func(args [][]byte) {
		if e.Kind == fsm.TwoPhase {
			if step, err := fsm.DecodeStep(e.Payload); err == nil && (exists || by == "") {
				by = cmp.Or(v.flush, "transaction "+step.Committed.ID.String()+" across groups")
			}
			return
		}
		if _, isMark := database.ParseFlushMark(args); isMark {
			return
		}
		if f, isFlush := database.ParseFlush(args); isFlush {
			by = f.Name
			return
		}
		if fsm.CommitsRestore(args) {
			by = "a restore"
			return
		}
		words := make([]string, len(args))
		for i, a := range args {
			words[i] = string(a)
		}
		keys := dump.Keys(words)
		if slices.ContainsFunc(args, func(a []byte) bool { return bytes.Equal(a, v.key) }) || len(keys) == 0 {
			by = abbreviate(words)
		}
	})
	return by
}

// abbreviate shortens a command for display.
func abbreviate(words []string) string {
	const most = 5
	var out []string
	for _, w := range words[:min(most, len(words))] {
		out = append(out, dump.Word(database.DisplayName(w)))
	}
	if len(words) > most {
		out = append(out, "...")
	}
	return strings.Join(out, " ")
}
