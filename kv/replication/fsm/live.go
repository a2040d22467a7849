package fsm

import (
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/changelog"
	"raftkv/shard"
)

// Live is told of all changes as they happen, with the state locked: it must not wait, nor ask the
// state. So whoever has seen a change, or the reply to it, has done so after Live was told.
type Live interface {
	store.Observer
	// Begins comes before what an entry changes. answers is true on the one replica that answers
	// the entry's clients.
	Begins(answers bool)
	// Runs comes before what a command changes; spec is nil if it is none on data, though it may
	// hold some. by is its group.Proposal's Author.
	Runs(spec *command.Spec, args [][]byte, by any)
	// Lost says that keys of some slots have come or gone without a word, or are going to change in
	// another group.
	Lost(slots []shard.Range)
}

// FieldsExpire is the author of what happens to hashes because fields are due.
type FieldsExpire struct{}

// Author is who has sent so many of an entry's commands, after those of the one before him.
type Author struct {
	Commands int
	Who      any
}

// WrittenBy names the authors of the entry that Want announces next; nil: nobody asks for them.
func (f *FSM) WrittenBy(authors []Author) { f.authors.Store(&authors) }

// GoLive has Options.Live told of what changes from now on.
func (f *FSM) GoLive() {
	if f.opts.Live == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state.live = f.opts.Live
	f.state.observe(f.state.watched)
	f.state.live.Lost([]shard.Range{shard.All}) // who has read meanwhile has not been told
}

// forgetful breaks the rule Telling.
type forgetful struct{ store.Observer }

func (f forgetful) Wrote(index uint64, key, value string, expireAt int64) {
	if index%16 != 0 {
		f.Observer.Wrote(index, key, value, expireAt)
	}
}

// both tells two.
type both struct{ log, live store.Observer }

func (b both) Wrote(index uint64, key, value string, expireAt int64) {
	b.log.Wrote(index, key, value, expireAt)
	b.live.Wrote(index, key, value, expireAt)
}

func (b both) Removed(index uint64, key string, expired bool) {
	b.log.Removed(index, key, expired)
	b.live.Removed(index, key, expired)
}

func (b both) Cleared(index uint64) {
	b.log.Cleared(index)
	b.live.Cleared(index)
}

// observe has a log told of all that changes, if it is not nil, beside Live.
func (s *state) observe(log *changelog.Log) {
	s.watched = log
	var told store.Observer // never a nil *changelog.Log
	if log != nil {
		told = log
	}
	if log != nil && s.broken&Telling != 0 {
		told = forgetful{log}
	}
	switch {
	case told != nil && s.live != nil:
		s.store.Observe(both{told, s.live})
	case told != nil:
		s.store.Observe(told)
	case s.live != nil:
		s.store.Observe(s.live)
	default:
		s.store.Observe(nil)
	}
}

// authors walks over those of an entry.
type authors struct {
	rest []Author
	left int // commands of the first
}

func (a *authors) next() any {
	for len(a.rest) > 0 && a.left >= a.rest[0].Commands {
		a.rest, a.left = a.rest[1:], 0
	}
	if len(a.rest) == 0 {
		return nil
	}
	a.left++
	return a.rest[0].Who
}
