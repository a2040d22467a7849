package fsm

import (
	"fmt"

	"raftkv/kv/redis/collection"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/shard/agreed"
	"raftkv/snapshot"
)

// chunkRecords validates and collects the records of a chunk of RAFTKV.BRING, which must all be in one slot.
type chunkRecords struct {
	received
	slot          uint16
	maxValue      int   // 0: the sizes have been checked before
	beforeStreams bool  // the group is below agreed.StreamsLevel
	bounded       bool  // the group has agreed.BoundsLevel
	flags         uint8 // stepFlag and lastFlag, if a record has them
}

// orderKey returns the part of a chunk's id that sorts it after the chunks with earlier elements of the same
// collection. It is empty unless the chunk begins with a continuation.
func (in *chunkRecords) orderKey() string {
	if len(in.records) == 0 || !in.records[0].more {
		return ""
	}
	return fmt.Sprintf("~%016x ", in.records[0].version)
}

func (in *chunkRecords) Slot(slot uint16, _, _ uint64) error {
	if slot != in.slot {
		return fmt.Errorf("slot mismatch: the restore data is for slot %d, but was sent to slot %d", slot, in.slot)
	}
	return nil
}

func (in *chunkRecords) Key(slot uint16, key, value []byte, kind uint8, expireAt int64, changed, version uint64) error {
	if in.bounded && kind&stepFlag != 0 {
		in.flags, kind = kind&(stepFlag|lastFlag), kind&^(stepFlag|lastFlag)
	}
	of := store.Kind(kind &^ snapshot.More)
	timed := !in.beforeStreams && of == store.Hash && collection.IsTimedChunk(value)
	if kind != 0 && !collection.IsChunk(value) && !timed {
		return fmt.Errorf("cannot restore key %.40q: invalid encoding of collection elements", key)
	}
	if err := in.checkSizes(key, value, kind); err != nil {
		return err
	}
	if in.beforeStreams && of > store.SortedSet {
		return fmt.Errorf("cannot restore key %.40q: value type %d is not supported at the group's feature level", key, kind)
	}
	return in.received.Key(slot, key, value, kind, expireAt, changed, version)
}

func (in *chunkRecords) checkSizes(key, value []byte, kind uint8) error {
	if in.maxValue == 0 {
		return nil
	}
	most := in.maxValue
	if kind != 0 { // a collection chunk holds at least one element, with a name and a value
		most = 2*most + 64
	}
	if in.bounded {
		key = database.Name(key)
	}
	if kind != 0 && in.bounded {
		if err := execute.CheckChunk(store.Kind(kind&^snapshot.More), value, in.maxValue); err != nil {
			return err
		}
	} else if len(value) > most {
		return fmt.Errorf("the value of %.40q has %d bytes, the limit is %d (flag --max-value)", key, len(value), in.maxValue)
	}
	if len(key) > agreed.MaxPendingKey {
		return fmt.Errorf("key %.40q has %d bytes, the limit is %d", key, len(key), agreed.MaxPendingKey)
	}
	return nil
}

func (in *chunkRecords) Tombstone(uint16, []byte, uint64, uint64) error {
	return fmt.Errorf("invalid restore data: tombstones (deleted keys) are not allowed")
}

func (in *chunkRecords) Session(slot uint16, id []byte, seq uint64, active int64, reply []byte) error {
	if seq == 0 {
		return fmt.Errorf("invalid restore data: RAFTKV.ONCE session %q has no sequence number", id)
	}
	if limit := agreed.KeptReplyLimit(in.maxValue); in.bounded && len(reply) > limit {
		return fmt.Errorf("cannot restore client session %.40q: saved reply is too large (%d bytes, limit %d)", id, len(reply), limit)
	}
	return in.received.Session(slot, id, seq, active, reply)
}
