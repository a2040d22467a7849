package fsm

import (
	"encoding/json"
	"io"
	"runtime"
	"slices"

	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/shard"
	"raftkv/snapshot"
)

// Backup is what clients have stored in some slots, at one moment of the group. It shares pages
// with the live state, as a snapshot does, and takes as little time to make.
type Backup struct {
	slots   []shard.Range
	pattern []byte
	image   *image
}

// BackupMeta is the meta section of a Backup, in JSON.
type BackupMeta struct {
	Slots []shard.Range `json:"slots"` // that the group served then, of those that were asked for
}

// Backup returns what the group serves of slots, which are sorted: all keys and sessions, or
// the keys alone that match a pattern. Slots that the group does not serve are left out.
func (f *FSM) Backup(slots []shard.Range, pattern []byte) (*Backup, error) {
	return f.backup(slots, pattern, Owned, Exporting)
}

// BackupFrozen is Backup for slots that were being handed over to other groups, and had not changed
// since. There is one for each migration: its slots are served by the other group at one moment.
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

// Slots returns the slots that are in it.
func (b *Backup) Slots() []shard.Range { return b.slots }

// Write writes the backup in the format of snapshots.
func (b *Backup) Write(w io.Writer) error {
	_, err := b.Copy(w)
	return err
}

// Copy is Write, and tells how much there was.
func (b *Backup) Copy(w io.Writer) (snapshot.Footer, error) {
	meta, err := json.Marshal(BackupMeta{b.slots})
	if err != nil {
		return snapshot.Footer{}, err
	}
	header := b.image.header
	if header.Level = min(header.Level, StreamsLevel); b.image.view.Collections() == 0 { // nothing else of it depends on the group's level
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

// PortionBytes is about how much of a collection is in one record of a backup.
const PortionBytes = 64 << 10

func (b *Backup) writeKey(out *snapshot.Writer, key []byte, it store.Item) {
	if it.Kind == store.String {
		out.Key(key, it.Value, 0, it.ExpireAt, it.Changed, 0)
		return
	}
	kind, portion := uint8(it.Kind), uint64(0)
	b.image.view.Open(key, it).FieldPortions(b.image.header.Clock, PortionBytes, func(record []byte) bool {
		out.Key(key, record, kind, it.ExpireAt, it.Changed, portion)
		kind |= snapshot.More
		portion++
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
		return // a session tells of writes to keys that may be missing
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
