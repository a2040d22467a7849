package fsm

import (
	"encoding/json"
	"fmt"
	"io"
	"runtime"
	"slices"

	"github.com/cespare/xxhash/v2"

	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/snapshot"
)

// Backup is a point-in-time copy of the client data in some slots of a group. Like a snapshot it is copy-on-write, so
// creating it is cheap.
type Backup struct {
	slots   []shard.Range
	pattern []byte
	image   *image
}

// BackupMeta is the meta section of a Backup, in JSON.
type BackupMeta struct {
	Slots []shard.Range `json:"slots"` // the requested slots that the group served
	// From feature level 8 on: all slots that the group served, and a text that changes whenever these change hands, a
	// transaction across groups commits here, or a restore is applied or ends here.
	Served  []shard.Range `json:"served,omitempty"`
	Version string        `json:"version,omitempty"`
	// Restoring is set by the group of DecisionSlot while only some slots may have the keys of a restore.
	Restoring bool `json:"restoring,omitempty"`
}

// Backup returns a backup of the given slots, which must be sorted: all keys and sessions or, with a pattern, only the
// matching keys. Slots that the group does not serve are omitted.
func (f *FSM) Backup(slots []shard.Range, pattern []byte) (*Backup, error) {
	return f.backup(slots, pattern, Owned, Exporting)
}

// BackupFrozen is Backup for slots that are frozen for a handover to another group. It returns one Backup per
// migration, because the slots of a migration change hands atomically.
func (f *FSM) BackupFrozen(slots []shard.Range, pattern []byte) (out []*Backup, err error) {
	b, err := f.backup(slots, pattern, Frozen)
	if err != nil {
		return nil, err
	}
	for _, m := range b.image.meta.Moves {
		some := *b
		if some.slots = shard.Common(shard.Normalize(m.Slots), b.slots); len(some.slots) > 0 {
			out = append(out, &some)
		}
	}
	return out, nil
}

func (f *FSM) backup(slots []shard.Range, pattern []byte, states ...SlotState) (*Backup, error) {
	if err := f.Err(); err != nil {
		return nil, err
	}
	i := f.image()
	var in []shard.Range
	for _, r := range i.meta.Slots {
		if slices.ContainsFunc(states, func(s SlotState) bool { return s.String() == r.State }) {
			in = append(in, r.Range)
		}
	}
	return &Backup{slots: shard.Common(shard.Normalize(in), slots), pattern: pattern, image: i}, nil
}

// Slots returns the slots that the backup covers.
func (b *Backup) Slots() []shard.Range { return b.slots }

// Restoring returns BackupMeta.Restoring.
func (b *Backup) Restoring() (found bool) {
	b.image.sessions.ascend(DecisionSlot, func(x *session) bool {
		found = !x.isClient() && decodePending(x).state == restoreCommitting
		return !found
	})
	return found
}

// restoreVersion returns a text that changes whenever a restore is applied or ends in the slots. It describes only the newest
// records, so that the expiry of older ones does not restart a backup.
func (b *Backup) restoreVersion(slots []shard.Range) string {
	var newest, count int64
	for slot := range shard.Each(slots) {
		b.image.sessions.ascend(slot, func(x *session) bool {
			if x.isClient() || x.active < newest {
				return true
			}
			if state := decodePending(x).state; state == partApplied || state == restoreCommitted {
				if x.active > newest {
					newest, count = x.active, 0
				}
				count++
			}
			return true
		})
	}
	if count == 0 {
		return "" // as on replicas of earlier releases
	}
	return fmt.Sprintf("/%d/%d", newest, count)
}

func (b *Backup) meta() BackupMeta {
	meta := BackupMeta{Slots: b.slots, Restoring: b.Restoring()}
	if b.image.header.Level < agreed.TransactionsLevel {
		return meta
	}
	var epoch uint64 // a slot that leaves and returns has a higher one
	for _, r := range b.image.meta.Slots {
		if r.State == Owned.String() || r.State == Exporting.String() {
			meta.Served, epoch = append(meta.Served, r.Range), epoch+r.Epoch*uint64(shard.SlotCount([]shard.Range{r.Range}))
		}
	}
	meta.Served = shard.Normalize(meta.Served)
	slots := xxhash.Sum64String(shard.FormatRanges(meta.Served))
	meta.Version = fmt.Sprintf("%v/%x/%d", b.image.meta.TwoPhase.Committed.ID, slots, epoch) + b.restoreVersion(meta.Served)
	return meta
}

// Write writes the backup in the format of snapshots.
func (b *Backup) Write(w io.Writer) error {
	_, err := b.Copy(w)
	return err
}

// Copy is Write, and also returns the footer with the totals.
func (b *Backup) Copy(w io.Writer) (snapshot.Footer, error) {
	meta, err := json.Marshal(b.meta())
	if err != nil {
		return snapshot.Footer{}, err
	}
	header := b.image.header
	if header.Level = min(header.Level, agreed.StreamsLevel); b.image.view.Collections() == 0 { // only collections depend on the level
		header.Level = 0
	}
	out := snapshot.NewWriter(w, header, meta, b.image.pace)
	for slot := range shard.Each(b.slots) {
		b.writeSlot(out, slot)
		if out.Err() != nil {
			break
		}
		runtime.Gosched()
	}
	return out.Close()
}

// CollectionChunkBytes is the approximate size of the chunks into which a backup splits a collection.
const CollectionChunkBytes = 64 << 10

func (b *Backup) writeKey(out *snapshot.Writer, key []byte, it store.Item) {
	if it.Kind == store.String {
		out.Key(key, it.Value, 0, it.ExpireAt, it.Changed, 0)
		return
	}
	kind, number := uint8(it.Kind), uint64(0)
	b.image.view.Open(key, it).FieldChunks(b.image.header.Clock, CollectionChunkBytes, func(record []byte) bool {
		out.Key(key, record, kind, it.ExpireAt, it.Changed, number)
		kind |= snapshot.More
		number++
		return out.Err() == nil
	})
}

func (b *Backup) writeSlot(out *snapshot.Writer, slot uint16) {
	begun := false
	begin := func() {
		if !begun {
			begun = true
			out.Slot(slot, 0, 0)
		}
	}
	clock := b.image.header.Clock
	b.image.view.AscendSlot(slot, func(key []byte, it store.Item) bool {
		if !it.ExpiredAt(clock) && (b.pattern == nil || command.Match(b.pattern, database.Name(key))) {
			begin()
			b.writeKey(out, key, it)
		}
		return out.Err() == nil
	})
	if b.pattern != nil {
		return // sessions could report writes to keys that the pattern excludes
	}
	var reply []byte
	b.image.sessions.ascend(slot, func(s *session) bool {
		if !s.isClient() {
			return true
		}
		begin()
		reply = resp.AppendReply(reply[:0], &s.reply, 3)
		out.Session(s.id, s.seq, s.active, reply)
		return out.Err() == nil
	})
}
