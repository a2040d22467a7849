package archive

import (
	"bytes"
	"io"
	"slices"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/snapshot"
)

// filterSnapshot copies one slot of the snapshot in r to a new snapshot.
func filterSnapshot(slot uint16, r io.Reader) (*bytes.Buffer, error) {
	f := &slotFilter{slot: slot, pieces: make(map[uint16]bool)}
	if _, _, err := snapshot.ReadInOrder(r, f); err != nil {
		return nil, err
	}
	_, err := f.out.Close()
	return &f.to, err
}

type slotFilter struct {
	slot uint16
	// pieces are the other slots in which its displaced collections have their pieces. All keys come before all pieces.
	pieces map[uint16]bool
	begun  uint16 // the last slot, plus one
	to     bytes.Buffer
	out    *snapshot.Writer
}

var _ snapshot.Loader = (*slotFilter)(nil)

func (f *slotFilter) Begin(header snapshot.Header, meta []byte) error {
	f.out = snapshot.NewWriter(&f.to, header, meta, nil)
	return f.out.Err()
}

func (f *slotFilter) keeps(slot uint16) bool {
	return slot%store.TreeNodeSlots == f.slot || f.pieces[slot]
}

func (f *slotFilter) Slot(slot uint16, deleted, version uint64) error {
	if f.keeps(slot) && f.begun != slot+1 { // a long one is announced several times
		f.begun = slot + 1
		f.out.Slot(slot, deleted, version)
	}
	return f.out.Err()
}

func (f *slotFilter) Key(slot uint16, key, value []byte, kind uint8, expireAt int64, changed, version uint64) error {
	if slot == f.slot && store.Kind(kind) != store.String {
		f.pieces[store.TreeSlot(slot, value)+store.TreeNodeSlots] = true
	}
	if f.keeps(slot) {
		f.out.Key(key, value, kind, expireAt, changed, version)
	}
	return f.out.Err()
}

func (f *slotFilter) Session(slot uint16, id []byte, seq uint64, active int64, reply []byte) error {
	if slot == f.slot {
		f.out.Session(string(id), seq, active, reply)
	}
	return f.out.Err()
}

func (f *slotFilter) Tombstone(slot uint16, key []byte, index, digest uint64) error {
	if slot%store.TreeNodeSlots == f.slot {
		f.out.Tombstone(key, index, digest)
	}
	return f.out.Err()
}

// filterEntry cuts an entry behind the last client command that concerns the slot. Earlier commands stay, because the refusal of one
// may refuse the rest of the entry.
func filterEntry(slot uint16, log *raft.Log) *raft.Log {
	e, err := fsm.DecodeLog(log)
	if log.Type != raft.LogCommand || err != nil || e.Kind != fsm.Commands {
		return log
	}
	e.Tags = nil
	data := e.AppendHeader(nil)
	seen, kept := 0, 0
	_ = fsm.EachCommand(e.Payload, func(args [][]byte) { // a malformed end does nothing anywhere
		seen++
		if concerns(slot, args) {
			kept = seen
		}
	})
	if kept > 0 {
		_ = fsm.EachCommand(e.Payload, func(args [][]byte) {
			if kept > 0 {
				data, kept = resp.AppendCommand(data, args...), kept-1
			}
		})
	}
	some := *log
	some.Data = data
	return &some
}

func concerns(slot uint16, args [][]byte) bool {
	if len(args) == 0 {
		return false
	}
	if bytes.EqualFold(args[0], []byte(command.ExecName)) {
		_, commands, _ := command.DecodeExec(args)
		return slices.ContainsFunc(commands, func(inner [][]byte) bool { return concerns(slot, inner) })
	}
	spec := command.Lookup(args[0])
	if spec == nil {
		return false
	}
	of, keys := spec.Home(args)
	return !keys || of == slot
}

// dependsOnOtherSlots reports whether the slot's history cannot be replayed alone: a command has keys in it and in
// another slot, as in an undivided cluster, or it shares an entry's limits with a command of another slot, or there are
// transactions across groups, whose locks may refuse any command.
func (s *Stream) dependsOnOtherSlots(slot uint16) (mixed bool, err error) {
	err = s.each(func(log *raft.Log) error {
		e, wrong := fsm.DecodeLog(log)
		if log.Type == raft.LogCommand && wrong == nil && e.Kind == fsm.TwoPhase {
			mixed = true
			return errStop
		}
		if log.Type != raft.LogCommand || wrong != nil || e.Kind != fsm.Commands {
			return nil
		}
		shared := false                                      // a command of another slot may have used up a limit
		_ = fsm.EachCommand(e.Payload, func(args [][]byte) { // as in entryOf
			keys := keysOf(args)
			if e.Limit.Data > 0 && len(keys) > 0 && usesLimits(args) {
				own := shard.Slot(keys[0]) == slot
				mixed, shared = mixed || own && shared, shared || !own
			}
			mixed = mixed || crossesSlot(slot, keys)
		})
		if mixed {
			return errStop
		}
		return nil
	})
	return mixed, err
}

// usesLimits reports whether a command may consume its entry's limits, or be refused by them.
func usesLimits(args [][]byte) bool {
	spec := command.Lookup(args[0])
	return spec == nil || spec.Name == command.Once || spec.Write() && execute.Amplifies(spec) // nil: a transaction
}

// keysOf returns all keys that a command in the log names.
func keysOf(args [][]byte) (keys [][]byte) {
	if !bytes.EqualFold(args[0], []byte(command.ExecName)) {
		if spec := command.Lookup(args[0]); spec != nil {
			keys = command.Touched(nil, spec, args)
		}
		return keys
	}
	watches, commands, _ := command.DecodeExec(args)
	for _, w := range watches {
		keys = append(keys, w.Key)
	}
	for _, c := range commands {
		if spec := command.Lookup(c[0]); spec != nil {
			keys = command.Touched(keys, spec, c)
		}
	}
	return keys
}

// crossesSlot reports whether some of the keys are in slot and others are not.
func crossesSlot(slot uint16, keys [][]byte) bool {
	in := 0
	for _, key := range keys {
		if shard.Slot(key) == slot {
			in++
		}
	}
	return in > 0 && in < len(keys)
}
