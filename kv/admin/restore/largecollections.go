package restore

import (
	"context"
	"errors"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/snapshot"
)

// largeCollectionBytes is the size from which a group builds a collection as it arrives. Smaller ones are staged in
// chunks, and built by the entry that commits their slot.
const largeCollectionBytes = 16 << 10

// stageLargeCollections sends the large collections of a source in steps (kv/replication/fsm/staged.go), and passes all other
// records to rest.
func (p *atomicRestore) stageLargeCollections(ctx context.Context, from Source, rest func(Source) error) error {
	b := &buildTask{restore: p, next: make(map[string]uint64), refused: make(map[string]bool)}
	err := sendInOrder(ctx, p.routes, b, func(step func(Record) error) error {
		return rest(func(other func(Record) error) error {
			return from(func(x Record) error {
				if x.Kind == 0 || !x.Partial && x.Kind&snapshot.More == 0 && len(x.Value) < largeCollectionBytes {
					return other(x)
				}
				if send, err := b.assignStep(&x); !send {
					return err
				}
				return step(x)
			})
		})
	}, b.obsolete)
	if err != nil {
		return err
	}
	return b.flushed
}

// buildTask sends the steps that build large collections. Its fields are guarded by the mutex of the Run.
type buildTask struct {
	restore *atomicRestore
	next    map[string]uint64 // the next step of each key that has further chunks
	refused map[string]bool   // keys
	flushed error
}

// assignStep makes a chunk the next step of its key, and reports whether it is still worth sending.
func (b *buildTask) assignStep(x *Record) (send bool, err error) {
	b.restore.run.mu.Lock()
	defer b.restore.run.mu.Unlock()
	key := string(x.Key)
	x.sequence, x.weight = b.next[key], collectionByteWeight*len(x.Value)
	if x.sequence == 0 {
		b.restore.addWeight(x.slot(), keyWeight)
	}
	if b.next[key]++; !x.Partial {
		delete(b.next, key)
	}
	return b.flushed == nil && !b.refused[key], b.flushed
}

// obsolete reports whether an earlier step of the key was refused, so that this one can never take effect.
func (b *buildTask) obsolete(x *Record) bool {
	b.restore.run.mu.Lock()
	defer b.restore.run.mu.Unlock()
	return b.refused[string(x.Key)]
}

func (b *buildTask) commandsPerRecord() int { return 1 }

func (b *buildTask) appendCommands(wire []byte, x *Record) []byte {
	chunk := fsm.StepChunk(x.Key, x.Value, store.Kind(x.Kind&^snapshot.More), x.ExpireAt, x.sequence, !x.Partial)
	return resp.AppendCommand(wire, fsm.BringCommand(shard.KeyOf(x.slot()), b.restore.id, chunk)...)
}

func (b *buildTask) handleReplies(x *Record, replies []kv.Reply) {
	run := b.restore.run
	run.mu.Lock()
	defer run.mu.Unlock()
	switch reply := replies[0]; {
	case reply.Kind != kv.Error:
		run.staged += int64(len(x.Value))
		if !x.Partial {
			run.prepared++
		}
	case fsm.IsFlushed(reply):
		b.refused[string(x.Key)], b.flushed = true, errors.New(string(reply.Str[len("ERR "):]))
	case !b.refused[string(x.Key)]:
		b.refused[string(x.Key)] = true
		run.refused.add(x, reply)
	}
}
