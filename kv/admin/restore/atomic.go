package restore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/snapshot"
)

// An atomic restore stages all data in the groups, commits with one decision entry, and then installs each slot.
//
// Invariants:
//   - No key is visible before the decision; after it, the cluster completes the restore even if this process dies.
//   - Every command is idempotent, so it is retried after an uncertain outcome.
//
// The steps:
//
//  1. Stage: the command packs the keys and sessions of each slot into chunks and sends them to
//     the slot's group (RAFTKV.BRING). From feature level 8 on, a large collection goes one chunk
//     at a time, and the group builds it as they arrive (largecollections.go).
//  2. Check: each slot names the keys that exist with another value (RAFTKV.SHOW ... CHECK). If
//     there are any, and neither --replace nor --skip is set, the command drops the chunks.
//  3. Decide: one entry in slot 0 says that the restore takes place, how, and in which slots.
//     Before this entry nothing has happened; after it the restore cannot fail.
//  4. Commit: one entry for each slot installs its chunks (RAFTKV.SHOW). 100,000 keys take about a second.
//
// Chunks, decisions and results are sessions that no client can have, with sequence number 0 (kv/replication/fsm/pending.go). So snapshots
// contain them, they move with their slot, and they expire after a day.
//
// If the command dies after the decision, the leader of slot 0's group completes the restore (kv/node/restore.go). If a restored session
// exists already, the one with the higher sequence number wins. Restored sessions last an hour. No lock is set back (package lockrecord). A
// concurrent FLUSHALL may make the restore fail.
//
// The nodes hold the staged data beside the keys that it replaces. Strings, and collections of up to 16 KiB, are also in memory twice while
// their slot commits. That matters for the databases 1 to 15, each of which is a single slot.

const (
	// chunkBytes is the size of one staged chunk of a slot. maxBufferedBytes bounds the memory of all chunks that are
	// not full yet.
	chunkBytes       = 64 << 10
	maxBufferedBytes = 32 << 20
	// stageTimeout bounds the staging phase: groups discard staged data after a day.
	stageTimeout = 24 * time.Hour
	// heartbeatInterval is the time between heartbeats. Nodes abort the restore after 30 s without one.
	heartbeatInterval = 5 * time.Second
	// abortTimeout bounds the removal of staged data. The nodes remove the rest by themselves.
	abortTimeout = 5 * time.Second
	// keyWeight is the cost of installing one key, in bytes of a batch. It keeps each log entry quick to apply.
	keyWeight = 400
	// collectionByteWeight is the cost of one byte of a collection in a batch whose entry builds that collection.
	collectionByteWeight = 3
)

// atomicRestore is a restore that is invisible until all of it is staged. Package fsm has the server side.
type atomicRestore struct {
	run    *Run
	routes *routedPool
	id     string
	// stepwise: the cluster builds large collections while they arrive.
	stepwise bool

	committedKeys int64 // guarded by run.mu

	mu      sync.Mutex
	weights [shard.Slots]int // the cost of installing each slot; 0: nothing is staged in it
}

// restoreAtomically restores all records of a source, or none.
func (r *Run) restoreAtomically(ctx context.Context, to *routedPool, mode Mode, from Source) error {
	p := &atomicRestore{run: r, routes: to, id: rand.Text(), stepwise: to.level >= agreed.BoundsLevel}
	how := "skip" // keep keys that clients have written since the check
	if mode == Replace {
		how = "replace"
	}
	err := p.withHeartbeat(ctx, func(ctx context.Context) error {
		exist, err := p.stage(ctx, from)
		switch {
		case err != nil:
		case exist.count > 0 && mode == Refuse:
			err = &ConflictError{exist.count, exist.names}
		default:
			err = context.Cause(ctx)
		}
		if err != nil {
			p.abort(ctx)
			return err
		}
		if len(p.stagedSlots()) == 0 {
			return nil // there is nothing to decide
		}
		err = p.sendShow(ctx, p.decisionRecord, nil, "decide", how, shard.FormatRanges(p.stagedSlots()))
		if err != nil && !errors.As(err, new(refusedError)) {
			err = fmt.Errorf("cannot confirm that the restore was committed: %w; either all keys will appear shortly, or none will", err)
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := p.sendShow(ctx, p.stagedSlotRecords, p.countCommitted, how); err != nil {
		return fmt.Errorf("stopped waiting for the restore: %w; the cluster will finish it in the background", err)
	}
	// If this fails, a node repeats the commit, which is idempotent.
	_ = p.sendShow(ctx, p.decisionRecord, nil, "end")
	if lost := r.prepared - p.committedKeys; lost > 0 {
		return fmt.Errorf("a concurrent FLUSHALL or FLUSHDB removed %s during the restore: run the same command again",
			humanize.Count(lost, "key"))
	}
	return nil
}

// withHeartbeat runs do while it sends heartbeats. If the cluster has aborted the restore for lack of them, the context
// of do is canceled.
func (p *atomicRestore) withHeartbeat(ctx context.Context, do func(context.Context) error) error {
	if err := p.sendShow(ctx, p.decisionRecord, nil, "alive"); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var signs sync.WaitGroup
	defer signs.Wait()
	defer cancel(nil)
	signs.Go(func() {
		tick := time.NewTicker(heartbeatInterval)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
			if err := p.sendShow(ctx, p.decisionRecord, nil, "alive"); errors.As(err, new(refusedError)) {
				cancel(err)
			}
		}
	})
	return do(ctx)
}

// stage sends all records to the cluster, and returns the keys that exist with other values.
func (p *atomicRestore) stage(ctx context.Context, from Source) (exist keySample, err error) {
	began := time.Now()
	b := &stageTask{restore: p}
	inChunks := func(from Source) error { return sendAll(ctx, p.routes, b, p.chunks(from, chunkBytes)) }
	if p.stepwise {
		err = p.stageLargeCollections(ctx, from, inChunks)
	} else {
		err = inChunks(b.trackSplitKeys(from))
	}
	if err != nil {
		return exist, err
	}
	// Resend refused chunks record by record, so that one bad key does not exclude its neighbors.
	if again := b.refused; len(again) > 0 {
		b.refused, b.singleRecords = nil, true
		if err := sendAll(ctx, p.routes, b, p.chunks(recordsOf(again), 0)); err != nil {
			return exist, err
		}
	}
	if b.failed != nil {
		return exist, b.failed
	}
	err = p.sendShow(ctx, p.stagedSlotRecords, func(reply kv.Reply) {
		for _, name := range reply.Elems[1:] {
			exist.add(fmt.Sprintf("%.40q", database.DisplayName(string(name.Str))))
			exist.count--
		}
		exist.count += reply.Elems[0].Int
	}, "check")
	if err != nil {
		return exist, err
	}
	if time.Since(began) > stageTimeout {
		return exist, fmt.Errorf("the restore took longer than %v, so nothing was changed: use --keys to restore fewer keys at a time",
			stageTimeout)
	}
	return exist, nil
}

// abort removes the staged data, even if ctx has been canceled.
func (p *atomicRestore) abort(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	if p.sendShow(ctx, p.stagedSlotRecords, nil, "drop") == nil {
		_ = p.sendShow(ctx, p.decisionRecord, nil, "end")
	}
}

// chunks packs the records of a source into chunks of about size bytes, each for one slot.
func (p *atomicRestore) chunks(from Source, size int) Source {
	return func(fn func(Record) error) error {
		w := &chunkBuffer{bySlot: make(map[uint16]*snapshot.Chunk)}
		err := from(func(x Record) error {
			slot := x.slot()
			if p.addWeight(slot, keyWeight); x.Kind != 0 {
				p.addWeight(slot, collectionByteWeight*len(x.Value))
			}
			for _, full := range w.add(slot, x, size) {
				if err := fn(full); err != nil {
					return err
				}
			}
			return nil
		})
		for _, full := range w.drain() {
			if err != nil {
				break
			}
			err = fn(full)
		}
		return err
	}
}

func (p *atomicRestore) addWeight(slot uint16, weight int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.weights[slot] += weight
}

// stagedSlotRecords yields one record for each slot that has staged data.
func (p *atomicRestore) stagedSlotRecords(fn func(Record) error) error {
	for slot := range shard.Each(p.stagedSlots()) {
		if err := fn(Record{Key: []byte(shard.KeyOf(slot)), weight: p.weights[slot]}); err != nil {
			return err
		}
	}
	return nil
}

func (p *atomicRestore) stagedSlots() (out []shard.Range) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for slot, n := range p.weights {
		if n > 0 {
			out = append(out, shard.Range{uint16(slot), uint16(slot)})
		}
	}
	return shard.Normalize(out)
}

// decisionRecord yields one record for the slot that holds the decision.
func (p *atomicRestore) decisionRecord(fn func(Record) error) error {
	return fn(Record{Key: []byte(shard.KeyOf(fsm.DecisionSlot))})
}

// countCommitted adds a slot's reply to the result.
func (p *atomicRestore) countCommitted(reply kv.Reply) {
	r := &p.run.result
	for i, n := range []*int64{&r.Restored, &r.Skipped, &r.Expired, &r.Sessions} {
		*n += reply.Elems[i].Int
	}
	p.committedKeys += reply.Elems[0].Int + reply.Elems[1].Int + reply.Elems[2].Int
}

// chunkBuffer holds the chunks that are not full yet. It is safe for concurrent use.
type chunkBuffer struct {
	mu            sync.Mutex
	bySlot        map[uint16]*snapshot.Chunk
	bytes         int
	continuations uint64 // continuation records so far
}

// add adds a record, and returns the chunks that are full.
func (w *chunkBuffer) add(slot uint16, x Record, size int) (full []Record) {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.bySlot[slot]
	if c == nil {
		c = new(snapshot.Chunk)
		w.bySlot[slot] = c
	}
	before := c.Len()
	if before > 0 && before+len(x.Key)+len(x.Value) > size {
		full = append(full, w.take(slot))
		c, before = new(snapshot.Chunk), 0
		w.bySlot[slot] = c
	}
	if x.Session != nil {
		c.Session(slot, string(x.Key), x.Session.Seq, 0, x.Value)
	} else {
		if x.Kind&snapshot.More != 0 && x.sequence == 0 { // a resent record keeps its number
			w.continuations++
			x.sequence = w.continuations // the group orders a collection's records by it
		}
		c.Key(slot, x.Key, x.Value, x.Kind, x.ExpireAt, x.sequence)
	}
	if w.bytes += c.Len() - before; w.bytes > maxBufferedBytes {
		full = append(full, w.drainLocked()...)
	}
	return full
}

func (w *chunkBuffer) take(slot uint16) Record {
	c := w.bySlot[slot]
	delete(w.bySlot, slot)
	w.bytes -= c.Len()
	return Record{Key: []byte(shard.KeyOf(slot)), Value: c.Take()}
}

func (w *chunkBuffer) drainLocked() (out []Record) {
	for slot := range w.bySlot {
		out = append(out, w.take(slot))
	}
	return out
}

func (w *chunkBuffer) drain() []Record {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.drainLocked()
}

// stageTask sends chunks with RAFTKV.BRING.
type stageTask struct {
	restore       *atomicRestore
	refused       []*Record // chunks
	singleRecords bool      // each chunk has one record

	split  sync.Map // keys of the collections that span several records
	failed error    // one of those records was refused
}

// trackSplitKeys fills split.
func (b *stageTask) trackSplitKeys(from Source) Source {
	return func(fn func(Record) error) error {
		return from(func(x Record) error {
			if x.Partial {
				b.split.Store(string(x.Key), true)
			}
			return fn(x)
		})
	}
}

func (b *stageTask) commandsPerRecord() int { return 1 }

func (b *stageTask) appendCommands(wire []byte, r *Record) []byte {
	return resp.AppendCommand(wire, fsm.BringCommand(string(r.Key), b.restore.id, r.Value)...)
}

func (b *stageTask) handleReplies(r *Record, replies []kv.Reply) {
	run := b.restore.run
	run.mu.Lock()
	defer run.mu.Unlock()
	switch {
	case replies[0].Kind != kv.Error:
		run.staged += int64(len(r.Value))
		_ = recordsOf([]*Record{r})(func(x Record) error { // this process encoded the chunk
			if x.Session == nil && x.Kind&snapshot.More == 0 {
				run.prepared++
			}
			return nil
		})
	case b.singleRecords:
		_ = recordsOf([]*Record{r})(func(x Record) error { // this process encoded the chunk
			if _, split := b.split.Load(string(x.Key)); split && x.Session == nil {
				// Below feature level 8 the cluster would install the rest of the collection.
				b.failed = fmt.Errorf("cannot restore key %.40q: %s; nothing was changed. "+
					"To restore the other keys, run `raftkv upgrade --finish` and retry",
					database.DisplayName(string(x.Key)), replies[0].Str)
			}
			run.refused.add(&x, replies[0])
			return nil
		})
	default:
		b.refused = append(b.refused, r)
	}
}

// refusedError is a definite error reply of a group.
type refusedError struct{ error }

// showTask sends RAFTKV.SHOW with the same arguments to each slot.
type showTask struct {
	restore *atomicRestore
	args    []string
	onReply func(kv.Reply) // or nil
	failed  error
}

func (s *showTask) commandsPerRecord() int { return 1 }

func (s *showTask) appendCommands(wire []byte, r *Record) []byte {
	return resp.AppendCommand(wire, fsm.ShowCommand(string(r.Key), s.restore.id, s.args...)...)
}

func (s *showTask) handleReplies(_ *Record, replies []kv.Reply) {
	run := s.restore.run
	run.mu.Lock()
	defer run.mu.Unlock()
	switch reply := replies[0]; {
	case reply.Kind == kv.Error:
		s.failed = refusedError{kv.ReplyError(reply.Str)}
	case s.onReply != nil:
		s.onReply(reply)
	}
}

// sendShow sends RAFTKV.SHOW to the slots of a source, and passes the replies to take, one at a time.
func (p *atomicRestore) sendShow(ctx context.Context, in Source, take func(kv.Reply), how ...string) error {
	s := &showTask{restore: p, args: how, onReply: take}
	return errors.Join(sendAll(ctx, p.routes, s, in), s.failed)
}

// recordsOf decodes chunks.
func recordsOf(chunks []*Record) Source {
	return func(fn func(Record) error) error {
		for _, c := range chunks {
			if err := snapshot.ReadChunk(c.Value, chunkRecords(fn)); err != nil {
				return err
			}
		}
		return nil
	}
}

// chunkRecords adapts the contents of a chunk to Records.
type chunkRecords func(Record) error

func (f chunkRecords) Slot(uint16, uint64, uint64) error { return nil }

func (f chunkRecords) Key(_ uint16, key, value []byte, kind uint8, expireAt int64, _, version uint64) error {
	return f(Record{Key: key, Value: value, Kind: kind, ExpireAt: expireAt, sequence: version})
}

func (f chunkRecords) Session(slot uint16, id []byte, seq uint64, _ int64, reply []byte) error {
	return f(Record{Key: id, Value: reply, Session: &Session{Slot: slot, Seq: seq}})
}

func (f chunkRecords) Tombstone(uint16, []byte, uint64, uint64) error { return nil }
