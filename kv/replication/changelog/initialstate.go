package changelog

import (
	"context"
	"errors"
	"iter"
	"strings"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/store"
	"raftkv/shard"
)

// stateStream iterates over the snapshot of the keys that a watcher gets at its start or after a reset.
type stateStream struct {
	mu      sync.Mutex // the timer has its own goroutine
	next    func() (kv.Change, error, bool)
	stop    func()
	timeout *time.Timer
}

// stateTimeout is how long a watcher may leave the state unread. Its snapshots keep all data alive that was overwritten meanwhile.
const stateTimeout = 10 * time.Minute

const errStateUnread resetError = "the watcher has not read the rest of the state for ten minutes"

// release drops the snapshots.
func (s *stateStream) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stop != nil {
		s.stop()
		s.next, s.stop = nil, nil
	}
}

// read returns the next keys, and whether more follow.
func (s *stateStream) read() (changes []kv.Change, more bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		return nil, false, errStateUnread
	}
	s.timeout.Reset(stateTimeout)
	var b batch
	for !b.full() {
		c, err, found := s.next()
		if err != nil || !found {
			return b.changes, false, err
		}
		b.changes = append(b.changes, c)
		b.bytes += entryOverhead + len(c.Key) + len(c.Value)
	}
	return b.changes, true, nil
}

// startState makes the next batches deliver a reset, followed by the keys of the snapshots. why is the reason for the
// reset, or empty if the watcher asked for the state.
func (w *Watch) startState(snapshots []Snapshot, why string) {
	w.stopState()
	w.begun = true
	next, stop := iter.Pull2(func(yield func(kv.Change, error) bool) {
		if !yield(kv.Change{Kind: kv.ChangeReset, Reason: why}, nil) {
			return
		}
		for _, m := range snapshots {
			for c, err := range m.Keys {
				if (err != nil || w.wants(c.Key)) && !yield(c, err) {
					return
				}
			}
		}
	})
	w.state = &stateStream{next: next, stop: stop}
	w.state.timeout = time.AfterFunc(stateTimeout, w.state.release)
}

// stopState ends the delivery of the state.
func (w *Watch) stopState() {
	if w.state != nil {
		w.state.timeout.Stop()
		w.state.release()
		w.state = nil
	}
}

func (w *Watch) nextStateBatch(ctx context.Context) (Batch, error) {
	changes, more, err := w.state.read()
	if errors.Is(err, errStateUnread) {
		if err = w.restart(ctx, errStateUnread); err == nil {
			changes, more, err = w.state.read()
		}
	}
	switch {
	case err != nil:
		return Batch{}, err
	case more:
		return Batch{Changes: changes}, nil
	}
	w.stopState()
	return Batch{append(changes, kv.Change{Kind: kv.ChangeCurrent, Position: w.String()}), w.String()}, nil
}

// Keys yields the keys of a view that lie in slots and begin with a prefix.
func Keys(view *store.View, slots []shard.Range, prefix string) iter.Seq2[kv.Change, error] {
	return func(yield func(kv.Change, error) bool) {
		only, one := slotOf(prefix)
		for slot := range shard.Each(slots) {
			if one && slot != only {
				continue
			}
			going := true
			view.AscendSlot(slot, func(key []byte, it store.Item) bool {
				if it.ExpiredAt(view.Clock()) || !strings.HasPrefix(string(key), prefix) {
					return true
				}
				going = yield(setChange(string(key), string(it.Value), it.Kind, it.ExpireAt), nil)
				return going
			})
			if !going {
				return
			}
		}
	}
}

// slotOf returns the slot of all keys with the prefix, if the prefix contains a complete {tag}.
func slotOf(prefix string) (slot uint16, one bool) {
	_, tag, open := strings.Cut(prefix, "{")
	if end := strings.IndexByte(tag, '}'); !open || end <= 0 {
		return 0, false
	}
	return shard.Slot([]byte(prefix)), true
}
